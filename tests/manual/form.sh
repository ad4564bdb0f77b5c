#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The index links every page, a test runs every guide, and the README stays short. readme/pages.sh checks the links.
. "$(dirname "$0")/../harness.sh"

export LC_ALL=C.UTF-8
cd "$source_root/examples/manual" || exit 1
pages=(../*.md *.md */*.md)

unlisted() {
    local page
    for page in "${pages[@]}"; do [ "$page" = README.md ] || grep -qF -e "]($page)" -e "]($page#" README.md || echo "$page"; done
}

# A script names the page's scene, or the page itself.
untested() {
    local page scene
    while read -r page; do
        scene=$(sed -n 's/^<!-- scene: \(.*\) -->$/\1/p' "$page")
        grep -qE "${scene:+run_scenes.* $scene( |\$)|}/${page##*/}" "$source_root"/tests/*/*.sh || echo "$page"
    done < <(grep -l '```console' "${pages[@]}")
}

check_empty 'every page is one link from the index' unlisted
check_empty 'a test types every page that has console blocks' untested
check_empty 'every guide says what to do if it goes wrong' grep -Lx '## If it goes wrong' guides/*.md
check_empty 'every concept has a picture' grep -L '^!\[' concepts/*.md
words=$(wc -w < ../../README.md)
check "the README has at most 600 words: $words" test "$words" -le 600
finish
