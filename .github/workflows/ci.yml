name: ci

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

jobs:
  # Together these are `.ci/run` and `full crates`.
  ci:
    name: ${{ matrix.task }}
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        task:
          - check
          - test
          - ci crates
          - ci book
          - ci suites
          - ci packages
          - ci fuzz
          - full crates
    env:
      CARGO_INCREMENTAL: 0
    container:
      image: rust:1.100-bookworm
      # The tests make network namespaces and small disks.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: git config --global --add safe.directory "$PWD"
      - run: rustup component add clippy rustfmt
      - run: apt-get update && apt-get install --yes python3-venv
      - uses: Swatinem/rust-cache@v2
        with:
          key: ${{ matrix.task }}
          workspaces: |
            .
            tests/bench
          # Branches read the caches of main, and would only crowd them out.
          save-if: ${{ github.ref == 'refs/heads/main' }}
      - run: cargo xtask ${{ matrix.task }}

  systems:
    uses: ./.github/workflows/systems.yml
    with:
      profile: dev
