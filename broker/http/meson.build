http_libraries = [base_dep, libevent, dependency('libevent_openssl', include_type: 'system'), openssl, threads, zlib]
http_library = build_target('http', files('connection.c', 'counts.c', 'digest.c', 'head.c', 'local_user.c', 'reader.c', 'receive.c',
        'respond.c', 'room.c', 'route.c', 'server.c', 'stream.c', 'worker.c'),
    include_directories: root_include, dependencies: http_libraries, target_type: room_type)
http_dep = declare_dependency(link_with: http_library, include_directories: root_include,
    dependencies: http_libraries)

http_client_needs = [base_dep, threads]
# Only their headers: libraries.c loads them.
foreach name : ['libcurl', 'expat']
    http_client_needs += dependency(name, include_type: 'system').partial_dependency(compile_args: true, includes: true)
endforeach
http_client_library = build_target('http_client', files('client/address.c', 'client/exchange.c', 'client/libraries.c', 'client/pins.c',
        'client/shunned.c'),
    dependencies: http_client_needs, target_type: room_type)
http_client_dep = declare_dependency(link_with: http_client_library, dependencies: http_client_needs)
