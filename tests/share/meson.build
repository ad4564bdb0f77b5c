foreach name : [
    'state_ranges_test',
]
    test('share_' + name, executable('share_' + name, name + '.c', include_directories: include_directories('..'),
        dependencies: [share_dep, cmocka]), suite: 'unit')
endforeach
