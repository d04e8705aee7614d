site_name: Fencepost
docs_dir: ..
site_dir: ../../build/site
exclude_docs: /site/
use_directory_urls: false
strict: true
hooks: [source_links.py]
theme: {name: mkdocs, highlightjs: false, color_mode: auto}
validation: {omitted_files: warn, absolute_links: warn, unrecognized_links: warn, anchors: warn}
nav:
  - Home: index.md
  - Guides:
      - cluster.md
      - testing-a-service.md
      - tutorial.md
      - results.md
      - pytest.md
      - import.md
      - incidents.md
      - external-clusters.md
      - lessons.md
      - web-ui.md
      - containers.md
      - security.md
      - troubleshooting.md
      - upgrading.md
  - Reference:
      - cli.md
      - scenarios.md
      - faults.md
      - invariants.md
      - python.md
      - http.md
      - metrics.md
      - observing.md
      - history.md
      - tools.md
      - schema-registry.md
      - kafka.md
      - glossary.md
  - Project:
      - architecture.md
      - tour.md
      - contributing.md
      - performance.md
      - parity.md
      - mutants.md
