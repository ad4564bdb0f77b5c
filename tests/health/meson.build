foreach name : [
    'backup_state_test',
    'health_test',
    'rack_loss_test',
    'token_change_test',
]
    test(name, executable(name, name + '.c', dependencies: [page_dep, handle_fixture_dep]), suite: 'unit')
endforeach
