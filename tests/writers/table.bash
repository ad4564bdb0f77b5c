# SPDX-License-Identifier: Apache-2.0
# Builds the writers, runs the cluster, and changes its state when writetable/ asks. Source it after harness.sh.
. "$source_root/tests/cluster/cluster.sh"
. "$source_root/tests/foreign/mounts.bash"
. "$source_root/tests/clients/cache.sh"
export SOURCES=$source_root/tests/writers/programs

build_programs() {
    cc -O1 -o "$1/stdio" "$SOURCES/stdio.c" && javac -d "$1" "$SOURCES/Write.java" &&
        CGO_ENABLED=0 go build -o "$1/write-go" "$SOURCES/write.go"
}

# The compiler is called directly, because `dotnet build` would ask NuGet.
build_dotnet() {
    local root=$1/environment/lib/dotnet references
    micromamba create -q -y -p "$1/environment" --override-channels -c conda-forge dotnet-sdk=10 || return
    references=("$root"/packs/Microsoft.NETCore.App.Ref/*/ref/*/*.dll)
    echo '{"runtimeOptions":{"framework":{"name":"Microsoft.NETCore.App","version":"10.0.0"}}}' > "$1/Write.runtimeconfig.json"
    "$root/dotnet" "$root"/sdk/*/Roslyn/bincore/csc.dll -nologo "-out:$1/Write.dll" "${references[@]/#/-r:}" "$SOURCES/Write.cs"
}

prepare_dotnet() {
    export DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1 DOTNET_EnableDiagnostics=0 DOTNET_WRITER
    DOTNET_WRITER=$(cache_for writers-dotnet "$SOURCES/Write.cs")
    [ -e "$DOTNET_WRITER/.complete" ] || needs micromamba
    prepare "$DOTNET_WRITER" build_dotnet
}

# Writers use node 1 and the mount `hasty` where they are bound to fail, and otherwise node 3 and `patient`.
# The judge reads through node 2.
launch() {
    local number
    for number; do
        node_options=()
        [ "$number" != 1 ] || node_options=(-o timeo=1) # Tests timeo: thousands of writers wait for it in an outage.
        member_launch "$number" "$cluster_list"
    done
    for number; do member_await "$number" || finish; done
}

says() { grep -q "$2" "$(mount_of "$1")/.health"; }
has_room() { ! says "$1" '^disk full'; }
has_login() { echo secret 2> /dev/null > "$(mount_of 1)/.users/table/password"; }
has_no_controller() { grep -qx -- -1 "$(mount_of 1)/.cluster/controller"; }

enter_full_disk() {
    local number
    for number in "${NODES[@]}"; do cat /dev/zero > "$TEST_DIR/$number/data/lost+found/filler" 2> /dev/null; done
    for number in "${NODES[@]}"; do wait_for 30 says "$number" '^disk full: this node' || return; done
}

leave_full_disk() {
    local number
    rm "$TEST_DIR"/[123]/data/lost+found/filler
    for number in "${NODES[@]}"; do wait_for 30 has_room "$number" || return; done
}

enter_no_majority() { member_kill 2; member_kill 3; wait_for 30 has_no_controller; }
leave_no_majority() { launch 2 3; }
enter_no_broker() { member_kill 1; member_kill 2; member_kill 3; }
leave_no_broker() { launch 1 2 3; }

# Prints the bytes that each disk needs. The filler takes the rest, so a larger disk costs time and memory.
disk_size() { if [ "${1:-}" = --slice ]; then echo 160m; else echo 700m; fi; }

end_mounts() {
    kill -KILL "${REMOTE_PID[@]}" "${table_pid:-}" 2> /dev/null
}

start_cluster() {
    local number options
    cluster_open 3
    trap 'end_mounts; cluster_clean_up; clean_up' EXIT
    for number in "${NODES[@]}"; do
        mount -t tmpfs -o "size=$1" data "$TEST_DIR/$number/data" || skip_all "$TEST_NAME: no tmpfs can be mounted here"
        mkdir "$TEST_DIR/$number/data/lost+found" # A node ignores this directory, so the filler goes there.
    done
    cluster_settings=("listeners=PLAINTEXT://:$cluster_port,SASL_PLAINTEXT://:9093" topicfs.files.listener=127.0.0.1:8082
        topicfs.files.anonymous=true topicfs.registry.listener=:8081 topicfs.trash.retention.ms=0 group.initial.rebalance.delay.ms=0
        {offsets.topic,transaction.state.log,share.coordinator.state.topic}.num.partitions=3)
    launch 1 2 3
    wait_for 30 has_login || { fail 'the registry gets a user'; finish; }
    options=write,registry=http://table:secret@$cluster_net.1:8081
    mount_remote patient "$BOOTSTRAP" -o "$options,cache_dir=$TEST_DIR/patient-cache"
    # Tests timeo: as on node 1.
    mount_remote hasty "$BOOTSTRAP" -o "$options,cache_dir=$TEST_DIR/hasty-cache,timeo=1"
}

# Takes the options of writetable/__main__.py, which names a function of this file on descriptor 3 and reads its status.
run_table() {
    local request requests answers
    needs python3 cc go javac java node awk
    causes stepping_back 'it fills the disks'
    PROGRAMS=$(cache_for writers "$SOURCES"/{stdio.c,write.go,Write.java})
    prepare "$PROGRAMS" build_programs
    start_cluster "$(disk_size "$@")"
    export PROGRAMS TEST_DIR PYTHONPATH=$source_root/tests/writers:$source_root/tests/hostile
    mkfifo "$TEST_DIR"/{requests,answers}
    # Node 2 takes anonymous requests over HTTP only on its loopback.
    nsenter --net="/run/netns/$cluster_name-2" python3 -B -u -m writetable "$@" 3> "$TEST_DIR/requests" < "$TEST_DIR/answers" &
    table_pid=$!
    exec {requests}< "$TEST_DIR/requests" {answers}> "$TEST_DIR/answers"
    while read -r -u "$requests" request; do
        "$request"
        echo $? >&"$answers"
    done
    check 'the status of each writer tells what is stored' wait "$table_pid"
    table_pid=
    unmount_remote patient
    unmount_remote hasty
    REMOTE_PID=()
}
