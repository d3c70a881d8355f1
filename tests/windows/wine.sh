#!/usr/bin/env bash
# Runs the Windows program under Wine against a Linux council, and verifies on Linux what it wrote.
# usage: tests/windows/wine.sh LINUX_PROGRAM WINDOWS_PROGRAM, both as absolute paths
set -euo pipefail

here=$(realpath "$(dirname "$0")")
dir=$(mktemp --directory)
cd "$dir"
unset "${!JURAT_@}"
# Without these overrides, Wine offers to download two runtimes.
export WINEPREFIX=$dir/wine WINEDLLOVERRIDES='mscoree,mshtml=' WINEDEBUG=-all

echo sample >sample
mkfifo council
JURAT_CONFIG=/dev/null "$1" demo sample --keep --json >council &
demo=$!
trap 'set +e; kill $demo; wait $demo; wineserver --kill; wineserver --wait; rm -rf "$dir"' EXIT
read -r founded <council
node=$(grep --only-matching 'http://[^"]*' <<<"$founded" | sed -n 1p)

# Wine 8 lacks the library from which Rust takes its entropy.
cp "$2" jurat.exe
x86_64-w64-mingw32-gcc -shared -o bcryptprimitives.dll -x c - -ladvapi32 <<'C'
#include <windows.h>
#include <ntsecapi.h>
__declspec(dllexport) BOOL WINAPI ProcessPrng(PBYTE bytes, SIZE_T length) { return RtlGenRandom(bytes, length); }
C
NODE=$node env -u XDG_CONFIG_HOME -u XDG_STATE_HOME "$here/client.sh" wine jurat.exe

export JURAT_CONFIG=/dev/null
"$1" verify a.txt launch.jpg folder --strict --attestor desk.pub --policy jurat-demo.policy
"$1" verify --pack pack.zip --strict --attestor desk.pub --policy jurat-demo.policy
