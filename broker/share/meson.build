share_sources = files(
    'state_ranges.c',
)
share_library = static_library('share', share_sources, dependencies: [base_dep, record_dep, wire_dep, log_dep, partition_dep, catalog_dep])
share_dep = declare_dependency(link_with: share_library, dependencies: [base_dep, record_dep, wire_dep, log_dep, partition_dep, catalog_dep])
