engine_test = executable('engine_test', 'engine_test.c', 'engine_fixture.c', dependencies: [engine_dep, cmocka])
test('engine_test', engine_test, suite: 'unit', timeout: 120)
foreach name : ['commit_tell_test', 'history_test', 'message_test', 'raft_files_test', 'raft_internals_test', 'version1_test', 'engine_io_test', 'lane_test']
    test(name == 'message_test' ? 'raft_message_test' : name,
        executable(name, name + '.c', include_directories: include_directories('..'),
            dependencies: [engine_dep, simulation_dep, cmocka]), suite: 'unit')
endforeach
foreach name : ['bootstrap_test', 'bootstrap_founders_test']
    test(name, executable(name, name + '.c', 'bootstrap_fixture.c', dependencies: [replication_dep, simulation_dep, cmocka]), suite: 'unit')
endforeach
foreach name : ['founding_test', 'lineage_test', 'sightings_test']
    test(name, executable(name, name + '.c', dependencies: [replication_dep, simulation_dep, cmocka]), suite: 'unit')
endforeach
test('cluster_recovery_test', executable('recovery_test', 'recovery_test.c',
    dependencies: [recovery_dep, simulation_dep, cmocka]), suite: 'unit')

cluster_fixture = static_library('cluster_fixture', 'balance_fixture.c', 'cluster_fixture.c', 'controller_fixture.c', 'heartbeat_fixture.c',
    include_directories: include_directories('..'),
    dependencies: [replication_dep, simulation_dep, cmocka])
foreach name : [
    'balance_drain_test',
    'balance_leaders_test',
    'balance_racks_test',
    'balance_test',
    'controller_test',
    'handovers_test',
    'heartbeat_lease_test',
    'heartbeat_test',
    'images_test',
    'isr_change_test',
    'join_test',
    'lease_test',
    'level_test',
    'listeners_test',
    'route_test',
    'session_test',
    'late_beats_test',
    'clock_vote_test',
    'defaults_test',
    'timekeeper_test',
    'upkeep_test',
    'voters_test',
    'witnesses_test',
]
    test(name, executable(name, name + '.c', link_with: cluster_fixture, include_directories: include_directories('..'),
        dependencies: [replication_dep, simulation_dep, cmocka]), suite: 'unit')
endforeach

foreach name : ['hello_test', 'lane_threads_test', 'retiring_token_test']
    test(name, executable(name, name + '.c', dependencies: peer_fixture_dep), suite: 'unit', timeout: 120)
endforeach
test('transport_test', executable('transport_test', 'transport_test.c',
    dependencies: [peer_fixture_dep, raft_transport_dep, engine_dep]), suite: 'unit', timeout: 120)
foreach name : ['agreement_test', 'copy_pace_test', 'fetcher_test', 'fetcher_lanes_test', 'fetcher_slots_test', 'filling_test',
    'filled_transactions_test',
    'purge_test', 'renewal_test', 'stale_producers_test']
    test(name, executable(name, name + '.c', 'replicas_fixture.c', 'loopback.c',
        include_directories: include_directories('..'), dependencies: [replication_dep, simulation_dep, cmocka]), suite: 'unit',
        timeout: 120)
endforeach
