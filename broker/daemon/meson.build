core_library = static_library('core', files('adoption.c', 'core.c', 'core_conflict.c', 'core_disk.c', 'core_reading.c', 'core_start.c',
    'quorum_description.c'), include_directories: root_include,
    dependencies: [backup_dep, client_dep, registry_dep, replication_dep, engine_dep])
core_dep = declare_dependency(link_with: core_library, include_directories: root_include,
    dependencies: [backup_dep, client_dep, registry_dep, replication_dep, engine_dep])
daemon_sources = files(
    'access_settings.c',
    'archive.c',
    'background.c',
    'backup/cluster.c',
    'backup/command.c',
    'backup/files.c',
    'backup/copy.c',
    'backup/forget.c',
    'backup/list.c',
    'backup/offline.c',
    'backup/progress.c',
    'backup/verify.c',
    'budgets.c',
    'call_filter.c',
    'certificates.c',
    'cluster_settings.c',
    'confinement.c',
    'control.c',
    'data.c',
    'dead_rules.c',
    'data_origin.c',
    'diagnose.c',
    'endpoint.c',
    'environment.c',
    'environment_security.c',
    'environment_steps.c',
    'http_port.c',
    'mount_point.c',
    'node.c',
    'node_cluster.c',
    'node_formation.c',
    'node_minority.c',
    'node_mount.c',
    'node_readiness.c',
    'node_start.c',
    'node_stop.c',
    'notify.c',
    'options.c',
    'probes.c',
    'process.c',
    'reaper.c',
    'recover_backup.c',
    'recover_command.c',
    'registry_port.c',
    'reserve.c',
    'resources.c',
    'service_status.c',
    'settings.c',
    'settings_checks.c',
    'settings_file.c',
    'settings_listeners.c',
    'settings_quorum.c',
    'token_keys.c',
)
daemon_library = static_library('daemon', daemon_sources,
    include_directories: root_include, dependencies: [core_dep, replication_dep, net_dep, handle_dep, page_dep, rest_dep, fs_dep, s3_dep, admin_dep, seccomp, uv, threads])
daemon_dep = declare_dependency(link_with: daemon_library, include_directories: root_include,
    dependencies: [core_dep, replication_dep, net_dep, handle_dep, page_dep, rest_dep, fs_dep, s3_dep, admin_dep, seccomp, uv, threads])
# `topicfs mount`: any Kafka cluster, without a node.
remote_library = static_library('remote', files('remote/brokers.c', 'remote/command.c', 'remote/life.c', 'remote/properties.c', 'remote/run.c'),
    include_directories: root_include, dependencies: [daemon_dep, foreign_dep, login_dep, peer_dep, remote_registry_dep])
remote_dep = declare_dependency(link_with: remote_library, dependencies: [daemon_dep, foreign_dep, login_dep, peer_dep, remote_registry_dep])
if is_variable('engine_dep')
    topicfs = executable('topicfs', 'main.c', install: true, pie: true,
        link_args: ['-Wl,-z,relro', '-Wl,-z,now'],
        dependencies: [protobuf_static, remote_dep, daemon_dep, engine_dep, recovery_dep, transport_dep, peer_dep])
endif

executable('topicfs-mount', 'remote/main.c', include_directories: root_include, install: true, pie: true,
    link_args: ['-Wl,-z,relro', '-Wl,-z,now'])

# Only this name is installed. The names of Kafka's commands are links that the container's image adds.
executable('topicfs-tools', tools_sources, install: true, pie: true, link_args: ['-Wl,-z,relro', '-Wl,-z,now'],
    dependencies: [admin_dep, rdkafka])

# Only for the archive (examples/container/pack.sh). Static, because the host's C library may be too old.
executable('launcher', 'launcher.c', build_by_default: false, link_args: '-static')
