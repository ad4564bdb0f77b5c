#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Conditional writes to keys on one node: through the mount, HTTP and topicfs files, and under access rules.
TEST_LOGS=/tmp # Another user comes in.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/web/requests.bash"
. "$source_root/tests/mount/key_conditions.bash"
needs setpriv jq getfattr

chmod 755 "$TEST_DIR"
echo 'uid 61001 User:ann' > "$TEST_DIR/principals"
settings=(authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer allow.everyone.if.no.acl.found=true
    "topicfs.mount.principals.file=$TEST_DIR/principals" transaction.state.log.num.partitions=1 log.retention.ms=-1)
start_http_node "${settings[@]}"
cd "$TEST_DIR" || exit 1
echo secret > "$MOUNT/.users/ann/password"
curl_options=(-u ann:secret)
mkdir "$MOUNT"/{t,wide,web}
keys=$MOUNT/t/.keys
send() { printf '%b' "$2" > "$1"; }
id_of() { getfattr --absolute-names --only-values -n user.kafka.topic.id "$MOUNT/$1"; }
id=$(id_of t) web=$(id_of web)
records() { wc -l < "$MOUNT/$1/.json/all"; }

# ---- .versioned ----
check_equal 'a missing key has the version none' none "$(cat "$keys/.versioned/a")"
check 'none creates it' put_if "$keys" a none one
check_equal 'the version is read with the value' "0:0:$id"$'\tone' "$(cat "$keys/.versioned/a")"
check_error 'none does not replace it' 'File exists' put_if "$keys" a none two
check 'and .errors names its version' grep -q "version is 0:0:$id and not none" "$MOUNT/.errors"
echo other > "$keys/b"
check 'another key is no conflict' put_if "$keys" a 0:0 two
check_error 'an old version loses' 'File exists' put_if "$keys" a 0:0 three
check_error "so does another key's record, though it is the newest" 'File exists' put_if "$keys" b 0:2 three
check_error 'a version beyond the end is bad input' 'out of range' put_if "$keys" a 0:3 three
check_error 'so is one of a missing partition' 'out of range' put_if "$keys" a 1:2 three
for text in 'three\n' '0:2\n' ' three\n' '0:x three\n' 'delete\n' 'delete 0:2 3\n' '0:2 three' 'delete 0:2'; do
    check_error "so is $text" 'Invalid argument' send "$keys/.versioned/a" "$text"
done
check_error 'a deletion needs the version too' 'File exists' put_if "$keys" a delete 0:0
: > "$keys/.versioned/a"
check_equal 'none of these has stored anything' '3 two' "$(records t) $(cat "$keys/a")"
check 'a deletion with it' put_if "$keys" a delete 0:2
check_error 'the deleted version is over' 'File exists' put_if "$keys" a 0:2 four
check 'and none holds again' put_if "$keys" a none four


# ---- the file is one line ----
line=$keys/.versioned/a
ln -s "$line" line
letters() { head -c "$1" /dev/zero | tr '\0' x; }
shown() { od -An -c "$1" | tr -d ' \n'; }
check_equal 'the newline is shown, but is no part of the value' "0:4:$id\\tfour\\n four" "$(shown "$line") $(shown "$keys/a")"
check_equal 'a value that ends with one is one line too' "0:1:$id\\tother\\n" "$(shown "$keys/.versioned/b")"
check_error 'a write of two lines' 'Invalid argument' dd of="$line" status=none <<< $'0:4 one\ntwo'
check 'is told the other ways' grep -q 'if_version in .json, If-Match over HTTP, or topicfs files write' "$MOUNT/.errors"
check_error 'JSON that is dumped in pieces' 'Invalid argument' python3 -c 'import json, sys
with open(sys.argv[1], "w") as file:
    file.write("0:4 ")
    json.dump(list(range(100000)), file)
    file.write("\n")' "$line"
check_error 'a piece from a pipe' 'Invalid argument' eval 'printf "0:4 {" | cat > line'
check_error 'a version whose value never comes' 'Invalid argument' eval '{ printf "0:4 "; jq .x nofile; } > line'
check_error 'a line after a refused piece' 'Invalid argument' eval '{ printf "0:4 " 2> /dev/null; echo 0:4 x; } > line'
check_error 'a write that the kernel cuts, and that is too large' 'too long' python3 -c 'import sys
with open(sys.argv[1], "w") as file:
    file.write("0:4 " + "x" * 1100000 + "\n")' "$line"
