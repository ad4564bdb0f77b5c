client_library = static_library('client', files(
    'assignor.c',
    'audit_log.c',
    'consumer.c',
    'gather.c',
    'group_list.c',
    'group_moves.c',
    'groups.c',
    'member.c',
    'own_replica.c',
    'produce.c',
    'request.c',
    'stats.c',
    'target.c',
    'transaction.c',
),
    include_directories: root_include, dependencies: handle_dep)
client_dep = declare_dependency(link_with: client_library, include_directories: root_include,
    dependencies: handle_dep)
