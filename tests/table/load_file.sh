#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The two lines of the guide on loading files keep every value, or fail and load nothing.
limit_seconds=300
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/table/queries.bash
. "$source_root/tests/table/queries.bash"

guide=$source_root/examples/manual/guides/load_file.md
folder=a=9/json=9 # Some readers take such a path for the values of columns.
mkdir -p "$TEST_DIR/$folder"
sed -n '/cat > csv_rows.py/,/^EOF/ { //!p }' "$guide" > "$TEST_DIR/csv_rows.py"

# load FILE CONTENT: runs the guide's line for that file, and prints the new topic's records. The content has printf's escapes.
load() {
    local line topic
    topic=$(mktemp -d "$MOUNT/XXXXXXXX")
    line=$(sed -n "/$1.*rows.jsonl.*\.all$/ { s/^\$ //; s|/mnt/kafka/[a-z]*|$topic|p }" "$guide")
    line=${line/"';'"/"'${separator:-,}' ${flags:-}"}
    line=${line//"$1"/$folder/$1}
    printf %b "$2" > "$TEST_DIR/$folder/$1"
    env -C "$TEST_DIR" bash -c "$line" 2> "$TEST_DIR/load.log" || printf refused
    tr -d '\n' < "$topic/.all"
}
csv() { check_equal "CSV: $1" "$3" "$(load items.csv "$2")"; }
refused() { check_equal "CSV: $2" "refused $folder/items.csv, $2" "$(load items.csv "$1") $(cat "$TEST_DIR/load.log")"; }
json() { check_equal "JSON: $1" "$3" "$(load events.json "$2")"; }

needs jq python3
start_node
csv 'values keep their spelling' 'a,b,c,d,e,f,g\n007,0x1F,1e5,1.10,9007199254740993,NULL, {} \n' \
    '{"a":"007","b":"0x1F","c":"1e5","d":"1.10","e":"9007199254740993","f":"NULL","g":" {} "}'
separator=';' csv 'a file of Excel' '\xef\xbb\xbf"a";b\r\n1,5;"x;\r\n""y"""\r\n' '{"a":"1,5","b":"x;\r\n\"y\""}'
separator='\t' csv 'tabs, and CR alone' 'a\tb\r1\t2\r' '{"a":"1","b":"2"}'
separator=';' csv 'commas in every row' 'a;b, EUR\nx;1,50\n' '{"a":"x","b, EUR":"1,50"}'
refused 'a;b\n1;2\n' 'line 1: the names have another separator'
csv 'blank lines, and no last newline' 'a,b\n1,\n\n3,4' '{"a":"1","b":null}{"a":"3","b":"4"}'
csv 'dotted, repeated, empty and numeric names' 'a.b,c,c,,2020\n1,2,3,4,5\n' '{"a.b":"1","c":"2","c_1":"3","column3":"4","2020":"5"}'
csv 'no comments and no other quotes' "a,b\n#1,'x'\n2,\x01\n" "{\"a\":\"#1\",\"b\":\"'x'\"}{\"a\":\"2\",\"b\":\"\\u0001\"}"
csv 'one column, mixed line ends and a quote within a value' 'a\r\n1\n2" nail\r\n' '{"a":"1"}{"a":"2\" nail"}'
flags='--skip 1 --uneven' csv 'a title and uneven rows' '"Title\na,b\n1\n2,3,\n' '{"a":"1"}{"a":"2","b":"3"}'
start='a,b\n1,"two\nlines"\n\n'
refused "${start}1\n3,4\n" 'line 5: expected 2 fields, found 1'
flags='--skip 1 --uneven' refused "Title\n${start}1,2,3\n" 'line 6: expected 2 fields, found 3'
refused "${start}1,\"open\n3,4\n" 'line 5: a quote is not closed'
refused "${start}1,caf\xe9\n" 'line 5: the text is not UTF-8'
flags='--key a' refused "$start,2\n" 'line 5: the key is empty'
flags='--key c' refused "$start" "line 1: the key is not one of ['a', 'b']"
values='{"a.b":12345678901234567890123,"c":[1.10,1e5,-0,null],"":"007","d":"é  |"}'
json 'values keep their spelling' "[$values]" "$values"
json 'a byte order mark and CR LF' '\xef\xbb\xbf[\r\n {"a":\r\n  "x\\n y"},\r\n [2]\r\n]\r\n' '{"a":"x\n y"}[2]'
for damaged in '[{"a":1},' '[{"a":1},{"a"' '{"a":[1]}' '[1][2]'; do json "$damaged" "$damaged" refused; done
stop_node
finish