for size in 4091 4092 8187 8188; do
    check_error "an old version with $size bytes" 'File exists' put_if "$keys" a 0:2 "$(letters $size)"
done
{ printf '0:4 ' && letters 2044; } > buffers
check_error 'a sync within the line' 'Invalid argument' dd if=buffers of="$line" bs=1024 conv=fsync status=none
{ bash -c 'exec > line; cat buffers; printf %1024s ""; kill -9 $$'; } 2> /dev/null
check_equal 'none of these has stored anything' '5 four' "$(records t) $(cat "$keys/a")"
{ printf '0:4\t' && letters 307195 && echo; } > large
check 'a line may come in full buffers' dd if=large of="$line" bs=1024 status=none
check_equal 'and is one record' '6 307195' "$(records t) $(wc -c < "$keys/a")"
echo 3000000 > "$MOUNT/t/.config/max.message.bytes"
check 'so is one that the kernel cuts, while a child closes its copy' python3 -c 'import os, subprocess, sys
file = os.open(sys.argv[1], os.O_WRONLY)
os.write(file, b"0:5 " + b"x" * 1020)
subprocess.run("true")
os.write(file, b"x" * 2000000 + b"\n")
os.close(file)' "$line"
check_equal 'with all its bytes' '7 2001020' "$(records t) $(wc -c < "$keys/a")"
exec 3> "$line"
echo '0:6 ' >&3
check_equal 'an empty value is stored before the close' "0:7:$id\\t\\n" "$(shown "$line")"
check_error 'no write may follow the line' 'Invalid argument' eval 'echo 0:7 second >&3'
exec 3>&-
printf '{"visits":1,"note":"a\\\\nb  c"}\n' > "$keys/ann"
change "$keys/.versioned/ann" '.visits += 1'
check_equal "the manual's change of a JSON value" '{"visits":2,"note":"a\\nb  c"}' "$(cat "$keys/ann")"
echo '{"key":"h","payload":"1","headers":["kind","count"]}' >> "$MOUNT/t/.json/0"
raise "$keys/.versioned/h"
check_equal 'the record keeps its headers' '["kind","count"]' "$(tail -n 1 "$MOUNT/t/.json/0" | jq -c .headers)"
printf '{"visits":%d}\n' 1 2 3 | tee three > "$keys/three"
check_error 'one line does not replace a value of three' 'Invalid argument' put_if "$keys" three "$(version_of "$keys" three)" one
check_error "so the manual's change fails" 'several lines' change "$keys/.versioned/three" '.visits += 1'
echo 1 > "$keys/split"
check_error 'as does one with several results' 'Invalid argument' change "$keys/.versioned/split" '., .'
check_equal 'and both values stay' "$(cat three) 1" "$(cat "$keys/three") $(cat "$keys/split")"
check 'such a key can be deleted' put_if "$keys" three delete "$(version_of "$keys" three)"
for size in 1019 4091 8187; do
    if send "$keys/.versioned/printf$size" "none $(letters $size)"; then
        check_equal "$((size + 5)) bytes without a newline are stored at the close" $size "$(wc -c < "$keys/printf$size")"
    else
        check 'full buffers without a newline are taken' false
    fi
done
check_error 'unless their version is old' 'File exists' send "$keys/.versioned/printf1019" "none $(letters 1019)"
check 'ftruncate to 0 is O_TRUNC, until the first write' python3 -c 'import os, sys
file = os.open(sys.argv[1], os.O_WRONLY | os.O_CREAT)
os.ftruncate(file, 0)
os.write(file, b"none paid\n")
try:
    os.ftruncate(file, 0)
    sys.exit("a stored line was cut")
except PermissionError:
    os.close(file)' "$keys/.versioned/dotnet"
check_equal 'and the line is stored' paid "$(cat "$keys/dotnet")"

# ---- transactions, partitions and retention ----
version=$(version_of "$keys" h)
exec 3>> "$MOUNT/.tx"
echo '{"topic":"t","key":"h","payload":"9"}' >&3
check_error 'a record of an open transaction counts' 'File exists' put_if "$keys" h "$version" 3
put_if "$keys" hidden none 1
raise "$keys/.versioned/hidden"
check_equal "the mount's own hidden records have versions" 2 "$(cat "$keys/hidden")"
check_error 'and the old ones lose' 'File exists' put_if "$keys" hidden none 1
echo abort >&3
exec 3>&-
check 'an aborted record does not count' put_if "$keys" h "$version" 3

