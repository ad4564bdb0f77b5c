http_libraries = [base_dep, libevent, dependency('libevent_openssl', include_type: 'system'), openssl, threads]
http_library = static_library('http', files('connection.c', 'route.c', 'server.c', 'worker.c'),
    include_directories: root_include, dependencies: http_libraries)
http_dep = declare_dependency(link_with: http_library, include_directories: root_include,
    dependencies: http_libraries)
