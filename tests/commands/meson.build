foreach name : [
    'load_test',
    'progress_test',
]
    test(name, executable(name, name + '.c', dependencies: [commands_dep, simulation_dep, cmocka]), suite: 'unit')
endforeach
