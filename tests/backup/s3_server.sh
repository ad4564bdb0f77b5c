# SPDX-License-Identifier: Apache-2.0
# A real S3 server on loopback. Read it after the harness.
#
#   start_s3 [tls]       starts the server with the bucket $S3_BUCKET. After kill_s3 it starts again on the same port and
#                        data. Sets $S3_ENDPOINT, $S3_PID and S3_SETTINGS, the KEY=VALUE settings of a node but for
#                        topicfs.backup.url=s3://$S3_BUCKET/PREFIX. Exports the AWS_* variables, for commands.
#   kill_s3              kill -9. It also runs when the test ends
#   s3_curl PATH [OPTION...]   a signed request: s3_curl "$S3_BUCKET/key" -T FILE
#   s3_assume_role ACTIONS     MinIO only: sets $key, $secret and $token to credentials for '"s3:GetObject",...'
#   start_s3_proxy       starts s3_proxy.py before a server without TLS, and sets $S3_PROXY, an endpoint
#   s3_proxy COMMAND     tells the proxy what to do: see s3_proxy.py
#
# The server is MinIO: $MINIO, one in PATH, or conda-forge's through micromamba. Otherwise it is versitygw, built with Go.
s3_scripts=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=../clients/cache.sh
. "$s3_scripts/../clients/cache.sh"

S3_HOST=127.0.0.1 S3_BUCKET=backups S3_REGION=eu-test-1 S3_KEY=test-key S3_SECRET=test-secret-0123456789
S3_DIR=$TEST_DIR/s3
S3_PID='' S3_PROXY_PID='' S3_PORT='' S3_ENDPOINT='' S3_PROXY='' S3_KIND='' S3_PROGRAM='' S3_SETTINGS=()
s3_reservations=()
# The variables of whoever runs the tests must not lead them to a real bucket.
for s3_name in "${!AWS_@}"; do unset "$s3_name"; done

s3_install_minio() {
    micromamba create -q -y -p "$1/environment" --override-channels -c conda-forge minio-server
}

s3_install_versitygw() {
    GOBIN=$1 go install "$(awk '$1 == "require" { print $2 "/cmd/versitygw@" $3 }' "$s3_scripts/versitygw/go.mod")"
}

s3_choose_program() {
    S3_KIND=minio S3_PROGRAM=${MINIO:-$(command -v minio)}
    if [ -n "$S3_PROGRAM" ]; then
        return
    elif command -v micromamba > /dev/null; then
        prepare "$CACHE/minio" s3_install_minio
        S3_PROGRAM=$CACHE/minio/environment/bin/minio
    else
        needs go
        S3_KIND=versitygw S3_PROGRAM=$(cache_for versitygw "$s3_scripts/versitygw/go.mod")/versitygw
        prepare "${S3_PROGRAM%/*}" s3_install_versitygw
    fi
}

# Sets the variable $1 to a free port, and leaves the node's alone.
s3_choose_port() {
    # shellcheck disable=SC2034 # choose_port sets them.
    local PORT BOOTSTRAP PORT_RESERVATION
    choose_port
    s3_reservations+=("$PORT_RESERVATION")
    printf -v "$1" %s "$PORT"
}

s3_curl() {
    local path=$1 trust=()
    shift
    [[ $S3_ENDPOINT != https:* ]] || trust=(--cacert "$S3_DIR/tls/public.crt")
    curl -sS --fail-with-body --noproxy '*' "${trust[@]}" --aws-sigv4 "aws:amz:$S3_REGION:s3" -u "$S3_KEY:$S3_SECRET" \
        -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' "$@" "$S3_ENDPOINT/$path"
}

# shellcheck disable=SC2034 # The caller reads them.
s3_assume_role() {
    local answer policy='{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":['$1'],"Resource":["arn:aws:s3:::*"]}]}'
    answer=$(curl -sS --noproxy '*' --aws-sigv4 "aws:amz:$S3_REGION:sts" -u "$S3_KEY:$S3_SECRET" \
        -d 'Action=AssumeRole&Version=2011-06-15' --data-urlencode "Policy=$policy" "$S3_ENDPOINT/")
    key=$(grep -oP '(?<=<AccessKeyId>)[^<]*' <<< "$answer")
    secret=$(grep -oP '(?<=<SecretAccessKey>)[^<]*' <<< "$answer")
    token=$(grep -oP '(?<=<SessionToken>)[^<]*' <<< "$answer")
}

s3_has_bucket() {
    kill -0 "$S3_PID" 2> /dev/null || return 0
    s3_curl "$S3_BUCKET" -I > /dev/null 2>&1 || s3_curl "$S3_BUCKET" -X PUT > /dev/null 2>&1
}

