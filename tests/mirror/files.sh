#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# .mirrors/ on a node, through topicfs files and through topicfs mount; a hand-over; the health, the page and a diagnosis.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/mirror/mirror.bash"
. "$source_root/tests/foreign/mounts.bash"
needs kcat curl promtool
cd "$TEST_DIR" || finish

site_start old group.initial.rebalance.delay.ms=0
echo '# hunter2' >> "$MIRRORS/old.properties"
settings=("topicfs.mirror.dir=$MIRRORS" topicfs.http.listener=127.0.0.1:0)
start_node "${settings[@]}"
mount_remote far "$BOOTSTRAP" -o write
for topic in node door far busy last; do seq 3 | at old produce $topic 0; done

put() { echo "$2" > "$1"; }
files() { "$TOPICFS" files -b "$BOOTSTRAP" "$@"; }
arrives() { wait_for 30 has_same_records "${site_address[old]}" "$BOOTSTRAP" "$1"; }
health_has() { wait_for 40 grep -q -- "$1" "$MOUNT/.health"; }
get() { curl -fsS "http://127.0.0.1:$(sed -n 's/.* event=http_started .* port=//p' "$NODE_LOG" | tail -n 1)/$1"; }

# Runs a command of topicfs files, or does the same in a mount.
through() {
    local top=$MOUNT
    [ "$way" != far ] || top=$TEST_DIR/far
    case $way/$1 in
    door/*) files "$@" ;;
    */write) put "$top/$2" "$3" ;;
    *) "$1" "$top/$2" ;;
    esac
}

check_empty '.mirrors is not listed' find "$MOUNT" far -maxdepth 1 -name .mirrors
for way in node door far; do
    m=.mirrors/$way
    check "$way: .help has mirrors" grep -q 'mkdir .mirrors' <(through cat .help)
    check_error "$way: an unknown mirror is absent" 'No such file' through cat $m/status
    check_error "$way: a wrong name is refused" 'Invalid argument' through mkdir '.mirrors/two"words'
    through mkdir $m
    check_equal "$way: mkdir makes a paused mirror" "$way paused" "$(through ls .mirrors) $(through cat $m/state)"
    check_equal "$way: each setting is a file" "$({ mirror settings $way | cut -d = -f 1 && printf '%s\n' partitions status; } | sort)" \
        "$(through ls $m | sort)"
    check_error "$way: a wrong value fails its write" 'Invalid argument' through write $m/rate fast
    check_error "$way: and so does an empty one" 'Invalid argument' through write $m/topics ''
    through write $m/rate 5
    through write $m/rate default
    check_equal "$way: default resets a setting" 0 "$(through cat $m/rate)"
    for order in begin 'pause now' rewind 'switch accept=' 'switch accept=setings'; do
        check_error "$way: $order is no order" 'Invalid argument' through write $m/.ctl "$order"
    done
    check_error "$way: a start without the client file fails its write" 'Invalid argument' through write $m/.ctl start
    check "$way: .errors names the file" grep -q "write.*\.ctl.*$way.properties" <(through cat .errors)
    through write $m/client "$MIRRORS/old.properties"
    through write $m/topics $way$'\r'
    check "$way: it starts" through write $m/.ctl start
    check "$way: records arrive" arrives $way
    check "$way: the report has the partition" grep -q "^$way" <(through cat $m/partitions)
    check_equal "$way: .info names the mirror" "mirror $way" "$(cut -f 12 "$MOUNT/$way/.info" | xargs)"
    check "$way: it switches" through write $m/.ctl 'switch accept=rules,quotas'
    check "$way: and the topic is open when the write returns" append_line "$MOUNT/$way/0" new
    check_not "$way: .info is as usual then" grep -q mirror "$MOUNT/$way/.info"
    check "$way: rmdir removes the mirror" through rmdir $m
done
unmount_remote far

