# SPDX-License-Identifier: Apache-2.0
# For the tests that compile in a container. Read it after engine.sh.

# Runs a step with its output in a log, and ends the test if it fails.
step() {
    local words=$1 began=$SECONDS
    shift
    "$@" > "$TEST_DIR/step.log" 2>&1 && pass "$words ($((SECONDS - began)) s)" && return
    fail "$words"
    tail -n 30 "$TEST_DIR/step.log"
    finish
}

# run_inner WORDS TEST [ARGUMENT...]: another test of tests/container, in namespaces of its own. Its checks count as ours.
run_inner() {
    env -u ENGINE_OUTSIDE_NET "${source_root:?}/tests/container/$2.sh" "${@:3}" | sed -E "s/^(ok|not ok|skip) - /&$1: /"
    check_equal "$1 passes $2.sh" 0 "${PIPESTATUS[0]}"
}

check_built_image() {
    local size
    size=$(podman image inspect -f '{{.Size}}' "$IMAGE")
    check "the image is under 50 MB ($size bytes)" test "$size" -lt 50000000

    start_container kafka -p 9092:9092 "$IMAGE"
    check 'it starts without any setting' wait_for 20 log_has kafka event=node_started
    check 'and takes a record' kcat -P -b localhost:9092 -t orders -X message.timeout.ms=60000 <<< first
    check_equal "Kafka's commands read it" first "$(timeout 60 podman exec kafka kafka-console-consumer \
        --bootstrap-server localhost:9092 --topic orders --from-beginning --max-messages 1 2> /dev/null)"
    stop_container kafka
}
