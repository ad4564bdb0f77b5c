test('rest_body_test', executable('body_test', 'body_test.c', dependencies: [rest_dep, cmocka]), suite: 'unit')
test('rest_memory_test', executable('memory_test', 'memory_test.c', '../registry_fixture.c',
    link_args: ['-Wl,--wrap=http_server_open', '-Wl,--wrap=http_server_answer', '-Wl,--wrap=http_server_is_behind'],
    dependencies: [static_rooms_dep, rest_dep, handle_fixture_dep]), suite: 'unit')
