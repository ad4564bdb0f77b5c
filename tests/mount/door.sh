#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# topicfs files shows and does what the node's mount does, and never ends with status 0 after a part of its work.
. "$(dirname "$0")/../harness.sh"

files() { "$TOPICFS" files -b "$BOOTSTRAP" "$@"; }
feed() { printf '%b' "$1" | files "${@:2}"; }
holds() { [ "$(cat "$1")" = "$2" ]; }
into() { files "${@:2}" > "$1"; }
start_node topicfs.trash.anonymous=true
cd "$TEST_DIR" || exit 1

# ---- writing ----
check 'topics and groups are made' files mkdir orders large quotes jobs .groups/billing .groups/queue
check_error 'only once' 'File exists' files mkdir orders
check 'unless with -p' files mkdir -p orders .groups/billing/orders
check 'a line is appended' files append orders/0 one
check 'and a last one without a newline' feed 'two\nthree' append orders/0
check 'a partition is added' files write orders/1 < /dev/null
check 'an empty input gets a warning' grep -q 'only with -i' <(files append orders/1 < /dev/null 2>&1)
check 'a blob is written' feed 'a\nb' write orders/.blob/1
check_equal 'the mount has them' $'one\ntwo\nthree\n\\N\ta\\nb' "$(cat "$MOUNT/orders/0" "$MOUNT/orders/.kv/1")"
check 'a setting is written' feed 604800000 write orders/.config/retention.ms
check 'an offset' files write .groups/billing/orders/0 end
check 'a step back' files write .groups/billing/orders/0 -1
check 'a schema' files write .schemas/quotes-value/new '{"type":"record","name":"Price","fields":[{"name":"cents","type":"long"}]}'
check 'a record with it' files append quotes/.decoded/0 '{"payload":{"cents":1999}}'
check 'a password' files write .users/ann/password secret
check 'a command to a node' files write ".brokers/$(files ls .brokers)/.ctl" undrain
check_equal 'the mount has these too' '604800000 2 ann' \
    "$({ cat "$MOUNT/orders/.config/retention.ms" "$MOUNT/.groups/billing/orders/0"; ls "$MOUNT/.users"; } | xargs)"
seq 400000 > lines
check 'several pieces are written' files write large/0 < lines
check_same 'and read' lines <(files cat large/0)
check 'stored batches are copied' files write large/.raw/1 < "$MOUNT/large/.raw/0"
check_same 'whole' lines "$MOUNT/large/1"

exec 5> "$MOUNT/.tx"
echo '{"topic":"jobs","payload":"1"}' >&5
check 'a transaction commits' feed '{"topic":"jobs","payload":"2"}\ncommit' write .tx
check 'and does not fence one of the mount' bash -c 'echo commit >&5'
exec 5>&-
check_error 'one without commit fails' 'without the line commit' files write .tx '{"topic":"jobs","payload":"never"}'
files append jobs/0 3
check 'and is aborted' wait_for 10 holds "$MOUNT/jobs/0" $'1\n2\n3'

