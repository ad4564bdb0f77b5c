# SPDX-License-Identifier: Apache-2.0
# For the scripts that try logins. They work in $TEST_DIR, and their cluster has the record "first" in orders/0.
# shellcheck shell=bash
# shellcheck source=tests/mirror/mirror.bash
. "$(dirname "${BASH_SOURCE[0]}")/../mirror/mirror.bash"

# issue NAME [ISSUER]: NAME.key, NAME.crt for 127.0.0.1, and both in NAME.pem.
issue() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 60 -subj "/CN=$1" \
        -addext subjectAltName=IP:127.0.0.1 ${2:+-CA "$2.crt" -CAkey "$2.key"} -keyout "$1.key" -out "$1.crt" 2> /dev/null
    cat "$1.key" "$1.crt" > "$1.pem"
}

# reserve_addresses VARIABLE...: a free address in each. The script removes the directories in $reservations.
reserve_addresses() {
    local name
    reservations=()
    for name; do
        choose_port
        printf -v "$name" %s "$BOOTSTRAP"
        reservations+=("$PORT_RESERVATION")
    done
}

# mirror_works WORDS ADDRESS: a new node mirrors the topic with the file `client`.
mirror_works() {
    { cat client; echo "bootstrap.servers=$2"; } > source.properties
    mount=no site_start copy "topicfs.mirror.dir=$PWD"
    at copy mirror start source --topics orders --accept rules > /dev/null
    check "$1, for a mirror" wait_for 10 is_mirrored
    site_stop copy
    rm -r copy/data
}

is_mirrored() {
    [ "$(at copy consume orders 0 2> /dev/null)" = first ]
}

# works WORDS ADDRESS LINE...
works() {
    printf '%s\n' "${@:3}" > client
    mount_remote far "$2" -F client
    check_equal "$1" first "$(cat far/orders/0)"
    unmount_remote far
    mirror_works "$1" "$2"
}

# refused WORDS ADDRESS TEXT LINE...: wrong secrets are "hush", which no message may show.
refused() {
    local said
    printf '%s\n' "${@:4}" > client
    if said=$("$TOPICFS" mount -F client "$2" far 2>&1); then
        fail "$1 is refused"
        umount far
    elif [[ $said == *"$3"* && $said != *hush* ]]; then
        pass "$1 is refused"
    else
        fail "$1 is refused (said: $said)"
    fi
}