# ---- open files ----
m=$MOUNT/.mirrors/old
say() { echo "$2" >&"$1"; }
mkdir "$m"
exec 3> "$m/.ctl" 4> "$m/rate"
mirror remove old
check_error 'an order does not bring a removed mirror back' 'No such file' say 3 start
check_error 'nor does a setting' 'No such file' say 4 1
mirror set old --topics busy,last
check 'an open file takes another order after a refusal' say 3 start
mirror pause old
exec 3>&- 4>&-
check_equal 'its close repeats nothing' paused "$(cat "$m/state")"
printf start > "$m/.ctl"
check_equal 'an order needs no newline' copying "$(cat "$m/state")"
check_error 'rm -r removes nothing' 'not permitted' rm -r "$m"
check 'the copies arrive' arrives busy
check 'both' arrives last
check_error 'rmdir leaves no read-only topic behind' 'not permitted' rmdir "$m"
check_equal 'a sound mirror is healthy' ok "$(cat "$MOUNT/.health")"

# ---- a switch that waits across a hand-over ----
kcat -b "${site_address[old]}" -G billing -X auto.offset.reset=earliest -X auto.commit.interval.ms=100 -q busy > /dev/null &
consumer=$!
check 'a group reads on the source' wait_for 20 grep -qsx 3 old/mount/.groups/billing/busy/0
{ printf switch 2> /dev/null; : 4> begun && echo ' busy'; } > "$m/.ctl" &
writer=$!
wait_for 20 test -e begun
check 'the switch waits for it' wait_for 20 grep -q request_wait_answer /proc/$writer/wchan
kill -USR2 "$NODE_PID"
wait "$NODE_PID"
start_node "${settings[@]}"
kill $consumer
check 'the write ends well in the next program' wait $writer
check 'its topic is open' append_line "$MOUNT/busy/0" new
check_not 'and no other' append_line "$MOUNT/last/0" new

# ---- troubles ----
seq 2 | at old produce busy 0
check 'late writes are in .health' health_has '^late writes: .* old got 2 records'
check 'and in the metrics' grep -qx 'topicfs_mirror_late_records{mirror="old"} 2' "$MOUNT/.metrics"
check 'which are well-formed' promtool check metrics < <(grep topicfs_mirror "$MOUNT/.metrics")
check 'and on the page' grep -q '>late writes</span>' <(get '')
rmdir old/mount/last
echo anew | at old produce last 0
check 'a topic that is made anew stops' health_has '^mirror stopped: old no longer copies 1 partition,'
check 'and is counted' grep -qx 'topicfs_mirror_stopped_partitions{mirror="old"} 1' "$MOUNT/.metrics"
put "$m/lag.max.ms" 1000
check 'its lag grows' wait_for 20 grep -q '^topicfs_mirror_lag_seconds{mirror="old"} [2-9]' "$MOUNT/.metrics"
check_not 'no fault has a second line' grep '^mirror trouble\|^mirror behind' "$MOUNT/.health"
check 'or a second alert' grep -qx 'topicfs_mirror_troubled{mirror="old"} 0' "$MOUNT/.metrics"
check 'rewind takes the order' put "$m/.ctl" 'rewind last'
check 'and follows the source' arrives last
site_stop old
check 'a source that is gone is a trouble' health_has "^mirror trouble: old: .*${site_address[old]}"
check 'and the lag grows' health_has '^mirror behind: old lags by [1-9]'
check 'in the metrics too' grep -q '^topicfs_mirror_lag_seconds{mirror="old"} [1-9]' "$MOUNT/.metrics"
check 'the node stays ready' get readyz
"$TOPICFS" --diagnose node.tar --override "log.dirs=$TEST_DIR/data" --override "${settings[0]}" "$MOUNT" > /dev/null
check 'a diagnosis has the mirror' grep -qx busy,last <(tar -xOf node.tar --wildcards '*mirrors')
check_not 'without its client file' grep -q hunter2 node.tar
check 'a switch needs no source' put "$m/.ctl" switch-without-source
check 'the status says what may be missing' grep -q missing "$m/status"
check_error 'late writes are a doubt of the removal' 'Operation not permitted' rmdir "$m"
check 'which can be accepted' put "$m/.ctl" 'remove accept=records'
rm -r "$TEST_DIR/data/set-aside" # The records of the rewind.
check 'the health ends with the mirror' health_has '^ok$'
stop_node
finish
