#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A node or a cluster that other machines may use: encrypted, with passwords and access rules. Makes an authority and a
# certificate, starts the nodes, makes users and rules, writes their clients' configuration, and shows who is let in and who is not.
# Needs the package or examples/quickstart.sh's build. TOPICFS names another program, HOST the name or address
# by which clients reach this machine; NODES=3 makes a cluster on this machine. It goes on running in ~/topicfs-secure (or the
# directory given); a second run begins with an empty one.
set -euo pipefail
home=$(realpath -m "${1:-$HOME/topicfs-secure}")
cd "$(dirname "$0")/.."

nodes=${NODES:-1}
program=${TOPICFS:-$PWD/build/broker/daemon/topicfs}
[ -n "${TOPICFS:-}" ] || [ -x "$program" ] || program=$(command -v topicfs || echo "$program")
host=${HOST:-$(hostname -I 2> /dev/null | cut -d ' ' -f 1 || true)} # Not every hostname has -I.
host=${host:-127.0.0.1}
local_port=${LOCAL_PORT:-9393}
port=${PORT:-9394}
mount=$home/mount

say() {
    printf '\n== %s\n' "$*"
}

refuse() {
    echo "secure.sh: $*" >&2
    exit 1
}

# Repeats a command until it succeeds or the seconds given are over.
wait_for() {
    local deadline=$((SECONDS + $1))
    shift
    until "$@"; do
        [ $SECONDS -le $deadline ] || return 1
        sleep 0.05
    done
}

is_gone() {
    ! kill -0 "$1" 2> /dev/null
}

stop_nodes() {
    local file pid
    for file in "$home"/data*/topicfs.pid; do
        pid=$(cat "$file" 2> /dev/null) || continue
        ! kill "$pid" 2> /dev/null || wait_for 30 is_gone "$pid" || kill -9 "$pid"
    done
}

# An authority that signs one certificate, for the host and for this machine.
make_certificates() {
    local kind=DNS
    [[ $host =~ ^[0-9.]+$|: ]] && kind=IP
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 3650 -subj '/CN=topicfs authority' \
        -addext keyUsage=critical,keyCertSign,cRLSign -keyout authority.key -out authority.pem 2> openssl.log
    openssl req -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj "/CN=$host" \
        -keyout node.key -out node.request 2>> openssl.log
    openssl x509 -req -in node.request -CA authority.pem -CAkey authority.key -CAcreateserial -days 365 -out node.crt \
        -extfile <(echo "subjectAltName=$kind:$host,DNS:localhost,IP:127.0.0.1") 2>> openssl.log
    cat node.key node.crt > node.pem
    rm node.request node.key node.crt
}

# Starts node $1. The first has server.properties, data and mount; the second server-2.properties, and so on. Each takes the
# next two ports. Access rules need no setting: a new cluster with such a listener denies by default.
start_node() {
    local suffix=-$1 step=$((2 * ($1 - 1)))
    [ "$1" -gt 1 ] || suffix=
    mkdir "data$suffix" "mount$suffix"
    cat > "server$suffix.properties" <<CONFIGURATION
log.dirs=$home/data$suffix
listeners=PLAINTEXT://127.0.0.1:$((local_port + step)),SASL_SSL://:$((port + step))
advertised.listeners=PLAINTEXT://127.0.0.1:$((local_port + step)),SASL_SSL://$host:$((port + step))
ssl.keystore.location=$home/node.pem
super.users=User:admin
topicfs.http.listener=none
topicfs.registry.listener=none
CONFIGURATION
    [ "$nodes" -eq 1 ] || cat >> "server$suffix.properties" <<CONFIGURATION
topicfs.nodes=$(seq -s , -f '127.0.0.1:%g' "$local_port" 2 $((local_port + 2 * (nodes - 1))))
topicfs.token.file=$home/token
CONFIGURATION
    "$program" --config "server$suffix.properties" "$mount$suffix"
}

