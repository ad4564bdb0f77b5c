#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# From a fresh clone to a running node: installs, builds, starts topicfs at /mnt/kafka (~/kafka without root or sudo),
# feeds it this machine's own logs and shows the same bytes in the mount and at the port. Harmless to run twice:
# a node that runs is used as it is, and a log that is there already is fed only what it has gained.
# It puts topicfs and topicfs-iceberg on the PATH (examples/add_to_path.sh), and writes build/start, which starts the node again.
# As root it makes the group topicfs-users, whose members the node admits, and adds the user who called sudo.
# On a system other than Debian 12 or 13 it compiles in a container and runs the archive (examples/archive.sh).
#   MESON_OPTIONS=OPTIONS  in place of the default ones of the build
set -euo pipefail
cd -P "$(dirname "$0")/.."

mount=/mnt/kafka
stop=umount
broker=127.0.0.1:9092
page=127.0.0.1:8082
group=topicfs-users
options=(--override "topicfs.files.listener=$page" --override topicfs.files.anonymous=true --override topicfs.trash.anonymous=true)
program=build/broker/daemon/topicfs
tools=(examples/iceberg/topicfs-iceberg)
scratch=$(mktemp -d)
follower=
trap '[ -z "$follower" ] || kill "$follower" 2> /dev/null; rm -rf "$scratch"' EXIT

say() {
    printf '\n== %s\n' "$*"
}

refuse() {
    echo "quickstart.sh: $*" >&2
    exit 1
}

# Repeats a command until it succeeds or the seconds given are over.
wait_for() {
    local deadline=$((SECONDS + $1))
    shift
    until "$@"; do
        [ $SECONDS -le $deadline ] || return 1
        sleep 0.1
    done
}

# The node makes the same checks, but only after minutes of compiling.
check_fuse() {
    local error container='give a container --device /dev/fuse --cap-add SYS_ADMIN'
    [ -c /dev/fuse ] || refuse "/dev/fuse is missing; run modprobe fuse as root, or $container"
    [[ -r /dev/fuse && -w /dev/fuse ]] || refuse "/dev/fuse cannot be opened by this user; run chmod 666 /dev/fuse as root"
    error=$({ true <> /dev/fuse; } 2>&1) ||
        refuse "/dev/fuse cannot be opened (${error##*: }); run modprobe fuse as root on the host, or $container"
}

# Copies ninja's output to descriptor 3, without tee: that of Rust's coreutils 0.8.0 ends at its first short read.
# A terminal gets one line that changes, and a log gets a line for each tenth.
show_progress() {
    local line tenths=0
    while IFS= read -r line; do
        echo "$line" >&3
        [[ $line =~ ^\[([0-9]+)/([1-9][0-9]*)\] ]] || continue
        if [ -t 1 ]; then
            printf '\rcompiling: step %d of %d' "${BASH_REMATCH[@]:1}"
        elif ((10 * BASH_REMATCH[1] / BASH_REMATCH[2] != tenths)); then
            printf 'compiling: step %d of %d\n' "${BASH_REMATCH[@]:1}"
        fi
        tenths=$((10 * BASH_REMATCH[1] / BASH_REMATCH[2]))
    done
    [ ! -t 1 ] || printf '\r\033[K'
}

# Without link-time optimisation, which would take half as long again.
build_release() (
    setup=(-Ddebug=false)
    if [ -n "${MESON_OPTIONS:-}" ]; then
        read -ra setup <<< "$MESON_OPTIONS"
    else
        [ -e build/build.ninja ] || examples/install_packages.sh cache || echo "going on without ccache: tests/run.sh will compile again"
        if command -v ccache > /dev/null && command -v dpkg-buildflags > /dev/null; then
            # shellcheck source=build_flags.sh
            . examples/build_flags.sh
            setup+=("${shared_options[@]:?}")
            export CC=${CC:-ccache cc}
        fi
    fi
    [ -e build/build.ninja ] || meson setup build "${setup[@]}" > "$scratch/build.log" ||
        { cat "$scratch/build.log" >&2 && refuse "meson setup failed"; }
    NINJA_STATUS='[%f/%t] ' ninja -C build "${program#build/}" | show_progress 3> "$scratch/build.log" ||
        { tail -n 30 "$scratch/build.log" >&2 && refuse "the build failed"; }
)

is_debian_12_or_13() {
    [[ $(. /etc/os-release 2> /dev/null && echo "${ID:-}-${VERSION_CODENAME:-}") =~ ^debian-(bookworm|trixie)$ ]]
}

