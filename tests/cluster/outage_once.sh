#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Without a majority, and without a broker, writers wait for timeo once. Then every kind of write fails at once and stores nothing,
# also one that would store only at the close. The first write after the outage succeeds.
limit_seconds=360
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
needs python3

node_options=(-o timeo=4) # Tests timeo: an outage is waited for so long.
cluster_open 3
cluster_start
one=$(mount_of 1)
client=$TEST_DIR/client
wait_for 30 mkdir -p "$one/orders"
check 'three replicas in sync' wait_for 20 isr_is_full orders 0 3
check 'a record is committed' wait_for 30 append_line "$one/orders/0" before
mkdir "$client"
# Tests timeo: the same.
check 'a client mounts the cluster' "$TOPICFS" mount -o write,timeo=4 "$(address_of 1)" "$client"
check 'and writes' append_line "$client/orders/0" client

# outage.py MOUNT: opens the files, and writes to them once it has read a line.
cat > "$TEST_DIR/outage.py" << 'PYTHON'
import errno, os, sys, threading, time

def append(name):
    return os.open(f"{sys.argv[1]}/orders/{name}", os.O_WRONLY | os.O_APPEND)

def fails(call, *arguments):
    begun = time.monotonic()
    try:
        call(*arguments)
    except OSError as error:
        assert error.errno == errno.ETIMEDOUT, error
        return time.monotonic() - begun
    raise AssertionError(f"{arguments} succeeded")

shared, begun_line = append("0"), append("0")
later = [(append(name), text) for name, text in [
    ("0", b"lost\n"), ("0", b"lost"), (".all", b"lost"), (".kv/0", b"key\tlost"), (".buffered/0", b"lost\n"), (".blob/0", b"lost")]]
later.append((os.open(f"{sys.argv[1]}/orders/.keys/key", os.O_WRONLY | os.O_CREAT | os.O_TRUNC), b"lost"))
later.append((os.open(f"{sys.argv[1]}/.tx", os.O_WRONLY), b'{"topic":"orders","payload":"lost"}\ncommit'))
os.write(begun_line, b"lost")
print("open", flush=True)
sys.stdin.readline()

times = []
writers = [threading.Thread(target=lambda: times.append(fails(os.write, shared, b"doubt\n"))) for _ in range(5)]
for writer in writers:
    writer.start()
for writer in writers:
    writer.join()
assert len(times) == 5 and 3.5 < min(times) and max(times) < 7.5, f"five writers of one descriptor took {times}"
times = [fails(os.write, file, text) for file, text in later] + [fails(os.close, begun_line)]
print("# later calls, ms:", *(round(each * 1000) for each in times), file=sys.stderr)
assert max(times) < 2, times
PYTHON

# outage MOUNT NODE...
outage() {
    local mount=$1 number
    shift
    coproc writer { python3 "$TEST_DIR/outage.py" "$mount"; }
    local process=$!
    read -r _ <&"${writer[0]}" || { fail 'the files are opened'; finish; }
    for number; do member_kill "$number"; done
    echo >&"${writer[1]}"
    check 'the outage is waited for once, and later writes fail at once' wait "$process"
    check 'they say why' grep -q 'write.*ETIMEDOUT.*nothing is stored' "$mount/.errors"
    for number; do member_start "$number"; done
    check 'another mount writes again' wait_for 60 append_line "$(mount_of "$1")/orders/0" probe
    wait_for 30 isr_is_full orders 0 3
    check 'and so does the first write on this one' append_line "$mount/orders/0" after
    check_not 'no refused write is stored' grep -q lost "$mount/orders/0"
}

leader=$(settled leader_of orders 0)
follower=$((leader % 3 + 1))
outage "$(mount_of "$follower")" "$leader" $((follower % 3 + 1))
outage "$client" 1 2 3

wait_for 10 umount "$client"
finish
