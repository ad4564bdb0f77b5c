#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The command of the guide's Deployment works as the first process of the image, and stops cleanly.
# shellcheck source=engine.sh
. "$(dirname "$0")/engine.sh"

make_image
start_node
mkdir "$MOUNT/logs"
printf '%s\n' INFO ERROR >> "$MOUNT/logs/0"
read -ra words < <(sed -n 's/^ *command: \[\(.*\)\]/\1/p' "$source_root/examples/manual/guides/run_pipe.md" | sed 's/, / /g; s/"//g')
start_container pipe --network host --read-only --read-only-tmpfs=false --cap-drop ALL "$IMAGE" "${words[@]/topicfs:9092/$BOOTSTRAP}"
check 'the output comes' wait_for 20 test -s "$MOUNT/errors/0"
check_equal 'and is filtered' ERROR "$(cat "$MOUNT/errors/0")"
stop_container pipe
finish
