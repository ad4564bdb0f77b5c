#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A node names what keeps it from its bucket, shows no secret, and takes new credentials without a restart.
. "$(dirname "$0")/../harness.sh"
# shellcheck source=s3_server.sh
. "$(dirname "$0")/s3_server.sh"
needs openssl tar
credentials=$TEST_DIR/credentials
runs=0

# begin [KEY=VALUE...]: a new node with a prefix of its own.
begin() {
    [ -z "$NODE_PID" ] || stop_node
    cat "$NODE_LOG" >> "$TEST_DIR/all.log" 2> /dev/null
    rm -rf "$TEST_DIR/data" "$NODE_LOG"
    prefix=run-$((++runs))
    start_node topicfs.http.listener=none topicfs.backup.interval.ms=50 "topicfs.backup.url=s3://$S3_BUCKET/$prefix" "$@"
}

# names WORDS TEXT
names() {
    check "$1" wait_for 10 grep -q "event=backup_failed.*$2" "$NODE_LOG"
    grep -q "event=backup_failed.*$2" "$NODE_LOG" || tail -n 3 "$NODE_LOG"
}

checkpoints() {
    s3_curl "$S3_BUCKET?list-type=2&prefix=$prefix" | grep -o '/checkpoints/' | wc -l
}

has_more_checkpoints() {
    mkdir -p "$MOUNT/orders" && echo more >> "$MOUNT/orders/0" && [ "$(checkpoints)" -gt "$1" ]
}

# Two more, because one may have been under way.
saves() {
    wait_for 20 has_more_checkpoints $(($(checkpoints) + 1))
}

# As a Windows editor saves it, and replaced in one step.
write_credentials() {
    printf '\xef\xbb\xbf[default]\r\n[work]\r\naws_access_key_id = %s\r\naws_secret_access_key = %s\r\naws_session_token = %s\r\n' \
        "$1" "$2" "${3:-}" > "$credentials.new"
    mv "$credentials.new" "$credentials"
}

is_refused() {
    check_error "$1" "$2" "$TOPICFS" -f --override "log.dirs=$TEST_DIR/data" --override "topicfs.backup.url=$3" "$MOUNT"
}

mkdir "$MOUNT"
ln -s "$MOUNT" "$TEST_DIR/link"
is_refused 'a malformed URL stops the start' 'must be s3://BUCKET/PREFIX or an absolute path' backups
is_refused 'so does a bucket without a server' 'needs topicfs.backup.s3.endpoint or' s3://backups
is_refused 'a directory in the data directory' 'is inside the data directory' "$TEST_DIR/data/backup"
is_refused 'one that holds the data directory' 'holds the data directory' "$TEST_DIR"
is_refused 'and one that a link puts into the mount' 'is inside the mount point' "$TEST_DIR/link/backup"
begin "topicfs.backup.url=$TEST_DIR/missing"
names 'a missing directory is named, and the node starts' 'missing does not exist'

start_s3
start_s3_proxy
proxied=topicfs.backup.s3.endpoint=$S3_PROXY
unset AWS_SHARED_CREDENTIALS_FILE
HOME=$TEST_DIR begin
names 'missing credentials are named' 'no credentials: set topicfs.backup.s3.credentials.file'
AWS_ACCESS_KEY_ID=nobody AWS_SECRET_ACCESS_KEY=$S3_SECRET begin
names 'an unknown access key' 'does not know the access key'
begin "${S3_SETTINGS[@]}" topicfs.backup.s3.region=mars-1
names 'a wrong region' "region.*$S3_REGION"
begin "${S3_SETTINGS[@]}" topicfs.backup.url=s3://nothing/here
names 'a missing bucket' 'the bucket nothing does not exist'
faketime=$(find /usr/lib -maxdepth 3 -name libfaketimeMT.so.1 | head -n 1)
if [ -z "$faketime" ] || ldd "$TOPICFS" | grep -q 'lib[at]san' || grep -q '__[at]san_init' "$TOPICFS"; then
    skip 'a wrong clock: needs libfaketime, and a node without a sanitizer'
else
    printf '#!/bin/sh\nLD_PRELOAD=%s FAKETIME=-2h FAKETIME_DONT_FAKE_MONOTONIC=1 exec "%s" "$@"\n' "$faketime" "$TOPICFS" \
        > "$TEST_DIR/late" && chmod +x "$TEST_DIR/late"
    TOPICFS=$TEST_DIR/late begin "${S3_SETTINGS[@]}" topicfs.registry.listener=none
    names 'a wrong clock' 'clock is 120 minutes behind'