wide=$MOUNT/wide/.keys
echo 2 > "$MOUNT/wide/.config/partitions"
for partition in 0 1; do echo "{\"key\":\"k\",\"payload\":\"v\",\"ts\":100$partition}" >> "$MOUNT/wide/.json/$partition"; done
check_error 'only the latest record of all partitions is the version' 'File exists' put_if "$wide" k 0:0 x
check 'which is replaced in its partition' put_if "$wide" k 1:0 x
check_error 'a deletion of several batches is refused' 'Invalid argument' put_if "$wide" k delete 1:1
for place in 0:1 1:2; do echo "delete-before $place" > "$MOUNT/wide/.ctl"; done
check_equal 'a key without records has the version none' none "$(version_of "$wide" k)"
check_error 'and its last version loses' 'File exists' put_if "$wide" k 1:1 y
check 'it can be created again' put_if "$wide" k none y

# ---- races ----
check_counter counter 10 "$keys" "$keys" "$keys" "$keys"
check_claims O_EXCL "$keys" "$keys" "$keys"
check_claims RENAME_NOREPLACE "$keys" "$keys" "$keys"
set -o noclobber
exec 3> "$keys/lock"
check_error 'with noclobber a shell hears of a rival that is still open' 'exist' send "$keys/lock" second
set +o noclobber
exec 3>&-
check_error 'the close of an exclusive file fails after a plain write' 'File exists' python3 - "$MOUNT/t" << 'PYTHON'
import sys
with open(f"{sys.argv[1]}/.keys/late", "x") as file, open(f"{sys.argv[1]}/.kv/0", "a") as rival:
    file.write("mine")
    rival.write("late\trival\n")
PYTHON
check_equal 'and stores nothing' rival "$(values_of "$keys" late)"

# ---- a copy of the value undoes no other change ----
check_appends log 25 "$keys" "$keys" "$keys" "$keys"
check 'an append follows the winner, and an edit fails' python3 - "$keys" << 'PYTHON'
import os, pathlib, sys
key = pathlib.Path(sys.argv[1], "edited")

def race(before, flags, calls, rival="rival"):
    """Returns the value, with ! after a failure. In `calls`, None is the rival's turn."""
    key.unlink(missing_ok=True) if before is None else key.write_text(before)
    file, failed = os.open(key, flags), ""
    for call in *calls, os.close:
        try:
            call(file) if call else key.unlink() if rival is None else key.write_text(rival)
        except FileExistsError:
            failed = "!"
    return key.read_text() + failed

def write(text): return lambda file: os.write(file, text)
def put(text, at): return lambda file: os.pwrite(file, text, at)
def cut(size): return lambda file: os.ftruncate(file, size)
def read(file): return os.read(file, 100)
def at_size(file): return os.pwrite(file, b"+", os.fstat(file).st_size)

APPEND, CREATE = os.O_WRONLY | os.O_APPEND, os.O_WRONLY | os.O_CREAT
for wanted, *row in [
    ("rival+", "old", APPEND, [write(b"+"), None]),
    ("+", "old", APPEND, [write(b"+"), None], None),
    ("rival+", "old", os.O_RDWR | os.O_APPEND, [read, None, write(b"+")]),
    ("rival2", "old", APPEND, [write(b"1"), os.fsync, None, write(b"2")]),
    ("rival2", "old", APPEND | os.O_TRUNC, [write(b"1"), os.fsync, None, write(b"2")]),
    ("rival12+", "old", os.O_WRONLY, [put(b"1", 3), None, os.fsync, put(b"2", 4), at_size]),
    ("rival+", None, CREATE, [None, at_size]),
    ("rival", None, CREATE, [None]),
    ("new", None, CREATE | os.O_TRUNC, [write(b"new"), None]),
    ("new", "old", os.O_WRONLY, [cut(0), write(b"new"), None]),
    ("rival!", "old", os.O_WRONLY, [put(b"O", 0), None]),
    ("rival!", "old", os.O_WRONLY, [cut(1), None]),
    ("rival!", "old", os.O_RDWR, [read, cut(0), put(b"new", 0), None]),
    ("rival!", "", os.O_RDWR, [read, write(b"1"), None]),
    ("OLd", "old", os.O_RDWR, [read, put(b"O", 0), os.fsync, put(b"L", 1)]),
]:
    assert (got := race(*row)) == wanted, (wanted, got, row)
