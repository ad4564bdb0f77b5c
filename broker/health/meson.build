health_library = static_library('health', files(
    'backup_state.c',
    'hanging.c',
    'health.c',
    'mirror_state.c',
    'rack_loss.c',
    'reference.c',
    'token_change.c',
), dependencies: handle_dep)
health_dep = declare_dependency(link_with: health_library, dependencies: handle_dep)
