client_library = static_library('client', files(
    'audit_log.c',
    'gather.c',
    'group_list.c',
    'group_moves.c',
    'groups.c',
    'produce.c',
    'request.c',
    'stats.c',
    'target.c',
    'transaction.c',
),
    include_directories: root_include, dependencies: handle_dep)
client_dep = declare_dependency(link_with: client_library, include_directories: root_include,
    dependencies: handle_dep)
