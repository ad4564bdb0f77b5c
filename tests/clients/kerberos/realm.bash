# SPDX-License-Identifier: Apache-2.0
# A real KDC for the realms EXAMPLE.COM and PARTNER.TEST. The first trusts the second. It asks no name server.
# shellcheck shell=bash
PATH=$PATH:/usr/sbin

# realm_admin REALM COMMAND...: each argument is a command of kadmin.
realm_admin() {
    printf '%s\n' "${@:2}" | kadmin.local -r "$1" >> "${KRB5_CONFIG%/*}/realm.log" 2>&1
}

# realm_start DIRECTORY HOST:PORT: the caller ends $kdc_pid. The KDC listens when this returns.
realm_start() {
    local realm
    export KRB5_CONFIG=$1/krb5.conf KRB5_KDC_PROFILE=$1/krb5.conf KRB5CCNAME=FILE:$1/tickets
    printf '%s\n' '[libdefaults]' 'default_realm = EXAMPLE.COM' 'qualify_shortname = ""' 'udp_preference_limit = 1' \
        {dns_lookup_kdc,dns_lookup_realm,dns_canonicalize_hostname,rdns}' = false' '[realms]' > "$KRB5_CONFIG"
    for realm in EXAMPLE.COM PARTNER.TEST; do
        printf '%s\n' "$realm = {" kdc{,_listen,_tcp_listen}" = $2" "database_name = $1/$realm" "key_stash_file = $1/$realm.stash" '}' >> "$KRB5_CONFIG"
        kdb5_util create -r $realm -s -P master >> "$1/realm.log" 2>&1 || return
        realm_admin $realm 'addprinc -pw trust krbtgt/EXAMPLE.COM@PARTNER.TEST'
    done
    # It writes its pid once the sockets are open.
    mkfifo "$1/kdc.pid"
    krb5kdc -n -P "$1/kdc.pid" -r EXAMPLE.COM -r PARTNER.TEST >> "$1/realm.log" 2>&1 &
    kdc_pid=$!
    [ "$(timeout 60 cat "$1/kdc.pid")" = "$kdc_pid" ]
}

# realm_key KEYTAB PRINCIPAL [REALM]: adds the principal if it is new, and writes a new key of it.
realm_key() {
    realm_admin "${3:-EXAMPLE.COM}" "addprinc -randkey $2" "ktadd -k $1 $2"
}
