#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Downloads the Debian sources of libraft and of all bundled software: sources.sh TARGET DIRECTORY...
# Each DIRECTORY holds an unpacked archive or image. This runs on the Debian system that has built them.
# The GPL and the LGPL demand these sources. The other packages are included too, so that no licence can be misjudged.
set -euo pipefail
export LC_ALL=C

refuse() {
    echo "sources.sh: $*" >&2
    exit 1
}

bundled_packages() {
    local directory list
    for directory; do
        list=$(find "$directory" -path '*/share/doc/packages')
        [ -s "$list" ] || refuse "$directory has no list of bundled packages"
        cut -d ' ' -f 1 "$list"
    done
}

# Prints NAME=VERSION for the source of each package, and for the sources that Debian has compiled into it.
sources_of() {
    # shellcheck disable=SC2016 # The fields of dpkg-query.
    dpkg-query -W -f '${source:Package}=${source:Version},${Built-Using}\n' "$@" | tr -d ' ()' | tr , '\n' | grep . | sort -u
}

# The sources come from the same mirrors as the packages. The system's own lists of apt stay as they are.
add_source_mirrors() {
    local list parts file
    eval "$(apt-config shell list Dir::Etc::SourceList/f parts Dir::Etc::SourceParts/d)"
    mkdir -p "$scratch"/{parts,lists/partial}
    for file in "$list" "$parts"/*.{list,sources}; do
        [ ! -f "$file" ] || sed -E '/^deb-src\s/d; s/^deb\s/deb-src /; s/^Types:.*/Types: deb-src/' "$file" >> "$scratch/parts/${file##*/}"
    done
    apt_get --error-on=any update
}

apt_get() {
    apt-get -qq -o Dir::Etc::SourceList=/dev/null -o "Dir::Etc::SourceParts=$scratch/parts" \
        -o "Dir::State::Lists=$scratch/lists" -o "Dir::Cache=$scratch" "$@"
}

[ $# -ge 2 ] || refuse "usage: sources.sh TARGET DIRECTORY..."
packages=$(bundled_packages "${@:2}")
# shellcheck disable=SC2086 # One word for each package.
sources=$(sources_of libraft-dev $packages)
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
add_source_mirrors
mkdir -p "$1"
cd "$1"
# shellcheck disable=SC2086 # One word for each source.
apt_get source --download-only --only-source $sources || refuse "a source is missing: the mirror must have each installed version"
