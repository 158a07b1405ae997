name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  linux:
    strategy:
      fail-fast: false
      matrix:
        part: [code, sweeps, system]
    runs-on: ubuntu-24.04
    container: python:3.15-trixie # as root of a Debian, .ci/run installs what it needs
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - run: .ci/run ${{ matrix.part }}

  macos:
    runs-on: macos-15
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: actions/setup-python@5fda3b95a4ea91299a34e894583c3862153e4b97 # v7.0.0
        with:
          python-version-file: .python-version
      - run: make check
      - name: The tutorial
        if: ${{ !cancelled() }}
        run: make .venv/tests && .venv/bin/python -m pytest tests/test_macos.py
      - if: ${{ !cancelled() }}
        run: make test
