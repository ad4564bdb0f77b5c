#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Where the kernel has TLS it encrypts what a node sends, and takes records from the log by itself. This machine's kernel may
# have none, so the node runs under Debian's Linux that is a program, with this machine's files: kernel_tls/*.sh.
limit_seconds=300
. "$(dirname "$0")/../harness.sh"

needs linux.uml busybox kcat openssl strace
here=$(cd "$(dirname "$0")" && pwd)
modules=$(find /usr/lib/uml/modules -name modules.dep -printf '%h\n' | sort -V | tail -n 1)

cd "$TEST_DIR" || exit 1
make_certificate() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 30 -subj /CN=node \
        -addext subjectAltName=IP:127.0.0.1 -keyout node.key -out node.crt 2> openssl.log && cat node.key node.crt > node.pem
}
check 'a certificate is made' make_certificate
check 'the library builds' cc -D_GNU_SOURCE -O2 -Wall -Wextra -Werror -shared -fPIC -Wl,-z,now -o whole_registers.so \
    "$here/kernel_tls/whole_registers.c"

# Written here: there each call of the system takes many times as long.
seq -f 'record %06g, one of many in a batch' 1 10000 > small
seq -f 'number %06g of others that are small' 1 10000 > others
openssl rand -base64 12000000 | tr -d '\n' | fold -w 600000 > large
echo >> large
write_small() {
    kcat -P -b "$BOOTSTRAP" -t "$1" -p 0 -X acks=all -X batch.num.messages=200 < "$1"
}
mount=no
start_node
check 'small records are written' write_small small
check 'and others' write_small others
check 'and large ones' produce large 0 < large
stop_node

# Its memory is a file in TMPDIR or /dev/shm, of which it takes what it uses.
boot() { # SCRIPT
    mkdir "$1.inside"
    LD_PRELOAD=$TEST_DIR/whole_registers.so \
        linux.uml mem=768M quiet root=/dev/root rootfstype=hostfs hostfs=/ rw con=null con0=null,fd:1 ssl=null \
        init="$here/kernel_tls/init.sh" SCRIPT="$1" GIVEN="$TEST_DIR" INSIDE="$TEST_DIR/$1.inside" MODULES="$modules" \
        TOPICFS="$(realpath "$TOPICFS")" PATIENCE="${PATIENCE:-1}" < /dev/null > "$1.terminal" 2>&1 &
    kernels+=($!)
}
kernels=()
trap 'kill "${kernels[@]}" 2> /dev/null; clean_up' EXIT
boot fetches.sh
boot nodes.sh
wait "${kernels[@]}"
boot outlived.sh
wait "${kernels[@]}"
for script in fetches.sh nodes.sh outlived.sh; do
    tr -d '\r' < $script.terminal > $script.console
    grep -a '^\(ok\|not ok\|skip\) - ' $script.console
    if grep -qax "$script: status 0" $script.console; then
        pass "$script came to its end"
    else
        fail "$script came to its end, and all was right"
        tail -n 40 $script.console | sed 's/^/    /'
    fi
done
finish
