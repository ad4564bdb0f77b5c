#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# A systemd generator: names the user of each pipe whose own name does not fit into topicfs-pipe-NAME.
# A dynamic user's name has at most 31 letters, digits, hyphens and underscores.
set -eu
export LC_ALL=C

for script in /etc/topicfs/pipes/*.sh; do
    name=${script##*/}
    name=${name%.sh}
    case $name in
    *[!A-Za-z0-9_.:@\\-]*) continue ;; # No unit has such a name.
    *[.:@\\]*) ;;
    *) [ ${#name} -gt 18 ] || continue ;;
    esac
    directory=$1/topicfs-pipe@$name.service.d
    mkdir -p "$directory" || continue
    printf '[Service]\nUser=topicfs-pipe_%.18s\n' "$(printf %s "$name" | sha256sum)" > "$directory/10-user.conf"
done
