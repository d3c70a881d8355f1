#!/bin/sh
# Packs a built program: a Debian package and an archive, with manual pages, completions and units for systemd.
# usage: packaging/pack.sh PROGRAM DIRECTORY
set -eu

program=$1
out=$2
here=$(dirname "$0")
version=$("$program" --version | cut -d ' ' -f 2)
architecture=$(dpkg --print-architecture)
repository=$(sed -n 's/^repository = "\(.*\)"/\1/p' "$here/../Cargo.toml")

# What is in both, laid out as on a system.
tree=$out/tree
rm -rf "$tree" "$out"/jurat-*.tar.gz "$out"/jurat_*.deb
mkdir -p "$tree/usr/share/man/man1" "$tree/usr/share/doc/jurat"
install -D "$program" "$tree/usr/bin/jurat"
install "$here/../packages/reticulum/jurat_rns.py" "$tree/usr/bin/jurat-rns"
"$program" manual "$tree/usr/share/man/man1"
while read -r shell path; do
    mkdir -p "$(dirname "$tree/$path")"
    "$program" completions "$shell" >"$tree/$path"
done <<SHELLS
bash usr/share/bash-completion/completions/jurat
fish usr/share/fish/vendor_completions.d/jurat.fish
zsh usr/share/zsh/vendor-completions/_jurat
SHELLS
install -D -m 644 -t "$tree/usr/lib/systemd/system" "$here"/jurat*@.service "$here/jurat-backup@.timer"
cp -r "$here/monitoring" "$here/../docs" "$here/../README.md" "$here/../CHANGELOG.md" "$tree/usr/share/doc/jurat"
# The manual links to this file by its path in the source.
proxy=crates/cli/src/node/init/nginx.conf
install -D -m 644 "$here/../$proxy" "$tree/usr/share/doc/jurat/$proxy"
cat "$here/../LICENSE-MIT" "$here/../LICENSE-APACHE" >"$tree/usr/share/doc/jurat/copyright"
chmod -R u=rwX,go=rX "$tree"

name=jurat-$version-$architecture
tar --create --gzip --file "$out/$name.tar.gz" --directory "$tree/usr" --owner=0 --group=0 --sort=name \
    --transform "s,^\.,$name," .

gzip --best --no-name "$tree"/usr/share/man/man1/*.1
mkdir "$tree/DEBIAN"
# The newest symbol version in the binary is the oldest glibc that runs it.
glibc=$(objdump --private-headers "$program" | sed -n 's/.* GLIBC_\([0-9.]*\)$/\1/p' | sort --version-sort | tail -n 1)
# The last expression drops the fields that stay empty while the manifest names no repository.
sed -e "s,@VERSION@,$(cd "$here" && ./version.sh "$version")," -e "s,@ARCHITECTURE@,$architecture," \
    -e "s,@REPOSITORY@,$repository," -e "s,@GLIBC@,${glibc:?the binary is not linked with glibc}," \
    -e 's/ <>$//; /: $/d' "$here/debian/control" >"$tree/DEBIAN/control"
install "$here/debian/postinst" "$here/debian/prerm" "$tree/DEBIAN"
# The file's name leaves out the commit, so that the manual can give it.
dpkg-deb --build --root-owner-group "$tree" "$out/jurat_${version%%+*}_$architecture.deb"
rm -r "$tree"
