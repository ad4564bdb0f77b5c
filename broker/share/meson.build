share_sources = files(
    'acquire.c',
    'dead_letters.c',
    'leader.c',
    'letter_batch.c',
    'persist.c',
    'session.c',
    'share_partition.c',
    'state_batch.c',
    'state_coordinator.c',
    'state_prune.c',
    'state_ranges.c',
    'state_records.c',
    'state_request.c',
    'window.c',
    'window_acquire.c',
)
share_library = build_target('share', share_sources, dependencies: [base_dep, record_dep, wire_dep, log_dep, partition_dep, catalog_dep],
    target_type: room_type)
share_dep = declare_dependency(link_with: share_library, dependencies: [base_dep, record_dep, wire_dep, log_dep, partition_dep, catalog_dep])
