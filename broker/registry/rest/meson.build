rest_library = build_target('rest',
    files('changes.c', 'ids.c', 'print.c', 'reads.c', 'rest.c', 'routes.c'),
    include_directories: root_include, dependencies: [registry_dep, web_dep], target_type: room_type)
rest_dep = declare_dependency(link_with: rest_library, dependencies: [registry_dep, web_dep])
