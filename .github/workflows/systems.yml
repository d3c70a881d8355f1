# Builds the program on macOS and Windows, and tries it there. A program is uploaded only if it passed.
name: systems

on:
  workflow_call:
    inputs:
      profile:
        type: string
        required: true

permissions:
  contents: read

defaults:
  run:
    shell: bash

env:
  PROFILE: ${{ inputs.profile }}
  RUSTUP_TOOLCHAIN: "1.100"

jobs:
  macos:
    runs-on: macos-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - run: cargo install --locked --path crates/node --profile "$PROFILE" --root built
      - run: mkdir tried && cd tried && echo sample >sample && ../built/bin/jurat demo sample
      - uses: actions/upload-artifact@v4
        with:
          name: receipts
          path: tried
      - run: tar -czf "jurat-$(rustc --print host-tuple).tar.gz" LICENSE-* -C built/bin jurat
      - uses: actions/upload-artifact@v4
        with:
          name: program-macos
          path: jurat-*.tar.gz
          if-no-files-found: error

  windows:
    # No node runs on Windows, so it verifies the receipts of macOS.
    needs: macos
    runs-on: windows-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - run: cargo install --locked --path crates/node --profile "$PROFILE" --root built
      - uses: actions/download-artifact@v4
        with:
          name: receipts
          path: tried
      - run: cd tried && ../tests/windows/client.sh ../built/bin/jurat.exe
      - run: 7z a "jurat-$(rustc --print host-tuple).zip" LICENSE-* ./built/bin/jurat.exe
      - uses: actions/upload-artifact@v4
        with:
          name: program-windows
          path: jurat-*.zip
          if-no-files-found: error
