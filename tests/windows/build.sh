#!/usr/bin/env bash
# Builds the program for Windows with MinGW. The standard library comes from rustup, or is built from conda-forge's
# source where micromamba is present.
# usage: tests/windows/build.sh TARGET_DIRECTORY, as an absolute path
set -euo pipefail

target=x86_64-pc-windows-gnu
build=(cargo build --package jurat --target "$target" --target-dir "$1")
if ! command -v micromamba >/dev/null; then
    rustup target add "$target"
    exec "${build[@]}"
fi

export RUSTC_BOOTSTRAP=1
version=$(rustc --version | cut -d ' ' -f 2)
toolchain=$1/rust-$version-$target
libraries=$toolchain/lib/rustlib/$target/lib
if [ ! -e "$libraries/rsend.o" ]; then
    micromamba create --yes --no-deps --channel conda-forge --prefix "$toolchain" "rust-src=$version"
    cp -R "$(rustc --print sysroot)"/{bin,lib} "$toolchain"
    mkdir -p "$libraries"
    # Cargo builds all of the standard library but these two objects.
    for name in rsbegin rsend; do
        rustc --target "$target" --emit=obj -o "$libraries/$name.o" \
            "$toolchain/lib/rustlib/src/rust/library/rtstartup/$name.rs"
    done
fi
# The compiler looks for the source beside its own libraries.
PATH=$toolchain/bin:$PATH LD_LIBRARY_PATH=$toolchain/lib exec "${build[@]}" -Zbuild-std
