#!/bin/sh
# Checks what a package brings besides the program: the units for systemd and the container file.
# usage: packaging/check.sh PROGRAM; needs systemd-analyze and npx, and says so where one is missing
set -eu

program=$(realpath "$1")
cd "$(dirname "$0")"
if command -v systemd-analyze >/dev/null; then
    units=$(mktemp --directory)
    trap 'rm -r "$units"' EXIT
    # The program is not installed here.
    for unit in jurat*@.service jurat-backup@.timer; do
        sed "s,/usr/bin/jurat,$program," "$unit" >"$units/$unit"
    done
    said=$(systemd-analyze verify --man=no "$units/jurat@press.service" "$units/jurat-backup@press.service" \
        "$units/jurat-backup@press.timer" 2>&1) || failed=yes
    if [ -n "$said" ] || [ -n "${failed-}" ]; then
        echo "$said" >&2
        exit 1
    fi
else
    echo "skipped: no systemd-analyze here, so the units are not checked"
    test -z "${JURAT_NO_SKIPPING-}"
fi
if command -v npx >/dev/null; then
    npx --yes dockerfile-utils@0.16.3 lint Containerfile
else
    echo "skipped: no npx here, so the container file is not checked"
    test -z "${JURAT_NO_SKIPPING-}"
fi
