#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A load finds the earlier loads of its rows under any name, and says what has become of them.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/load/loads.bash"

start_node offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1
cd "$TEST_DIR" || finish
values() { cut -d '"' -f 8 "$MOUNT/$1/0" | paste -sd ' '; }

# ---- names ----
numbers 1 1 > app.csv
says '--rest fills an unused topic' 'stored 1 row' load app.csv app --rest
numbers 1 2 > app.csv.1
check_error 'a rotated file is recognised' 'add --rest' load app.csv.1 app
says 'and continued' 'stored 1 row' load app.csv.1 app --rest
numbers 1 4 | gzip > app.csv.2.gz
says 'also with gzip' 'stored 2 rows' load app.csv.2.gz app --rest
says 'an earlier state stores nothing' 'none was stored' load app.csv.1 app
numbers 1 5 | sed '5s/note/text/' > edited.csv
check_error 'a change in rows that --rest has stored is noticed' 'not with all 4' load edited.csv app --rest
numbers 5 6 > new.csv
check_error '--rest does not store a whole file behind others' 'leave out --rest' load new.csv app --rest
check 'each row is there once' has_ids app 4

mkdir north south
printf 'id,v\n0,open\n0,open\n1,n1\n' > north/sales.csv
printf 'id,v\n0,open\n0,open\n1,s1\n' > south/sales.csv
for file in {north,south}/sales.csv; do says "$file only begins like others" 'stored 3 rows' load "$file" sales; done
for side in north south; do
    echo "2,$side" >> "$side/sales.csv"
    check_error "$side has grown" 'begins with the 3 rows' load "$side/sales.csv" sales
    check 'and is continued' load "$side/sales.csv" sales --rest
done
check_equal 'each file has its own progress' 'open open n1 open open s1 north south' "$(values sales)"

# ---- a half-written line ----
printf 'id,v\n1,10\n2,2' > half.csv
says 'a missing line end is named' 'Line 3 has no line end' load half.csv half
printf '0\n3,' >> half.csv
check_error 'the completed line is noticed' 'row 2 of half.csv was half written' load half.csv half
says '--rest stores it' 'keeps the half-written form of row 2' load half.csv half --rest
printf '30\n4,40' >> half.csv
says 'also if its value was empty' 'stored 2 rows' load half.csv half --rest
printf '\n5,50\n' >> half.csv
says 'a line that was complete is not stored again' 'stored 1 row' load half.csv half --rest
check_equal 'nor are the rows before' '10 2 20  30 40 50' "$(values half)"
for v in 1 2; do says 'another last row is another file' 'stored 2 rows' load - daily < <(printf 'id,v\n0,0\n1,%s' "$v"); done
printf '1\n2' > half.jsonl
check 'a number of JSON is loaded' load half.jsonl numbers
echo 0 >> half.jsonl
check_error 'and may be half written too' 'was half written' load half.jsonl numbers

# ---- options ----
numbers 1 2 > keys.csv
check 'a file is loaded without a key' load keys.csv keys
check_error 'a key does not store it again' 'without a key. To replace them, delete the topic' load keys.csv keys --key id
check_error 'nor do other names' 'with other options' load keys.csv keys --skip 1 --names a,b,c
check_error 'nor does a key when it has grown' 'without a key' load - keys --key id --rest < <(numbers 1 3)
check 'each row is there once' has_ids keys 2
says '--again stores it with the key' 'stored 2 rows' load keys.csv keys --key id --again
check_error 'which is remembered' 'with another --key' load keys.csv keys --key shop

# ---- deleted records ----
purge app
check_error 'a finished file is not said to be there' 'first records have been deleted' load app.csv.2.gz app
says '--rest goes on, and claims no more' $'stored 1 row in app\n' load - app --rest < <(numbers 1 5)
purge app
says '--again stores all' 'stored 4 rows' load app.csv.2.gz app --again
says 'older deletions do not count' 'none was stored' load app.csv.2.gz app
check 'each row is there once' has_ids app 4
mkdir "$MOUNT/parts" && echo 2 > "$MOUNT/parts/.config/partitions" && echo old >> "$MOUNT/parts/1"
numbers 1 20 > parts.csv
check 'a topic with two partitions gets rows' load parts.csv parts --key id
echo delete-before 0:1 > "$MOUNT/parts/.ctl"
says 'a deletion in one of them is named' 'may lack rows' load parts.csv parts --key id
stop_node
finish
