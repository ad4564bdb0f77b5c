http_library = static_library('http', files('route.c', 'server.c', 'worker.c'),
    include_directories: root_include, dependencies: [base_dep, libevent, threads])
http_dep = declare_dependency(link_with: http_library, include_directories: root_include,
    dependencies: [base_dep, libevent, threads])
