foreach name : ['accept_test', 'arrival_test', 'budget_test', 'connection_test', 'frames_test', 'order_test', 'outbox_test', 'starting_test', 'storm_test']
    test(name, executable(name, name + '.c', 'node.c', 'cold_disk.c', dependencies: [net_dep, cmocka, threads]), suite: 'unit',
        timeout: 120)
endforeach
test('stream_test', executable('stream_test', 'stream_test.c', 'node.c', 'cold_disk.c', dependencies: [net_dep, authority_dep, cmocka, threads]),
    suite: 'unit', timeout: 120)
foreach name : ['address_test', 'neighbour_test', 'peers_test']
    test(name, executable(name, name + '.c', dependencies: [net_dep, cmocka]), suite: 'unit')
endforeach