PYTHON
exec 3<> "$keys/edited"
printf 'edited\trival\n' >> "$MOUNT/t/.kv/0"
check_error 'a shell hears at the write that its copy is old' 'File exists' eval 'echo mine >&3'
exec 3>&-
for number in {1..60}; do echo "$number" >> "$keys/growing"; done &
appender=$! moves=0
while kill -0 $appender 2> /dev/null; do
    [ ! -e "$keys/growing" ] || mv "$keys/growing" "$keys/moved$((++moves))"
done
check_equal "$moves renames of a growing key keep each append once" "$(seq 60)" "$(cat "$keys"/{moved,grow}* 2> /dev/null | sort -n)"

# ---- HTTP ----
tag_of() { "$@" -o /dev/null -w '%header{etag}'; }
check_equal 'PUT answers with the version' "\"0:0:$web\"" "$(tag_of put web/.keys/k one -H 'If-None-Match: *')"
check_status 'If-None-Match creates once' 412 put web/.keys/k two -H 'If-None-Match: *'
check_equal 'GET and HEAD have it' "\"0:0:$web\" \"0:0:$web\"" "$(tag_of get web/.keys/k) $(tag_of get web/.keys/k -I)"
check_status 'an unchanged value is not sent' 304 get web/.keys/k -H 'If-None-Match: "0:0"'
check_status 'a read with the tag' '200 one' get web/.keys/k -H 'If-Match: "0:0"'
check_equal 'If-Match replaces' "\"0:1:$web\"" "$(tag_of put web/.keys/k '' -H 'If-Match: "0:0"')"
check_status 'a read with the old tag' 412 get web/.keys/k -H 'If-Match: "0:0"'
check_equal 'a plain PUT has a tag too' "\"0:2:$web\"" "$(tag_of put web/.keys/k three)"
for method in PUT DELETE; do
    for row in '412 If-Match: "0:1"' '412 If-None-Match: *' '400 If-Match: "0:9"' '400 If-Match: "0:1", "0:2"' '400 If-Match: *' '400 If-Match;' \
        '400 If-None-Match: "0:2"' '400 If-Unmodified-Since: Sat, 01 Jan 2000 00:00:00 GMT'; do
        check_status "$method with ${row:4}" "${row::3}" get web/.keys/k -X $method -H "${row:4}"
    done
done
check_status 'both headers' 400 put web/.keys/k x -H 'If-Match: "0:2"' -H 'If-None-Match: *'
for path in web/.keys/k web/0 'web/.keys/k?move-to=web/.keys/l'; do check_status "a POST to $path takes no tag" 412 post "$path" '' -H 'If-Match: "0:2"'; done
check_status "nor does Confluent's route" 412 http /topics/web -H 'If-Match: "0:2"' -H 'Content-Type: application/vnd.kafka.json.v2+json' -d '{"records":[{"value":1}]}'
check_equal 'none of these has stored anything' 3 "$(records web)"
check_status 'DELETE with the tag' 204 get web/.keys/k -X DELETE -H 'If-Match: "0:2"'
check_status 'the tag of a deleted key' 412 put web/.keys/k x -H 'If-Match: "0:2"'
{ random_bytes 700000 && echo; } > large
get web/.keys/large -T large -H 'If-None-Match: *'
check_same 'a large body' large "$MOUNT/web/.keys/large"
check_equal 'is one record' 5 "$(records web)"
check_equal 'of 8 requests with one tag one wins' '204 412 412 412 412 412 412 412' \
    "$(put 'web/.keys/large#[1-8]' x -Z --parallel-immediate -H 'If-Match: "0:4"' -o /dev/null -w '%{http_code}\n' 2> /dev/null | sort | xargs)"
check_status "a partition's condition" 204 post wide/0@2 a
check_status 'holds once' 412 post wide/0@2 b
check_status "so does a line's" 412 post wide/.json/1 '{"key":"k","payload":"z","if_version":"none"}'
check_status 'also in a transaction' 412 post .tx '{"topic":"wide","partition":0,"payload":"z","if_end":1}\ncommit\n'

# ---- topicfs files ----
files() { "$TOPICFS" files "$1" -b "$BOOTSTRAP" "${@:2}"; }
status_of() { "$@" 2> /dev/null; echo $?; }
file=web/.keys/.versioned/f
check_equal 'topicfs files wins with 0, loses with 3, and fails with 1' '0 3 1' \
    "$(for text in 'none 1' 'none 2' '0:99 3'; do status_of files write $file "$text"; done | xargs)"
