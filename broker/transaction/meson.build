transaction_sources = files(
    'change.c',
    'coordinator.c',
    'expiry.c',
    'fate.c',
    'hold.c',
    'load.c',
    'machine.c',
    'set.c',
    'store.c',
)
transaction_library = build_target('transaction', transaction_sources, dependencies: [base_dep, record_dep, wire_dep, log_dep, partition_dep],
    target_type: room_type)
transaction_dep = declare_dependency(link_with: transaction_library, dependencies: [base_dep, record_dep, wire_dep, log_dep, partition_dep])
