#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Without access rules a node admits only root, its own user and topicfs.admit: on the mount and on every loopback port.
# The test has namespaces with its own /etc and its own loopback, so the node has its default ports.
if [ "$(id -u)" -eq 0 ] && [ -z "${IS_IN_NAMESPACE:-}" ]; then
    IS_IN_NAMESPACE=yes exec unshare --mount --net "$0"
fi
TEST_LOGS=/tmp # Other users must be able to reach the mount.
. "$(dirname "$0")/../harness.sh"
needs setpriv kcat curl ip useradd gpasswd /usr/bin/python3
[ "$(id -u)" -eq 0 ] || skip_all "$TEST_NAME: needs root"

cd "$TEST_DIR" && chmod 755 . && ip link set lo up && mkdir etc && mount -t tmpfs own etc && mkdir etc/{upper,work}
mount -t overlay -o "lowerdir=/etc,upperdir=$PWD/etc/upper,workdir=$PWD/etc/work" own /etc || skip_all "$TEST_NAME: needs overlayfs"
cp "$TOPICFS" "$TOPICFS-tools" "$source_root/tests/mount/admission.py" . # The source may be closed to other users.
sed -i '/^topicfs-users:/d' /etc/group /etc/gshadow
printf '%s localhost\n' 127.0.0.1 ::1 > /etc/hosts
for user in eve ann topicfs-pipe-sums; do useradd -lM "$user"; done

as() { setpriv "--reuid=$1" "--regid=$1" --clear-groups env -u TOPICFS_CLIENT_CONFIG "${@:2}"; }
asks() { as "$1" /usr/bin/python3 admission.py "${@:2}"; }
status_of() { as "$1" curl -s -o /dev/null -w '%{http_code}' "${@:2}"; }
statuses() { for url in :9644/metrics :9644/ :8081/subjects :8082/files/orders/0; do status_of "$1" "localhost$url" && echo; done | xargs; }
step='usermod -aG topicfs-users eve'

registry=default admit=default
keys=(topicfs.files.listener=127.0.0.1:8082 topicfs.files.anonymous=true)
# Tests topicfs.connection.receive.timeout.ms: a quarter of it is the interval at which connections are checked
start_node "${keys[@]}" topicfs.connection.receive.timeout.ms=4000 listener.security.protocol.map=PLAINTEXT:PLAINTEXT,OTHER:PLAINTEXT,SASL:SASL_PLAINTEXT \
    "listeners=PLAINTEXT://127.0.0.1:${PORT:=9092},OTHER://127.5.6.7:9094,SASL://127.0.0.1:9093" inter.broker.listener.name=PLAINTEXT
BOOTSTRAP=127.0.0.1:$PORT
mkdir mount/orders && echo secret >> mount/orders/0

# ---- a stranger ----
for command in 'ls mount' 'cat mount/orders/0' 'stat mount/orders/0' 'stat mount/missing' 'tee -a mount/orders/0' 'mkdir mount/new' \
    'rmdir mount/orders' 'mv mount/orders mount/mine' 'ls mount/.trash' 'cat mount/.health' 'cat mount/.metrics' 'touch mount' 'ln -s a mount/b'; do
    # shellcheck disable=SC2086 # The words of the command.
    check_error "a stranger is refused: $command" 'Permission denied' as eve $command < /dev/null
done
check_equal 'ls -l says so' 'drwx------ -rw-------' "$(stat -c %A mount mount/orders/0 | xargs)"
check_empty 'and a stranger can list the directory above' eval 'as eve ls -l . > /dev/null'
for name in .help .errors; do
    check_equal "$name has the step, which first makes the group" \
        "this node does not admit the Unix user eve; as root, run: groupadd -r topicfs-users && $step" "$(as eve cat "mount/$name")"
done
mkfifo silence
for command in 'kafka-console-consumer --topic orders --timeout-ms 20000' 'kafka-console-producer --topic orders' 'kafka-topics --list'; do
    # shellcheck disable=SC2086 # The words of the command.
    as eve timeout 20 ./topicfs-tools $command --bootstrap-server "$BOOTSTRAP" <> silence &> tool.said
    check_equal "$command fails" 1 $?
    check 'and has that step' grep -qF "run: groupadd -r topicfs-users && $step" tool.said
done
check 'root still reads the real help' grep -q getfattr mount/.help
groupadd -r topicfs-users
check_equal 'a uid without a name learns of the key' 'this node does not admit the Unix user 61999; add 61999 to topicfs.admit, and restart the node' \
    "$(as 61999 cat mount/.help)"
check_equal 'a file that root has opened works for a stranger' secret "$(as eve cat < mount/orders/0)"
check 'also for writing' eval 'as eve bash -c "echo handed" >> mount/orders/0'

