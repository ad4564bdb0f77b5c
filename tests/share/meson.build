foreach name : [
    'state_ranges_test',
    'window_test',
]
    test('share_' + name, executable('share_' + name, name + '.c', include_directories: include_directories('..'),
        dependencies: [share_dep, cmocka]), suite: 'unit')
endforeach
foreach name : ['dead_letters_test', 'delays_test', 'faults_test', 'gaps_test']
    test('share_' + name, executable('share_' + name, name + '.c', dependencies: member_fixture_dep), suite: 'unit')
endforeach
