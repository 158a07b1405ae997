name: All tests, fuzzing, simulation, sanitizers and the gate

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  long:
    strategy:
      fail-fast: false
      matrix:
        target: [test-all, test-refinement, fuzz, test-simulation, test-walks, sanitize, gate, lint-macos, check]
    runs-on: ubuntu-24.04
    container: python:3.15-trixie
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - run: .ci/scheduled ${{ matrix.target }}
        env:
          ARGS: ${{ matrix.target == 'test-simulation' && '--runs 5000' || '' }}
      - if: failure() && (matrix.target == 'test-simulation' || matrix.target == 'test-walks')
        uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: ${{ matrix.target }}
          path: .simulation
          include-hidden-files: true
