# SPDX-License-Identifier: Apache-2.0
# Sets $TOPICFS_OLD to the program of a release, built once from this repository's history, and $release_format to the
# format of its data. Set $release to a commit of releases.txt, then source this after harness.sh.

released_build() (
    set -e
    mkdir "$TEST_DIR/released"
    git -C "$source_root" archive "$release" | tar -x -C "$TEST_DIR/released"
    cd "$TEST_DIR/released"
    # Without the tests, whose setup takes longer than that of the program.
    sed -i "s/^cmocka = dependency(.*/cmocka = dependency('', required: false)/" meson.build
    meson setup build -Ddebug=false -Dwerror=false -Doptimization=0 # Half the time to compile.
    ninja -C build broker/daemon/topicfs
    cp build/broker/daemon/topicfs "$TOPICFS_OLD.part"
    mv "$TOPICFS_OLD.part" "$TOPICFS_OLD"
)

release_format=$(awk -v commit="${release:?name a commit of releases.txt}" '$1 == commit { print $3 }' "$source_root/tests/releases.txt")
[ -n "$release_format" ] || { fail "tests/releases.txt lists $release"; finish; }
git -C "$source_root" cat-file -e "$release" 2> /dev/null || skip_all "$TEST_NAME: this checkout lacks the history back to $release"
TOPICFS_OLD=${XDG_CACHE_HOME:-$HOME/.cache}/topicfs-tests/topicfs-$release
mkdir -p "${TOPICFS_OLD%/*}"
{
    flock 9
    "$TOPICFS_OLD" --help > /dev/null 2>&1 || released_build > "$TEST_DIR/released.log" 2>&1
} 9> "$TOPICFS_OLD.lock"
[ -x "$TOPICFS_OLD" ] || { tail -n 20 "$TEST_DIR/released.log"; fail "the release $release builds"; finish; }
