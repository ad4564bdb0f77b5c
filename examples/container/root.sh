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
"$here/gather.sh" "$1" "$2/usr" bash busybox curl fusermount3 umount nc.openbsd
cd "$2"

mkdir -p usr/sbin usr/lib/ssl etc/ssl/certs etc/topicfs/mirrors dev proc run sys
ln -s usr/bin usr/sbin usr/lib .
ln -s usr/lib lib64
# Health checks run nc -z, which busybox's nc lacks.
mv usr/bin/nc.openbsd usr/bin/nc
for applet in $(busybox --list); do
    [ -e "usr/bin/$applet" ] || ln -s busybox "usr/bin/$applet"
done

# The long names in Protobuf and the C++ runtime take 0.9 MB. A crash report needs the names of topicfs's own functions.
objcopy --wildcard --strip-symbol='_Z*' usr/bin/topicfs
# The copyright files are long, and the packages of one source have the same one.
gzip -9n usr/share/doc/*/copyright
hardlink --quiet --content usr/share/doc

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
    kafka-{consumer-groups,get-offsets,metadata-quorum,server-start,storage,topics,transactions} zookeeper-server-start; do
    program=topicfs-tools
    [ ! -e "usr/bin/$name" ] || program=$name
    for link in {usr,opt/kafka,opt/bitnami/kafka}/bin/"$name"{,.sh}; do
        [ -e "$link" ] || ln -sr "usr/bin/$program" "$link"
    done
done

# The image runs under any uid. Compose files write configuration before the start, and Testcontainers changes scripts.
# A new volume gets the mode of the directory that it covers.
writable=(var/lib/kafka/{,data} bitnami/kafka/{,config,data} kafka/{,data,logs} mnt/{kafka,shared/config} home/appuser
    etc/confluent/docker etc/kafka/{,secrets} opt/kafka/{config,config/kraft,data,logs} opt/bitnami/kafka/config/{,certs}
    var/log/kafka tmp/{kafka-logs,kraft-combined-logs} data)
mkdir -p "${writable[@]}"
chmod a+w "${writable[@]}" etc/confluent/docker/*
# Commands are relative to / in Apache's and Bitnami's images, and to Kafka's directory in Strimzi's and Debezium's.
ln -s /opt /opt/kafka/{bin,config} home/appuser/
ln -s /opt/kafka/bin kafka/
install -d -m 1777 tmp var/tmp
