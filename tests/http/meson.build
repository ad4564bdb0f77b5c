foreach name : ['connection_test', 'route_test', 'server_test', 'stream_test']
    test('http_' + name, executable(name, name + '.c', dependencies: [http_dep, cmocka]), suite: 'unit')
endforeach
