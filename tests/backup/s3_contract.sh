#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The contract of a bucket (tests/s3/bucket_test.c) holds with a real S3 server: with TLS and without, in both styles of
# address, with each kind of encryption, and behind a proxy that fails.
. "$(dirname "$0")/../harness.sh"
# shellcheck source=s3_server.sh
. "$(dirname "$0")/s3_server.sh"
: "${BUCKET_TEST:=$(dirname "$TOPICFS")/../../tests/s3/bucket_test}"
[ -x "$BUCKET_TEST" ] || skip_all "$TEST_NAME: $BUCKET_TEST is not built"

# holds PREFIX [KEY=VALUE...]. Only the first run has the slow cases.
holds() {
    local prefix=$1
    shift
    SKIPPED_CASES=$skipped "$BUCKET_TEST" "topicfs.backup.url=s3://$S3_BUCKET/$prefix" "${S3_SETTINGS[@]}" "$@" \
        > "$TEST_DIR/contract.log" 2>&1 || { grep -v 'RUN\|  OK' "$TEST_DIR/contract.log"; false; }
}

header_of() {
    s3_curl "$S3_BUCKET/$1" -I | tr -d '\r' | sed -n "s/^$2: //ip"
}

start_s3
start_s3_proxy
for foreign in Notes%20a%2Bb.txt b/; do s3_curl "$S3_BUCKET/Team_A/v1.0/l/$foreign" -X PUT -H 'Content-Length: 0'; done
skipped=none
check 'the contract holds over HTTP, beside foreign objects' holds Team_A/v1.0/
skipped='slow_*'
proxied=topicfs.backup.s3.endpoint=$S3_PROXY
s3_proxy flaky
check 'and when requests are refused, reset, cut, and their answers lost' holds flaky "$proxied"
check 'the proxy did make faults' test "$(s3_proxy faults)" -gt 20
s3_proxy chunked
check 'and when answers have no length' holds chunked "$proxied"
s3_proxy whole
check 'and when the server ignores ranges' holds whole "$proxied"
s3_proxy stall
SERVER_HANGS=1 check 'requests that hang are repeated, time out, and hold no others up' holds hanging "$proxied"

kill_s3
start_s3 tls
check 'the contract holds over HTTPS, with the bucket in the host name' holds hosted \
    "topicfs.backup.s3.endpoint=https://localhost:$S3_PORT" topicfs.backup.s3.addressing=host
if [ "$S3_KIND" != minio ]; then
    skip "server-side encryption: $S3_KIND has none"
    finish
fi
check 'with SSE-S3' holds sse-s3 topicfs.backup.s3.encryption=sse-s3
check_equal 'which the server applied' AES256 "$(header_of sse-s3/range x-amz-server-side-encryption)"
check 'with SSE-KMS' holds sse-kms topicfs.backup.s3.{encryption=sse-kms,kms.key.id=test-kms-key}
check_equal 'which the server applied' aws:kms "$(header_of sse-kms/range x-amz-server-side-encryption)"
random_bytes 32 | base64 > "$TEST_DIR/key"
check 'with SSE-C' holds sse-c topicfs.backup.s3.{encryption=sse-c,customer.key.file="$TEST_DIR/key"}
check_error 'whose objects cannot be read without the key' 400 s3_curl "$S3_BUCKET/sse-c/range"
finish
