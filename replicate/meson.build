# The engine writes into libraft's state, so it builds only with versions that were checked.
raft_checked = ['0.22.1']
raft = dependency('raft')
if raft.version() not in raft_checked
    error('libraft @0@ was not checked with topicfs. Install @1@ (examples/install_packages.sh), or see "libraft" in replicate/README.md.'.format(
        raft.version(), ' or '.join(raft_checked)))
endif

engine_library = build_target('engine', files(
    'engine/command_entry.c',
    'engine/commit_tell.c',
    'engine/configuration.c',
    'engine/conflict.c',
    'engine/disk.c',
    'engine/engine.c',
    'engine/engine_io.c',
    'engine/engine_quorum.c',
    'engine/engine_uv.c',
    'engine/guard.c',
    'engine/image.c',
    'engine/lane.c',
    'engine/history.c',
    'engine/history_keep.c',
    'engine/machine.c',
    'engine/members.c',
    'engine/message.c',
    'engine/old_disk.c',
    'engine/raft_files.c',
    'engine/raft_internals.c',
    'engine/raft_log.c',
    'engine/raft_snapshot.c',
    'engine/stored_metadata.c',
    'engine/succession.c',
    'engine/torn_write.c',
    'engine/version1.c',
    'engine/version1_segment.c',
    'engine/votes.c',
), dependencies: [catalog_dep, secure_dep, raft, uv], target_type: room_type)
engine_dep = declare_dependency(link_with: engine_library, dependencies: [catalog_dep, secure_dep, raft, uv])

# What decides, without sockets and without libraft: it runs in the simulator too.
replication_library = build_target('replication', files(
    'core/balance.c',
    'core/balance_leaders.c',
    'core/bootstrap.c',
    'core/bootstrap_answer.c',
    'core/bootstrap_founders.c',
    'core/clock_vote.c',
    'core/controller.c',
    'core/defaults.c',
    'core/departures.c',
    'core/fetcher.c',
    'core/fetcher_answer.c',
    'core/fetcher_lanes.c',
    'core/fetcher_repair.c',
    'core/fetcher_request.c',
    'core/fetcher_slots.c',
    'core/fetcher_throttle.c',
    'core/founding.c',
    'core/handovers.c',
    'core/heartbeat.c',
    'core/node_news.c',
    'core/next_controller.c',
    'core/images.c',
    'core/isr.c',
    'core/join.c',
    'core/lease.c',
    'core/level.c',
    'core/lineage.c',
    'core/listeners.c',
    'core/moves.c',
    'core/regrowth.c',
    'core/releases.c',
    'core/route.c',
    'core/session.c',
    'core/sightings.c',
    'core/strangers.c',
    'core/timekeeper.c',
    'core/upkeep.c',
    'core/voters.c',
    'core/witnesses.c',
),
    include_directories: root_include, dependencies: [wire_dep, catalog_dep, partition_dep, handle_dep],
    target_type: room_type)
replication_dep = declare_dependency(link_with: replication_library, include_directories: root_include,
    dependencies: [wire_dep, catalog_dep, partition_dep, handle_dep])

# After the loss of a majority. It runs in the simulator too.
recovery_library = build_target('recovery', files(
    'recovery/changeover.c',
    'recovery/description.c',
    'recovery/recovery.c',
    'recovery/survey.c',
),
    include_directories: root_include, dependencies: [replication_dep, engine_dep], target_type: room_type)
recovery_dep = declare_dependency(link_with: recovery_library, dependencies: [replication_dep, engine_dep])

# What nodes add to broker/transport.
peer_library = build_target('peer', files('peer/hello.c', 'peer/lane_threads.c', 'peer/proof.c'), dependencies: [transport_dep, handle_dep],
    target_type: room_type)
peer_dep = declare_dependency(link_with: peer_library, dependencies: [transport_dep, handle_dep])

# Raft's messages over the transport's sockets.
raft_transport_library = build_target('raft_transport', files('engine/receiver.c', 'engine/sender.c', 'engine/transport.c'),
    include_directories: root_include, dependencies: [peer_dep, engine_dep, raft, uv, threads], target_type: room_type)
raft_transport_dep = declare_dependency(link_with: raft_transport_library, include_directories: root_include,
    dependencies: [peer_dep, engine_dep, raft, uv, threads])
