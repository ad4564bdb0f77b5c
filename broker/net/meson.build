net_library = static_library('net', files(
    'accept.c',
    'address.c',
    'budget.c',
    'connection.c',
    'exchange.c',
    'frames.c',
    'listener.c',
    'loop.c',
    'mute.c',
    'neighbour.c',
    'order.c',
    'outbox.c',
    'peers.c',
    'stream.c',
),
    include_directories: root_include, dependencies: [base_dep, wire_dep, secure_dep, handle_dep, uv, threads])
net_dep = declare_dependency(link_with: net_library, include_directories: root_include,
    dependencies: [base_dep, wire_dep, secure_dep, handle_dep, uv, threads])
