#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Until a node knows again which records are committed, whatever depends on a partition's end waits for it, or says that
# it does not know. No answer has a lower end.
. "$(dirname "$0")/../harness.sh"
needs python3 strace
if ! strace -D -qq -o /dev/null true; then skip_all 'strace cannot trace here'; fi

start_node
mkdir "$MOUNT/orders"
for group in end number time forward lag; do
    mkdir "$MOUNT/.groups/$group"
    echo 0 > "$MOUNT/.groups/$group/orders/0"
done
seq 1000 >> "$MOUNT/orders/0" # No checkpoint knows yet that they are committed.

# Asks everything at once, on the kept mount of a killed node, and prints the answers.
cat > "$TEST_DIR/ask.py" << 'PYTHON'
import errno, os, pathlib, sys
from concurrent.futures import ThreadPoolExecutor
mount, asking = map(pathlib.Path, sys.argv[1:3])

def commit(group, text):
    with open(mount / ".groups" / group / "orders/0", "w") as file:
        file.write(text + "\n")
        file.flush()
        os.fsync(file.fileno())
    return (mount / ".groups" / group / "orders/0").read_text().strip()

def column(path, number):
    return (mount / path).read_text().splitlines()[1].split("\t")[number]

def metric(name):
    samples = [line.split()[-1] for line in (mount / ".metrics").read_text().splitlines()
               if line.startswith(name + "{") and 'topic="orders"' in line]
    return samples[0] if samples else "-"

def attribute(name):
    try:
        return os.getxattr(mount / "orders/0", name).decode()
    except OSError as error:
        return "-" if error.errno == errno.ENODATA else error

questions = {
    "end": lambda: commit("end", "end"),
    "number": lambda: commit("number", "900"),
    "time": lambda: commit("time", "@4000000000000"),
    "forward": lambda: commit("forward", "+7"),
    "lag": lambda: column(".groups/lag/.lag", 4),
    "info": lambda: column("orders/.info", 5),
    "last": lambda: (mount / "orders/.all@-1").read_text().strip(),
    "attribute": lambda: attribute("user.kafka.hwm"),
    "metric": lambda: metric("kafka_topic_partition_current_offset"),
}
with ThreadPoolExecutor(len(questions)) as pool:
    answers = {name: pool.submit(question) for name, question in questions.items() if name in (sys.argv[3:] or questions)}
    asking.touch()
print(*(f"{name}={answer.exception() or answer.result()}" for name, answer in answers.items()), sep="\n")
PYTHON
# The sync of the partition is slow, and only after it are its records committed. Groups are loaded before that.
cat > "$TEST_DIR/slow" << WRAPPER
#!/bin/sh
exec strace -D -qq -f -o "$TEST_DIR/strace" -P "$TEST_DIR/data/orders-0/00000000000000000000.log" \
    -e trace=fdatasync,fsync -e inject=fdatasync,fsync:delay_enter=700000 "$TOPICFS" "\$@"
WRAPPER
chmod +x "$TEST_DIR/slow"

kill_node
python3 "$TEST_DIR/ask.py" "$MOUNT" "$TEST_DIR/asking" > "$TEST_DIR/answers" &
asker=$!
check 'the questions wait' wait_for 20 test -e "$TEST_DIR/asking"
begun=${EPOCHREALTIME/[.,]/}
TOPICFS=$TEST_DIR/slow start_node
wait $asker
took_ms=$(((${EPOCHREALTIME/[.,]/} - begun) / 1000))
answers() { grep -E "^($1)=" "$TEST_DIR/answers" | paste -sd ' '; }
check_equal 'offsets and selections wait for all records' 'end=1000 number=900 time=1000 forward=7 last=1000' \
    "$(answers 'end|number|time|forward|last')"
if [ $took_ms -lt 2000 ]; then
    check_equal 'so do .lag and .info' 'lag=1000 info=1000' "$(answers 'lag|info')"
else
    check ".lag and .info give up after 2 s, and the start took $took_ms ms" grep -qEx 'lag=(1000|-) info=(1000|-)' <(answers 'lag|info')
fi
check 'attributes and metrics do not wait, and have no value rather than a wrong one' \
    grep -qEx 'attribute=(1000|-) metric=(1000|-)' <(answers 'attribute|metric')
check_equal 'all of them know the end afterwards' 'lag=1000 info=1000 attribute=1000 metric=1000' \
    "$(python3 "$TEST_DIR/ask.py" "$MOUNT" "$TEST_DIR/asking" lag info attribute metric | paste -sd ' ')"
stop_node
finish
