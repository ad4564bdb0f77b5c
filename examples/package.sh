#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Builds the Debian package of this tree, for the Debian it runs on (12 or 13): package.sh [DIRECTORY]
# The package is put into DIRECTORY (build-package when not said), whose path is the last line printed.
# topicfs-dbgsym beside it has the symbols for crash reports.
#   PACKAGE_VERSION=VERSION   in place of the one that release/version.sh prints
#   WORK_DIRECTORY=PATH       a new directory to build in. It stays, with meson's build in topicfs/obj
set -euo pipefail
cd "$(dirname "$0")/.."
output=$(realpath -m "${1:-build-package}")

refuse() {
    echo "package.sh: $*" >&2
    exit 1
}

examples/install_packages.sh package
version=${PACKAGE_VERSION:-$(examples/release/version.sh)}
date=$(git log -1 --format=%cD 2> /dev/null || date -R -r meson.build)
codename=$(. /etc/os-release && echo "$VERSION_CODENAME")

# debhelper wants its folder at the top of the tree, so it works in a copy.
if [ -n "${WORK_DIRECTORY:-}" ]; then
    mkdir "$WORK_DIRECTORY"
    scratch=$(realpath "$WORK_DIRECTORY")
else
    scratch=$(mktemp -d)
    trap 'rm -rf "$scratch"' EXIT
fi
tree=$scratch/topicfs
mkdir -p "$tree" "$output"
if git rev-parse --git-dir > /dev/null 2>&1; then
    git ls-files -z --cached --others --exclude-standard | xargs -0 sh -c 'for f; do [ ! -e "$f" ] || printf "%s\0" "$f"; done' sh |
        tar --null -T - -cf - | tar -xf - -C "$tree"
else
    tar --exclude='./build*' -cf - . | tar -xf - -C "$tree"
fi
mv "$tree/examples/debian" "$tree/debian"
cat > "$tree/debian/changelog" << CHANGELOG
topicfs ($version-1~$codename) $codename; urgency=medium

  * Built from the source tree.

 -- topicfs maintainers <maintainers@topicfs.example>  $date
CHANGELOG

# debhelper gives the build a home of its own: the cache of the compiler is named here.
if command -v ccache > /dev/null; then
    CCACHE_DIR=$(ccache --get-config cache_dir)
    export CCACHE_DIR CCACHE_BASEDIR=$scratch CCACHE_NOHASHDIR=1
fi
if ! (cd "$tree" && dpkg-buildpackage --build=binary --no-sign) > "$output/build.log" 2>&1; then
    tail -n 40 "$output/build.log" >&2
    refuse "the package does not build; see $output/build.log"
fi
rm -f "$output"/topicfs{,-dbgsym}_*.deb
mv "$scratch"/topicfs*.deb "$output/"
ls "$output"/topicfs_*.deb
