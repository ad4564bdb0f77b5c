#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Every file that people write takes text as editors save it, refuses at write(2), and takes back what it shows.
# shellcheck disable=SC2034,SC2317 # The harness reads variables and calls functions.
# shellcheck source=/dev/null
. "$(dirname "$0")/../harness.sh"
needs kcat jq iconv openssl setpriv

forms=(crlf mark unended blank-lines windows)
# saved FORM LINE...: prints the lines as that editor saves them.
saved() {
    local form=$1 text
    shift
    text=$(printf '%s\n' "$@")
    case $form in
    crlf) printf '%s\r\n' "$@" ;;
    cr) printf '%s\r' "$@" ;;
    mark) printf '\xef\xbb\xbf%s\n' "$text" ;;
    unended) printf '%s' "$text" ;;
    blank-lines) printf '\n%s\n\n' "$@" ;;
    windows) printf '\xef\xbb\xbf%s' "${text//$'\n'/$'\r\n\r\n'}" ;;
    utf16) printf '%s\r\n' "$@" | iconv -t UTF-16 ;;
    esac
}
put() { # FILE FORM LINE...
    saved "${@:2}" > "$TEST_DIR/saved"
    cat "$TEST_DIR/saved" >> "$1"
}
# The shell's own echo, which ignores the result of close(2).
say() { echo "$2" > "$1"; }
# One write without a newline. The shell holds the file open, and ignores its own close.
type_in() { { printf %s "$2" > "$TEST_DIR/saved" && cat "$TEST_DIR/saved"; } > "$1"; }
reason_has() { grep -v 'event=' .errors | tail -n 1 | grep -qF -- "$1"; }
records() { jq -ac '[.key, .payload]' "$1/.json/all" | sort | tr -d '\n'; }
has_records() { [ "$(records "$1")" = "$2" ]; }
acks() { # FORM
    local status
    mkdir ".groups/acks-$1"
    saved "$1" ack > "$TEST_DIR/saved"
    exec 6<> ".groups/acks-$1/orders/next"
    read -r _ <&6 && cat "$TEST_DIR/saved" >&6 && [ "$(cat ".groups/acks-$1/orders/0")" = 1 ]
    status=$?
    exec 6<&-
    return $status
}
logs_in() { # PASSWORD [OPTION...]
    kcat -L -m 10 -b "$users" -X security.protocol=SASL_PLAINTEXT -X sasl.mechanisms=SCRAM-SHA-256 \
        -X sasl.username=ann -X "sasl.password=$1" "${@:2}" > /dev/null
}

choose_port
users=127.0.0.1:$PORT users_reservation=$PORT_RESERVATION
trap 'rmdir "$users_reservation"; clean_up' EXIT
choose_port
start_node "listeners=PLAINTEXT://127.0.0.1:$PORT,USERS://$users" group.initial.rebalance.delay.ms=0 \
    listener.security.protocol.map=PLAINTEXT:PLAINTEXT,USERS:SASL_PLAINTEXT
cd "$MOUNT" || exit 1
mkdir orders .groups/billing
seq 100 >> orders/0
check 'users can be made' wait_for 60 say .users/ann/password first

