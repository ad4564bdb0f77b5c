#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The Debian package builds, installs, runs as its service does, is upgraded under load and removed; records outlive
# all of it but a purge that is told to take them. The manual's tour and the demos work on the service.
# A second user stays out until the documented command. Under systemd, a release is upgraded while its pipes run.
# Usage: package.sh [RELEASE], by default the last one
limit_seconds=2400
. "$(dirname "$0")/../harness.sh"
release=${1:-$(awk 'END { print $1 }' "$source_root/tests/releases.txt")}
. "$source_root/tests/released.sh"

needs unshare setpriv curl ss kcat systemd-analyze lintian bc bwrap inotifywait jq lsof openssl rsync runuser zstd
[ "$(id -u)" -eq 0 ] || skip_all "$TEST_NAME: needs root for a system of its own"
# shellcheck source=tests/table/queries.bash
. "$source_root/tests/table/queries.bash"
. "$source_root/tests/package/pages.bash"
. "$source_root/tests/package/systemd.bash"
ln -s "$(command -v duckdb)" "$TEST_DIR/duckdb" # For the tour.

check 'the package builds' "$source_root/examples/package.sh" "$TEST_DIR/package"
package=$(echo "$TEST_DIR"/package/topicfs_*.deb)
[ -e "$package" ] || finish
check_empty 'lintian has nothing to say' lintian --allow-root "$package"
# The same package as the release before.
dpkg-deb -R "$package" "$TEST_DIR/before"
sed -i 's/^Version: .*/Version: 0.0.9/' "$TEST_DIR/before/DEBIAN/control"
dpkg-deb -Zgzip -z1 -b "$TEST_DIR/before" "$TEST_DIR/before.deb" > /dev/null
# The package with the version, the program, the units and the user of the release.
pack_release() {
    local tree=$TEST_DIR/released file source
    cp -a "$TEST_DIR/before" "$tree" && install "$TOPICFS_OLD" "$tree/usr/bin/topicfs" || return
    sed -i "s/^Version: .*/Version: $("$TOPICFS_OLD" --version | cut -d ' ' -f 2)/" "$tree/DEBIAN/control"
    # The pipes of 0.7.0 share one user, so it has no generator and no drop-in.
    git -C "$source_root" cat-file -e "$release:examples/debian/pipe_user.conf" 2> /dev/null ||
        find "$tree" -path '*/systemd/*' -type f ! -name '*.service' -delete
    for file in $(find "$tree" -name '*.service') "$tree/usr/lib/sysusers.d/topicfs.conf"; do
        source=${file##*/}
        git -C "$source_root" show "$release:examples/debian/${source/.conf/.sysusers}" > "$file" || return
    done
    dpkg-deb -Znone -b "$tree" "$TEST_DIR/released.deb" > /dev/null
}
check 'the package of the release is made' pack_release
check_equal 'it has the manual' '1/topicfs-iceberg.1 1/topicfs-load.1 1/topicfs-mount.1 1/topicfs-pipe.1 1/topicfs-pipes.1 1/topicfs.1 5/topicfs.conf.5 7/topicfs-backup.7 7/topicfs-cluster.7 7/topicfs-files.7 7/topicfs-groups.7 7/topicfs-http.7 7/topicfs-kafka.7 7/topicfs-mirror.7 7/topicfs-reports.7 7/topicfs-schemas.7 7/topicfs-security.7 7/topicfs-tables.7 7/topicfs-windows.7 8/mount.topicfs.8' \
    "$(dpkg-deb -c "$package" | sed -n 's|.*/man/man\([^ ]*\)\.gz.*|\1|p' | sort | xargs)"
check_equal "it recommends the authorities for S3, and the programs of the manual's tour" 'ca-certificates, jq, kcat' "$(dpkg-deb -f "$package" Recommends)"
check 'its symbols are kept' dpkg-deb -x "${package%/*}"/topicfs-dbgsym_*.deb "$TEST_DIR/symbols"
id=$(readelf -n "$TEST_DIR/before/usr/bin/topicfs" | sed -n 's/.*Build ID: //p')
symbols=$TEST_DIR/symbols/usr/lib/debug/.build-id/${id:0:2}/${id:2}.debug
check "they have the program's build id, and give source lines" grep -q 'daemon/node\.c:[1-9]' \
    <(nm "$symbols" | sed -n 's/ [Tt] node_run$//p' | addr2line -e "$symbols")
unnamed=
for library in libraft uthash $(objdump -p "$TEST_DIR"/before/usr/bin/topicfs* 2> /dev/null | sed -n 's/^ *NEEDED *\(lib[a-z0-9]*\).*/\1/p'); do
    grep -qw "$library" "$TEST_DIR/before/usr/share/doc/topicfs/copyright" || unnamed+="$library "
done
check_empty 'its copyright names every library' printf %s "$unnamed"
check_installed_pages "$TEST_DIR/before/usr/share/doc/topicfs"
check 'topicfs-iceberg finds its modules' grep -q -e --accept <("$TEST_DIR/before/usr/bin/topicfs-iceberg" --help)
page=$(LC_ALL=C.UTF-8 MANWIDTH=80 man -l "$TEST_DIR/before/usr/share/man/man7/topicfs-security.7.gz" 2> /dev/null)
check "a row of the manual's access table is one row" grep -q '│read records.*│ READ ' <<< "$page"
check 'and the table fits a terminal' grep -qE '│to {1,40}│ a user needs' <<< "$page"

# A copy of this system that forgets everything: its root is an overlay in memory.
cat > "$TEST_DIR/system.sh" <<'INSIDE'
set -e
directory=$1 package=$2 source=$3
mount --make-rprivate /
mkdir "$directory/layer"
mount -t tmpfs layer "$directory/layer"
mkdir "$directory/layer/upper" "$directory/layer/work" "$directory/layer/root"
mount -t overlay root -o "lowerdir=/,upperdir=$directory/layer/upper,workdir=$directory/layer/work" "$directory/layer/root"
cp "$package" "$directory/layer/root/package.deb"
cp "$directory"/*.deb "$directory/inside.sh" "$directory/layer/root/"
cd "$directory/layer/root"
install -m 755 "$directory/duckdb" usr/bin/duckdb
mkdir checkout
cp -r "$source/examples" "$source"/tests/package/inside/*.sh checkout/
chmod -R a+rX checkout
mount -t proc proc proc
mount --rbind /dev dev
mount -t tmpfs run run
mount -t tmpfs tmp tmp
# As udev makes it: a machine without udev keeps it to root.
mknod -m 666 run/fuse c 10 229
mount --bind run/fuse dev/fuse
ip link set lo up
# A node of this machine is not the package's: the layer forgets it, the machine does not.
rm -rf var/lib/topicfs mnt/kafka
sed -i '/^topicfs-users:/d' etc/group etc/gshadow
# Without this file man-db does not read all manual pages again after each installation.
rm -f var/lib/man-db/auto-update
# Not chroot: nobody gets a user namespace there, and a demo needs one.
pivot_root . mnt
umount -l /mnt
exec /bin/bash /inside.sh
INSIDE
cat > "$TEST_DIR/inside.sh" <<'INSIDE'
export DEBIAN_FRONTEND=noninteractive
say() { if "${@:2}" > /tmp/output 2>&1; then echo "ok - $1"; else echo "not ok - $1"; head -n 20 /tmp/output; fi; }
same() { if [ "$2" = "$3" ]; then echo "ok - $1"; else echo "not ok - $1 (expected: $2, got: $3)"; fi; }
second_user() { /checkout/second_user.sh "$(grep -om 1 'usermod [^`]*USER' /checkout/examples/install.md)"; }
# The command, user and privileges of the unit, as systemd would start it.
start_service() {
    local unit=/lib/systemd/system/topicfs.service command
    [ -e $unit ] || unit=/usr/lib/systemd/system/topicfs.service
    command=$(sed -n 's/^ExecStart=//p' $unit | sed 's/ -f / /')
    install -d -o topicfs -g topicfs -m 750 /var/lib/topicfs
    $(sed -n 's/^ExecStartPre=+//p' $unit)
    # shellcheck disable=SC2086 # The command's words.
    setpriv --reuid=topicfs --regid=topicfs --init-groups --no-new-privs --inh-caps="$AMBIENT" \
        --ambient-caps="$AMBIENT" --bounding-set="$BOUNDING" $command
}
stop_service() {
    local pid
    pid=$(cat /var/lib/topicfs/topicfs.pid) # Gone with the node.
    umount /mnt/kafka
    timeout 60 tail --pid="$pid" -f /dev/null
}
# Writes 1, 2, 3... and each again until it is taken, as long as there is no /tmp/enough.
write_on() {
    local number=0
    while [ ! -e /tmp/enough ]; do
        number=$((number + 1))
        until echo $number >> /mnt/kafka/load/0; do sleep 0.05; done 2> /dev/null
    done
    seq $number > /tmp/written
}
grows() {
    local size
    size=$(grep -c . /mnt/kafka/load/0)
    timeout 60 sh -c "until [ \$(grep -c . /mnt/kafka/load/0) -gt $size ]; do sleep 0.05; done"
}
mkdir -p /etc/topicfs
mount -t tmpfs -o nr_inodes=1 full /etc/topicfs
say 'a full disk refuses the installation' sh -c '! dpkg -i /package.deb 2> /tmp/why && grep -q "No space left" /tmp/why'
say 'and nothing of it stays' test ! -e /usr/bin/topicfs
umount /etc/topicfs
say 'the release before installs' dpkg -i /before.deb
same 'only root writes client files, and the service reads them' '2750 root topicfs' "$(stat -c '%a %U %G' /etc/topicfs/mirrors)"
say 'the units are sound' systemd-analyze verify topicfs.service topicfs@one.service topicfs-pipe@one.service
say 'the service starts as its own user' start_service
[ "$TOUR" = no ] || { second_user; /checkout/as_user.sh; }
usermod -aG topicfs-users nobody
say 'a topic is made by another user' setpriv --reuid=nobody --clear-groups mkdir /mnt/kafka/orders
say 'and written' setpriv --reuid=nobody --clear-groups sh -c 'echo first >> /mnt/kafka/orders/0'
same 'a Kafka client reads it' first "$(kcat -C -b 127.0.0.1:9092 -t orders -p 0 -e -q)"
same 'the node runs as topicfs' topicfs "$(ps -o user= -p "$(cat /var/lib/topicfs/topicfs.pid)")"
same 'without any privilege' 0000000000000000 "$(sed -n 's/^CapPrm:[[:blank:]]*//p' /proc/"$(cat /var/lib/topicfs/topicfs.pid)"/status)"
mkdir /mnt/kafka/load
write_on &
say 'lines are written' grows
say 'an upgrade goes on beside it' dpkg -i /package.deb
same 'to this release' "$(dpkg-deb -f /package.deb Version)" "$(dpkg-query -W -f '${Version}' topicfs)"
pid=$(cat /var/lib/topicfs/topicfs.pid)
kill "$pid"
say 'the old node stops' timeout 60 tail --pid="$pid" -f /dev/null
say 'the new one starts' start_service
say 'and lines are written on' grows
touch /tmp/enough
wait
say 'none was lost' cmp /tmp/written <(sort -nu /mnt/kafka/load/0)
say 'the service stops' stop_service
say 'mount(8) starts a node' mount -t topicfs /etc/topicfs/server.properties /mnt/kafka -o rw,nosuid,nofail,acks=1
same 'with the records of before' first "$(cat /mnt/kafka/orders/0)"
say 'which stops' stop_service
say 'a broken configuration is refused' sh -c 'echo node.id=many > /tmp/broken
    ! mount -t topicfs /tmp/broken /mnt/kafka 2> /tmp/why && grep -q node.id /tmp/why'
echo '# mine' >> /etc/topicfs/server.properties
say 'the package is removed' dpkg -r topicfs
same 'the configuration stays' '# mine' "$(tail -n 1 /etc/topicfs/server.properties)"
say 'and is purged' dpkg -P topicfs
say 'the records stay' test -s /var/lib/topicfs/orders-0/00000000000000000000.log
say 'the configuration does not' test ! -e /etc/topicfs/server.properties
say 'it installs again' dpkg -i /package.deb
echo 'topicfs topicfs/remove_records boolean true' | debconf-set-selections
say 'and is purged with a yes to the question' dpkg -P topicfs
say 'which removes the records' test ! -e /var/lib/topicfs
INSIDE
# The same under a real systemd, on machines where one can start in a system of its own.
cat > "$TEST_DIR/booted.sh" <<'INSIDE'
rm -f /usr/sbin/policy-rc.d
start_pipe_of_guide() { sh -ec "$(sed -n '/^```sh/,/^```/{/```/!p}' /checkout/examples/manual/guides/run_pipe.md)"; }
arrives() { timeout 60 sh -c 'until grep -sx "$0" "/mnt/kafka/$1/0"; do sleep 0.1; done' "$@"; }
# Most of these names do not fit into a user's name. Each pipe keeps a copy of its records in its working directory.
pipes=(eighteen-letters_A nineteen-letters_AB nineteen-letters_AC logs:copy v1.2 'a\x2db')
units=("${pipes[@]/#/topicfs-pipe@}")
start_pipes() {
    for number in "${!pipes[@]}"; do
        echo "exec topicfs pipe logs copy$number --view values -- tee -a kept" > "/etc/topicfs/pipes/${pipes[number]}.sh"
    done
    systemctl enable --now "${units[@]}"
}
pipes_copy() {
    echo "$1" >> /mnt/kafka/logs/0
    for number in "${!pipes[@]}"; do arrives "$1" "copy$number" || return; done
}
pid_of_pipe() { systemctl show -P MainPID "$1"; }
count_users_of_pipes() { for unit in "${units[@]}"; do stat -c %U "/proc/$(pid_of_pipe "$unit")"; done | sort -u | grep -c ^topicfs-pipe; }
reads_login_of_other_pipe() {
    setpriv --reuid="$(stat -c %u "/proc/$(pid_of_pipe "${units[0]}")")" --regid=nogroup --clear-groups cat "/run/credentials/${units[1]}.service/client"
}
say 'systemd: the package installs' dpkg -i /package.deb
say 'its service runs' systemctl is-active topicfs
second_user
/checkout/as_user.sh
usermod -aG topicfs-users nobody
say 'its mount is seen by other users' setpriv --reuid=nobody --clear-groups sh -c 'mkdir /mnt/kafka/orders && echo first >> /mnt/kafka/orders/0'
echo 'topicfs.mount.keep.ms=5000' >> /etc/topicfs/server.properties
(tail -f /mnt/kafka/orders/0 > /followed) &
# A demo has killed the node. systemd reports the mounter after that, but not after an orderly restart.
left_overs() { journalctl --sync && journalctl | grep -cE 'left-over|remains running'; }
left_over=$(left_overs)
say 'and is there after a restart' systemctl restart topicfs
same 'with its records' first "$(cat /mnt/kafka/orders/0)"
same 'systemd sees no left-over process at the restart' "$left_over" "$(left_overs)"
say '--diagnose needs no options' topicfs --diagnose /diagnosis.tar
say "it has the service's configuration" grep topicfs.mount.keep.ms=5000 <(tar -xOf /diagnosis.tar configuration)
say 'and its journal' grep event=node_started <(tar -xOf /diagnosis.tar journal)
echo again >> /mnt/kafka/orders/0
say 'who had a file open goes on' timeout 60 sh -c 'until grep again /followed; do sleep 0.1; done'
say 'for the service the system can be read only' sh -c '! touch /proc/$(cat /var/lib/topicfs/topicfs.pid)/root/usr/file \
    2> /tmp/why && grep -q "Read-only file system" /tmp/why'
same 'the status tells how the cluster is' '1 node, N partitions, all in sync' \
    "$(timeout 60 sh -c 'until systemctl show -P StatusText topicfs | grep .; do sleep 0.1; done' | sed 's/, [1-9][0-9]* /, N /')"
printf 'listeners=PLAINTEXT://127.0.0.1:9093\nlog.dirs=/var/lib/topicfs-two\n' > /etc/topicfs/two.properties
say 'another node has a name' systemctl start topicfs@two
say 'and its own mount' mkdir /mnt/kafka-two/payments
say 'which refuses other users too' sh -c '! runuser -u daemon -- ls /mnt/kafka-two/payments && ! runuser -u daemon -- kcat -L -m 3 -b 127.0.0.1:9093'
say 'and admits the group' runuser -u nobody -- sh -c 'ls /mnt/kafka-two/payments && kcat -L -b 127.0.0.1:9093'
mkdir /mnt/kafka{,-two}/logs
printf '%s\n' INFO ERROR | tee -a /mnt/kafka/logs/0 >> /mnt/kafka-two/logs/0
say "the guide's pipe starts" start_pipe_of_guide
say 'and filters' timeout 60 sh -c 'until grep -s ERROR /mnt/kafka/errors/0; do sleep 0.1; done'
systemctl stop topicfs-pipe@errors
same 'it stops cleanly' success "$(systemctl show -P Result topicfs-pipe@errors)"
(umask 077 && echo bootstrap.servers=127.0.0.1:9093 > /etc/topicfs/pipes/errors.properties)
systemctl start topicfs-pipe@errors
say "it takes a client file that only root can read" timeout 60 sh -c 'until grep -s ERROR /mnt/kafka-two/errors/0; do sleep 0.1; done'
systemctl stop topicfs-pipe@errors
kill -SEGV "$(systemctl show -P MainPID topicfs@two)"
say 'after a crash the service starts again, and reports it' timeout 60 sh -c \
    'until grep -s "event=node_crashed.*SIGSEGV" /mnt/kafka-two/.errors; do sleep 0.1; done'
say 'the report has a backtrace' grep '^  topicfs+0x' /var/lib/topicfs-two/topicfs.crash
systemctl start topicfs@two # Waits until that start is complete.
systemctl stop topicfs@two
chmod 600 /run/fuse
say 'without /dev/fuse the service starts' systemctl start topicfs@two
say 'and serves the port' kcat -L -b 127.0.0.1:9093 -t payments
say 'its status says why there is no mount' timeout 60 sh -c 'until systemctl show -P StatusText topicfs@two | grep "not mounted.*/dev/fuse"; do sleep 0.1; done'
chmod 666 /run/fuse
say 'it mounts when the device can be opened' timeout 60 sh -c 'until test -d /mnt/kafka-two/payments; do sleep 0.1; done'
cp /etc/topicfs/server.properties /kept
printf 'no.such.key=1\nnum.partitions=many\n' >> /etc/topicfs/server.properties
say 'a broken configuration is refused' sh -c '! systemctl restart topicfs'
say 'the service gives up' timeout 30 sh -c 'until systemctl is-failed -q topicfs; do sleep 0.1; done'
say 'its status says why, with the line' grep "Status: .* line $(($(wc -l < /kept) + 2)): num.partitions=many" \
    <(systemctl status topicfs --no-pager -l)
say 'the journal has the other errors' timeout 60 sh -c \
    "until journalctl -u topicfs | grep 'line $(($(wc -l < /kept) + 1)): unknown key no.such.key'; do sleep 0.1; done"
cp /kept /etc/topicfs/server.properties
echo '/etc/topicfs/server.properties /mnt/kafka topicfs rw,dev,suid,nofail,noauto,_netdev,x-systemd.mount-timeout=1min 0 0' >> /etc/fstab
say 'the service is switched off' systemctl disable --now topicfs
say 'nobody takes over what it had mounted' timeout 60 sh -c 'while mountpoint -q /mnt/kafka; do sleep 0.1; done'
systemctl daemon-reload
say 'a line in fstab starts a node' systemctl start mnt-kafka.mount
say 'which is written to' sh -c 'echo second >> /mnt/kafka/orders/0'
pid=$(cat /var/lib/topicfs/topicfs.pid)
say 'and stops' systemctl stop mnt-kafka.mount
# The unit ends with the unmount, while the node still holds its directory and its port.
say 'its node ends' timeout 60 tail --pid="$pid" -f /dev/null
say 'the service goes on with its records' systemctl enable --now topicfs
same 'all of them' 'first again second' "$(xargs < /mnt/kafka/orders/0)"
say 'the package is removed' dpkg -r topicfs
say 'and nothing of it runs' sh -c '! pgrep -x topicfs'
systemctl disable topicfs-pipe@errors
dpkg -P topicfs
rm -rf /var/lib/topicfs /var/lib/private/topicfs-pipes /etc/topicfs
groupdel topicfs-users

say 'the release installs' dpkg -i /released.deb
say 'a user is admitted before the upgrade' sh -c 'groupadd --force --system topicfs-users && usermod -aG topicfs-users nobody'
mkdir /mnt/kafka/logs
say 'its pipes start' start_pipes
say "and the guide's" start_pipe_of_guide
say 'they copy' pipes_copy 'ERROR before'
(runuser -u nobody -- tail -f /mnt/kafka/logs/0 > /followed) &
exec 3< /mnt/kafka/logs/0
say 'the user follows a file' timeout 60 sh -c 'until grep before /followed; do sleep 0.1; done'
say 'the package is upgraded' dpkg -i /package.deb
same 'the mount has stayed' 'ERROR before' "$(cat <&3)"
exec 3<&-
say 'the running pipes go on' pipes_copy 'ERROR after'
say 'and so does the admitted user' timeout 60 sh -c 'until grep after /followed; do sleep 0.1; done'
say 'also on the port' runuser -u nobody -- kcat -L -b 127.0.0.1:9092
say 'another user is now refused' sh -c '! runuser -u daemon -- cat /mnt/kafka/logs/0 && ! runuser -u daemon -- kcat -L -m 3 -b 127.0.0.1:9092'
say "the guide's pipe goes on too" arrives 'ERROR after' errors
same 'each pipe has a user of its own' ${#pipes[@]} "$(count_users_of_pipes)"
say "which cannot read another's login" grep 'Permission denied' <(reads_login_of_other_pipe 2>&1)
for pipe in "${pipes[@]}"; do
    say "$pipe has kept its directory" timeout 60 sh -c 'until [ "$(uniq "$0" | xargs)" = "ERROR before ERROR after" ]; do sleep 0.1; done' \
        "/var/lib/topicfs-pipes/$pipe/kept"
done
echo 'that was all'
INSIDE
mkdir "$TEST_DIR/booted"
{ sed -n '/^export/,/^second_user()/p' "$TEST_DIR/inside.sh"; cat "$TEST_DIR/booted.sh"; } > "$TEST_DIR/booted/inside.sh"
cp -P "$TEST_DIR"/{*.deb,duckdb} "$TEST_DIR/booted/"
boot_systemd "$(sed '/^# Not chroot/,$d' "$TEST_DIR/system.sh")" "$TEST_DIR/booted" "$package" "$source_root"
tour=yes
if grep -q '^ok - systemd' "$TEST_DIR/booted.out" 2> /dev/null; then
    tour=no
    grep -E '^(ok|not ok|skip) - ' "$TEST_DIR/booted.out"
    check 'all of it ran under systemd' grep -q '^that was all' "$TEST_DIR/booted.out"
    ! grep -q '^not ok - ' "$TEST_DIR/booted.out" || { checks_failed=1; sed 's/^/    /' "$TEST_DIR/booted.out"; }
else
    echo 'systemd does not start here: the service is started as its unit says'
fi

TOUR=$tour AMBIENT=$(unit_capabilities AmbientCapabilities) BOUNDING=$(unit_capabilities CapabilityBoundingSet) \
    unshare --mount --pid --net --fork --kill-child bash "$TEST_DIR/system.sh" "$TEST_DIR" "$package" "$source_root" \
    < /dev/null > "$TEST_DIR/system.out" 2> "$TEST_DIR/system.err"
grep -E '^(ok|not ok|skip) - ' "$TEST_DIR/system.out"
check 'all of it ran' grep -q '^ok - which removes the records' "$TEST_DIR/system.out"
check 'the tour and the demos too' grep -qs '^the tour and the demos are over' "$TEST_DIR"/{booted,system}.out
[ "$(grep -c '^not ok - ' "$TEST_DIR/system.out")" -eq 0 ] || { checks_failed=1; sed 's/^/    /' "$TEST_DIR/system.out" "$TEST_DIR/system.err"; }
finish
