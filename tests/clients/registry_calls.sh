#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The same calls go to our registry and to Apicurio's. beside/registry_calls.py lists where they differ, and why.
limit_seconds=900
. "$(dirname "$0")/connect.sh"
. "$suite_dir/beside/apicurio.sh"

needs java mvn curl
apicurio=$CACHE/apicurio-$apicurio_version
prepare "$apicurio" apicurio_fetch
choose_cluster_port
theirs=$BOOTSTRAP
apicurio_run "$apicurio" "$PORT" > "$TEST_DIR/apicurio.log" 2>&1 &
apicurio_pid=$!
cluster_reservations+=("$PORT_RESERVATION") PORT_RESERVATION=
trap 'kill -KILL $apicurio_pid 2> /dev/null; rmdir "${cluster_reservations[@]}" 2> /dev/null; clean_up' EXIT
choose_port
ours=$BOOTSTRAP
cluster_reservations+=("$PORT_RESERVATION") PORT_RESERVATION='' PORT=''
connect "topicfs.registry.listener=$ours"
check 'Apicurio starts' wait_for 120 curl -sf -o /dev/null "http://$theirs$apicurio_path/subjects"
check 'our registry starts' wait_for 20 curl -sf -o /dev/null "http://$ours/subjects"
python3 -B "$suite_dir/beside/registry_calls.py" "http://$ours" "http://$theirs$apicurio_path" || fail_quietly $?
disconnect
