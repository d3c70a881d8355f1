#!/bin/sh
# Runs the examples in the crates' READMEs as a user would: outside the workspace, with the dependencies that each
# README shows, fetched by git. An example is a `rust` block with a `main`. Any warning fails it.
# usage: packaging/readmes.sh TARGET_DIRECTORY [FOLDER_IN_CRATES...]
set -eu

mkdir -p "$1"
target=$(realpath "$1")
shift
out=$target/readmes
cd "$(dirname "$0")/.."
rm -rf "$out"
mkdir -p "$out"

# A commit of the working tree. With a fixed date, an unchanged tree is not compiled again.
repository=$out/jurat.git
git init --quiet --bare "$repository"
git --git-dir "$repository" --work-tree . add --all
GIT_AUTHOR_DATE='@0 +0000' GIT_COMMITTER_DATE='@0 +0000' git --git-dir "$repository" --work-tree . \
    -c user.name=test -c user.email=test@example.org commit --quiet --no-gpg-sign --message 'Working tree'

manifest() { awk 'inside && /^```/ { exit } inside { print } $0 == "```toml" { inside = 1 }' "crates/$1/README.md"; }

# One workspace compiles each dependency once. The READMEs' profile would optimise a whole node, which takes many
# minutes, so this optimises only the cryptography that could make a cluster time out.
cp Cargo.lock "$out"
{
    printf '[workspace]\nresolver = "3"\nmembers = ["examples/*"]\n\n[profile.dev]\ndebug = false\n'
    printf 'package.%s.opt-level = 1\n' curve25519-dalek jurat-crypto jurat-lanes sha2
} >"$out/Cargo.toml"

[ $# -gt 0 ] || set -- crates/*
for crate; do
    crate=$(basename "$crate")
    package=$out/examples/$crate
    mkdir -p "$package/src/bin"
    {
        printf '[package]\nname = "readme-%s"\nedition = "2024"\n\n[lints.rust]\nwarnings = "deny"\n\n' "$crate"
        manifest "$crate" | sed -E -e '/^\[profile/,$d' -e "s#(git|path) = \"[^\"]*\"#git = \"file://$repository\"#"
    } >"$package/Cargo.toml"
    # Each example is named after its line in the README.
    awk -v prefix="$package/src/bin/readme-$crate-" '
        start && /^```/ { if (code ~ /fn main\(/) printf "%s", code >(prefix start ".rs"); start = 0 }
        start { code = code $0 "\n" }
        $0 == "```rust" { start = NR; code = "" }
    ' "crates/$crate/README.md"
    # A package needs a program.
    [ -n "$(ls "$package/src/bin")" ] || rm -r "$package"
done

cd "$out"
cargo build --workspace --target-dir "$target/crates-checked"
for source in examples/*/src/bin/*.rs; do
    example=$(basename "$source" .rs)
    echo "running $example"
    timeout 300 "$target/crates-checked/debug/$example" </dev/null
done