number=0
both='["a"," #1 "]["b",null]'
for form in "${forms[@]}"; do
    number=$((number + 1))
    put orders/.config/retention.ms "$form" '# how long' $'\t'"${number}d  # days"
    check_equal "$form: a setting" $((number * 86400000)) "$(cat orders/.config/retention.ms)"
    put .groups/billing/orders/0 "$form" " $number"
    check_equal "$form: an offset" "$number" "$(cat .groups/billing/orders/0)"
    put .users/ann/quota "$form" "producer_byte_rate = ${number}00000, consumer_byte_rate=900000"
    check "$form: a quota" grep -q "producer_byte_rate=${number}00000" .users/ann/quota
    put .users/ann/password "$form" "# pass $number "
    check "$form: a password keeps its blanks and its #" logs_in "# pass $number "
    check "$form: an ack" acks "$form"
    check "$form: a command" put "$(echo .brokers/*)/.ctl" "$form" undrain
    put ".schemas/s$number/new" "$form" '{"type":"enum","name":"E",' '"symbols":["A"]}'
    check "$form: a schema" grep -q symbols ".schemas/s$number/latest"
    put ".schemas/s$number/compatibility" "$form" FULL
    check_equal "$form: its compatibility" FULL "$(cat ".schemas/s$number/compatibility")"

    for file in .kv/0 .kv/all .json/0 .json/all .tx; do
        topic=t$number${file/\//-}
        mkdir "$topic"
        lines=("{\"topic\":\"$topic\",\"key\":\"a\",\"payload\":\" #1 \"}" "{\"topic\":\"$topic\",\"key\":\"b\",\"payload\":null}")
        case $file in
        .kv/*) put "$topic/$file" "$form" $'a\t #1 ' $'b\t\\N' ;;
        .json/*) put "$topic/$file" "$form" "${lines[@]}" ;;
        .tx) put .tx "$form" "${lines[@]}" commit ;;
        esac
        check "$form: the records of $file" wait_for 5 has_records "$topic" "$both"
    done
done

for file in orders/.config/retention.ms .users/ann/password .schemas/s1/new orders/.kv/0 orders/.kv/all orders/.json/0 .tx; do
    check_not "$file refuses UTF-16" put "$file" utf16 $'1\t2' 2> /dev/null
    check 'in clear words' grep -q "$file.*save it as UTF-8" .errors
done
for file in orders/.kv/0 orders/.kv/all orders/.json/0 orders/.json/all .tx; do
    line='{"topic":"orders","payload":"x"}'
    [[ $file != */.kv/* ]] || line=$'a\t1'
    before=$(grep -c 'carriage return inside' .errors)
    check_not "$file refuses the write of lines that end with CR alone" put "$file" cr "$line" "$line" 2> /dev/null
    return_is_named() { [ "$(grep -c 'carriage return inside' .errors)" -gt "$before" ]; }
    check "$file reports lines that end with CR alone" wait_for 10 return_is_named
done
for text in $'# a week\r7d\r' $'7d\n8d'; do
    check_error "the write refuses the setting ${text@Q}" 'write error' type_in orders/.config/retention.ms "$text"
done
check_equal 'and no record came of it' 100 "$(wc -l < orders/0)"
say_unended() { printf '%s\n%s' "$2" "$3" >> "$1"; }
for file in 0 all; do
    mkdir "last-$file"
    check_not ".json/$file refuses the write of a wrong last line without a newline" \
        say_unended "last-$file/.json/$file" '{"payload":"a"}' '{"value":"b"}' 2> /dev/null
    check 'names it' reason_has 'line 2: there is no field value'
    check 'and stores the line before it' has_records "last-$file" '[null,"a"]'
done

mkdir bytes copy
put bytes/0 windows a b
check 'values stay byte for byte' wait_for 5 has_records bytes '[null,"\r"][null,"\ufeffa\r"][null,"b"]'
printf '\\xef\\xbb\\xbfkey\tvalue\n\\xff\\xfe\t\\0\n\t\\0a\\0b\\0\n\t\n' >> bytes/.kv/0
for offset in 3 4 5 6; do cat "bytes/.kv/0@$offset:$((offset + 1))" >> copy/.kv/0; done
check_same 'a key that looks like a byte order mark is copied' <(cat bytes/.kv/0@3) copy/.kv/0

# ---- a dump that was not escaped ----
mkdir dump
value='{"say":"a \"word\"","name":"Zo\u00eb"}'
check_not 'an unknown escape is refused' append_line dump/.kv/0 "key"$'\t'"$value" 2> /dev/null
check 'with the way out' reason_has "sed 's/\\\\/&&/g'"
printf 'key\t%s\n' "$value" | sed 's/\\/&&/g' >> dump/.kv/0
check_equal 'which keeps the value' "$value" "$(cat dump/0)"

# ---- the last line of .tx ----
mkdir ends
record='{"topic":"ends","payload":"x"}'
printf '%s\ncommit' "$record" > "$TEST_DIR/batch"
dd if="$TEST_DIR/batch" of=.tx conv=fsync status=none
check_equal 'commit without a newline is seen when fsync returns' x "$(cat ends/0)"
{ cat "$TEST_DIR/batch"; echo ted; } > .tx 2> /dev/null
check 'a longer word is no commit' reason_has committed
printf '%s\ncomit' "$record" > .tx
check 'a close without commit is noted in .errors' wait_for 5 reason_has 'without the line commit'
printf '%s\ncommit\n' "${record/x/y}" > .tx
wait_for 10 grep -qx y ends/0 # It stays hidden until the transaction before it is aborted.
check_equal 'only what was committed is there' $'x\ny' "$(cat ends/0)"

# ---- a refusal reaches the shell ----
check_not 'a password for a name that cannot be stored' say .users/a%00b/password secret 2> /dev/null
exec 6< .groups/billing/orders/next
read -r _ <&6
check_error 'forgetting an offset of a topic that the group reads' busy say .groups/billing/orders/0 none
exec 6<&-

# ---- what a file shows ----
shown=(orders/.config/* .users/ann/quota .schemas/.compatibility .schemas/s1/compatibility)
tail -v "${shown[@]}" > "$TEST_DIR/before"
write_back() { for file in "${shown[@]}"; do say "$file" "$(cat "$file")" || return; done; }
check 'every small file takes back what it shows' write_back
check_same 'and shows the same' "$TEST_DIR/before" <(tail -v "${shown[@]}")

cd / || exit 1
stop_node
node_options=(-o crlf=keep)
start_node
mkdir "$MOUNT/kept"
put "$MOUNT/kept/.kv/0" crlf $'a\t1'
put "$MOUNT/kept/.kv/all" crlf $'b\t2'
check_equal 'crlf=keep holds' '["a","1\r"]["b","2\r"]' "$(records "$MOUNT/kept")"
stop_node

# ---- the files outside the mount, and the rules, which need an authorizer ----
cd "$TEST_DIR" || exit 1
chmod 755 .
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=node -keyout key -out certificate 2> /dev/null
declare -A texts=(
    [server.properties]="# the node
listeners=PLAINTEXT://$BOOTSTRAP,SASL_SSL://$users
log.dirs=$TEST_DIR/secured
topicfs.nodes=$BOOTSTRAP
topicfs.token.file=$TEST_DIR/token
topicfs.mount.principals.file=$TEST_DIR/principals
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
ssl.keystore.location=$TEST_DIR/node.pem
sasl.enabled.mechanisms=PLAIN,OAUTHBEARER
sasl.oauthbearer.jwks.endpoint.url=file://$TEST_DIR/keys.json
sasl.oauthbearer.expected.issuer=https://127.0.0.1/issuer
sasl.oauthbearer.expected.audience=kafka
listener.name.sasl_ssl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_ann=\"# secret\";
num.partitions=3"
    [principals]=$'# the users\nuid 61002 User:bob\nuid 61001 User:eve'
    [node.pem]=$(cat certificate key)
    [keys.json]='{"keys":[{"kty":"EC","crv":"P-256",
"x":"MKBCTNIcKUSDii11ySs3526iDZ8AiTo7Tu6KPAqv7D4","y":"4Etl6SRW2YiLUrN5vfvVHuhp7x8PxltmWWlbbM4IFyM"}]}'
    [token]=0123456789abcdefghij
)
save_all() { # FORM [FILE...]
    local form=$1 file lines
    shift
    [ $# -gt 0 ] || set -- "${!texts[@]}"
    for file; do
        mapfile -t lines <<< "${texts[$file]}"
        (umask 077 && saved "$form" "${lines[@]}" > "$file")
    done
}
start_saved() {
    "$TOPICFS" -f -c server.properties "$MOUNT" >> "$NODE_LOG" 2>&1 &
    NODE_PID=$!
    wait_for 20 node_is_up && node_runs
}
eve_reads() { [ "$(setpriv --reuid=61001 --regid=61001 --clear-groups cat "$MOUNT/$1/0" 2>&1)" = x ]; }
for form in "${forms[@]}"; do
    save_all "$form"
    save_all crlf token # Other forms change the token: see below.
    check "$form: a node starts, with its key set" start_saved
    wait_for 60 mkdir "$MOUNT/$form" 2> /dev/null
    check "$form: server.properties" test -e "$MOUNT/$form/2"
    check "$form: JAAS" logs_in '# secret' -X security.protocol=SASL_SSL -X sasl.mechanisms=PLAIN \
        -X enable.ssl.certificate.verification=false
    check "$form: a PEM file" grep -q 'CN *= *node' <(openssl s_client -connect "$users" < /dev/null 2>&1)
    rule='TOPIC LITERAL never ALLOW READ * User:eve'
    check_error "$form: the write refuses rules with CR alone" 'write error' type_in "$MOUNT/.acls" "$(saved cr "$rule" "$rule")"
    check_error "$form: and a wrong rule before the last line" 'write error' type_in "$MOUNT/.acls" "$(saved "$form" wrong "$rule")"
    check_not "$form: no warning about a plain token" grep -q token_file_edited "$NODE_LOG"
    if [ "$(id -u)" -eq 0 ]; then
        echo x >> "$MOUNT/$form/0"
        check_not "$form: no rule, no access" eve_reads "$form"
        put "$MOUNT/.acls" "$form" '# for eve' "TOPIC LITERAL $form ALLOW READ * User:eve"
        check "$form: a rule, and the principals file" wait_for 5 eve_reads "$form"
    else
        skip "$form: only root can read as another user"
    fi
    stop_node
done
refused_start() { timeout 20 "$TOPICFS" -f -c server.properties "$MOUNT"; }
for file in server.properties principals node.pem keys.json; do
    save_all utf16 "$file"
    check_error "$file in UTF-16" UTF-8 refused_start
    save_all crlf "$file"
done
saved utf16 "$(cat certificate)" >> node.pem
check_error 'UTF-16 appended to a PEM file' 'if it is UTF-16' refused_start
save_all crlf node.pem
for form in mark blank-lines; do
    save_all "$form" token
    : > "$NODE_LOG"
    start_saved
    check "$form: the token file gets a warning" wait_for 10 grep -q event=token_file_edited "$NODE_LOG"
    stop_node
done
cd / || exit 1

saved utf16 client.id=a > "$TEST_DIR/properties"
check_error 'client properties in UTF-16' 'line 1: the text has a NUL byte' "$TOPICFS" mount -F "$TEST_DIR/properties" "$BOOTSTRAP" "$MOUNT"
check_error 'client properties of Windows are read to their last line' 'line 5: "wrong" is not' \
    "$TOPICFS" mount -F <(saved windows client.id=a '# note' wrong) "$BOOTSTRAP" "$MOUNT"
finish
