# SPDX-License-Identifier: Apache-2.0
# For the tests of orders. Read it after the harness.
#
#   says SITE PATTERN [ARG...]   the site's `mirror status ARG...` has such a line
#   holds FILE WORDS             the file has these words
# shellcheck shell=bash
# shellcheck source=tests/mirror/mirror.bash
. "$(dirname "${BASH_SOURCE[0]}")/mirror.bash"

says() {
    at "$1" mirror status "${@:3}" > "$TEST_DIR/status" && grep -Eq -e "$2" "$TEST_DIR/status"
}

holds() {
    [ -e "$1" ] && [ "$(xargs < "$1")" = "$2" ]
}