addresses=("127.0.0.1 $PORT" '127.5.6.7 9094' "::ffff:127.0.0.1 $PORT")
! ip -6 address show lo | grep -q ::1 || addresses+=("::1 $PORT")
for address in "${addresses[@]}"; do
    # shellcheck disable=SC2086 # The host and the port.
    check_equal "the Kafka port at $address serves root, and not a stranger" 'served served 31 closed' \
        "$(for user in root eve; do asks $user versions $address && asks $user metadata $address; done | xargs)"
done
check_error 'kcat names the refusal' 'authorization failed' as eve kcat -L -m 1 -b "$BOOTSTRAP"
for command in status 'files cat orders/0' 'pipes' 'pipe orders counts --count'; do
    # shellcheck disable=SC2086 # The words of the command.
    check_error "topicfs $command has the step" "run: $step" as eve timeout 20 ./topicfs $command -b "$BOOTSTRAP"
done
check_equal 'the HTTP ports refuse a stranger' '403 403 403 403' "$(statuses eve)"
check_equal 'and serve root' '200 200 200 200' "$(statuses root)"
for url in :9644/metrics :8081/subjects :8082/files/orders/0; do
    check "the body of $url has the step" grep -qF "$step" <(as eve curl -s "localhost$url")
done
check_equal 'probes answer everybody' '200 200' "$(status_of eve localhost:9644/livez) $(status_of eve localhost:9644/readyz)"
check_equal 'the node has reported the user once' 1 "$(grep -cE "event=user_refused .*at=(mount|kafka_port) .*$step" "$NODE_LOG")"

# ---- clients that do not wait ----
kill -STOP "$NODE_PID"
asks eve post-and-close 127.0.0.1 8082
asks eve produce-and-close 127.0.0.1 "$PORT"
half_closers=()
for user in root eve; do
    asks $user versions-and-shut-down 127.0.0.1 "$PORT" > "$user.said" &
    half_closers+=($!)
    wait_for 10 grep -q sent "$user.said"
done
kill -CONT "$NODE_PID"
check 'a client that has closed before the node looks is reported' wait_for 10 grep -q 'event=user_unknown .*acks=1' "$NODE_LOG"
wait "${half_closers[@]}"
check_equal 'one that has only shut down its sending side is known' 'sent served sent 31' "$(cat root.said eve.said | xargs)"
check_equal 'the stranger was not taken for root' 'secret handed' "$(xargs < mount/orders/0)"

mkdir client && ./topicfs mount -o write "$BOOTSTRAP" client
check_error "root's mount of a cluster keeps a stranger out too" 'Permission denied' as eve cat client/orders/0
umount client

# ---- logins ----
echo secret > mount/.users/eve/password
check_equal 'a login admits a stranger to the Kafka port' secret "$(as eve kcat -C -b 127.0.0.1:9093 -t orders -c 1 -q \
    -X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=SCRAM-SHA-512 -X sasl.username=eve -X sasl.password=secret)"
check_equal 'and to the files' 200 "$(status_of eve -u eve:secret localhost:8082/files/orders/0)"

# ---- members ----
check_equal "the user of a package's pipe is admitted" '200 200 200 200' "$(statuses topicfs-pipe-sums)"
$step
check_equal 'a new member reads the mount at once' secret "$(as eve head -n 1 mount/orders/0)"
check_equal 'and ls -l shows the group' 'drwxrwx--- root topicfs-users -rw-rw---- root topicfs-users' "$(stat -c '%A %U %G' mount/orders mount/orders/0 | xargs)"
check 'and uses the Kafka port, with acks=0' as eve kcat -P -b "$BOOTSTRAP" -t orders -p 0 -X acks=0 <<< member
check_equal 'and the HTTP ports' '200 200 200 200' "$(statuses eve)"
check_error 'another user stays out' 'Permission denied' as ann cat mount/orders/0

as eve cat mount/orders/.follow/0@0 > followed 2> follower.said &
follower=$!
as eve curl -sN localhost:8082/files/orders/.follow/0@0 > streamed &
stream=$!
asks eve hold 127.0.0.1 "$PORT" > held &
holder=$!
mkfifo go
as eve bash -c 'exec 3>> mount/orders/0; printf begun >&3; echo open; read -r; echo late >&3' <> go > writer.said 2>&1 &
writer=$!
all_wait() { grep -q member followed && grep -q member streamed && grep -q served held && grep -q open writer.said; }
has_ended() { ! kill -0 "$1" 2> /dev/null; }
check 'a member follows the topic, and holds a connection and a file' wait_for 20 all_wait
gpasswd -d eve topicfs-users > /dev/null
check 'a removed member loses the read that waits' wait_for 20 has_ended $follower
check 'and the stream' wait_for 20 has_ended $stream
check 'and the connection' wait_for 20 has_ended $holder
echo > go && wait $writer
check 'and the file that is open for writing' grep -q 'Permission denied' writer.said
check_equal 'no part of the refused line is stored' 'secret handed member' "$(xargs < mount/orders/0)"

