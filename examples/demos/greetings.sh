#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A line that is appended is a record, for files and for Kafka clients alike.
set -e && cd "${1:-/mnt/kafka}"

mkdir greetings
exec 3< <(exec tail -f greetings/0)
echo "hello from a shell" >> greetings/0
echo "hello from a client" | kcat -P -b localhost -t greetings
head -n 2 <&3
kill $!
kcat -C -b localhost -t greetings -e -q
rmdir greetings

# It prints:
# hello from a shell
# hello from a client
# hello from a shell
# hello from a client
