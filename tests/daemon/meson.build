foreach name : ['adoption_test', 'budgets_test', 'call_filter_test', 'cluster_settings_test', 'data_origin_test', 'endpoint_test', 'environment_test', 'probes_test', 'progress_test', 'reserve_test', 'resources_test', 'settings_quorum_test', 'settings_test']
    test(name, executable(name, name + '.c', dependencies: [daemon_dep, simulation_dep, cmocka]), suite: 'unit')
endforeach
test('brokers_test', executable('brokers_test', 'brokers_test.c', dependencies: [remote_dep, cmocka]), suite: 'unit')
