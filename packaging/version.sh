#!/bin/sh
# Prints the version of the Debian package for a version of the program. Run it in the repository.
# usage: packaging/version.sh VERSION[+COMMIT]
set -eu

case $1 in
*+*) ;;
*) exec echo "$1" ;;
esac

# Hashes have no order, so the commit's time comes first, and its depth orders commits of the same second.
# dpkg sorts "+git" after "+" and any hash, so these versions also replace packages that have only the hash.
commit=${1#*+}
time=$(TZ=UTC git show --no-patch --format=%cd --date=format-local:%Y%m%d%H%M%S "$commit" 2>/dev/null) ||
    time=$(date -u +%Y%m%d%H%M%S)
depth=$(git rev-list --count "$commit" 2>/dev/null) || depth=0
echo "${1%%+*}+git$time.$depth.$commit"
