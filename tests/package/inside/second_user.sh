#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A second user reads and changes nothing of the node at /mnt/kafka, until one command admits them: second_user.sh COMMAND
# COMMAND has the word USER. Root runs this on a machine of its own, where only that node listens. It prints a line for each check.
set -u
cd / || exit 1
useradd --no-create-home guest
status=0
output=$(mktemp)

as_guest() { setpriv --reuid=guest --regid=guest --clear-groups timeout 60 bash -c "$1" < /dev/null > "$output" 2>&1; }
is_refused() { ! as_guest "$1"; }
say() { if "${@:2}"; then echo "ok - $1"; else echo "not ok - $1"; head -n 5 "$output"; status=1; fi; }
contents() {
    ls /mnt/kafka /mnt/kafka/.{trash,schemas}
    cat /mnt/kafka/private/{0,.config/retention.ms}
}

mkdir /mnt/kafka/{private,spare,discarded}
echo secret | tee -a /mnt/kafka/{private,discarded}/0 > /dev/null
echo '"long"' > /mnt/kafka/.schemas/private-value/new
rmdir /mnt/kafka/discarded
before=$(contents)

curl='curl -fsS --noproxy 127.0.0.1'
kcat='kcat -b 127.0.0.1:9092 -t private -p 0'
tries=(
    'ls /mnt/kafka | grep private'
    'grep secret /mnt/kafka/private/0'
    'echo forged >> /mnt/kafka/private/0'
    'echo 30d > /mnt/kafka/private/.config/retention.ms'
    'mkdir /mnt/kafka/made'
    'rmdir /mnt/kafka/spare'
    "rmdir $(echo /mnt/kafka/.trash/discarded@*)"
    "$kcat -L -m 3 | grep 'partition 0'"
    "$kcat -C -e -m 3 | grep secret"
    "echo forged | $kcat -P -X message.timeout.ms=5000"
    'topicfs files cat private/0 | grep secret'
)
for port in $(ss -Hltn | awk '{ sub(/.*:/, "", $4); print $4 }' | sort -u); do
    url=http://127.0.0.1:$port
    case $port in
    9092) ;;
    9644) tries+=("$curl $url/metrics | grep private" "$curl $url/") ;;
    8081) tries+=("$curl $url/subjects | grep private" "$curl -X DELETE $url/subjects/private-value") ;;
    8082) tries+=("$curl $url/files/private/0 | grep secret" "echo forged | $curl --data-binary @- $url/files/private/0") ;;
    *) say "this test tries the port $port" false ;;
    esac
done

for try in "${tries[@]}"; do say "a second user is refused: $try" is_refused "$try"; done
say 'and finds no record in the data directory' is_refused 'grep -rls secret /var/lib/topicfs | grep .'
say 'nothing has changed' test "$before" = "$(contents)"
as_guest 'cat /mnt/kafka/private/0; ls /mnt/kafka; cat /mnt/kafka/.errors; topicfs files ls'
say 'the user learns the command' grep -q 'usermod -aG topicfs-users guest' "$output"

say "one command admits the user: $1" sh -c "${1/USER/guest}"
for try in "${tries[@]}"; do say "an admitted user may: $try" as_guest "$try"; done

rmdir /mnt/kafka/{private,made}
rm "$output"
userdel guest
exit $status