check_equal 'it reads the version' "0:6:$web"$'\t1' "$(files cat $file)"
check 'and deletes with it' files write $file 'delete 0:6'
printf 'none a\n\0b\n\n' | files write $file
check_equal 'it takes any bytes, and drops one newline' 'a\n\0b\n' "$(shown "$MOUNT/web/.keys/f")"
check_equal "it takes a partition's condition" '0 3' "$(for _ in 1 2; do status_of files append wide/0@3 line; done | xargs)"

for job in 1 2 3; do
    for number in {1..5}; do files append t/.keys/door "$job.$number" && post t/.keys/door "$job.h$number\n"; done &
    pids[job]=$!
done
wait "${pids[@]}"
check_equal 'its appends and those of HTTP are all there' "$(printf '%s\n' {1..3}.{,h}{1..5} | sort)" "$(sort "$keys/door")"

# ---- a topic that is made anew ----
anew=$MOUNT/anew/.keys
mkdir "$MOUNT/anew" && printf old > "$anew/k"
old=$(version_of "$anew" k)
check_status 'a tag with the id is current' 304 get anew/.keys/k -H "If-None-Match: \"$old\""
rmdir "$MOUNT/anew" && mkdir "$MOUNT/anew" && printf new > "$anew/k"
json() { echo "{\"topic\":\"anew\",\"key\":\"k\",\"payload\":\"$1\",\"if_version\":\"$2\"}"; }
check_error 'the version of the deleted topic loses' 'File exists' put_if "$anew" k "$old" x
check 'and .errors says why' grep -q 'another topic' "$MOUNT/.errors"
check_error 'also for a deletion' 'File exists' put_if "$anew" k delete "$old"
check_error 'in a line of JSON' 'File exists' tee -a "$MOUNT/anew/.json/0" <<< "$(json x "$old")"
check_error 'in a transaction' 'File exists' tee "$MOUNT/.tx" <<< "$(json x "$old")"$'\ncommit'
check_equal 'with topicfs files' 3 "$(status_of files write anew/.keys/.versioned/k "$old x")"
for method in GET PUT DELETE; do check_status "and in a $method" 412 get anew/.keys/k -X $method -H "If-Match: \"$old\""; done
check_status 'its tag gets the new value' '200 new' get anew/.keys/k -H "If-None-Match: \"$old\""
json 1 "$(version_of "$anew" k)" >> "$MOUNT/anew/.json/0"
{ json 2 "$(version_of "$anew" k)" && echo commit; } > "$MOUNT/.tx"
put anew/.keys/k 3 -H "If-Match: $(tag_of get anew/.keys/k)"
check_equal "the new topic's versions win" 'new 1 2 3' "$(values_of "$anew" k)"

# ---- access rules ----
printf 'TOPIC LITERAL %s ALLOW WRITE * User:ann\n' t web > "$MOUNT/.acls"
check_status 'a condition over HTTP needs READ' '403 READ' put web/.keys/k x -H 'If-None-Match: *'
if [ "$(id -u)" -eq 0 ]; then
    ann() { setpriv --reuid=61001 --regid=61001 --clear-groups "$@"; }
    check_error 'so does one on the mount' 'Permission denied' ann tee "$keys/.versioned/new" <<< 'none 1'
    printf '%s\n' 'TOPIC LITERAL t ALLOW READ * User:ann' 'remove TOPIC LITERAL t ALLOW WRITE * User:ann' > "$MOUNT/.acls"
    check_error 'and WRITE' 'Permission denied' ann tee "$keys/.versioned/new" <<< 'none 1'
    check_error "so the manual's counter ends" 'Permission denied' ann bash -c "$(declare -f raise); raise $keys/.versioned/new"
    check_equal 'READ shows the version' none "$(ann cat "$keys/.versioned/new")"
else
    skip 'only root can call as another user'
fi

# ---- a crash between a lost write and its close ----
coproc python3 -uc 'import errno, os, sys
file = os.open(sys.argv[1] + "/.versioned/crash", os.O_WRONLY)
os.write(file, b"none " + b"x" * 1019)
with open(sys.argv[1] + "/crash", "w") as other:
    other.write("other")
for call in lambda: os.write(file, b"more\n"), lambda: os.close(file):
    try:
        call()
        print("ok")
    except OSError as error:
        print(errno.errorcode[error.errno])
    input()' "$keys"
check_equal 'the end of a line loses against another record' EEXIST "$(head -n 1 <&"${COPROC[0]}")"
kill_node
start_http_node "${settings[@]}"
echo >&"${COPROC[1]}"
check_equal 'its close has the same error after a restart' EEXIST "$(head -n 1 <&"${COPROC[0]}")"
echo >&"${COPROC[1]}"
stop_node
finish
