settings_needs = [net_dep, fs_dep, replication_dep]
settings_library = build_target('settings', files(
    'access_settings.c',
    'budgets.c',
    'cluster_settings.c',
    'data_mounts.c',
    'data_origin.c',
    'endpoint.c',
    'environment.c',
    'environment_defaults.c',
    'environment_security.c',
    'environment_steps.c',
    'listener_keys.c',
    'memory_gauge.c',
    'resources.c',
    'settings.c',
    'settings_checks.c',
    'settings_file.c',
    'settings_listeners.c',
    'settings_mistakes.c',
    'settings_quorum.c',
    'unknown_keys.c',
), dependencies: settings_needs, target_type: room_type)
settings_dep = declare_dependency(link_with: settings_library, dependencies: settings_needs)
