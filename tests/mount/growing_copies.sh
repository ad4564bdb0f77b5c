#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A copy by sendfile or mmap has no zeros, while its file grows and others ask for the size.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/foreign/mounts.bash"
needs java nginx /usr/bin/python3

start_node
cd "$TEST_DIR" || exit 1
mkdir "$MOUNT/live"
mount_remote any "$BOOTSTRAP" -o compat
cat > nginx.conf << CONF
user root;
daemon off;
pid $TEST_DIR/nginx.pid;
events {}
http {
    access_log off;
    sendfile on;
    server { listen unix:$TEST_DIR/socket; root $TEST_DIR; }
}
CONF
nginx -e "$TEST_DIR/nginx.errors" -c "$TEST_DIR/nginx.conf" &
server=$!
check 'nginx has started' wait_for 20 test -S socket

sends() { python3 -c 'import os, sys; print(os.sendfile(os.pipe()[1], os.open(sys.argv[1], os.O_RDONLY), None, 2))' "$1" 2>&1 | tail -n 1; }

seq 1000 >> "$MOUNT/live/0"
# Only a kernel that sends through its page cache can give zeros, and there a stream refuses the call.
check_equal 'an unknown program cannot send from the page cache' "$(sends "$MOUNT/live/.follow/0@start")" "$(sends "$MOUNT/live/0")"
for file in "${MOUNT##*/}"/live/{0,.kv/0,.all} any/live/.kv/0; do
    check "each copy of $file is its beginning" /usr/bin/python3 "$source_root/tests/mount/growing_copies.py" "$MOUNT/live/0" "$file"
done
kill $server
wait $server

cat > Copy.java << 'JAVA'
import java.nio.channels.FileChannel;
import java.nio.file.*;

class Copy {
    public static void main(String[] names) throws Exception {
        Files.copy(Path.of(names[0]), Path.of("copied"));
        try (var from = FileChannel.open(Path.of(names[0]));
             var to = FileChannel.open(Path.of("sent"), StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
            from.transferTo(0, from.size(), to);
        }
    }
}
JAVA
check "Java's two ways work" java -XX:TieredStopAtLevel=1 Copy.java "$MOUNT/live/.kv/0"
for copy in copied sent; do check_same "and give the file: $copy" "$MOUNT/live/.kv/0" $copy; done

unmount_remote any
stop_node
finish