# The archive has kcat too. A node that runs keeps its old files: they are unlinked, not overwritten.
build_archive() {
    local archive
    archive=$(examples/archive.sh)
    rm -rf build-archive/topicfs
    tar -xzf "$archive" -C build-archive
    program=build-archive/topicfs/bin/topicfs
}

# The README and the guides say /mnt/kafka, so an ordinary user gets it too. An existing directory keeps its owner.
choose_mount_of_user() {
    stop='fusermount3 -u'
    if grep -qF " $HOME/kafka fuse" /proc/self/mounts; then
        mount=$HOME/kafka
    elif ! grep -q " $mount fuse.*user_id=$UID," /proc/self/mounts; then
        # test -e would also fail for a dead mount, and for that of another user.
        if [[ $(LC_ALL=C stat "$mount" 2>&1) == *'No such file'* ]] && command -v sudo > /dev/null; then
            echo "making $mount with sudo"
            sudo install -d -o "$UID" -g "$(id -g)" "$mount" || echo "sudo failed"
        fi
        [ -w "$mount" ] || mount=$HOME/kafka
    fi
}

# Sets two shell commands. The second has the word USER. Systems with BusyBox, such as Alpine, lack usermod.
choose_group_commands() {
    local PATH=$PATH:/usr/sbin:/sbin
    make_group="groupadd --system $group" add_member="usermod -aG $group USER"
    command -v usermod > /dev/null || ! command -v addgroup > /dev/null || make_group="addgroup -S $group" add_member="addgroup USER $group"
}

has_group() {
    getent group $group > /dev/null
}

# The group outlasts this node, so build/start and the package's service admit its members too.
admit_caller() {
    local caller=${SUDO_USER:-${DOAS_USER:-root}} PATH=$PATH:/usr/sbin:/sbin
    has_group || $make_group || refuse "the group $group could not be made"
    [ "$caller" != root ] || return 0
    sh -c "${add_member/USER/\"\$1\"}" - "$caller" || refuse "$caller could not be added to the group $group"
    echo "admitted $caller, by the group $group"
}

say_how_to_admit() {
    if [ "$UID" -ne 0 ]; then
        printf 'Admit a user: '
        has_group || printf 'sudo %s && ' "$make_group"
        echo "sudo $add_member   # to the ports; the mount stays private"
    else
        echo "Admit a user: ${SUDO_USER:+sudo }$add_member   # other users can read and change nothing"
    fi
}

is_open() {
    (: < "/dev/tcp/${1/://}") 2> /dev/null
}

has_page() (
    exec 3<> "/dev/tcp/${page/://}" &&
        printf 'GET /user HTTP/1.1\r\nHost: %s\r\nConnection: close\r\n\r\n' "$page" >&3 &&
        timeout 5 grep -qx User:ANONYMOUS <&3
)

start_node() {
    # The mount of a killed node stays for a while, but its port is closed.
    if is_open "$broker" && mountpoint -q "$mount" 2> /dev/null; then
        echo "a node runs at $mount already"
        has_page 2> /dev/null || options=()
        return
    fi
    if is_open "$page"; then
        echo "another program has $page, so the node starts without the page of records"
        options=()
    fi
    [ -d "$mount" ] || mkdir -p "$mount" 2> /dev/null || true
    "$program" "$mount" "${options[@]}" || refuse "the node did not start"
    echo "started: $program $mount" "${options[@]}"
}

