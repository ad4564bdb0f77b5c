#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `topicfs mount` as a program: its names and options, a cluster that is away, its stop and its death.
# shellcheck disable=SC2012 # The listings are the subject.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/foreign/mounts.bash"
needs getfattr

far=$TEST_DIR/far
settings=(authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer group.initial.rebalance.delay.ms=0)
names() { ls -A "$1" | LC_ALL=C sort | paste -sd ' '; }
mount_field() { awk -v point="$far" -v field="$1" '$2 == point { print $field }' /proc/self/mounts; }
last_error() { tail -n 1 "$far/.errors" | cut -f 2-; }

start_node "${settings[@]}"
append_line "$MOUNT/.acls" 'TOPIC LITERAL * ALLOW ALL * User:ANONYMOUS'
append_line "$MOUNT/.acls" 'GROUP LITERAL * ALLOW ALL * User:ANONYMOUS'
append_line "$MOUNT/.acls" 'TRANSACTIONAL_ID PREFIXED mine ALLOW ALL * User:ANONYMOUS'
append_line "$MOUNT/.acls" 'TOPIC LITERAL closed DENY READ * User:ANONYMOUS'
append_line "$MOUNT/.acls" 'TOPIC LITERAL closed DENY WRITE * User:ANONYMOUS'
mkdir "$far" "$MOUNT"/{orders,closed,test-1,.groups/billing}
seq 3 | tee -a "$MOUNT/closed/0" >> "$MOUNT/orders/0"
echo 1 > "$MOUNT/.groups/billing/orders/0"
touch "$far/covered"

# ---- read-only ----
mount_remote far "PLAINTEXT://$BOOTSTRAP,$BOOTSTRAP" -o ro,write,noatime,fsname=x -X sasl.password=sesame -X 'topic.blacklist=^no, ^test-[0-9]{1\,2}$'
check_equal 'the source is the first broker' "PLAINTEXT://$BOOTSTRAP" "$(mount_field 1)"
check_equal 'ro wins over write, and others are kept out' ro,nosuid,nodev,noatime "$(mount_field 4 | sed 's/,user_id=[0-9]*,group_id=[0-9]*//')"
check_not 'a secret leaves the command line' grep -q sesame "/proc/${REMOTE_PID[far]}/cmdline"
check 'the process has given up its rights' grep -q 'NoNewPrivs:.1' "/proc/${REMOTE_PID[far]}/status"
check_equal 'only topics are listed, and not those of topic.blacklist' 'closed orders' "$(names "$far")"
check_equal 'no mode allows writing' '555 555 444' "$(stat -c %a "$far" "$far/orders" "$far/orders/0" | paste -sd ' ')"
check_equal '.info has its short columns' $'partition\tleader\treplicas\tisr\tstart\tend\n0\t1\t1\t1\t0\t3' "$(cat "$far/orders/.info")"
check_equal 'and a size, except in a listing' "$(wc -c < <(cat "$far/orders/.info")) 0" "$(stat -c %s "$far/orders/.info") $(find "$far/orders/.info" -printf %s)"
check_equal '.health' ok "$(cat "$far/.health")"
check_equal 'a broker and the cluster' "$(cat "$MOUNT"/{.brokers/1/{host,port},.cluster/{controller,id}})" "$(cat "$far"/.brokers/1/* "$far"/.cluster/*)"
check '.help says how to write' grep -q 'need -o write' "$far/.help"
check_not 'and names nothing that is absent' grep -E '\.(trash|users|metrics)|brokers.*\.ctl|quorum' "$far/.help"
for name in .trash .acls .users .metrics .config .schemas .brokers/1/.ctl .cluster/quorum orders/.follow/.decoded orders/.decoded; do
    check_error "$name is absent" 'No such file' stat "$far/$name"
done
check_equal '.errors says why' $'lookup\torders/.decoded\tENOENT\tthis needs a schema registry: mount with -o registry=URL' "$(last_error)"
for name in .tx .groups/billing/orders/{next,take,claim}; do
    check_error "$name is refused" 'Read-only file system' cat "$far/$name"
done
check 'with the way out' grep -q 'mount with -o write' <(last_error)
check_error 'a missing right' 'Permission denied' cat "$far/closed/0"
check 'is named' grep -q 'lacks READ on the topic closed' <(last_error)
check 'df answers' df "$far" > /dev/null
check_error 'a mount for writing does not cover it' 'a running topicfs is mounted' "$TOPICFS" mount -o write "$BOOTSTRAP" "$far"
ln -s far "$TEST_DIR/upper"
mount_remote upper "$BOOTSTRAP" -X plugin.library.paths=monitor -X monitor.topic=x
check_equal 'a read-only one does' 'closed orders test-1' "$(names "$far")"
check 'a plugin and its key are skipped with a warning' grep -q 'plugins of librdkafka are not loaded' "$TEST_DIR/upper.log"
unmount_remote upper
check_equal 'the first mount stays' 'closed orders' "$(names "$far")"
unmount_remote far

# ---- every file, on both back ends ----
for options in write write,compat; do
    mount_remote far '' -o "$options" -X "bootstrap.servers=$BOOTSTRAP" -X topic.blacklist=closed
    check_equal "$options: the root is a node's, but for .config" "$(names "$MOUNT" | sed 's/ .config//; s/ closed//')" "$(names "$far")"
    check_equal "$options: and so is a topic" "$(names "$MOUNT/orders")" "$(names "$far/orders")"
    check_equal "$options: and the columns of .info" "$(head -n 1 "$MOUNT/orders/.info")" "$(head -n 1 "$far/orders/.info")"
    walked=("$far"/{orders,.brokers,.cluster,.groups,.health} "$far"/orders/{.info,.kv,.json,.bin,.raw,.all})
    check "$options: every file is read" find "${walked[@]}" -type f -exec cat {} + > /dev/null
    check "$options: and has its attributes" getfattr -R -d -m - --absolute-names "${walked[@]}" > /dev/null
    unmount_remote far
