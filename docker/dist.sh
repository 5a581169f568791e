#!/bin/sh
# Packs a program into an archive that runs on Debian 12 and later without Swift, and writes its checksum.
#
#   dist.sh PROGRAM FOLDER
#
# The libraries that a bare system lacks go into the archive. The system's own are preferred, because they get its security fixes.
set -eu
[ $# = 2 ] || { echo "usage: $0 PROGRAM FOLDER" >&2; exit 2; }
docker=$(dirname "$0")
name=mastergate-$("$1" --version | cut -d' ' -f2)-linux-$(dpkg --print-architecture)
tree=$2/$name
rm -rf "$tree"
"$docker/install.sh" "$1" "$tree"
# The symbols stay, so that the backtrace of a crash can be resolved.
strip --strip-debug "$tree/bin/mastergate"

for library in $(ldd "$1" | awk '$1 ~ /^lib(deflate|event|yaml|nghttp2|ssl|crypto)/ { print $3 }'); do
    install -D -m 0644 -t "$tree/lib/mastergate" "$library"
    package=$(dpkg -S "*/$(basename "$library")" | head -n 1 | cut -d: -f1)
    install -D -m 0644 "/usr/share/doc/$package/copyright" "$tree/share/doc/mastergate/copyright.$package"
done
patchelf --force-rpath --set-rpath "/usr/lib/$(uname -m)-linux-gnu:\$ORIGIN/../lib/mastergate" "$tree/bin/mastergate"
install -m 0644 -t "$tree/share/doc/mastergate" "$docker/debian/mastergate.yaml" "$docker"/systemd/*
[ ! -f "$docker/../LICENSE" ] || install -m 0644 -t "$tree/share/doc/mastergate" "$docker/../LICENSE"

cd "$2"
tar --owner=0 --group=0 --sort=name -czf "$name.tar.gz" "$name"
rm -rf "$name"
sha256sum "$name.tar.gz" >"$name.tar.gz.sha256"
ls "$PWD/$name".tar.gz*
