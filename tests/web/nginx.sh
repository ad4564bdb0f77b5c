#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Three nodes serve the files behind nginx with its defaults. When one is killed, no answer passes for whole, and followers go on.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/web/requests.bash"
. "$source_root/tests/cluster/cluster.sh"

needs nginx openssl setpriv
cluster_open 3
cd "$TEST_DIR" || exit 1
(umask 077 && openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=node -keyout - > node.pem 2> /dev/null)
cluster_start "listeners=PLAINTEXT://:$cluster_port,SASL_SSL://:9093" ssl.keystore.type=PEM "ssl.keystore.location=$PWD/node.pem" \
    topicfs.files.listener=SASL_SSL://:8082 log.retention.check.interval.ms=200
wait_for 60 append_line "$(mount_of 1)/.users/ann/password" secret
make_placed t 1,2,3 2,3,1 3,1,2
make_placed gone 2
make_placed brief 2
start_http_node # A fourth node has no TLS, and tells nginx of a failure in another way.

# Node 1 gets every request while it lives.
cat > nginx.conf << CONF
daemon off; master_process off; pid $PWD/nginx.pid;
events {}
http {
    access_log off;
    upstream nodes { server $cluster_net.1:8082; server $cluster_net.2:8082 backup; server $cluster_net.3:8082 backup; }
    server { listen unix:nginx.socket; location / { proxy_pass https://nodes; } }
    server { listen unix:plain.socket; location / { proxy_pass $URL; } }
}
CONF
setpriv --pdeathsig KILL nginx -e "$PWD/nginx.log" -c "$PWD/nginx.conf" &
proxy=$!
wait_for 10 test -S nginx.socket
URL=http://localhost curl_options=(--unix-socket nginx.socket -u ann:secret)

yes "$(printf '%09999d' 0)" | head -n 3200 >> "$(mount_of 2)/brief/0"
hold brief curl -sk --noproxy '*' -u ann:secret "https://$cluster_net.1:8082/files/brief/0"
put brief/.config/retention.ms 0
wait_for 20 is_empty brief
check_not 'retention fails a read at a node without a replica' resume brief
check_status 'which says why' '200 retention or a deletion' get .errors

seq 100000 > lines
check 'a body is stored at another node' get gone/0 --data-binary @lines
check 'a long answer ends well' get gone/0 -o got
check_same 'and is whole' lines got
check_status "Confluent's route has the offset of another leader" '200 "offset":100000' \
    http /topics/gone -H 'Content-Type: application/vnd.kafka.json.v2+json' -d '{"records":[{"value":"last"}]}'
id=$(events 'gone/.follow/.json/0@-3?lines=1' | ids | tail -n 1)
check_equal 'a node without a replica resumes' 100000 "$(events "gone/.follow/.json/0?lines=1&after=$id" | payloads)"
get gone/.follow/0@-1 > followed 2> /dev/null &
wait_for 10 grep -qs last followed
get gone -X DELETE
wait $!
check_equal 'a read that fails midway fails in curl' 18 $?

add() { post "t/$1" "$(seq -f "$1-%.0f" "$2" "$3")"; }
add 0 1 10 && add 1 1 10
declare -A readers
for name in all@start all 0@-5 2; do
    events "t/.follow/.json/$name" > "first.$name" 2> /dev/null &
    readers[$name]=$!
    wait_for 10 grep -qs '^data' "first.$name"
done
check 'records are stored just before the kill' add 0 11 2000
member_kill 1
for name in "${!readers[@]}"; do
    wait "${readers[$name]}"
    check_equal "the stream $name fails in curl" 18 $?
done

# The followers resume at once, while partition 0 has no leader.
declare -A wanted=([all@start]=2040 [all]=2020 [0@-5]=2005 [2]=10)
for name in "${!readers[@]}"; do
    events "t/.follow/.json/$name?lines=$((${wanted[$name]} - $(payloads < "first.$name" | wc -l)))" \
        -H "Last-Event-ID: $(ids < "first.$name" | tail -n 1)" > "second.$name" &
    readers[$name]=$!
done
check 'writing goes on' eval 'add 0 2001 2010 && add 1 11 20 && add 2 1 10'
seen() { wait "${readers[$1]}" && { payloads < "first.$1"; payloads < "second.$1"; } | sort -s -t- -k1,1 > "seen.$1"; }
for name in "${!readers[@]}"; do check "$name goes on at another node" seen "$name"; done
check_same 'from the start nothing is missing or repeated' <(get t/0; get t/1; get t/2) seen.all@start
check_same 'nor from the end' <(get t/0@10; get t/1@10; get t/2) seen.all
check_same 'nor in one partition' <(get t/0@5) seen.0@-5
check_same 'nor in one that had sent nothing' <(get t/2) seen.2

curl_options=(--unix-socket plain.socket -u ann:secret)
echo secret > "$MOUNT/.users/ann/password"
put t/ '' && add 0 1 1
get t/.follow/0@start > plain 2> /dev/null &
wait_for 10 grep -qs 0-1 plain
kill_node
wait $!
check_equal 'without TLS a kill fails in curl too' 18 $?
kill $proxy
finish
