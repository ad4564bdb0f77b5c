#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# For every kind of file, HTTP gives each user the answer of topicfs files. It has the same quotas and audit.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/web/requests.bash"

choose_port
start_http_node "listeners=SASL_PLAINTEXT://127.0.0.1:$PORT" topicfs.audit=true super.users=User:admin \
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
cd "$TEST_DIR" || exit 1
for user in admin reader writer stranger; do echo secret > "$MOUNT/.users/$user/password"; done
cat > "$MOUNT/.acls" << RULES
TOPIC LITERAL * ALLOW READ 127.0.0.1 User:reader
GROUP LITERAL * ALLOW READ * User:reader
TOPIC LITERAL * ALLOW WRITE * User:writer
TRANSACTIONAL_ID PREFIXED topicfs.node- ALLOW WRITE * User:writer
TOPIC LITERAL * ALLOW ALL 192.0.2.1 User:stranger
RULES
mkdir "$MOUNT"/{t,by-files,by-http} "$MOUNT"/.groups/by-{files,http}
printf 'a\t1\nb\t2\nc\t3\nd\t4\n' >> "$MOUNT/t/.kv/0"
echo '"long"' > "$MOUNT/.schemas/other-value/new"

files() {
    "$TOPICFS" files -b "$BOOTSTRAP" -X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=SCRAM-SHA-256 \
        -X "sasl.username=$user" -X sasl.password=secret "$@"
}
by_files() {
    case $1 in
    ls) files ls "$2" | sort ;;
    head | take) files cat -n 1 "$2" ;;
    *) files "$@" ;;
    esac 2> said || { sed 's/^[^:]*: [^ ]*: //' said; echo refused; }
}
by_http() {
    curl_options=(-u "$user:secret")
    case $1 in
    ls) get "$2" | sed 's|/$||' | sort ;;
    cat) get "$2" ;;
    head) get "$2?lines=1" ;;
    take) post "$2" '' ;;
    append) post "$2" "$3\n" ;;
    write) put "$2" "$3\n" ;;
    mkdir) put "$2/" '' ;;
    rm | rmdir) get "$2" -X DELETE ;;
    esac 2> /dev/null || echo refused
}

# compare KIND VERB PATH [TEXT]: each way changes a topic or group of its own, which OWN stands for.
set -o pipefail
compare() {
    local way differing='' words=("${@:2}")
    echo "$1" >> compared
    for user in stranger reader writer admin; do
        for way in files http; do "by_$way" "${words[@]//OWN/by-$way}" | LC_ALL=C sed -E 's/by-(files|http)/OWN/g; s/"connections":.*//' > "$way.out"; done
        diff -a files.out http.out || differing+=" $user"
    done
    [ "$1" = ack ] || ! grep -aqx refused http.out || differing+=" $(cat http.out)"
    check_empty "$2 $3" printf %s "$differing"
}
for path in t t/.keys t/.parquet .schemas .users; do compare directory ls $path; done
for path in t/0 t/.decoded/0@-2 t/.raw/0; do compare partition cat $path; done
compare partition head t/.follow/0@1
compare partition append OWN/0 line
compare all cat t/.json/all
compare all head t/.follow/all@-2
compare all append OWN/.kv/all $'key\tvalue'
compare blob write OWN/.blob/0 $'two\nlines'
compare key cat t/.keys/b
compare key write OWN/.keys/k value
compare key rm OWN/.keys/k
compare table cat "t/.parquet/$(ls "$MOUNT/t/.parquet")"
compare tx append .tx $'{"topic":"OWN","payload":"whole"}\ncommit'
compare value write OWN/.config/retention.ms 86400000
compare value write OWN/.ctl 'delete-before 0:0'
compare value write .groups/OWN/t/0 1
for path in OWN/.config/retention.ms .acls; do compare value cat $path; done
for path in t/.info .cluster/token .schemas/other-value/1; do compare report cat $path; done
compare clients head .cluster/clients
compare queue take .groups/OWN/t/take
compare ack append .groups/OWN/t/ack 0:0
compare directory mkdir OWN-new
compare growing head .errors
check_equal 'both ways have stored the same' "$(cat "$MOUNT/by-files/.kv/0")" "$(cat "$MOUNT/by-http/.kv/0")"
check_equal 'every kind is compared' "$(grep -oP '&\K\w+(?=_file_ops)' "$source_root/fs/kinds/kinds.c" | sort -u)" \
    "$(grep -v directory compared | sort -u)"
audit_has() { grep "$1" "$MOUNT/__audit/0" | grep "$2" | grep -F 127.0.0.1 > /dev/null; }
check 'the audit has a change' wait_for 20 audit_has User:admin by-http-new
check 'and a refusal' wait_for 20 audit_has User:reader by-http

curl_options=(-u reader:secret)
post .groups/by-http/t/claim '' > claimed 2> /dev/null &
check 'a record is claimed' wait_for 30 grep -qs '^0:3' claimed
check 'and acknowledged by another request' post .groups/by-http/t/ack 0:3
get t/.follow/0@-1 > followed 2> /dev/null &
wait_for 10 grep -qs 4 followed
echo 'remove TOPIC LITERAL * ALLOW READ 127.0.0.1 User:reader' > "$MOUNT/.acls"
echo later >> "$MOUNT/t/0"
check_not 'a follower ends with its rule' wait $!
check_equal 'and gets no later record' 4 "$(cat followed)"

curl_options=(-u admin:secret)
echo producer_byte_rate=10,consumer_byte_rate=1000 > "$MOUNT/.users/admin/quota"
check 'a body beyond the quota is stored' post t/0 "$(printf '%12500s' x)"
check_status 'and the next is not' '429 Retry-After' post t/0 more -i
began=$SECONDS
check_equal 'a reader beyond its quota gets everything' 12501 "$(get t/0@-1 | wc -c)"
check 'later' test $((SECONDS - began)) -ge 2
stop_node
finish
