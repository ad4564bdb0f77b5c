#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# topicfs mirror: its command line, how it finds and logs in to its cluster, and what it says while it waits.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/mirror/mirror.bash"
needs jq kcat
cd "$TEST_DIR" || finish

mount=no site_start old
mount=no start_node "topicfs.mirror.dir=$MIRRORS"
seq 5 | at old produce orders 0

status_of() {
    "$@" > out 2> err
    echo $?
}

check_equal '--help succeeds' 0 "$(status_of "$TOPICFS" mirror --help)"
check_not 'and fits a terminal' grep '.\{81\}' out
while IFS='|' read -r line text; do
    read -ra words <<< "$line"
    check_equal "$line is wrong usage" '2 1' "$(status_of mirror "${words[@]}") $(grep -cF -- "$text" err)"
done << 'END'
begin old|unknown command 'begin'
start|name is missing
status --partitions|name is missing
start old new|too many: new
start old --fast|unknown option --fast
start old --topics|no value follows
start old --topics a --topics b|twice
start old --acls --no-acls|opposite
switch old --topics=|empty
switch old --timeout 0|whole number
switch old --client old.properties|takes no --client
remove old --topics a|takes no --topics
rewind old|needs --topics
switch old --accept records,setings|not setings
pause old --accept records|takes no --accept
END

check_equal 'an unknown mirror is refused' 1 "$(status_of mirror pause old)"
cp "$MIRRORS/old.properties" .
check_error 'a client file elsewhere is refused' "$MIRRORS" mirror start old -F ./old.properties
check_empty 'and leaves no mirror' mirror list
check_equal 'no mirrors as JSON' '{"needs_attention":false,"mirrors":[]}' "$(mirror status --json)"
check_equal 'set says when it makes a mirror' 'made the new mirror old, which is paused' "$(mirror set old)"
check 'a relative path into the directory works' mirror set old -F mirrors/old.properties --topics 'o*' --groups g \
    --no-schemas --acls --quotas --rate 1000000 --lag-max-ms 99000
check_equal 'each option is a setting' \
    'acls=true client=old.properties groups=g lag.max.ms=99000 quotas=true rate=1000000 schemas=false state=paused topics=o*' \
    "$(mirror settings old | sort | xargs)"
check 'options may precede the command' "$TOPICFS" mirror -b "$BOOTSTRAP" start old --no-acls
check 'records arrive' wait_for 20 has_same_records "${site_address[old]}" "$BOOTSTRAP" orders
check 'the status lists partitions' grep -q '^orders' <(mirror status old --partitions)
check_equal 'the names as JSON' '{"mirrors":["old"]}' "$(mirror list --json)"
check_equal 'the settings as JSON' '["o*",true,99000]' "$(mirror settings old --json | jq -c '[.topics, .quotas, ."lag.max.ms"]')"
check_equal 'the status as JSON' '["old","copying",1,1,0,0,"number"]' \
    "$(mirror status --json | jq -c '.mirrors[] | [.name, .state, .topics, .partitions, .switched_topics, .lag_records, (.lag_ms | type)]')"
check_equal 'the partitions as JSON' '["orders",0,"copying",5]' \
    "$(mirror status old --partitions --json | jq -c '.partitions[] | [.topic, .partition, .state, .end]')"
check_equal 'the JSON has the keys of release 0.7.0' \
    'name state source schemas security topics partitions switched_topics lag_is_lower_bound lag_records lag_ms groups groups_age_seconds troubles remarks' \
    "$(mirror status --json | jq -r '.mirrors[] | keys_unsorted | join(" ")')"
check 'topicfs status shows the mirror' grep -q 'mirror: old is copying' <("$TOPICFS" status -b "$BOOTSTRAP")
check 'a sound mirror passes --check' mirror status --check
check_equal 'a full output fails' 1 "$(mirror list > /dev/full 2> err || echo $?)"
echo "bootstrap.servers=$BOOTSTRAP" > local.properties
check_equal "a pod's variable names the cluster" old "$(TOPICFS_CLIENT_CONFIG=local.properties "$TOPICFS" mirror list)"
[ -r /etc/topicfs/server.properties ] || check_equal "a container's variables name the node" old \
    "$(KAFKA_LISTENERS=INSIDE://$BOOTSTRAP KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=INSIDE:PLAINTEXT "$TOPICFS" mirror list)"

check_error 'a mistyped group holds up the switch' 'g matches no group' mirror switch old --timeout 1
mirror set old --groups '*'
check 'the mirror switches' mirror switch old
has_trouble() { [ "$(status_of mirror status old --check)" = 3 ]; }
printf '%s\n' security.protocol=SASL_PLAINTEXT sasl.{mechanism=PLAIN,username=ann,password=wrong} >> "$MIRRORS/old.properties"
check 'a source that refuses the login fails --check' wait_for 30 has_trouble
cp old.properties "$MIRRORS"
check 'until the login works' wait_for 30 mirror status old --check
echo late | at old produce orders 0
check 'a late write fails --check' wait_for 30 has_trouble
check 'but not a plain status' mirror status old
check 'which says when it came' grep -q 'newest late record was found at 2' <(mirror status old)
check_equal 'the JSON has the trouble and the note' '[true,true,true]' \
    "$(mirror status --json | jq -c '[.needs_attention, (.mirrors[] | .troubles != [], any(.remarks[]; .kind == "note"))]')"
check_equal 'a switched mirror has no lag' '[1,false,null,null,null]' \
    "$(mirror status --json | jq -c '.mirrors[] | [.switched_topics, .lag_is_lower_bound, .lag_records, .lag_ms, .groups]')"
echo later | at old produce orders 0
check_error 'a removal looks once more, and refuses' 'doubt records: orders/0: only the source has the offsets 5 to 6' mirror remove old
check 'until that is accepted' grep -q '^unresolved: orders/0: 2 late records' <(mirror remove old --accept records)

stop_node
check_error 'a cluster that is down is named' "$BOOTSTRAP" mirror list --timeout 1
finish
