peer_fixture = static_library('peer-fixture', 'peer_fixture.c', dependencies: [peer_dep, net_dep, cmocka, threads])
peer_fixture_dep = declare_dependency(link_with: peer_fixture, dependencies: [peer_dep, net_dep, cmocka, threads])
foreach name : [
    'dial_test',
    'link_test',
    'peers_test',
    'stream_test',
]
    test(name, executable(name, name + '.c', dependencies: peer_fixture_dep), suite: 'unit', timeout: 120)
endforeach
test('client_test', executable('client_test', 'client_test.c', 'client_fixture.c', dependencies: peer_fixture_dep), suite: 'unit', timeout: 120)
test('transport_window_test', executable('window_test', 'window_test.c', 'client_fixture.c', dependencies: peer_fixture_dep), suite: 'unit', timeout: 120)
test('addresses_test', executable('addresses_test', 'addresses_test.c', link_args: '-Wl,--wrap=getaddrinfo',
    dependencies: [static_rooms_dep, peer_fixture_dep]), suite: 'unit', timeout: 120)
test('transport_names_test', executable('names_test', 'names_test.c', dependencies: [name_server_dep, peer_fixture_dep]), suite: 'unit', timeout: 120)
