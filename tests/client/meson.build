foreach name : ['audit_log_test', 'group_moves_test', 'produce_test', 'request_test', 'target_test']
    test('client_' + name, executable(name, name + '.c', 'peer_fixture.c',
        dependencies: [client_dep, handle_fixture_dep]), suite: 'unit')
endforeach
