#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The README's two commands work in a fresh, minimal root of one Debian release: fresh.sh CODENAME
# A second user stays out until one command, after the quickstart, and in another fresh root with the package under systemd.
# The root takes over only this machine's ways to its package registries.
limit_seconds=7200
# shellcheck source=../harness.sh
. "$(dirname "$0")/../harness.sh"

codename=${1:?name a Debian release, such as trixie}
root=$TEST_DIR/root
server=$TEST_DIR/server
needs debootstrap unshare git
[ "$(id -u)" -eq 0 ] || skip_all "$TEST_NAME: needs root for a system of its own"
[ -e "$source_root/.git" ] || skip_all "$TEST_NAME: this checkout lacks the history that a clone needs"
. "$source_root/tests/package/systemd.bash"

make_root() {
    local mirror file
    # shellcheck disable=SC2016 # A field of apt.
    mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Label: Debian' | head -n 1)
    debootstrap --variant=minbase --include=ca-certificates "$codename" "$root" ${mirror:+"$mirror"} || return
    echo force-unsafe-io > "$root/etc/dpkg/dpkg.cfg.d/unsafe-io"
    for file in /etc/{hosts,resolv.conf,pip.conf} /etc/apt/apt.conf.d/*proxy* /usr/local/share/ca-certificates/*; do
        [ ! -f "$file" ] || install -D -m 644 "$file" "$root$file"
    done
    chroot "$root" update-ca-certificates || return
    cp -a "$root" "$server" && mkdir "$server/root/topicfs" || return
    git clone -q "$source_root" "$root/root/topicfs" &&
        git -C "$source_root" diff --binary HEAD | git -C "$root/root/topicfs" apply --allow-empty
}

# Runs shell command $1 in the checkout. Its mounts and processes end with it.
# A chroot would not do: `podman exec` enters the container's mount namespace, and would land in this machine's root.
inside() {
    local ways
    mapfile -t ways < <(env | grep -iE '^(https?_proxy|no_proxy|pip_[a-z_]+)=')
    # shellcheck disable=SC2016 # For the inner shell.
    unshare --mount --pid --fork --kill-child bash -ec '
        mount --bind "$0" "$0" && cd "$0"
        mount -t proc proc proc && mount --rbind /sys sys && mount --rbind /dev dev && mount -t tmpfs run run
        pivot_root . mnt && umount -l /mnt && exec "$@"' "$root" env -i HOME=/root PATH=/usr/sbin:/usr/bin:/sbin:/bin "${ways[@]}" \
        bash -ec "cd /root/topicfs; $1"
}

# step WORDS COMMAND...
step() {
    "${@:2}" > "$TEST_DIR/step.log" 2>&1 && pass "$1 ($codename)" && return
    fail "$1 ($codename)"
    tail -n 60 "$TEST_DIR/step.log" | sed 's/^/  /'
    finish
}

# The quickstart's node has fixed ports, so it gets a network of its own once its packages are there.
try_quickstart() {
    cat > "$root/inside.sh" <<'INSIDE'
ip link set lo up
PATH=$PATH:/usr/local/bin
chmod 755 /root # Other users run the checkout's program.
useradd --create-home caller
echo 'caller ALL=NOPASSWD: ALL' > /etc/sudoers.d/caller
sed '/^## /,$d' README.md > /tmp/README.md
runuser -u caller -- sh -ec 'sudo examples/quickstart.sh > /tmp/said || { cat /tmp/said; exit 1; }
    cd; python3 -B /root/topicfs/tests/manual/transcript.py /tmp/README.md'
tests/package/inside/second_user.sh "$(sed -n 's/^Admit a user: //p' /tmp/said)"
umount /mnt/kafka
rm /etc/sudoers.d/caller
chmod 700 /root
INSIDE
    inside 'unshare --net bash -e /inside.sh'
}

# The server has neither a compiler nor a network, so apt fetches the package's dependencies before the boot.
prepare_server() {
    cp "$root"/root/topicfs/build-package/topicfs_*.deb "$server/package.deb" &&
        cp "$source_root/tests/package/inside/second_user.sh" "$server/" &&
        root=$server inside 'apt-get update; apt-get install -y --no-install-recommends curl dbus iproute2 systemd
            apt-get install -y --download-only /package.deb'
}

try_service() {
    cat > "$server/inside.sh" <<'INSIDE'
set -e
pages=/usr/share/doc/topicfs
DEBIAN_FRONTEND=noninteractive apt-get install -y /package.deb
systemctl is-active topicfs
/second_user.sh "$(grep -om 1 'usermod [^`]*USER' $pages/install.md)"
mkdir /mnt/kafka/logs
echo ERROR >> /mnt/kafka/logs/0
sh -ec "$(sed -n '/^```sh/,/^```/{/```/!p}' $pages/manual/guides/run_pipe.md)"
timeout 60 sh -c 'until grep -s ERROR /mnt/kafka/errors/0; do sleep 0.1; done'
echo 'that was all'
INSIDE
    # shellcheck disable=SC2016 # For the inner shell.
    boot_systemd 'mount --bind "$1" "$1" && cd "$1"
        mount -t proc proc proc && mount --rbind /dev dev && mount -t tmpfs run run
        mknod -m 666 run/fuse c 10 229 && mount --bind run/fuse dev/fuse # As udev makes it.
        ip link set lo up' "$server"
    cat "$TEST_DIR"/{boot,booted}.out
    grep -qx 'that was all' "$TEST_DIR/booted.out"
}

step 'a fresh root is made' make_root
step 'the packages of the build are installed' inside 'examples/install_packages.sh cache; apt-get install -y curl iproute2 sudo'
step 'the quickstart works through sudo, and a second user stays out until one command' try_quickstart
step 'the package builds' inside '. examples/build_flags.sh; examples/package.sh'
step 'a server with systemd is made' prepare_server
step "its service keeps a second user out until one command, and admits the guide's pipe" try_service
step 'the tests pass, without a warning of the compiler' inside 'tests/run.sh; ! ls build-*/warned'
finish
