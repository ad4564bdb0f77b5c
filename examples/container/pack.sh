#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Writes the archive of a meson build directory on this Debian system to standard output: pack.sh BUILD > FILE.tar.gz
# broker/commands/launcher.c explains the layout.
set -euo pipefail
umask 022
here=$(cd "$(dirname "$0")" && pwd)

if [ $# -ne 1 ] || [ -t 1 ]; then
    echo "usage: pack.sh BUILD > FILE.tar.gz" >&2
    exit 1
fi
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
launcher=$(realpath "$1")/broker/daemon/launcher
[ -x "$launcher" ] || ninja -C "$1" broker/daemon/launcher >&2
"$here/gather.sh" "$1" "$scratch/topicfs" kcat
cd "$scratch/topicfs"

mv bin libexec
mkdir bin lib/names
mv lib/*-linux-gnu/gconv lib/
rmdir lib/*-linux-gnu
# The C library names the loader too. It finds the one that is loaded already.
mv lib/ld-linux-*.so.* bin/.loader
install -m 755 "$launcher" launcher
for program in libexec/*; do
    ln launcher "bin/${program##*/}"
    ln -s ../../bin/.loader "lib/names/${program##*/}"
done
rm launcher
install -m 755 "$here/../iceberg/topicfs-iceberg" bin/
install -D -m 644 -t share/topicfs/iceberg "$here"/../iceberg/{*.py,requirements.txt}
"$here/../release/install_pages.py" share/doc/topicfs
tar -C "$scratch" --sort=name --owner=0 --group=0 --numeric-owner -cz topicfs
