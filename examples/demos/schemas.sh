#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Writes Avro records as JSON before and after their schema gains a field, and reads them with jq.
set -e && cd "${1:-/mnt/kafka}"
mkdir demo

id='{"name":"id","type":"long"}'
note='{"name":"note","type":"string","default":""}'
echo "{\"type\":\"record\",\"name\":\"Order\",\"fields\":[$id]}" > .schemas/demo-value/new
echo '{"payload":{"id":1}}' >> demo/.decoded/0
echo "{\"type\":\"record\",\"name\":\"Order\",\"fields\":[$id,$note]}" > .schemas/demo-value/new
echo '{"payload":{"id":2,"note":"gift"}}' >> demo/.decoded/0
jq -c .payload demo/.decoded/0
jq 'select(.payload.note == "gift") | .offset' demo/.decoded/all

# Neither a record nor a schema that does not fit is stored.
echo '{"payload":{"id":"three"}}' >> demo/.decoded/0 || tail -n 1 .errors | grep -o 'id: .*'
echo '"string"' > .schemas/demo-value/new || tail -n 1 .errors | cut -f 4
rmdir demo .schemas/demo-value

# It prints:
# {"id":1}
# {"id":2,"note":"gift"}
# 1
# id: expected a long, a whole number of 64 bits
# EINVAL
