foreach name : ['entries_test', 'plan_test']
    test('aside_' + name, executable(name, name + '.c', dependencies: [aside_dep, simulation_dep, cmocka]), suite: 'unit')
endforeach
