#!/usr/bin/env bash
# Tries the Windows program in a directory in which 'jurat demo sample' has run on another system. With NODE, the URL
# of that demonstration's council, it also writes to the log.
# usage: [NODE=URL] tests/windows/client.sh COMMAND...
set -euxo pipefail
# The program gets its wildcards as from a shell of Windows.
set -o noglob

program=("$@")
jurat() { "${program[@]}" "$@" </dev/null; }
# Runs a command that must end with this code and print this text once.
expect() {
    local code=0
    "${program[@]}" "${@:3}" </dev/null >said 2>&1 || code=$?
    cat said
    [ "$code" = "$1" ] && [ "$(grep --count -- "$2" said)" = 1 ]
}

expect 0 '"valid":true' verify sample --any-signer --policy jurat-demo.policy --json
cp sample.jurat changed.jurat
echo other >changed
expect 1 '"valid":false' verify changed --any-signer --policy jurat-demo.policy --json
expect 2 'not on Windows' demo
jurat page --policy jurat-demo.policy
jurat keygen --name paper.example/desk -o desk.key >desk.pub
mkdir -p folder/below
for name in a.txt b.txt folder/c.txt folder/below/d.txt; do echo "$name" >"$name"; done
[ "$(jurat attest *.txt --key desk.key --print-dsse | wc -l)" = 2 ]
[ -n "${NODE:-}" ] || exit 0

jurat use "$NODE" --key desk.key
jurat attest *.txt
jurat verify *.txt --strict
jurat attest --manifest folder
jurat verify folder --strict

pictures=$(dirname "$0")/../../crates/cli/src/node/demo
cp "$pictures/launch.jpg" "$pictures/crop.jpg" .
jurat attest --photo launch.jpg --caption Monday
jurat attest launch.jpg --caption Tuesday
expect 0 '"caption":"Tuesday"' find --similar crop.jpg --files-from . --json

jurat pack a.txt launch.jpg -o pack.zip
jurat withdraw b.txt --reason draft
expect 1 '"outcome":"withdrawn"' verify b.txt --json
