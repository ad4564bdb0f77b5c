#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Fills the root of the image from a meson build directory and from this Debian system: root.sh BUILD DIRECTORY
set -euo pipefail
umask 022
here=$(cd "$(dirname "$0")" && pwd)

if [ $# -ne 2 ] || [ -n "$(ls -A "$2" 2> /dev/null)" ]; then
    echo "usage: root.sh BUILD DIRECTORY    (DIRECTORY is new or empty)" >&2
    exit 1
fi
# Since 3.17 fusermount3 runs umount(8), and with busybox's a dead mount stays.
"$here/gather.sh" "$1" "$2/usr" bash busybox fusermount3 umount nc.openbsd
cd "$2"

mkdir -p usr/sbin usr/lib/ssl etc/ssl/certs dev proc run sys
ln -s usr/bin usr/sbin usr/lib .
ln -s usr/lib lib64
# Health checks run nc -z, which busybox's nc lacks.
mv usr/bin/nc.openbsd usr/bin/nc
for applet in $(busybox --list); do
    [ -e "usr/bin/$applet" ] || ln -s busybox "usr/bin/$applet"
done

mv usr/share/ca-certificates.crt etc/ssl/certs/
ln -s /etc/ssl/certs/ca-certificates.crt usr/lib/ssl/cert.pem

# Docker gives --cap-add SYS_ADMIN only to root. Other users mount through this program.
chmod u+s usr/bin/fusermount3
echo user_allow_other > etc/fuse.conf
printf '%s\n' 'root:x:0:0::/:/bin/bash' 'appuser:x:1000:0::/home/appuser:/bin/bash' > etc/passwd
echo 'root:x:0:' > etc/group
printf '%s\n' 'passwd: files' 'group: files' 'hosts: files dns' > etc/nsswitch.conf

# The modes do not depend on the umask of the checkout.
[ ! -d "$here/files" ] || tar -C "$here/files" --mode=go-w,a+rX -c . | tar -x --no-same-owner --keep-directory-symlink

# Kafka's commands, with and without .sh, where the images of Confluent, Apache and Bitnami have them.
mkdir -p opt/kafka/bin opt/bitnami/kafka/bin
for name in cub kafka-{acls,broker-api-versions,cluster,configs,console-consumer,console-producer} \
    kafka-{consumer-groups,get-offsets,metadata-quorum,storage,topics,transactions}; do
    program=topicfs-tools
    [ "$name" != kafka-storage ] || program=$name
    for link in {usr,opt/kafka,opt/bitnami/kafka}/bin/"$name"{,.sh}; do
        [ -e "$link" ] || ln -sr "usr/bin/$program" "$link"
    done
done

# The image runs under any uid. Testcontainers also changes the scripts in /etc/confluent/docker.
writable=(var/lib/kafka/data bitnami/kafka mnt/kafka etc/confluent/docker home/appuser)
mkdir -p "${writable[@]}"
chmod -R a+w "${writable[@]}"
install -d -m 1777 tmp
