config_library = static_library('config', files(
    'config.c',
    'config_check.c',
    'config_foreign.c',
    'config_group.c',
    'config_human.c',
    'config_listener.c',
    'config_properties.c',
    'config_rows.c',
    'config_set.c',
), dependencies: base_dep)
config_dep = declare_dependency(link_with: config_library, dependencies: base_dep)
