# `topicfs backup` talks to a cluster through these too.
admin_needs = [login_dep, transport_dep]
admin_library = build_target('admin', files('admin.c', 'coordinator.c', 'properties.c', 'tool.c'),
    include_directories: root_include, dependencies: admin_needs, target_type: room_type)
admin_dep = declare_dependency(link_with: admin_library, include_directories: root_include, dependencies: admin_needs)

# broker/daemon links the program, so that it lies beside the others.
tools_sources = files(
    'acls.c',
    'cluster.c',
    'configs.c',
    'console.c',
    'console_consumer.c',
    'console_producer.c',
    'formatter.c',
    'group_offsets.c',
    'groups.c',
    'main.c',
    'offset_plan.c',
    'topic_description.c',
    'topics.c',
    'transactions.c',
)
