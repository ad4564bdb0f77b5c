# SPDX-License-Identifier: Apache-2.0
# For a script of which only a part needs an older release. Set $older_release to a commit of releases.txt, then source
# this after harness.sh. Such a script is two tests. NAME@COMMIT gets the commit as its argument, and runs all of it.
# NAME builds no release: $TOPICFS_OLD is today's program, and has_older_release is false.

TOPICFS_OLD=$TOPICFS
if [ $# -gt 0 ]; then
    [ "$1" = "${older_release:?}" ] || { fail "the argument is $older_release"; finish; }
    # shellcheck source=released.sh
    release=$1 . "${source_root:?}/tests/released.sh"
fi

has_older_release() {
    [ "$TOPICFS_OLD" != "$TOPICFS" ]
}