done

# ---- the forms of the command ----
# lists_topics ARGUMENT...
lists_topics() {
    "$TOPICFS" mount "$@" || return 1
    local seen
    seen=$(names "$far")
    wait_for 10 umount "$far" && [ "$seen" = 'closed orders test-1' ]
}
client=$TEST_DIR/client.properties
echo "bootstrap.servers=$BOOTSTRAP" > "$client"
check 'the brokers may come from -F' lists_topics -F "$client" "$far"
check 'from -X, behind the mount point' lists_topics "$far" -X "bootstrap.servers=$BOOTSTRAP"
check 'or from -o config' lists_topics -o "config=$client" -- "$far"
check 'a file between the operands is not taken for a backup' lists_topics "$BOOTSTRAP" --command-config "$client" "$far"
check 'options may stand on both sides' lists_topics -o ro "$BOOTSTRAP" "$far" -F "$client"
check_error 'also for a backup' 'a backup is mounted read-only' "$TOPICFS" mount -f "$TEST_DIR" "$far" -o rw
check_error 'a file without brokers is refused' 'no broker is named' "$TOPICFS" mount -F /dev/null "$far"
check_error 'and so is a mount point alone' "the cluster's address and a mount point" "$TOPICFS" mount "$far"
check '--help is that of the command' grep -q 'BROKERS MOUNTPOINT' <("$TOPICFS" mount --help)
check 'the brokers may come from -b' lists_topics -b "$BOOTSTRAP" "$far"
TOPICFS_CLIENT_CONFIG=$client check "or from the environment's client file" lists_topics "$far"

# ---- the stop ----
mount_remote far "$BOOTSTRAP" -o write -X transactional.id=mine
check_error 'a write without the right' 'Permission denied' append_line "$far/closed/0" x
check 'is explained' grep -q 'lacks WRITE on the topic closed' <(last_error)
check_error '.raw is not written' 'not permitted' append_line "$far/orders/.raw/0" x
exec 5>> "$far/orders/0" 6> "$far/.tx" 7< "$far/.groups/billing/orders/next"
echo '{"topic":"test-1","payload":"never"}' >&6
read -r _ <&7
printf unended >&5
kill -TERM "${REMOTE_PID[far]}"
check 'SIGTERM ends it' remote_ends far
exec 5>&- 6>&- 7<&-
check_not 'and unmounts' is_remote_mounted far
check_equal 'the unended line is a record' unended "$(tail -n 1 "$MOUNT/orders/0")"
check_equal 'the group is left' Empty "$(tail -n 1 "$MOUNT/.groups/billing/.state" | cut -f 1)"
append_line "$MOUNT/test-1/0" after
shows_after() { [ "$(cat "$MOUNT/test-1/0")" = after ]; }
check 'the transaction is aborted' wait_for 2 shows_after

# ---- kill -9 ----
mount_remote far "$BOOTSTRAP" -o write
exec 5>> "$far/orders/0"
echo connected >&5
kill -STOP "$NODE_PID"
wait_for 5 grep -qs '^State:.*stop' /proc/"$NODE_PID"/task/*/status # It answers until one thread has taken the signal.
echo doubtful >&5 2> "$TEST_DIR/said" & # Not cat, which waits for fstat(2) first.
writer=$!
wait_for 10 grep -q request_wait_answer "/proc/$writer/wchan"
cat "$far/.help" > /dev/null # The kernel passes requests on in order.
kill_remote far
kill -CONT "$NODE_PID"
check_not 'a write under way fails' wait "$writer"
check 'with ECONNABORTED' grep -q 'connection abort' "$TEST_DIR/said"
check 'the log says that it may be stored' wait_for 10 grep -q 'event=mount_killed .*may be stored' "$TEST_DIR/far.log"
check_disconnected 'an open file fails at once' eval 'echo more >&5'
mount_remote far "$BOOTSTRAP"
exec 5>&-
check_equal 'the dead mount is replaced' 1 "$(mount_field 1 | wc -l)"
unmount_remote far
check_not 'an orderly end is no death' grep mount_killed "$TEST_DIR/far.log"

# ---- a cluster that is away ----
stop_node
mount_remote far "$BOOTSTRAP" -o bg,timeo=1 # Tests timeo: with bg it mounts after that time.
check '.health names the address' grep -q "^not reached: .*$BOOTSTRAP.*Connection refused" "$far/.health"
start_node "${settings[@]}"
check 'with bg the topics appear when it is back' wait_for 20 grep -qs unended "$far/orders/0"
unmount_remote far

status_of() { "$TOPICFS" mount "$@" 2> /dev/null; echo $?; }
check_equal 'exit statuses' '1 1 1 2 2' "$({
    status_of -o nothing "$BOOTSTRAP" "$far"
    status_of "$BOOTSTRAP" "$TEST_DIR/missing"
    status_of "SSL://$BOOTSTRAP" "$far"
    status_of "$BOOTSTRAP" "$far" -o timeo=0 # Tests timeo: 0 is refused.
    status_of "$BOOTSTRAP" "$far" "$far"
} | paste -sd ' ')"
stop_node
finish
