group_fixture = static_library('group_fixture', 'group_fixture.c', 'consumer_fixture.c', 'classic_fixture.c',
    'streams_fixture.c', 'topology_text.c',
    include_directories: include_directories('..'),
    dependencies: [group_dep, log_fixture_dep])
group_fixture_dep = declare_dependency(link_with: group_fixture, include_directories: include_directories('..'),
    dependencies: [group_dep, log_fixture_dep])
foreach name : [
    'assigning_test',
    'assignor_test',
    'consumer_regex_test',
    'consumer_test',
    'coordinator_test',
    'expiry_test',
    'leaving_test',
    'load_test',
    'member_test',
    'membership_test',
    'migration_test',
    'mixed_group_test',
    'offset_table_test',
    'offsets_test',
    'pipe_metadata_test',
    'pipes_test',
    'rebalance_test',
    'sticky_test',
    'simple_test',
    'store_test',
    'streams_restart_test',
    'streams_test',
    'topology_test',
]
    test(name, executable(name, name + '.c', dependencies: group_fixture_dep), suite: 'unit')
endforeach
