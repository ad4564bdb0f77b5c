#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Lists the files and the bundled software of one file of a release: contents.sh NAME DIRECTORY
# DIRECTORY holds the unpacked file. This runs on the Debian system that has built it.
set -euo pipefail
export LC_ALL=C
cd "$2"

# Prints the licences in the copyright file of package $1.
licences_of() {
    local file=/usr/share/doc/$1/copyright names
    if grep -q '^Format:' "$file"; then
        names=$(awk '/^Files:/ { counts = $2 !~ /^debian\// } counts && sub(/^License: */, "") { print; counts = 0 }' "$file")
    else
        # These files are in free form.
        case $1 in
        busybox) names=GPL-2 ;;
        libgcc-s1) names='GPL-3+ with the GCC Runtime Library Exception' ;;
        libgnutls30* | librtmp1 | libtasn1-6) names=LGPL-2.1+ ;;
        *krb5* | libk5crypto3) names='MIT and others in its copyright file' ;;
        *) names='see its copyright file' ;;
        esac
    fi
    awk 'NF && !seen[$0]++ { printf "%s%s", count++ ? "; " : "", $0 } END { exit !count }' <<< "$names"
}

list_packages() {
    local package version licences
    for package; do
        # shellcheck disable=SC2016 # The fields of dpkg-query.
        version=$(dpkg-query -W -f '${Version} (source: ${source:Package} ${source:Version})' "$package")
        licences=$(licences_of "$package") || { echo "contents.sh: $package names no licence" >&2; exit 1; }
        printf '  %s %s\n      %s\n' "$package" "$version" "$licences"
    done
}

printf '\n== %s\n' "$1"
[ ! -e DEBIAN/control ] || { echo; grep -E '^(Version|Depends|Recommends):' DEBIAN/control; }
if [ -n "$(find . -path '*/bin/topicfs')" ]; then
    printf '\nCompiled into the programs:\n'
    list_packages libraft-dev libprotobuf-dev libsnappy-dev uthash-dev
fi
bundled=$(find . -path '*/share/doc/packages')
if [ -n "$bundled" ]; then
    printf '\nBundled, each with its copyright file in %s:\n' "$(dirname "${bundled#./}")"
    mapfile -t packages < <(cut -d ' ' -f 1 "$bundled")
    list_packages "${packages[@]}"
fi
printf '\nFiles, with their sizes in bytes:\n'
find . -path ./DEBIAN -prune -o -type l -printf '  %P -> %l\n' -o -type f -printf '  %P %s\n' | sort
