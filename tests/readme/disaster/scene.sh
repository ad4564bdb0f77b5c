# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Runs the commands of one subsection of AFTER A DISASTER in topicfs-cluster(7) against real nodes.
# Each subsection that has commands has a test tests/readme/disaster_NAME.sh. The test stages the disaster, types the
# commands and checks the result (tests/readme/manual.sh checks that no subsection lacks one):
#
#     . "$(dirname "$0")/../harness.sh"
#     . "$source_root/tests/readme/disaster/scene.sh"
#
#     scene_open 'A disk is lost' 3        # the subsection's title, and how many machines
#     cluster_start                        # everything of tests/cluster/cluster.sh works
#     member_kill 2
#     type_block 1 2                       # the subsection's first sh block, on machine 2
#     check 'it says so' grep -q ok "$TYPED"
#     scene_finish                         # fails if a block was never typed
#
# Each line of a block is one command, and must succeed. The lines of one block share their variables. On machine N:
#
#   /mnt/kafka, /var/lib/topicfs   its mount and its data directory
#   /etc/topicfs                   $TEST_DIR/N/etc, with its own server.properties and its own copy of the token
#   systemctl start|stop|restart topicfs, topicfs ARGUMENT...   do what they do under the package
#   a:9092 ... i:9092              the addresses of machines 1 to 9
#
# `edit_command COMMAND` may be defined anew by a test: it prints the command as an operator fills it in.
# shellcheck source=tests/cluster/cluster.sh
. "${source_root:?}/tests/cluster/cluster.sh"

TYPED=$TEST_DIR/typed # What the last block printed.
scene_blocks=0

scene_open() {
    mkdir "$TEST_DIR/blocks"
    awk -v title="## $1" -v directory="$TEST_DIR/blocks" '
        /^```/ { inside = $0 == "```sh"; count += inside && ours; next }
        !inside && /^##? / { ours = $0 == title }
        inside && ours { print > (directory "/" count) }' "$source_root/examples/manual/topicfs-cluster.7.md"
    scene_blocks=$(find "$TEST_DIR/blocks" -type f | wc -l)
    check "the manual has commands under \"$1\"" [ "$scene_blocks" -gt 0 ]
    cluster_open "$2"
}

# Replaces cluster.sh's: a node reads a file, as the service does. The file is written when it is missing.
member_launch() {
    local number=$1 list=$2 etc=$TEST_DIR/$1/etc setting overrides=()
    shift 2
    if [ ! -e "$etc/server.properties" ]; then
        mkdir -p "$etc"
        [ -e "$etc/token" ] || cp -p "$TEST_DIR/token" "$etc/token"
        printf '%s\n' "topicfs.nodes=$list" "topicfs.token.file=$etc/token" "log.dirs=$TEST_DIR/$number/data" \
            topicfs.insecure=true "${cluster_settings[@]}" "$@" > "$etc/server.properties"
    else
        for setting; do overrides+=(--override "$setting"); done
    fi
    nsenter --net="/run/netns/$cluster_name-$number" -- "${member_wrapper[@]}" "$TOPICFS" -f -c "$etc/server.properties" \
        "${overrides[@]}" "${node_options[@]}" "$(mount_of "$number")" >> "$TEST_DIR/$number/node.log" 2>&1 &
    member_pids[$number]=$!
}

systemctl() {
    case "$*" in
    'stop topicfs') ! member_runs "$scene_machine" || member_stop "$scene_machine" ;;
    'start topicfs') member_runs "$scene_machine" || member_start "$scene_machine" ;;
    'restart topicfs') systemctl stop topicfs && systemctl start topicfs ;;
    *) return 1 ;;
    esac
}

topicfs() {
    in_node "$scene_machine" "$TOPICFS" "$@"
}

edit_command() {
    printf '%s\n' "$1"
}

# Prints command $1 with the paths and addresses of this test.
scene_translate() {
    local command number=0 host
    command=$(edit_command "$1")
    command=${command//\/mnt\/kafka/$(mount_of "$scene_machine")}
    command=${command//\/var\/lib\/topicfs/$TEST_DIR/$scene_machine/data}
    command=${command//\/etc\/topicfs/$TEST_DIR/$scene_machine/etc}
    for host in {a..i}; do
        number=$((number + 1))
        command=${command//$host:9092/$(address_of "$number")}
    done
    printf '%s\n' "$command"
}

# Types block $1 on machine $2.
type_block() {
    local scene_machine=$2 scene_line scene_command
    : > "$TYPED.new"
    while IFS= read -r scene_line <&7; do
        scene_command=$(scene_translate "$scene_line")
        if eval "$scene_command" >> "$TYPED.new" 2>&1 < /dev/null 7<&-; then
            pass "machine $2: $scene_line"
        else
            fail "machine $2: $scene_line"
            tail -n 20 "$TYPED.new"
            finish
        fi
    done 7< "$TEST_DIR/blocks/$1"
    mv "$TYPED.new" "$TYPED"
    touch "$TEST_DIR/blocks/$1.typed"
}

scene_finish() {
    local block
    for ((block = 1; block <= scene_blocks; block++)); do
        check "block $block was typed" test -e "$TEST_DIR/blocks/$block.typed"
    done
    finish
}
