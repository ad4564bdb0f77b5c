core_library = build_target('core', files('core.c', 'core_access.c', 'core_agreement.c', 'core_conflict.c', 'core_disk.c', 'core_leftovers.c', 'core_reading.c', 'core_start.c',
    'core_links.c', 'core_verdict.c', 'cpu_gauge.c', 'diagnosis.c', 'disk_probe.c',
    'migrations/earlier_takeover.c',
    'quorum_description.c', 'takeover/defaults.c', 'takeover/kraft_image.c', 'takeover/kraft_log.c', 'takeover/plan.c', 'takeover/rights.c',
    'takeover/run.c', 'takeover/settings.c', 'takeover/topics.c'), include_directories: root_include,
    dependencies: [aside_dep, backup_dep, client_dep, mirror_dep, registry_dep, replication_dep, engine_dep],
    target_type: room_type)
core_dep = declare_dependency(link_with: core_library, include_directories: root_include,
    dependencies: [aside_dep, backup_dep, client_dep, mirror_dep, registry_dep, replication_dep, engine_dep])
daemon_sources = files(
    'admitted.c',
    'background.c',
    'call_filter.c',
    'certificates.c',
    'client_link.c',
    'confinement.c',
    'control.c',
    'crash_file.c',
    'data.c',
    'data_move.c',
    'data_survey.c',
    'dead_rules.c',
    'http_port.c',
    'keytabs.c',
    'login_port.c',
    'mirror_files.c',
    'mount_point.c',
    'naming_digests.c',
    'node.c',
    'node_access.c',
    'node_alone.c',
    'node_applied.c',
    'node_clone.c',
    'node_cluster.c',
    'node_formation.c',
    'node_gates.c',
    'node_haste.c',
    'node_minority.c',
    'node_mount.c',
    'node_readiness.c',
    'node_removal.c',
    'node_start.c',
    'node_stop.c',
    'notify.c',
    'probes.c',
    'process.c',
    'registry_port.c',
    'remote_logins.c',
    'reserve.c',
    'service_status.c',
    'shadowed_passwords.c',
    'sole_broker.c',
    'key_fetch.c',
    'thread_shares.c',
    'token_keys.c',
    'tokenless.c',
    'unused_data.c',
    'unused_keys.c',
    'web_port.c',
    'zookeeper.c',
)
daemon_library = build_target('daemon', daemon_sources,
    include_directories: root_include, dependencies: [core_dep, replication_dep, net_dep, handle_dep, page_dep, rest_dep, fs_dep, s3_dep, login_dep, remote_registry_dep, settings_dep, seccomp, uv, threads],
    target_type: room_type)
daemon_dep = declare_dependency(link_with: daemon_library, include_directories: root_include,
    dependencies: [core_dep, replication_dep, net_dep, handle_dep, page_dep, rest_dep, fs_dep, s3_dep, login_dep, remote_registry_dep, settings_dep, seccomp, uv, threads])
commands_needs = [daemon_dep, admin_dep, foreign_dep, login_dep, peer_dep, pipe_dep, recovery_dep, remote_registry_dep]
commands_library = build_target('commands', commands_sources, dependencies: commands_needs, target_type: room_type)
commands_dep = declare_dependency(link_with: commands_library, dependencies: commands_needs)

# As a program's first dependency, this links the rooms statically in every build. Tests copy topicfs to other places,
# and the linker's --wrap does not reach into a shared library. Each room must stand behind those that it uses.
static_rooms = []
foreach room : room_type == 'static_library' ? [] : [
    'base', 'record', 'json', 'schema', 'notation', 'table', 'wire', 'log', 'partition', 'config', 'catalog', 'group', 'transaction',
    'share', 'secure', 'handle', 'client', 'foreign', 'backup', 'http', 'http_client', 'health', 'page', 'web', 's3',
    'login', 'net', 'transport', 'registry', 'rest', 'remote_registry', 'mirror', 'aside', 'admin', 'engine',
    'replication', 'recovery', 'peer', 'raft_transport', 'fs', 'pipe', 'settings', 'core', 'daemon', 'commands',
]
    static_rooms += get_variable(room + '_library').get_static_lib()
endforeach
static_rooms_dep = declare_dependency(link_with: static_rooms)

# A crash report names the build id, which not every compiler asks for by itself.
program_link_args = ['-Wl,-z,relro', '-Wl,-z,now', '-Wl,--gc-sections', '-Wl,--build-id']
# Packed relocations save 250 KB. They need glibc 2.36, which refuses those that an older mold has written.
c_compiler = meson.get_compiler('c')
if c_compiler.get_linker_id() == 'ld.bfd' and c_compiler.has_header_symbol('elf.h', 'DT_RELR')
    program_link_args += c_compiler.get_supported_link_arguments('-Wl,-z,pack-relative-relocs')
endif

# The libraries in C++ are linked in, because shared ones cost an idle node more memory, and the image 2.5 MB.
# Tests use the shared ones, which link faster. The compiler's C++ runtime may be newer than Debian's. So it is hidden
# from a module of the host that loads that one.
static_cxx_dep = declare_dependency(link_args: '-Wl,--exclude-libs,libstdc++.a', dependencies: [
    c_compiler.find_library('protobuf', static: true),
    c_compiler.find_library('snappy', static: true),
    c_compiler.find_library('stdc++', static: true),
])

if is_variable('engine_dep')
    topicfs = executable('topicfs', '../commands/main.c', install: true, pie: true,
        link_args: program_link_args,
        dependencies: [static_rooms_dep, static_cxx_dep, commands_dep, daemon_dep, engine_dep, recovery_dep, raft_transport_dep, peer_dep])
endif

# Only this name is installed. The names of Kafka's commands are links that the container's image adds.
executable('topicfs-tools', tools_sources, install: true, pie: true, link_args: program_link_args,
    dependencies: [static_rooms_dep, admin_dep, rdkafka])

# Only for the archive (examples/container/pack.sh). Static, because the host's C library may be too old.
executable('launcher', '../commands/launcher.c', build_by_default: false, link_args: '-static')
