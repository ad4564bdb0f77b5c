foreign_fixture = static_library('foreign_fixture', 'cluster_fixture.c',
    dependencies: [foreign_dep, simulation_dep])
foreach name : [
    'admin_test',
    'cluster_test',
    'text_test',
    'fetch_test',
    'watch_test',
]
    test('foreign_' + name, executable(name, name + '.c', link_with: foreign_fixture,
        dependencies: [foreign_dep, simulation_dep]), suite: 'unit')
endforeach
