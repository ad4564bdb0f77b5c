# SPDX-License-Identifier: Apache-2.0
# Prepares and runs the sweep. Source it after harness.sh.
. "$source_root/tests/network/clients.bash"

# Takes the arguments of netsweep/__main__.py.
run_sweep() {
    [ "$(id -u)" -eq 0 ] || skip_all "$TEST_NAME: needs root for networks of its own"
    needs python3 kcat ip ss tc nft nsenter unshare setpriv
    prepare_clients
    export TOPICFS TEST_DIR PYTHONPATH=$source_root/tests/network
    check 'no fault of the network does harm' python3 -B -u -m netsweep "$@"
}
