name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  package:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    # The packages need the C library of this image, or a later one.
    container: rust:1.100-bookworm
    steps:
      - uses: actions/checkout@v4
        with:
          # The Debian package's version counts the commits.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$PWD"
      - name: Compare the tag with the version
        run: grep --line-regexp --fixed-strings "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - run: cargo xtask package
      - uses: actions/upload-artifact@v4
        with:
          name: program-${{ matrix.runner }}
          path: |
            target/package/*.deb
            target/package/*.tar.gz
          if-no-files-found: error

  systems:
    uses: ./.github/workflows/systems.yml
    with:
      profile: dist

  book:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    container: rust:1.100-bookworm
    steps:
      - uses: actions/checkout@v4
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: cargo xtask book --base "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME"
      - name: Pack the book
        run: |
          name=jurat-${GITHUB_REF_NAME#v}-manual
          mv target/book/html "$name"
          tar --create --gzip --file "$name.tar.gz" --owner=0 --group=0 --sort=name "$name"
      - uses: actions/upload-artifact@v4
        with:
          name: manual
          path: jurat-*-manual.tar.gz
          if-no-files-found: error

  draft:
    needs: [package, book, systems]
    # A failure on another system leaves out only its program.
    if: ${{ !cancelled() && needs.package.result == 'success' && needs.book.result == 'success' }}
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          pattern: program-*
          merge-multiple: true
      - uses: actions/download-artifact@v4
        with:
          name: manual
      - run: sha256sum jurat* >SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --repo "$GITHUB_REPOSITORY" jurat* SHA256SUMS
        env:
          GH_TOKEN: ${{ github.token }}
