# SPDX-License-Identifier: Apache-2.0
# The scenes in which a pipe writes to a database or a service.
# shellcheck shell=bash disable=SC2154,SC2034 # The harness sets and reads the variables.

scene_postgres() {
    . "$source_root/tests/pipe/postgres.bash"
    before_finish=postgres_stop
    scene_user && postgres_create
}

scene_service() {
    python3 -B "$source_root/tests/manual/billing_service.py" 2> "$TEST_DIR/service.out" &
    scene_user && wait_for 30 port_answers 8000
}