# All at once: a cluster is founded when every node answers.
start_nodes() {
    local number
    [ "$nodes" -eq 1 ] || openssl rand -base64 32 > token
    for number in $(seq "$nodes"); do
        start_node "$number" &
    done
    for number in $(seq "$nodes"); do
        wait -n || { stop_nodes; refuse "a node did not start"; }
    done
}

# Makes user $1 and the files with which his programs log in: for librdkafka and kcat, and for Java.
make_user() {
    local password
    password=$(openssl rand -hex 16)
    wait_for 10 is_written "$password" "$mount/.users/$1/password" || refuse "no user $1: $(tail -n 1 "$mount/.errors")"
    cat > "clients/$1.librdkafka" <<CLIENT
bootstrap.servers=$host:$port
security.protocol=SASL_SSL
sasl.mechanisms=SCRAM-SHA-512
sasl.username=$1
sasl.password=$password
ssl.ca.location=$home/authority.pem
CLIENT
    cat > "clients/$1.java" <<CLIENT
bootstrap.servers=$host:$port
security.protocol=SASL_SSL
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="$1" password="$password";
ssl.truststore.type=PEM
ssl.truststore.certificates=$(tr '\n' ' ' < authority.pem)
CLIENT
}

is_written() {
    echo "$1" 2> /dev/null > "$2"
}

[ -x "$program" ] || refuse "there is no $program: install the package, or run examples/quickstart.sh"
hash kcat openssl 2> /dev/null || refuse "kcat and openssl are needed"
[[ $nodes =~ ^[1-5]$ ]] || refuse "NODES is a number from 1 to 5"
[ -e "$home/openssl.log" ] || [ -z "$(ls -A "$home" 2> /dev/null)" ] || refuse "$home holds other files: name an empty directory"
stop_nodes
rm -rf "$home"
umask 077
mkdir -p "$home/clients"
cd "$home"

say "certificates, and a node at $host:$port"
make_certificates
start_nodes

say "users and rules"
for user in admin ann eve; do make_user $user; done
mkdir "$mount/orders-new"
echo 'TOPIC PREFIXED orders- ALLOW ALL * User:ann' > "$mount/.acls"
echo 'GROUP LITERAL * ALLOW READ * User:ann' > "$mount/.acls"
for each in "$mount"*; do
    wait_for 10 grep -q ^GROUP "$each/.acls" || refuse "$each does not have the rules"
done
cat "$mount/.acls"

say "ann writes and reads"
echo "first order" | kcat -F clients/ann.librdkafka -P -t orders-new 2> /dev/null
kcat -F clients/ann.librdkafka -C -q -e -t orders-new 2> /dev/null | grep -x "first order" || refuse "ann was not let in"

say "eve logs in, and sees nothing"
! kcat -F clients/eve.librdkafka -L 2> /dev/null | grep orders-new || refuse "eve sees the topic"

say "a wrong password is refused"
sed 's/^sasl.password=.*/sasl.password=guessed/' clients/ann.librdkafka > clients/guess
! kcat -F clients/guess -L -m 3 > /dev/null 2>&1 || refuse "it was let in"
rm clients/guess
say "the audit knows who tried"
is_audited() {
    grep -q SaslAuthenticate "$mount/__audit/0" 2> /dev/null
}
wait_for 20 is_audited || refuse "the audit says nothing"
grep SaslAuthenticate "$mount/__audit/0" | tail -n 1

cat <<END

Copy authority.pem and clients/ann.* from $home to the machine of ann's programs. There:
    sed -i "s|^ssl.ca.location=.*|ssl.ca.location=\$PWD/authority.pem|" ann.librdkafka
    kcat -F ann.librdkafka -C -t orders-new
    kafka-console-consumer.sh --command-config ann.java --bootstrap-server $host:$port --topic orders-new
It runs until: kill \$(cat $home/data*/topicfs.pid)
END
