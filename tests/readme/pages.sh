#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The links between the pages resolve, the map names every module, and apis.md lists what a node advertises.
# shellcheck source=../harness.sh
. "$(dirname "$0")/../harness.sh"

links=$source_root/tests/readme/links.py
check 'every link leads to a file and a heading' python3 -B "$links" "$source_root"
mkdir "$TEST_DIR/pages"
printf '%s\n' '# Two words' '[a](#two-words) [b](page.md#gone) [c](gone.md)' > "$TEST_DIR/pages/page.md"
check_equal 'a broken link is found' $'page.md: page.md#gone: no such heading\npage.md: gone.md: no such file' \
    "$(python3 -B "$links" "$TEST_DIR/pages")"

headings=$source_root/tests/readme/headings.py
check 'every heading that a message or a page names is in the manual' python3 -B "$headings" "$source_root"/{broker,fs,replicate,examples}
printf '%s\n' '"see FILES in topicfs(1), and NO SUCH "' '"PART in topicfs(1)"' > "$TEST_DIR/pages/message.c"
check_equal 'a missing heading is found' 'message.c: topicfs(1) lacks NO SUCH PART' "$(python3 -B "$headings" "$TEST_DIR/pages")"

sed -n '/^## The map$/,/^## /p' "$source_root/broker/design.md" > "$TEST_DIR/map"
unnamed=
for build in "$source_root"/broker/*/meson.build; do
    module=broker/$(basename "$(dirname "$build")")
    grep -qw "$module" "$TEST_DIR/map" || unnamed+="$module "
done
check_empty 'the map names every module' printf %s "$unnamed"

absent=
while read -r path; do
    compgen -G "$source_root/$path" > /dev/null || absent+="$path "
done < <(grep -ohP '(?<![\w/.])(broker|fs|replicate)/[a-z0-9_/*.]*[a-z0-9/]' "$source_root"/{tests/README.md,broker/design.md})
check_empty 'the paths in the map, the design and the guide exist' printf %s "$absent"

check 'apis.md is what the handler table gives' python3 -B "$source_root/broker/handle/compatibility_page.py" --check

# The generator reads source text, so a running node confirms its result.
cat > "$TEST_DIR/advertised.py" <<'PYTHON'
import sys

import kafka

with kafka.Connection(int(sys.argv[1])) as connection:
    answer = connection.ask(18, 0, b"")
    assert answer.int16() == 0
    for _ in range(answer.int32()):
        key, first, last = answer.int16(), answer.int16(), answer.int16()
        print(key, first if first == last else f"{first}-{last}")
PYTHON
# Prints the key and the versions of each API. Produce is advertised from version 0, as the page says.
listed_apis() {
    sed -n '/^## Served$/,/^## /s/^| \([0-9]*\) | [A-Za-z]* | \([0-9-]*\) |$/\1 \2/p' "$source_root/examples/manual/apis.md" |
        sed 's/^0 3-/0 0-/'
}
mount=no
start_node
check_equal 'a node advertises the same APIs and versions' "$(listed_apis)" \
    "$(PYTHONPATH=$source_root/tests/hostile python3 -B "$TEST_DIR/advertised.py" "$PORT")"
finish
