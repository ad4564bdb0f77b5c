test('registry_checks_test', executable('checks_test', 'checks_test.c', 'checks_fixture.c',
    dependencies: [registry_dep, handle_fixture_dep]), suite: 'unit')
