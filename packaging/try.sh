#!/bin/sh
# Installs a Debian package where nothing else is, has it found a council and attest a file, and installs it again
# over a running node.
# usage: packaging/try.sh DIRECTORY, with the package in it, as root
set -eu

root=$(mktemp --directory)
trap 'rm -rf "$root"' EXIT
# The package's own user has to get in.
chmod 755 "$root"
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Identifier: Packages' | head -n 1)
debootstrap --variant=minbase "$(. /etc/os-release && echo "$VERSION_CODENAME")" "$root" "$mirror" >/dev/null
cp "$1"/jurat_*.deb "$root/jurat.deb"
cat >"$root/try" <<'TRY'
as_jurat="setpriv --reuid jurat --regid jurat --clear-groups"
# Attests a file, whose receipt is a promise of the node.
attest() {
    echo "$1" >"$1"
    for attempt in 1 2 3 4 5 6 7 8 9 10; do
        $as_jurat jurat attest "$1" --key ana.key --node http://127.0.0.1:8100 && return
        sleep 1
    done
    return 1
}

dpkg --install /jurat.deb
cd /var/lib/jurat
$as_jurat jurat demo
test -s /usr/share/man/man1/jurat-council-found.1.gz

$as_jurat jurat init press --name press --origin log.example/press --writers open --base-port 8100
$as_jurat jurat keygen --name log.example/ana -o ana.key
$as_jurat jurat run press &
node=$!
attest before
# Another package over it: the node goes on with the program that it began with.
dpkg --install /jurat.deb
attest meanwhile
kill $node
wait $node
$as_jurat jurat run press &
node=$!
attest after
for file in before meanwhile after; do
    jurat verify $file --any-signer --policy press/policy
done
kill $node
wait $node

dpkg --remove jurat
test -s press/node.key
TRY
# In namespaces of its own, so that nothing that it starts or mounts stays, and its ports are free.
unshare --mount --net --pid --fork --kill-child sh -eu -c '
    ip link set lo up
    mount -t proc proc "$1/proc"
    chroot "$1" sh -eux /try' sh "$root"
