transport_library = build_target('transport', files(
    'client.c',
    'dial.c',
    'greeter.c',
    'link.c',
    'node.c',
    'peers.c',
    'stream.c',
    'throttle.c',
    'window.c',
),
    include_directories: root_include, dependencies: [wire_dep, secure_dep, uv, threads], target_type: room_type)
transport_dep = declare_dependency(link_with: transport_library, include_directories: root_include,
    dependencies: [wire_dep, secure_dep, uv, threads])
