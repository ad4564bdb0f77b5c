foreign_library = static_library('foreign', files(
    'admin.c',
    'cluster.c',
    'coordinators.c',
    'exchange.c',
    'fetch.c',
    'groups.c',
    'metadata.c',
    'nodes.c',
    'produce.c',
    'refresh.c',
    'settings.c',
    'text.c',
    'topics.c',
    'versions.c',
),
    include_directories: root_include, dependencies: client_dep)
foreign_dep = declare_dependency(link_with: foreign_library, include_directories: root_include,
    dependencies: client_dep)
