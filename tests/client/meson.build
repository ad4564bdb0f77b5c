client_fixture = static_library('client_fixture', 'peer_fixture.c', '../page/commit_fixture.c',
    dependencies: [client_dep, handle_fixture_dep])
foreach name : ['assignor_test', 'audit_log_test', 'batcher_test', 'gather_test', 'group_list_test', 'group_moves_test', 'group_types_test',
    'group_logs_test', 'groups_test',
    'outages_test', 'produce_test', 'producer_test', 'request_test', 'settling_test', 'stats_test',
    'target_test', 'transaction_test']
    test('client_' + name, executable(name, name + '.c', link_with: client_fixture,
        dependencies: [client_dep, handle_fixture_dep]), suite: 'unit')
endforeach
test('client_share_member_test', executable('share_member_test', 'share_member_test.c',
    dependencies: member_fixture_dep), suite: 'unit')
