foreach name : [
    'pipe_child_test',
    'pipe_merge_test',
    'pipe_parts_test',
    'progress_test',
]
    test(name, executable(name, name + '.c', dependencies: [commands_dep, simulation_dep, cmocka]), suite: 'unit')
endforeach
