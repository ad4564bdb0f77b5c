foreach name : [
    'backup_state_test',
    'health_test',
    'rack_loss_test',
    'token_change_test',
]
    test(name, executable(name, name + '.c', dependencies: [page_dep, handle_fixture_dep]), suite: 'unit')
endforeach
test('name_state_test', executable('name_state_test', 'name_state_test.c', link_args: '-Wl,--wrap=clock_gettime',
    dependencies: [name_server_dep, page_dep, handle_fixture_dep]), suite: 'unit')