# The script has full paths, so it depends on neither the directory nor the PATH. It lies beside the program's build.
write_start_script() {
    start_script=$PWD/${program%%/*}/start
    cat > "$start_script" << END
#!/usr/bin/env bash
# Starts the node of examples/quickstart.sh, which rewrites this file. Further arguments go to topicfs.
exec $(printf '%q ' "$PWD/$program" "$mount" "${options[@]}")"\$@"
END
    chmod +x "$start_script"
}

# A web access log as a small site has it, the same at every run.
generate_access_log() {
    awk 'BEGIN {
        srand(7)
        split("/ /index.html /about /search?q=kafka /static/app.js /static/site.css /login /api/orders", path, " ")
        split("200 200 200 200 304 301 404 500", code, " ")
        for (i = 0; i < 20000; i++) {
            second = i % 60; minute = int(i / 60) % 60; hour = int(i / 3600) % 24
            printf "10.0.%d.%d - - [01/Mar/2026:%02d:%02d:%02d +0000] \"GET %s HTTP/1.1\" %s %d \"-\" \"browser/%d\"\n",
                int(rand() * 4), int(rand() * 250) + 1, hour, minute, second,
                path[int(rand() * 8) + 1], code[int(rand() * 8) + 1], int(rand() * 40000), int(rand() * 9)
        }
    }'
}

# Puts what there is to feed into $scratch/input, a file a topic, complete lines only.
gather_input() {
    local log
    mkdir "$scratch/input"
    for log in /var/log/dpkg.log /var/log/apt/history.log /var/log/alternatives.log /var/log/bootstrap.log; do
        if [ -s "$log" ] && [ -r "$log" ]; then
            sed '$a\' "$log" > "$scratch/input/$(basename "$log")"
        fi
    done
    [ -n "$(ls "$scratch/input")" ] || generate_access_log > "$scratch/input/access.log"
}

# True where partition $1 holds nothing but the beginning of file $2.
is_beginning_of() {
    [ ! -e "$1" ] || cmp -s "$1" <(head -c "$(stat -c %s "$1")" "$2")
}

# Feeds file $1 to a topic of its own and compares what comes back, by the mount and by the port.
feed() {
    local input=$1 topic number=1 partition before sums
    topic=$(basename "$input")
    until is_beginning_of "$mount/$topic/0" "$input"; do
        number=$((number + 1)) # The log was rotated since: its topic stays, this one gets the next name.
        topic=$(basename "$input")-$number
    done
    partition=$mount/$topic/0
    [ -d "$mount/$topic" ] || mkdir "$mount/$topic"
    before=$(stat -c %s "$partition")
    tail -c "+$((before + 1))" "$input" >> "$partition"
    mapfile -t sums < <({
        sha256sum < "$input"
        cat "$partition" | sha256sum
        kcat -C -q -e -b "$broker" -t "$topic" -p 0 -o beginning | sha256sum
    } | cut -c 1-16)
    printf '%-16s %6d lines   input %s   cat %s   kcat %s\n' "$topic" "$(wc -l < "$input")" "${sums[@]}"
    [ "${sums[0]}" = "${sums[1]}" ] && [ "${sums[1]}" = "${sums[2]}" ] ||
        refuse "$topic did not come back as it went in"
}

has_all_lines() {
    [ "$(wc -l < "$scratch/followed")" -ge 3 ]
}

# Follows a partition as a file while a Kafka client produces to it.
follow() {
    local topic=greetings next
    [ -d "$mount/$topic" ] || mkdir "$mount/$topic"
    next=$(($(wc -l < "$mount/$topic/0") + 1))
    echo "\$ tail -n +$next -f $mount/$topic/0 &"
    tail -n "+$next" -f "$mount/$topic/0" > "$scratch/followed" &
    follower=$!
    echo "\$ kcat -P -b $broker -t $topic -p 0"
    printf 'hello from kcat, %s of 3, at %s\n' 1 "$(date +%T)" 2 "$(date +%T)" 3 "$(date +%T)" > "$scratch/said"
    kcat -P -b "$broker" -t "$topic" -p 0 < "$scratch/said"
    wait_for 10 has_all_lines || refuse "tail -f did not show what kcat produced"
    cat "$scratch/followed"
    cmp -s "$scratch/said" "$scratch/followed" || refuse "tail -f showed something else than kcat produced"
    kill "$follower"
    follower=
}

say "packages"
if is_debian_12_or_13; then
    examples/install_packages.sh build
    check_fuse
    say "build"
    build_release
else
    examples/install_packages.sh engine
    check_fuse
    say "build"
    build_archive
    if ! kcat -V > /dev/null 2>&1; then
        tools+=(build-archive/topicfs/bin/kcat)
        kcat() { build-archive/topicfs/bin/kcat "$@"; }
    fi
fi
echo "$program $("$program" --version)"
say "start"
choose_group_commands
if [ "$UID" -eq 0 ]; then admit_caller; else choose_mount_of_user; fi
start_node
write_start_script
say "the same bytes by every way (SHA-256)"
gather_input
for input in "$scratch"/input/*; do feed "$input"; done
say "a partition followed as a file"
follow

say "the node goes on running"
echo "Look around:  ls $mount; tail -n 3 $mount/*/0; cat $mount/.help; kcat -L -b $broker"
[ "$mount" = /mnt/kafka ] || echo "In the README and the manual, read $mount for /mnt/kafka."
[ ${#options[@]} -eq 0 ] || echo "In a browser: http://$page/"
say_how_to_admit
echo "Refused?      tail -n 1 $mount/.errors says why"
echo "Stop it:      $stop $mount"
printf 'Start again:  %q   # also after a crash\n' "$start_script"
examples/add_to_path.sh "$program" "${tools[@]}"
