test('rest_body_test', executable('body_test', 'body_test.c', dependencies: [rest_dep, cmocka]), suite: 'unit')
