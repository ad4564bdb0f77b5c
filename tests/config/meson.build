foreach name : [
    'config_check_test',
    'config_foreign_test',
    'config_human_test',
    'config_listener_test',
    'config_properties_test',
    'config_rows_test',
    'config_set_test',
    'config_test',
]
    test(name, executable(name, name + '.c', dependencies: [config_dep, cmocka]), suite: 'unit')
endforeach
