config_library = build_target('config', files(
    'config.c',
    'config_check.c',
    'config_compare.c',
    'config_foreign.c',
    'config_group.c',
    'config_human.c',
    'config_listener.c',
    'config_mistakes.c',
    'config_properties.c',
    'config_rows.c',
    'config_set.c',
), dependencies: base_dep, target_type: room_type)
config_dep = declare_dependency(link_with: config_library, dependencies: base_dep)
