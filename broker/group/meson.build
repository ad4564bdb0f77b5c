group_sources = files(
    'consumer/balance.c',
    'consumer/range.c',
    'consumer/uniform.c',
    'coordinator.c',
    'epochs/units.c',
    'expiry.c',
    'leaving.c',
    'load.c',
    'member.c',
    'membership.c',
    'offset_table.c',
    'offsets.c',
    'rebalance.c',
    'store.c',
)
group_library = static_library('group', group_sources, dependencies: [base_dep, record_dep, wire_dep, log_dep, partition_dep])
group_dep = declare_dependency(link_with: group_library, dependencies: [base_dep, record_dep, wire_dep, log_dep, partition_dep])
