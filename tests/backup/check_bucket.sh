#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# topicfs backup check-bucket passes a directory and a real S3 server, leaves their backups alone, and names each missing right.
limit_seconds=240
. "$(dirname "$0")/../harness.sh"
# shellcheck source=s3_server.sh
. "$(dirname "$0")/s3_server.sh"
# shellcheck source=check_bucket.bash
. "$(dirname "$0")/check_bucket.bash"
needs openssl

checked() { outcome "$TOPICFS" backup check-bucket "$@"; }
keys_below() { s3_curl "$S3_BUCKET?list-type=2&prefix=$1" | grep -oP '(?<=<Key>)[^<]*'; }
saves() { echo more >> "$MOUNT/orders/0" && "$TOPICFS" backup now -b "$BOOTSTRAP" > /dev/null 2>&1; }

mkdir "$TEST_DIR/bucket"
check_equal 'a directory passes' 0 "$(checked "$TEST_DIR/bucket")"
check_empty 'and stays empty, so no folder of this user locks a node out' ls -A "$TEST_DIR/bucket"
check_equal 'a missing one fails' '3,look for backups,recognise a missing object,write an object' \
    "$(checked --override "topicfs.backup.url=$TEST_DIR/absent")"
check 'and is not made' test ! -e "$TEST_DIR/absent"

start_s3
put='"s3:PutObject"' get='"s3:GetObject"' list='"s3:ListBucket"' delete='"s3:DeleteObject"'
if [ "$S3_KIND" = minio ]; then # The manual's four rights must be enough.
    s3_assume_role "$put,$get,$list,$delete"
    printf '[default]\naws_access_key_id=%s\naws_secret_access_key=%s\naws_session_token=%s\n' "$key" "$secret" "$token" > "$S3_DIR/credentials"
fi
live=s3://$S3_BUCKET/live
printf '%s\n' "${S3_SETTINGS[@]}" "topicfs.backup.url=$live" > "$TEST_DIR/server.properties"
unset AWS_SHARED_CREDENTIALS_FILE
start_node topicfs.http.listener=none "${S3_SETTINGS[@]}" "topicfs.backup.url=$live"
mkdir "$MOUNT/orders"
check 'a node has a backup' saves
keys_below live > "$TEST_DIR/before"
check_equal "its bucket passes, by the node's file" 0 "$(checked -c "$TEST_DIR/server.properties")"
check_empty 'with no skipped step and no note' grep -e ^skipped -e ^note "$said"
check_empty 'nothing is left' keys_below live%2Fcheck
check_empty 'the backup has all its objects' grep -vxFf <(keys_below live; grep /probes/ "$TEST_DIR/before") "$TEST_DIR/before"
check 'and goes on' saves
stop_node
if [ "$S3_KIND" != minio ]; then
    skip "policies and lifecycle rules: $S3_KIND has none"
    finish
fi

# checked_with ACTIONS ARGUMENT...
checked_with() {
    local key secret token
    s3_assume_role "$1"
    AWS_ACCESS_KEY_ID=$key AWS_SECRET_ACCESS_KEY=$secret AWS_SESSION_TOKEN=$token checked "${@:2}"
}
new=s3://$S3_BUCKET/new

check_equal 'without PutObject' '3,write an object' "$(checked_with "$get,$list,$delete" "$new")"
check 'the right is named' says s3:PutObject
check 'with the consequence' says 'Nothing is saved'
check_equal 'without GetObject' '3,recognise a missing object,read it back' "$(checked_with "$put,$list,$delete" "$new")"
check 'the right is named' says s3:GetObject
check_equal 'without ListBucket' '3,look for backups' "$(checked_with "$put,$get,$delete" "$new")"
check 'the right is named' says s3:ListBucket
check_empty 'these have left nothing' keys_below new
check_equal 'without DeleteObject' '3,remove it,clean up' "$(checked_with "$put,$get,$list" "$live")"
check 'the right is named' says s3:DeleteObject
check_equal 'and so is the one object that is left' "$(keys_below live%2Fcheck)" "$(named_as_left)"
check 'the backup beside it is sound' "$TOPICFS" backup verify -c "$TEST_DIR/server.properties"
check_equal 'a read-only cluster needs two rights' 0 "$(checked_with "$get,$list" "$live" --override topicfs.backup.read.only=true)"
check_equal 'a refused upload is not named as left' '3,write an object' "$(checked_with "$get,$list" "$live")"

bucket_set() {
    s3_curl "$S3_BUCKET?$1=" -X PUT -H "Content-MD5: $(printf %s "$2" | openssl md5 -binary | base64)" -H 'Content-Type: text/xml' -d "$2"
}
rule_set() {
    bucket_set lifecycle "<LifecycleConfiguration><Rule><ID>r</ID><Status>Enabled</Status><Filter><Prefix>new/</Prefix></Filter>$1</Rule></LifecycleConfiguration>"
}

# Without the right to remove, the check skips its costly steps.
check 'the bucket gets a rule that expires objects' rule_set '<Expiration><Days>30</Days></Expiration>'
check_equal 'which is found' '3,keep it without an expiry date,remove it,clean up' "$(checked_with "$put,$get,$list" "$new")"
check 'the bucket gets versioning' bucket_set versioning '<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>'
check 'and the rule that the manual advises' rule_set '<NoncurrentVersionExpiration><NoncurrentDays>7</NoncurrentDays></NoncurrentVersionExpiration>'
check_equal 'which is no fault' '3,remove it,clean up' "$(checked_with "$put,$get,$list" "$new")"
check 'and the versions that stay are named' says "^note: .*versioning.*$new/check"
finish
