foreach name : [
    'state_ranges_test',
    'window_test',
]
    test('share_' + name, executable('share_' + name, name + '.c', include_directories: include_directories('..'),
        dependencies: [share_dep, cmocka]), suite: 'unit')
endforeach
member_fixture = static_library('member_fixture', 'member_fixture.c', dependencies: [client_dep, handle_fixture_dep])
foreach name, source : {'share_dead_letters_test': 'dead_letters_test.c', 'share_fetch_test': '../handle/share_fetch_test.c',
    'fetch_set_test': '../handle/fetch_set_test.c',
    'share_faults_test': 'faults_test.c', 'client_share_member_test': '../client/share_member_test.c'}
    test(name, executable(name, source, link_with: member_fixture, dependencies: [client_dep, handle_fixture_dep]), suite: 'unit')
endforeach
