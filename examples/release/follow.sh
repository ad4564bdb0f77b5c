#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Follows the release's INSTALL.md and the README's first lines, and compares their output:
#   follow.sh install|package|root|user|no-mount|image
# It runs among the release's files in a container of try.sh, and needs no more than bash and BusyBox.
set -euo pipefail
steps=$PWD/INSTALL.md

refuse() {
    echo "follow.sh: $*" >&2
    exit 1
}

# block PAGE LANGUAGE [HEADING [NUMBER]]: prints the first block of code in that language, or the one with that number.
block() {
    awk -v fence="\`\`\`$2" -v heading="${3:-}" -v number="${4:-1}" '
        inside && /^```/ { exit }
        inside { print; found = 1; next }
        sub(/^#+ /, "") { here = $0 == heading }
        (here || heading == "") && $0 == fence && --number == 0 { inside = 1 }
        END { exit !found }' "$1" || refuse "$1 has no $2 block${3:+ below \"$3\"}"
}

# run_steps HEADING [NUMBER]
run_steps() {
    local commands
    commands=$(block "$steps" sh "$@")
    echo "$commands"
    eval "$commands"
}

# Runs the commands of transcript $1. Each must succeed, and print what stands below it.
replay() {
    local line actual
    actual=$(while IFS= read -r line; do
        [[ $line == '$ '* ]] || continue
        echo "$line"
        eval "${line#$ }" < /dev/null 2>&1 || echo "[status $?]"
    done <<< "$1")
    echo "$actual"
    [ "$actual" = "$1" ] || refuse "the page has other output:"$'\n'"$1"
}

# replay_block PAGE [HEADING]: the current directory stands for /mnt/kafka, which not every user has.
replay_block() {
    local transcript
    transcript=$(block "$1" console "${2:-}")
    replay "${transcript//\/mnt\/kafka/$PWD}"
}

use_mount() {
    [ -e .help ] || refuse "the steps end in $PWD, which is not the mount"
    replay_block /README.md
    replay_block "$steps" 'A record and a pipe'
}

crash_node() {
    local pid
    pid=$(cat /var/lib/topicfs/topicfs.pid)
    cd /
    kill -ABRT "$pid"
    timeout 60 tail --pid="$pid" -f /dev/null
    cat /var/lib/topicfs/topicfs.crash.new
}

# The tests read this file for its functions.
[ "${BASH_SOURCE[0]}" = "$0" ] || return 0
! command -v cc gcc clang || refuse "this system has a compiler"
case $1 in
install) run_steps 'The package, on Debian 12 or 13' ;;
package) run_steps 'The package, on Debian 12 or 13' 2; use_mount; crash_node ;;
root) run_steps 'The archive, as root'; use_mount; crash_node ;;
user) run_steps 'The archive, without root'; use_mount ;;
no-mount) run_steps 'Without a mount'; replay_block "$steps" 'Without a mount' ;;
image)
    timeout 60 sh -c 'until test -e /mnt/kafka/.help; do sleep 0.1; done' || refuse "the node has not mounted"
    cd /mnt/kafka
    use_mount
    ;;
*) refuse "$1 is no way to install" ;;
esac
echo "follow.sh: $1 took $SECONDS s"
