#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Prints the version of this tree. If meson.build says 1.2.3, these sort in this order for dpkg:
#   1.2.3~gitN   before the tag v1.2.3; N counts the commits
#   1.2.3        at the tag, and in a tree without git
#   1.2.3+gitN   after the tag, or with changes that are not committed
set -euo pipefail
cd "$(dirname "$0")/../.."

version=$(sed -n "s/^    version: '\(.*\)',$/\1/p" meson.build)
if [ -z "$version" ]; then
    echo "version.sh: meson.build names no version" >&2
    exit 1
fi
if commits=$(git rev-list --count HEAD 2> /dev/null); then
    if [ -z "$(git tag --merged HEAD --list "v$version")" ]; then
        version+="~git$commits"
    elif [ -z "$(git tag --points-at HEAD --list "v$version")" ] || [ -n "$(git status --porcelain --untracked-files=normal)" ]; then
        version+="+git$commits"
    fi
fi
echo "$version"