# ---- the same tree ----
differences=''
compare() {
    local name
    if [ -d "$MOUNT/$1" ]; then
        into got ls "$1" && [ "$(sort got)" = "$(find "$MOUNT/$1" -mindepth 1 -maxdepth 1 -printf '%f\n' | sort)" ] || differences+=" $1"
        local names=() name_list
        mapfile -t name_list < got
        for name in "${name_list[@]}"; do
            case $name in
            large | password) ;;
            .errors | uptime | disk | quorum | events | .health) into got cat "$1/$name" || differences+=" $1/$name" ;; # They change.
            *) if [ -d "$MOUNT/$1/$name" ]; then compare "$1/$name"; else names+=("$1/$name"); fi ;;
            esac
        done
        [ ${#names[@]} -eq 0 ] || compare "${names[@]}"
    else
        into got cat "$@" && (cd "$MOUNT" && cat "$@") | cmp -s - got &&
            [ "$(files stat "$@" | awk '{ print $2 }')" = "$(cd "$MOUNT" && stat -c %s "$@")" ] || differences+=" $*"
    fi
}
files mkdir old && files append old/0 kept
check_error 'rm keeps a topic' 'Is a directory' files rm old
check 'rm -r deletes it' files rm -r old
for path in . .schemas .users .trash .trash/.list .acls .cluster/backup quotes/.decoded \
    orders/{.kv,.json,.parsed,.bin,.raw,.all,.info,0@-2,0@1:2,.json/all@-1h}; do
    compare "$path"
done
check_empty 'listed and hidden paths have the names, bytes and sizes of the mount' printf %s "$differences"
check 'the metrics are there' grep -q '^topicfs_' <(files cat .metrics)
check 'ls -l has rights and sizes' grep -q '^-rw  *14 20.*Z 0$' <(files ls -l orders)
check 'mv brings a topic back' files mv ".trash/$(files ls .trash)" again
check_equal 'with its records' kept "$(files cat /again/./0)"
check_error 'rmdir keeps a file' 'Not a directory' files rmdir .schemas/quotes-value/1
check 'and removes a user' files rmdir .users/ann

# ---- waiting ----
files write .groups/billing/jobs/0 1
check_equal 'a group gives its next record' 2 "$(files cat -n 1 .groups/billing/jobs/take)"
files write .groups/queue/.type share
check_equal 'a queue gives each record once' $'1\n2' "$(files cat -n 1 .groups/queue/jobs/take .groups/queue/jobs/take)"
"$TOPICFS" files -b "$BOOTSTRAP" cat .groups/queue/jobs/claim > claimed 2> /dev/null &
claimer=$!
check 'a record is claimed' wait_for 20 grep -q '3$' claimed
check 'and acknowledged' feed "$(cut -f 1 claimed)" write .groups/queue/jobs/ack
check_error 'a wrong id without a newline is refused' 'no reader of claim' feed 0:99 write .groups/queue/jobs/ack

# ---- refusals ----
mkdir "$MOUNT/two words" 2> /dev/null
check_error 'a refusal has the reason of the mount' "$(grep 'two words' "$MOUNT/.errors" | cut -f 5)" files mkdir 'two words'
check_equal '.errors has only its own' 1 "$(files cat .errors | grep -c 'two words')"
check_error 'a missing path fails the command' 'none/0: No such file' files cat none/0 orders/0
check_error 'a partition is not overwritten' 'append only' files write orders/0 x
check_error 'advice needs no mount' 'topicfs files write orders/.config/max.message.bytes' files append orders/0 < <(tr -d '\n' < lines)
letters() { head -c "$1" /dev/zero | tr '\0' x; }
check_error 'a long schema is told its limit' 4194304 files write .schemas/quotes-value/new < <(letters 5M)
check_error 'so is a setting' 65536 files write orders/.config/retention.ms < <(letters 1M)
check_error 'a line of a transaction' 16777216 files write .tx < <(letters 17M)
for path in .tx orders/.json/1; do
    check_error "and a record in $path" 1048588 files append $path <<< "{\"topic\":\"orders\",\"payload\":\"$(letters 2M)\"}"
done
check_error 'a partition is not renamed' 'not rotated' files mv orders/0 orders/9
check_error 'a wrong value without a newline' 'Invalid argument' feed soon write orders/.config/retention.ms
check_error 'an empty value' 'nothing was changed' files write .users/ann/password < /dev/null
files write jobs/.keys/k kept
check_error 'a key without input' 'only with -i' files write jobs/.keys/k < /dev/null
check_error 'or with an empty pipe' 'nothing was changed' feed '' write jobs/.keys/k
check_equal 'keeps its value' kept "$(files cat jobs/.keys/k)"
touch empty && files write jobs/.keys/k < empty
check_empty 'but an empty file empties it' files cat jobs/.keys/k
check_error 'a blob without input' 'nothing was changed' files write orders/.blob/1 < /dev/null
check_error 'a path with the usual mount point' '"orders/0"' files cat /mnt/kafka/orders/0
check_error 'or with another' 'relative to the mount' files cat "$MOUNT/orders/0"
check_error 'a wrong second line' 'line 2' feed '{"payload":"x"}\nwrong\n' append orders/.json/1
check_error 'a cut record' 'Bad message' feed '\0\0\0\5ab' append orders/.bin/1
check_error 'a full output' 'No space left' into /dev/full cat orders/0
check_error 'an input that cannot be read' 'standard input' files append orders/0 < /
check_error 'an option behind --' 'options come before' files rm -r -- orders -b "$BOOTSTRAP"

# ---- without a mount ----
stop_node
check_not 'a reader fails when its node stops' wait $claimer
check_error 'no node' "$BOOTSTRAP" files ls
mount=no start_node
files rm -r orders
deleted=.trash/$(files ls .trash)
for path in 0 0@-1 .raw/0 .json/0 .follow/0@start; do
    check_error "by default $path in the trash needs a login" 'need a login' files cat "$deleted/$path"
done
check_error 'and so does its return' 'need a login' files mv "$deleted" back
check_equal 'but not its settings' 1 "$(files cat "$deleted/.config/replication.factor")"
echo "bootstrap.servers=$BOOTSTRAP" > client.properties
check_equal 'a variable names the client file' kept "$(TOPICFS_CLIENT_CONFIG=client.properties "$TOPICFS" files cat again/0)"
[ -r /etc/topicfs/server.properties ] || check_equal "a container's variables name the node" kept \
    "$(KAFKA_LISTENERS=INSIDE://$BOOTSTRAP KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=INSIDE:PLAINTEXT "$TOPICFS" files cat again/0)"
"$TOPICFS" files -b "$BOOTSTRAP" cat again/.follow/0@start > followed 2> follower.err &
follower=$!
mkfifo input
"$TOPICFS" files -b "$BOOTSTRAP" append again/0 < input &
writer=$!
exec 5> input
cat <<< $'whole\nhal' | head -c -1 >&5
check 'a follower gets a line of a running writer' wait_for 10 grep -q whole followed
kill $writer
wait $writer
files append again/0 last
check 'half a line of a killed writer is not stored' wait_for 10 holds followed $'kept\nwhole\nlast'
kill_node
check_not 'a reader fails when its node is killed' wait $follower
check 'and says so' grep -q "$BOOTSTRAP" follower.err
finish
