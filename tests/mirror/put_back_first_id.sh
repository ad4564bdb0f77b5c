#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A site is lost before its first schema is copied, so each site makes its own _schemas.
# The ids differ, and the schema returns. Once _schemas has been deleted, no older record's id is trusted.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/mirror/put_back.bash"

# register MOUNT SUBJECT FIELD
register() { cat > "$1/.schemas/$2/new" <<< '{"type":"record","name":"R","fields":[{"name":"'"$3"'","type":"long"}]}'; }

for site in east west; do site_start $site "${settings[@]}"; done
mkdir "$east"/{prices,refunds,plain}
check 'west stands by' at west mirror start east
check 'and falls behind' at west mirror pause east
for topic in prices refunds; do
    check "$topic gets the first schema" register "$east" $topic-value cents
    echo '{"payload":{"cents":1999}}' >> "$east/$topic/.decoded/0"
done
echo text >> "$east/plain/0"
fail_over
check 'west gets its first schema' register "$west" people-value age
check 'behind a gap' test "$(at west consume _schemas 0 | jq 'select(.schema).id')" -gt 100000

site_start east "${settings[@]}"
tell at east mirror start west
check_error 'the refusal names a way that keeps the schemas' 'and --accept schemas' at east mirror switch west
check 'east takes it' at east mirror start west --topics '*' --accept schemas
check 'rewinds' at east mirror rewind west --topics '*'
check 'and takes over again' at east mirror switch west
check 'a record returns without a doubt' aside restore prices
check_equal 'and with its schema' '{"cents":1999}' "$(jq -c '.error // .payload' "$east/prices/.decoded/0")"
check "beside west's" grep -q age "$east/.schemas/people-value/latest"

check 'the schemas are deleted' rmdir "$east/_schemas"
check_error 'then an id is a doubt' '_schemas was deleted since' aside restore refunds
check 'there is a new registry' register "$east" people-value age
check_error 'and the doubt stays' '_schemas was deleted since' aside restore refunds
check 'records without an id have none' aside restore plain
finish
