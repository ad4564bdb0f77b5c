remote_registry_needs = [registry_dep, http_client_dep, secure_dep]
remote_registry_library = build_target('remote_registry',
    files('access.c', 'answer.c', 'changes.c', 'closure.c', 'export.c', 'loads.c', 'questions.c', 'remote.c', 'talk.c'),
    include_directories: root_include, dependencies: remote_registry_needs, target_type: room_type)
remote_registry_dep = declare_dependency(link_with: remote_registry_library, dependencies: remote_registry_needs)
