#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A topic that checks schemas takes no wrong record from a client or from any file, at its leader or through another
# node. The schemas are registered on a third node.
limit_seconds=240
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/cluster/cluster.sh
. "$(dirname "$0")/cluster.sh"

is_set() { for number in 1 2 3; do [ "$(cat "$(mount_of "$number")/orders/.config/$1")" = "$2" ] || return 1; done; }
try_set() { { echo "$2" > "$(mount_of "$leader")/orders/.config/$1"; } 2> /dev/null; }
configure() { wait_for 20 try_set "$1" "$2" && wait_for 20 is_set "$1" "$2"; }
register() { echo "{\"type\":\"record\",\"name\":\"Order\",\"doc\":\"$2\",\"fields\":[{\"name\":\"item\",\"type\":\"string\"}]}" > "$(mount_of "$third")/.schemas/$1/new"; }
records() { wc -l < "$(mount_of "$leader")/orders/.json/0"; }
has_records() { [ "$(records)" -eq "$1" ]; }
# An order with the id $1 whose item claims $2 / 2 bytes, and has two.
order() { printf '\0\0\0\0%b%bab' "\\0$1" "\\0${2:-4}"; }
lines() { for id; do order "$id" && echo; done; }
# The same as a record of `.json` and `.tx`.
object() { echo "{\"topic\":\"orders\",\"partition\":0,\"payload_b64\":\"$(order "$@" | base64)\"}"; }
send() { timeout 60 kcat -P -b "$BOOTSTRAP" -t orders -p 0 -X linger.ms=200 "$@"; }
# Sends $1 records as one batch, however slowly kcat gets them.
send_batch() { send -X linger.ms=50000 -X "batch.num.messages=$1" "${@:2}"; }
is_refused() { ! lines "$1" | send 2> /dev/null; }

# Writes one order with the id $3 to the file $2 of the mount $1.
write() {
    case $2 in
    */.kv/*) printf 'key\t\\000\\000\\000\\000\\00%d\\004ab\n' "$3" ;;
    */.json/* | */.decoded/*) object "$3" ;;
    .tx) object "$3" && echo commit ;;
    */.bin/*) cat "$(mount_of "$leader")/plain$3/.bin/0" ;;
    */.raw/*) cat "$(mount_of "$leader")/plain$3/.raw/0" ;;
    */.blob/*) order "$3" ;;
    *) lines "$3" ;;
    esac > input
    dd if=input of="$1/$2" oflag=append conv=notrunc status=none
}

cluster_open 3
cluster_start transaction.state.log.num.partitions=3 confluent.value.schema.validation=true
cd "$TEST_DIR" || exit 1
leader=1 other=2 third=3
make_placed orders "$leader,$other,$third"
mkdir "$(mount_of "$leader")"/{plain1,plain2}
for id in 1 2; do lines "$id" >> "$(mount_of "$leader")/plain$id/0"; done
check 'the key has no effect in the configuration of a node' append_line "$(mount_of "$leader")/orders/0" free

check 'a topic is set to check ids' configure confluent.value.schema.validation true
check 'without any schema a record is refused' is_refused 1
register orders-value first
register other-value second
check 'an id that another node has just given passes' send < <(lines 1)
check_error 'an id of another subject is refused' 'Broker failed to validate record' send_batch 3 < <(lines 1 2 1)
check_error 'also in a compressed batch' 'Broker failed to validate record' send_batch 10 -z zstd < <(lines 1 1 1 1 1 1 1 1 1 2)
check_not 'and in a transaction' send -X transactional.id=checked < <(lines 2) 2> /dev/null
check 'a transaction of right records commits' send -X transactional.id=checked < <(lines 1) 2> /dev/null
check 'null passes' send -Z -K : <<< 'key:'
count=4
check 'nothing of the refused batches is stored' wait_for 10 has_records "$count"

for number in "$leader" "$other"; do
    point=$(mount_of "$number")
    place=$([ "$number" = "$leader" ] && echo 'at the leader' || echo 'through another node')
    for file in orders/{0,.all,.kv/0,.kv/all,.json/0,.json/all,.decoded/0,.bin/0,.blob/0,.blob/all,.raw/0} .tx; do
        before=$(grep -c 'value: the schema with id 2 is not registered under the subject orders-value' "$point/.errors")
        check_error "$file refuses a wrong id $place" 'Invalid argument' write "$point" "$file" 2
        check 'and .errors says why' [ "$(grep -c 'id 2 is not registered' "$point/.errors")" -gt "$before" ]
        check 'a right id is stored' write "$point" "$file" 1
        count=$((count + 1))
    done
done
check 'the files have stored only those' wait_for 10 has_records "$count"
check_equal 'the metrics count the refusals' 28 \
    "$(awk '$1 == "topicfs_schema_refused_records_total" { sum += $2 } END { print sum }' "$TEST_DIR"/[123]/mount/.metrics)"

register orders-value third
for number in $(seq 1000 1199); do printf '\0\0\0\0%b\010%d\n' "\\0$((number % 50 == 0 ? 3 : 1))" "$number"; done > mixed
check 'an idempotent producer brings a new id among known ones' send -X enable.idempotence=true -X batch.num.messages=5 < mixed
check_same 'and its records keep their order' mixed <(tail -n 200 "$(mount_of "$leader")/orders/0")

configure topicfs.schema.payload.validation value
check_error 'a payload that breaks its schema is refused' 'Invalid argument' append_line "$(mount_of "$other")/orders/.json/0" "$(object 1 6)"
check 'with the path of the field' grep -q 'record 0 of the batch is refused: value: item: .*nothing is stored' "$(mount_of "$other")/.errors"
check 'a sound one passes' send < <(lines 1 3)

rm "$(mount_of "$third")/.schemas/orders-value/1"
check 'a deleted version stops counting' wait_for 10 is_refused 1
wait_for 20 isr_is_full orders 0 3
member_kill "$(settled leader_of orders 0)"
check 'the next leader takes the id that is left' send < <(lines 3) 2> /dev/null
check 'and refuses the deleted one' is_refused 1
finish
