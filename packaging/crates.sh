#!/bin/sh
# Packs every crate for a registry, and compiles each one from the packed files alone.
# usage: packaging/crates.sh TARGET_DIRECTORY
#
# `cargo package` can verify by itself, but it caches the packed crates by version. With a version that stays the same,
# it compiles a crate against the dependencies of an earlier run.
set -eu

target=$1
out=$target/crates
cd "$(dirname "$0")/.."
rm -rf "$out"
cargo package --workspace --exclude jurat-tests --exclude xtask --allow-dirty --no-verify --target-dir "$out"

cp Cargo.lock "$out"
cd "$out"
printf '[workspace]\nresolver = "3"\nmembers = ["unpacked/*"]\n\n[patch.crates-io]\n' >Cargo.toml
for archive in package/*.crate; do
    name=$(basename "$archive" | sed 's/-[0-9].*//')
    mkdir -p "unpacked/$name"
    # Packed files all have one date, by which cargo would take them for unchanged.
    tar --extract --touch --strip-components 1 --file "$archive" --directory "unpacked/$name"
    echo "$name = { path = \"unpacked/$name\" }" >>Cargo.toml
done
# One at a time, so that no crate profits from features that another one turns on.
for crate in unpacked/*; do
    cargo check --package "$(basename "$crate")" --target-dir "$target/crates-checked"
done
