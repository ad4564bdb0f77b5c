foreach name : ['produce_test', 'request_test', 'target_test']
    test('client_' + name, executable(name, name + '.c', 'peer_fixture.c',
        dependencies: [client_dep, handle_fixture_dep]), suite: 'unit')
endforeach
