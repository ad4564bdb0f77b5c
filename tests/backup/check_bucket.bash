# SPDX-License-Identifier: Apache-2.0
# Runs topicfs backup check-bucket, and reads its output. Read it after the harness.
said=$TEST_DIR/said

# outcome COMMAND...: prints the exit status and the failed steps, with commas between.
outcome() {
    "$@" > "$said" 2>&1
    { echo $?; sed -n 's/^FAILED *//p' "$said"; } | paste -s -d ,
}

says() {
    grep -q -e "$1" "$said" || { cat "$said"; false; }
}

named_as_left() {
    sed -n 's|^ *left: s3://[^/]*/||p' "$said"
}
