# SPDX-License-Identifier: Apache-2.0
# provider.py in $TEST_DIR/provider, and logins with its tokens. Source it after harness.sh, and work in $TEST_DIR.
# shellcheck shell=bash disable=SC2034,SC2154 # The tests use the settings, and the harness sets source_root.
needs openssl curl
export no_proxy='*'
oauth_dir=$source_root/tests/clients/oauthbearer
provider_pid=
token_settings=(topicfs.insecure=true sasl.enabled.mechanisms=OAUTHBEARER
    sasl.oauthbearer.expected.issuer=https://127.0.0.1/issuer sasl.oauthbearer.expected.audience=kafka)
rule_settings=(authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer super.users=User:ANONYMOUS)
keys_in_file=sasl.oauthbearer.jwks.endpoint.url=file://$TEST_DIR/provider/keys.json
spare=() reservations=()

provider() { python3 -B "$oauth_dir/provider.py" "$1" "$TEST_DIR/provider" "${@:2}"; }

# issue FILE KEY [CLAIMS]
issue() { provider token "${@:2}" > "$1.new" && mv "$1.new" "$1"; }

# provider_start HOST:PORT
provider_start() {
    rm -f provider/port
    python3 -B "$oauth_dir/provider.py" serve provider "$1" 2>> provider/server.log &
    provider_pid=$!
    check 'the provider serves' wait_for 20 test -s provider/port
}

provider_stop() {
    [ -z "$provider_pid" ] || { kill "$provider_pid" && wait "$provider_pid"; }
    provider_pid=
}

# Adds a free address to $spare. Call it before the node's own choose_port, and provider_clean_up in the trap.
spare_address() {
    choose_port
    spare+=("$BOOTSTRAP") reservations+=("$PORT_RESERVATION")
}

provider_clean_up() {
    provider_stop
    rmdir "${reservations[@]}" 2> /dev/null
}

# verdict ADDRESS TOKEN-FILE: of one attempt. Prints ann, refused or no verdict.
verdict() { printf '\t%s\n' "$(< "$2")" | python3 -B "$oauth_dir/judge.py" "$1" | cut -c 3-; }

# files_as ADDRESS TOKEN-FILE ARGUMENTS...
files_as() {
    "$TOPICFS" files -b "$1" -X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=OAUTHBEARER \
        -X "sasl.oauthbearer.token.location=$TEST_DIR/$2" "${@:3}"
}

mkdir "$TEST_DIR/provider" && provider keys