start_s3() {
    local certificates=$S3_DIR/plain tls=()
    needs curl
    [ -n "$S3_PROGRAM" ] || s3_choose_program
    [ -n "$S3_PORT" ] || s3_choose_port S3_PORT
    mkdir -p "$S3_DIR"/{data,plain,tls}
    printf '[default]\naws_access_key_id = %s\naws_secret_access_key = %s\n' "$S3_KEY" "$S3_SECRET" > "$S3_DIR/credentials"
    S3_ENDPOINT=http://$S3_HOST:$S3_PORT
    S3_SETTINGS=("topicfs.backup.s3.region=$S3_REGION" "topicfs.backup.s3.credentials.file=$S3_DIR/credentials")
    unset AWS_CA_BUNDLE
    if [ "${1:-}" = tls ]; then
        certificates=$S3_DIR/tls S3_ENDPOINT=https://$S3_HOST:$S3_PORT
        [ -e "$certificates/public.crt" ] || openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 \
            -subj /CN=s3 -addext "subjectAltName=IP:127.0.0.1,DNS:localhost,DNS:$S3_BUCKET.localhost" \
            -keyout "$certificates/private.key" -out "$certificates/public.crt" 2> /dev/null
        tls=(--cert "$certificates/public.crt" --key "$certificates/private.key")
        S3_SETTINGS+=("topicfs.backup.s3.ca.file=$certificates/public.crt")
        export AWS_CA_BUNDLE=$certificates/public.crt
    fi
    S3_SETTINGS+=("topicfs.backup.s3.endpoint=$S3_ENDPOINT")
    export AWS_ENDPOINT_URL=$S3_ENDPOINT AWS_REGION=$S3_REGION AWS_SHARED_CREDENTIALS_FILE=$S3_DIR/credentials
    if [ "$S3_KIND" = minio ]; then
        # MINIO_CI_CD lets it use the root file system. The KMS key is 32 zeroes.
        HOME=$S3_DIR MINIO_UPDATE=off MINIO_BROWSER=off MINIO_CALLHOME_ENABLE=off MINIO_CI_CD=1 MINIO_DOMAIN=localhost \
            MINIO_ROOT_USER=$S3_KEY MINIO_ROOT_PASSWORD=$S3_SECRET MINIO_SITE_REGION=$S3_REGION \
            MINIO_KMS_SECRET_KEY=test-kms-key:$(head -c 32 /dev/zero | base64) \
            "$S3_PROGRAM" server --quiet --address "$S3_HOST:$S3_PORT" --certs-dir "$certificates" "$S3_DIR/data" \
            >> "$S3_DIR/server.log" 2>&1 &
    else
        "$S3_PROGRAM" --quiet --port "$S3_HOST:$S3_PORT" --access "$S3_KEY" --secret "$S3_SECRET" --region "$S3_REGION" \
            --virtual-domain localhost "${tls[@]}" posix "$S3_DIR/data" >> "$S3_DIR/server.log" 2>&1 &
    fi
    S3_PID=$!
    if wait_for 30 s3_has_bucket && kill -0 "$S3_PID" 2> /dev/null; then return 0; fi
    fail 'the S3 server started'
    tail -n 5 "$S3_DIR/server.log"
    finish
}

kill_s3() {
    [ -n "$S3_PID" ] || return 0
    kill -KILL "$S3_PID" 2> /dev/null
    wait "$S3_PID" 2> /dev/null
    S3_PID=
}

start_s3_proxy() {
    local port
    s3_choose_port port
    python3 "$s3_scripts/s3_proxy.py" "$port" "$S3_PORT" >> "$S3_DIR/proxy.log" 2>&1 &
    S3_PROXY_PID=$! S3_PROXY=http://127.0.0.1:$port
    wait_for 20 port_answers "$port" || { fail 'the proxy started'; finish; }
}

s3_proxy() {
    curl -sSf --noproxy '*' "$S3_PROXY/.proxy/$1"
}

# Keeps the status for the harness.
s3_clean_up() {
    local status=$?
    kill_s3
    [ -z "$S3_PROXY_PID" ] || { kill -KILL "$S3_PROXY_PID"; wait "$S3_PROXY_PID"; } 2> /dev/null
    [ ${#s3_reservations[@]} -eq 0 ] || rmdir "${s3_reservations[@]}"
    return $status
}

# Every trap of a test ends with clean_up, also those that are set later.
eval "harness_$(declare -f clean_up)"
clean_up() {
    s3_clean_up
    harness_clean_up
}
