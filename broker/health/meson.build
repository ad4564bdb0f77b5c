health_library = build_target('health', files(
    'aftermath.c',
    'backup_state.c',
    'clocks.c',
    'damage_state.c',
    'hanging.c',
    'health.c',
    'lines.c',
    'login_state.c',
    'mirror_state.c',
    'producers.c',
    'rack_loss.c',
    'reference.c',
    'reference_reports.c',
    'sickness.c',
    'standing.c',
    'token_change.c',
), dependencies: handle_dep, target_type: room_type)
health_dep = declare_dependency(link_with: health_library, dependencies: handle_dep)
