name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call: # a release requires these jobs

permissions:
  contents: read

env:
  FENCEPOST_JAVA_TESTS: "1"
  FENCEPOST_STRICT_SKIPS: "1"

jobs:
  test:
    runs-on: ubuntu-24.04 # includes Java, Maven, Go, Node, Chromium and Docker
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        include:
          - {python: "3.11", targets: check docs test}
          - {python: "3.11", targets: thorough}
          - {python: "3.11", targets: extended}
          - {python: "3.11", targets: containers}
          - {python: "3.11", targets: upstream ARGS=--sample}
          - {python: "3.14", targets: test}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version: ${{ matrix.python }}
          cache: pip
          cache-dependency-path: tests/requirements.lock
      - run: sudo apt-get update && sudo apt-get install -y --no-install-recommends kcat nftables prometheus
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0 # some tests run in network namespaces
        if: startsWith(matrix.targets, 'upstream') || matrix.targets == 'thorough' || matrix.targets == 'extended'
      - run: make ${{ matrix.targets }}

  macos:
    runs-on: macos-15
    timeout-minutes: 45
    env: # the runner lacks some optional tools, so skips are expected
      FENCEPOST_JAVA_TESTS: ""
      FENCEPOST_STRICT_SKIPS: ""
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version: "3.11"
          cache: pip
          cache-dependency-path: tests/requirements.lock
      - run: make test

  lowest:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    env:
      FENCEPOST_JAVA_TESTS: ""
      FENCEPOST_STRICT_SKIPS: ""
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version: "3.11"
      - run: make lowest
