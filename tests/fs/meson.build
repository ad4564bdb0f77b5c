foreach name : [
    'bin_test',
    'claim_test',
    'decoded_test',
    'device_test',
    'errors_test',
    'format_test',
    'health_filter_test',
    'inode_test',
    'inspector_test',
    'json_read_test',
    'keeper_test',
    'key_store_test',
    'kv_test',
    'ledger_test',
    'lines_test',
    'listing_test',
    'marks_test',
    'merge_test',
    'mount_point_test',
    'name_test',
    'options_test',
    'parcel_test',
    'partition_read_test',
    'pool_test',
    'members_test',
    'principals_test',
    'proc_test',
    'ranges_test',
    'receivers_test',
    'search_test',
    'selector_test',
    'steps_test',
    'text_cache_test',
    'text_trail_test',
    'text_reader_test',
    'told_ends_test',
    'value_test',
    'version_test',
    'writer_test',
]
    test(name, executable(name, name + '.c', dependencies: [fs_dep, cmocka]), suite: 'unit')
endforeach
# Operations without a kernel: the fixture stands in for libfuse and the monitor.
kernel_fixture = static_library('kernel_fixture', 'elsewhere_fixture.c', 'kernel_fixture.c', 'source_fixture.c',
    include_directories: include_directories('..'), dependencies: [fs_dep, handle_fixture_dep])
foreach name : ['append_route_test', 'append_send_test', 'blob_test', 'conditional_write_test', 'late_test',
    'open_file_test', 'resume_test', 'write_behind_test']
    test(name, executable(name, name + '.c', link_with: kernel_fixture, include_directories: include_directories('..'),
        dependencies: [fs_dep, handle_fixture_dep]), suite: 'unit')
endforeach
foreach name : [
    'batch_window_test',
    'forward_test',
    'group_lag_test',
    'group_list_test',
    'group_request_test',
    'guard_test',
    'held_inode_test',
    'leader_stats_test',
    'ops_memory_test',
    'own_replica_test',
    'raw_test',
    'remote_follow_test',
    'remote_read_test',
    'remote_test',
    'request_buffers_test',
    'return_test',
    'source_test',
    'tables_test',
    'tx_test',
    'worker_test',
]
    test(name, executable(name, name + '.c', link_with: kernel_fixture,
        include_directories: include_directories('..'), dependencies: [fs_dep, handle_fixture_dep]), suite: 'unit')
endforeach
door_fixture_dep = declare_dependency(sources: files('door_fixture.c'), include_directories: include_directories('..'),
    dependencies: [fs_dep, handle_fixture_dep, cmocka])
test('door_test', executable('door_test', 'door_test.c', dependencies: door_fixture_dep), suite: 'unit')
# The mount alone, to try and to measure.
executable('mount_host', 'mount_host.c', dependencies: [fs_dep])
# The table of kinds, for tests/mount/kinds.sh.
executable('list_kinds', 'list_kinds.c', dependencies: [fs_dep])
test('worker_queue_test', executable('worker_queue_test', 'worker_queue_test.c', link_with: kernel_fixture,
    include_directories: include_directories('..'), dependencies: [member_fixture_dep, fs_dep, handle_fixture_dep]), suite: 'unit')
