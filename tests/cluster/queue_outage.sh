#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Java's share consumers lose no job while their service is down, and they and a leader are killed.
# The full trial is OUTAGE_SECONDS=60 JOBS=30000 PARTITIONS=3.
# shellcheck disable=SC2317 # check and wait_for call the functions.
limit_seconds=600
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/cluster/cluster.sh
. "$(dirname "$0")/cluster.sh"
suite_dir=$source_root/tests/clients
. "$source_root/tests/clients/cache.sh"
. "$source_root/tests/clients/java/prepare.sh"
needs python3

outage_seconds=${OUTAGE_SECONDS:-5} job_count=${JOBS:-300} partitions=${PARTITIONS:-1}
prepare_java
cd "$TEST_DIR" || exit 1
check 'the worker builds' javac -J-XX:TieredStopAtLevel=1 -proc:none -d classes -cp "$jars/*" "$source_root/tests/cluster/QueueWorker.java"
choose_port
service_port=$PORT
cluster_open 3
cluster_start offsets.topic.num.partitions=3 share.coordinator.state.topic.num.partitions=3
group=$(mount_of 3)/.groups/crew

# The service's log of requests is the list of the jobs that are done.
service_start() {
    python3 -m http.server --bind 127.0.0.1 --directory service "$service_port" >> service.log 2>&1 &
    service=$!
}
worker_start() {
    java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Dlog4j2.level=OFF -cp "classes:$jars/*" QueueWorker \
        "$BOOTSTRAP" "http://127.0.0.1:$service_port/?job=" > "worker.$1" 2>&1 &
    workers[$1]=$!
}
end() { kill -KILL "$@" && wait "$@" 2> /dev/null; }
done_jobs() { grep -o 'job=[0-9]*' service.log | cut -d = -f 2 | sort -nu; }
has_done() { [ "$(done_jobs | wc -l)" -ge "$1" ]; }
make_queue() { echo share 2> /dev/null > "$group/.type"; }
# Whether column $2 of the group's file $1 is 0 in every partition.
is_zero() { [ "$(tail -n +2 "$group/$1" | cut -f "$2" | sort -u)" = 0 ]; }

places=('1,2,3' '2,3,1' '3,1,2')
make_placed jobs "${places[@]:0:partitions}"
mkdir "$group" service
check 'a group becomes a queue' wait_for 30 make_queue
echo 1s > "$group/.config/topicfs.share.retry.delay.ms" # Ten deliveries then take 511 s.
echo 10 > "$group/.config/share.delivery.count.limit"
service_start
worker_start 1
worker_start 2
seq 30 >> "$(mount_of 3)/jobs/0"
check 'the workers do jobs' wait_for 90 has_done 30

end "$service"
outage_end=$((SECONDS + outage_seconds + 1))
for ((partition = 0; partition < partitions; partition++)); do
    seq $((31 + partition)) "$partitions" "$job_count" >> "$(mount_of 3)/jobs/$partition"
done
check 'jobs fail again and again in the outage' wait_for 60 grep -q '^RELEASE .* [2-9]$' worker.1 worker.2
leader=$(settled leader_of jobs 0)
end "${workers[1]}"
member_kill "$leader"
worker_start 3
member_start "$leader"
end "${workers[2]}"
check 'a new worker gets them after the kills' wait_for 120 grep -q '^RELEASE' worker.3
outage_is_over() { ((SECONDS >= outage_end)); }
wait_for $((outage_seconds + 10)) outage_is_over

service_start
check 'all jobs are done after the outage' wait_for 300 has_done "$job_count"
check_equal 'the service has got exactly these' "$(seq "$job_count")" "$(done_jobs)"
check 'the queue is empty' wait_for 120 is_zero .lag 5
check 'and has dropped nothing' is_zero .queue 4
end "${workers[3]}" "$service"
finish
