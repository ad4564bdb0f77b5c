#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Readers of a queue's files and a KafkaShareConsumer are members of one group.
limit_seconds=600
# shellcheck source=tests/clients/connect.sh
. "$(dirname "$0")/connect.sh"
# shellcheck source=tests/clients/java/prepare.sh
. "$suite_dir/java/prepare.sh"

prepare_java
mount=yes
start_node offsets.topic.num.partitions=1 share.coordinator.state.topic.num.partitions=1
cd "$TEST_DIR" || exit 1
check 'the consumer builds' javac -nowarn -proc:none -d classes -cp "$jars/*" "$suite_dir/members/Members.java"
queue=$MOUNT/.groups/work/jobs
mkdir "$MOUNT"/{jobs,.groups/work}
echo 2 > "$MOUNT/jobs/.config/partitions"
make_plain_queue "$MOUNT/.groups/work"
fill() { for partition in 0 1; do seq -f "$partition-%g" "$1" "$2" >> "$MOUNT/jobs/$partition"; done; }
# The consumer can drop its acknowledgements when it loses a partition. Those jobs come again after 30 s.
done_jobs() { awk '$2 == "settled" { print $3 }' java.out | cat - shell.out; }
are_done() { [ "$(done_jobs | wc -l)" -ge "$1" ]; }

fill 1 10
exec 5< "$queue/next"
read -r -u 5 held
touch shell.out java.out
exec 6> >(exec java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Dlog4j2.level=OFF -cp "classes:$jars/*" \
    Members "$BOOTSTRAP" > java.out 2> java.err 5<&-)
consumer=$!
echo 'start one share work jobs' >&6
check 'the consumer reads both partitions beside an idle reader' wait_for 60 are_done 19
check_not 'but not the record of that reader' grep -q " record .* $held " java.out
exec 5<&-
check 'until the file is closed' wait_for 20 grep -q " $held 2$" java.out

while read -r job; do echo "$job" >> shell.out; done < "$queue/next" 6>&- &
reader=$!
count=10
both_work() { fill $((count + 1)) $((count + 5)) && count=$((count + 5)) && [ -s shell.out ]; }
check 'a shell gets jobs beside the consumer' wait_for 30 both_work
check 'all are done' wait_for 60 are_done $((2 * count))
check_equal 'each by one of them' "$(sort "$MOUNT/jobs/.all")" "$(done_jobs | sort)"
kill "$reader"
exec 6>&-
wait "$reader" "$consumer"
stop_node
finish
