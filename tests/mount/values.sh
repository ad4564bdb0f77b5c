#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# What is written to a small file between open and close is one value, in however many pieces it comes.
. "$(dirname "$0")/../harness.sh"
needs python3

start_node log.retention.check.interval.ms=100
cd "$MOUNT" || exit 1
mkdir orders counted .groups/billing
append_line orders/0 kept
seq 100 >> counted/0
setting=orders/.config/retention.ms
offset=.groups/billing/counted/0

check 'a setting in two pieces' bash -c "{ printf 6048; printf '00000\n'; } > $setting"
check_equal 'is one value' 604800000 "$(cat $setting)"
check 'a word in two pieces' bash -c '{ printf delete; echo; } > orders/.config/cleanup.policy'
check_equal 'is one too' delete "$(cat orders/.config/cleanup.policy)"
check 'a count in two pieces' bash -c '{ printf 1; printf "2\n"; } > orders/.config/partitions'
check_equal 'adds that many partitions' 12 "$(cat orders/.config/partitions)"
check 'a group offset in two pieces' bash -c "{ printf 4; printf '2\n'; } > $offset"
check_equal 'is one offset' 42 "$(cat $offset)"
check 'the same with >>' bash -c "{ printf 4; printf '3\n'; } >> $offset"
check_equal 'as well' 43 "$(cat $offset)"
echo default > $setting

# Programs that a shell starts close the file when they end, and the next goes on.
check 'pieces of several programs' bash -c "(/usr/bin/printf 6048; /usr/bin/printf 000; /usr/bin/printf 00) > $setting"
check_equal 'are one value' 604800000 "$(cat $setting)"
echo default > $setting
check 'pieces through a descriptor that stays open' \
    bash -c "exec 5> $setting; printf 6048 >&5; [ \$(cat $setting) = -1 ]; printf '00000\n' >&5; exec 5>&-"
check_equal 'are one value' 604800000 "$(cat $setting)"
echo default > $setting
check 'dd, a byte at a time' dd bs=1 status=none of=$offset <<< 44
check_equal 'is one value' 44 "$(cat $offset)"
check 'a value without a newline' python3 -c "open('$setting', 'w').write('700000000')"
check_equal 'is there once it is closed' 700000000 "$(cat $setting)"
check 'every line of a descriptor that stays open is a value' \
    bash -c "exec 5> $offset; echo 5 >&5; echo 6 >&5; [ \$(cat $offset) = 6 ]"

python3 - $setting $offset << 'PYTHON'
import os, signal, sys
setting, offset = sys.argv[1:]
def reads(path, expected):
    value = open(path).read()
    assert value == expected, (path, value, expected)
def fails(call, *arguments):
    try:
        call(*arguments)
    except OSError:
        return
    raise SystemExit("%s succeeded" % call)

# Nothing counts before close or fsync.
file = os.open(setting, os.O_WRONLY | os.O_TRUNC)
os.write(file, b"100000000")
os.write(file, b"0\n")
reads(setting, "700000000\n")
os.fsync(file)
reads(setting, "1000000000\n")
os.write(file, b"600000000")
os.fsync(file)
reads(setting, "600000000\n")
os.lseek(file, 0, 0)
os.write(file, b"500000000")  # Written again from the beginning: the second one counts.
os.lseek(file, 0, 0)
os.write(file, b"800000000")
os.close(file)
reads(setting, "800000000\n")

# What is wrong changes nothing, and write and close say so.
file = os.open(setting, os.O_WRONLY)
os.write(file, b"90000000")
fails(os.write, file, b"0 moons")
fails(os.close, file)
reads(setting, "800000000\n")
file = os.open(setting, os.O_WRONLY)
os.write(file, b"1d\n")
fails(os.write, file, b"2\n")
fails(os.write, file, b"3\n")
fails(os.close, file)
reads(setting, "800000000\n")
file = os.open(offset, os.O_WRONLY)
os.write(file, b"10")
fails(os.write, file, b"1")
fails(os.close, file)
reads(offset, "6\n")

# A writer that is killed between two pieces has written no value.
child = os.fork()
if child == 0:
    os.write(os.open(setting, os.O_WRONLY), b"8d")
    os.kill(os.getpid(), signal.SIGKILL)
os.waitpid(child, 0)
reads(setting, "800000000\n")
PYTHON
check_equal 'values by system calls' 0 $?
check '.errors names the reasons' grep -q 'write.*counted/0.ERANGE' .errors
check 'also of two lines' grep -q 'write.*retention.ms.EINVAL.*one line' .errors
check 'and of the killed writer' grep -q 'close.*retention.ms.EINTR.*killed within a value' .errors
check_equal 'no record was lost on the way' kept "$(cat orders/0)"

# A shell does not look at what close(2) says: its child that ends meanwhile does not cost it the value.
signalled='trap true CHLD; for i in {1..50}; do /bin/true & echo $i > '$offset'; grep -qx $i '$offset' || exit 1; done'
# No command substitution here: bash 5.2 fails to parse one when a trap runs meanwhile.
check 'a signal to the writer loses no value' bash -c "$signalled"

cd / || exit 1
stop_node
finish
