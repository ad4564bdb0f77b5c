foreach name : ['layout_test', 'proposal_test', 'writer_test']
    test(name, executable(name, name + '.c', dependencies: [table_dep, schema_fixture_dep, simulation_dep]), suite: 'unit')
endforeach
executable('table_driver', 'table_driver.c', dependencies: table_dep)
