foreach name : ['properties_test', 'token_test']
    test('login_' + name, executable('login_' + name, name + '.c', dependencies: [login_dep, cmocka]), suite: 'unit')
endforeach
test('login_greeting_test', executable('login_greeting_test', 'login_test.c', dependencies: [login_dep, authority_dep]), suite: 'unit')