fi
for status in 200 404; do
    s3_proxy "web?status=$status"
    begin "${S3_SETTINGS[@]}" "$proxied"
    names "a web server that answers $status to everything" 'does not answer as an S3 server'
done
stop_node
s3_proxy hang
s3_proxy count > /dev/null
begin "${S3_SETTINGS[@]}" "$proxied"
is_asked() { [ "$(s3_proxy faults)" -gt 0 ]; }
check 'a node starts while its bucket hangs' wait_for 10 is_asked
stop_node
s3_proxy pass

key=$S3_KEY secret=$S3_SECRET token=
write_credentials "$key" wrong-secret
begin "topicfs.backup.s3.credentials.file=$credentials" topicfs.backup.s3.profile=work
names 'a wrong secret is named' 'the secret key is wrong'
check '.health names it too' grep -q 'the secret key is wrong' "$MOUNT/.health"
[ "$S3_KIND" != minio ] || s3_assume_role '"s3:*"'
write_credentials "$key" "$secret" "$token"
check 'with a new file the backup begins' saves
echo 'half a file' > "$credentials"
check 'and goes on while the file is broken' saves
write_credentials "$key" another-wrong-secret "$token"
is_refused_again() { echo more >> "$MOUNT/orders/0" && grep -q 'the secret key is wrong' "$MOUNT/.health"; }
check 'a file that has changed is read before any refusal' wait_for 10 is_refused_again

give_role() {
    curl -sSf --noproxy '*' -G -d "key=$key" --data-urlencode "secret=$secret" -d "token=$token" -d "seconds=$1" "$S3_PROXY/.proxy/role"
}
is_renewed() { echo more >> "$MOUNT/orders/0" && [ "$(s3_proxy roles)" -gt "$1" ]; }
check_equal 'no role was asked for so far' 0 "$(s3_proxy roles)"
give_role 3600
echo 'Bearer a+b' > "$TEST_DIR/token"
AWS_WEB_IDENTITY_TOKEN_FILE=$TEST_DIR/token AWS_ROLE_ARN=arn:aws:iam::1:role/backup begin "topicfs.backup.s3.sts.endpoint=$S3_PROXY/sts"
check 'a web identity gets its role' saves
check_equal 'and asks once' 1 "$(s3_proxy roles)"
AWS_CONTAINER_CREDENTIALS_FULL_URI=$S3_PROXY/container AWS_CONTAINER_AUTHORIZATION_TOKEN=wrong begin
names "a refusal of a container's endpoint is named" 'no credentials from 127.0.0.1.*HTTP 401'
AWS_CONTAINER_CREDENTIALS_FULL_URI=$S3_PROXY/container AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE=$TEST_DIR/token begin
check 'a container gets its role' saves
give_role 2
begin "topicfs.backup.s3.imds.endpoint=$S3_PROXY"
check 'a machine gets its role' saves
check 'and renews it before it expires' wait_for 10 is_renewed "$(s3_proxy roles)"

AWS_ACCESS_KEY_ID=$key AWS_SECRET_ACCESS_KEY=$secret AWS_SESSION_TOKEN=$token begin
check 'the variables work too' saves
"$TOPICFS" --override "log.dirs=$TEST_DIR/data" --diagnose "$TEST_DIR/diagnosis.tar" > /dev/null
check 'the diagnosis has the health' grep -q . <(tar -xOf "$TEST_DIR/diagnosis.tar" health)
grep -raF -e "$secret" -e "$S3_SECRET" -e wrong-secret -e "${token:-$secret}" "$TEST_DIR"/{all.log,node.log,diagnosis.tar} "$MOUNT/.config"
check_equal 'no log, setting or diagnosis shows a secret' 1 $?

if [ "$S3_KIND" = minio ]; then
    s3_assume_role '"s3:GetObject","s3:PutObject","s3:ListBucket"'
    AWS_ACCESS_KEY_ID=$key AWS_SECRET_ACCESS_KEY=$secret AWS_SESSION_TOKEN=$token begin
    names 'a missing right is named' 'check the right s3:DeleteObject'
fi
stop_node
kill_s3
start_s3 tls
unset AWS_CA_BUNDLE
begin
names 'a certificate that nobody vouches for is named' 'certificate.*topicfs.backup.s3.ca.file'
stop_node
finish
