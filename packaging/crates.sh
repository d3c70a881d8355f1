#!/bin/sh
# Packs every crate for a registry, and compiles each one from the packed files alone, with and without its default
# features. Then compiles tests/outside against the packed crates.
# usage: packaging/crates.sh TARGET_DIRECTORY
#
# `cargo package` can verify by itself, but it caches the packed crates by version. With a version that stays the same,
# it compiles a crate against the dependencies of an earlier run.
set -eu

target=$1
out=$target/crates
cd "$(dirname "$0")/.."
rm -rf "$out"
cargo package --workspace --exclude jurat-features --exclude jurat-pins --exclude jurat-tests --exclude jurat-sim --exclude xtask --allow-dirty --no-verify --target-dir "$out"

# Each choice of macros would build their parser with other features, and then everything again that uses a macro.
mkdir -p "$out/macros/src"
touch "$out/macros/src/lib.rs"
{
    printf '[package]\nname = "macros"\nedition = "2024"\n\n[dependencies]\n'
    cargo tree --package jurat --edges normal --prefix none |
        sed -n 's/^\([^ ]*\) v\([^ ]*\) (proc-macro).*/\1 = { version = "=\2", default-features = false }/p' | sort -u
} >"$out/macros/Cargo.toml"

cp Cargo.lock "$out"
outside=$PWD/tests/outside
cd "$out"
printf '[workspace]\nresolver = "3"\nmembers = ["unpacked/*", "macros"]\n\n[profile.dev]\ndebug = false\n\n[patch.crates-io]\n' >Cargo.toml
for archive in package/*.crate; do
    name=$(basename "$archive" | sed 's/-[0-9].*//')
    mkdir -p "unpacked/$name"
    # Packed files all have one date, by which cargo would take them for unchanged.
    tar --extract --touch --strip-components 1 --file "$archive" --directory "unpacked/$name"
    for licence in LICENSE-APACHE LICENSE-MIT; do
        cmp "unpacked/$name/$licence" "$outside/../../$licence"
    done
    echo "$name = { path = \"unpacked/$name\" }" >>Cargo.toml
done
# One at a time, so that no crate profits from features that another one turns on.
for crate in unpacked/*; do
    for features in "" --no-default-features; do
        cargo check --package macros --package "$(basename "$crate")" $features --target-dir "$target/crates-checked"
    done
done

mkdir unpacked/outside
cp -R "$outside/src" unpacked/outside
sed -e '/^\[workspace\]/d' -e 's/path = "[^"]*"/version = "*"/' "$outside/Cargo.toml" >unpacked/outside/Cargo.toml
cargo check --package macros --package jurat-outside --target-dir "$target/crates-checked"

# Checking a receipt must stay light.
packages=$(cargo tree --package jurat-log --no-default-features --edges normal,build --prefix none | cut -d' ' -f1,2 | sort -u | wc -l)
echo "jurat-log without its default features needs $packages packages; the limit is 40"
test "$packages" -le 40

# So must the whole verdict, without features.
packages=$(cargo tree --package jurat-verify --edges normal,build --prefix none | cut -d' ' -f1)
if echo "$packages" | grep -xE 'tokio|rustls|openmls|redb|clap|bincode'; then
    echo "jurat-verify without features must not need the packages above" >&2
    exit 1
fi