# ---- a restart ----
exec 3< mount/orders/0
as ann bash -c 'exec 3< mount/.help; echo open; read -r; cat <&3' <> go > reader.said 2>&1 &
reader=$!
wait_for 10 grep -q open reader.said
kill_node
start_node "${keys[@]}" topicfs.admit=61999,eve
echo > go && wait $reader
check_not "a stranger's open file does not become another one" grep -q getfattr reader.said
check_equal 'the key admits names and uids' 'secret secret' "$(for user in eve 61999; do as $user head -n 1 mount/orders/0; done | xargs)"
check_equal 'in place of its default' '403 403 403 403' "$(statuses topicfs-pipe-sums)"
exec 3<&-
stop_node

for key in 'topicfs.admit=*' topicfs.insecure=true; do
    start_node "${keys[@]}" "$key"
    check_equal "$key admits everybody" 'secret served 200 200 200 200 -rw-rw-rw-' \
        "$(as ann head -n 1 mount/orders/0) $(asks ann metadata 127.0.0.1 "$PORT") $(statuses ann) $(stat -c %A mount/orders/0)"
    stop_node
done
start_node 'topicfs.admit=*'
asks ann produce-and-close 127.0.0.1 "$PORT"
check 'the request of the client that closes at once was sound' wait_for 10 grep -q forged mount/orders/0
stop_node
check_error 'a wrong entry is refused' 'Put commas between' "$TOPICFS" -f --no-mount --override "log.dirs=$PWD/data" --override 'topicfs.admit=ann eve'

# ---- without netlink, as under the unit of 0.7.0 ----
program=$TOPICFS TOPICFS=$PWD/blind
printf '#!/bin/sh\nexec /usr/bin/python3 "%s" without-netlink "%s" "$@"\n' "$PWD/admission.py" "$program" > blind && chmod +x blind
start_node "${keys[@]}"
check 'a node that cannot find users says so at its start' grep -q 'level=error event=user_unknown .*AF_NETLINK' "$NODE_LOG"
check_equal 'its ports are closed' '31 403 403 403 403' "$(asks root versions 127.0.0.1 "$PORT") $(statuses root)"
check 'and tell the step' grep -q AF_NETLINK <(curl -s localhost:9644/)
check_equal 'its mount and its probes work' 'secret 200' "$(head -n 1 mount/orders/0) $(status_of eve localhost:9644/readyz)"
stop_node
TOPICFS=$program

# ---- with access rules ----
rules=authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
$step
start_node "$rules"
echo 'TOPIC LITERAL orders ALLOW READ * User:ann' > mount/.acls
check_equal 'rules decide in place of the key' 'secret served' "$(as ann head -n 1 mount/orders/0) $(asks ann metadata 127.0.0.1 "$PORT")"
check_equal 'the default status port serves only root, and probes' '200 403 403 200' \
    "$(status_of root localhost:9644/metrics) $(status_of eve localhost:9644/metrics) $(status_of ann localhost:9644/) $(status_of ann localhost:9644/readyz)"
check 'and names the key' grep -qF topicfs.http.listener=127.0.0.1:9644 <(as eve curl -s localhost:9644/metrics)
stop_node
start_node "$rules" topicfs.http.listener=127.0.0.1:9644
check_equal 'which opens it' 200 "$(status_of ann localhost:9644/metrics)"
stop_node

# ---- nodes of different users ----
members=()
for node in 1:ann 2:topicfs-pipe-sums; do
    id=${node%:*} user=${node#*:}
    install -d -o "$user" "node$id" && install -m 600 -o "$user" <(echo a-token-that-both-nodes-have-0123456789) "node$id/token"
    setpriv "--reuid=$user" "--regid=$user" --clear-groups ./topicfs -f --no-mount --override "log.dirs=$PWD/node$id/data" \
        --override topicfs.nodes=127.0.0.1:9101,127.0.0.1:9102 --override "topicfs.token.file=$PWD/node$id/token" \
        --override "listeners=PLAINTEXT://127.0.0.1:910$id" --override topicfs.admit= > "node$id.log" 2>&1 &
    members+=($!)
done
for id in 1 2; do check "the token admits node $id to a node of another user" wait_for 60 grep -q event=node_started "node$id.log"; done
check_equal 'each admits its own user only' 'served 31' "$(asks ann versions 127.0.0.1 9101) $(asks ann versions 127.0.0.1 9102)"
kill "${members[@]}"
wait "${members[@]}"
umount -l /etc
finish
