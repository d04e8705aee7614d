site_name: Fencepost
docs_dir: ..
site_dir: ../../build/site
exclude_docs: /site/
use_directory_urls: false
strict: true
hooks: [menu.py, source_links.py]
theme: {name: mkdocs, highlightjs: false, color_mode: auto}
validation: {omitted_files: warn, absolute_links: warn, unrecognized_links: warn, anchors: warn}
