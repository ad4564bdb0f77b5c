# Programs that measure: limits (bare_*) and drivers (drive_*), run by run.py, never by `meson test`.
bench_measure = static_library('bench_measure', 'histogram.c', 'measure.c', include_directories: root_include)
bench_load_uses = [wire_dep, record_dep, openssl, threads]
bench_load = static_library('bench_load', 'load.c', 'request.c', 'stream.c', 'topic_reader.c',
    include_directories: root_include, dependencies: bench_load_uses)
bench_programs = [
    executable('bare_node', 'bare_node.c', 'bare_journal.c', link_with: bench_measure, dependencies: [record_dep, threads]),
    executable('bare_copy', 'bare_copy.c', link_with: bench_measure),
    executable('bare_sync', 'bare_sync.c', link_with: bench_measure),
    executable('bare_handshakes', 'bare_handshakes.c', link_with: bench_measure, dependencies: openssl),
    executable('bare_encrypt', 'bare_encrypt.c', link_with: bench_measure, dependencies: openssl),
    executable('drive_rules', 'drive_rules.c', link_with: bench_measure, dependencies: secure_dep),
    executable('drive_port', 'drive_port.c', link_with: [bench_load, bench_measure], dependencies: bench_load_uses),
    executable('drive_transactions', 'drive_transactions.c', link_with: [bench_load, bench_measure],
        dependencies: bench_load_uses),
    executable('drive_shares', 'drive_shares.c', link_with: [bench_load, bench_measure], dependencies: bench_load_uses),
    executable('drive_group', 'drive_group.c', link_with: [bench_load, bench_measure], dependencies: bench_load_uses),
    executable('drive_latency', 'drive_latency.c', link_with: [bench_load, bench_measure], dependencies: bench_load_uses),
    executable('drive_handshakes', 'drive_handshakes.c', link_with: [bench_load, bench_measure],
        dependencies: bench_load_uses),
    executable('drive_crowd', 'drive_crowd.c', link_with: [bench_load, bench_measure], dependencies: bench_load_uses),
    executable('drive_peer', 'drive_peer.c', link_with: bench_measure, dependencies: [peer_dep, net_dep, threads]),
    executable('drive_librdkafka', 'drive_librdkafka.c', link_with: bench_measure, dependencies: rdkafka),
    executable('drive_file', 'drive_file.c', link_with: bench_measure),
    executable('drive_writers', 'drive_writers.c', link_with: bench_measure, dependencies: threads),
    executable('drive_table', 'drive_table.c', dependencies: [fs_dep, table_dep]),
    executable('transactional_producer', '../cluster/transactional_producer.c', dependencies: rdkafka),
]
bench_fuse = dependency('fuse3', required: false, include_type: 'system')
if bench_fuse.found()
    bench_programs += executable('bare_mount', 'bare_mount.c', link_with: bench_measure,
        dependencies: [bench_fuse, threads])
    bench_programs += executable('emulate_disk', 'emulate_disk.c', link_with: bench_measure, dependencies: bench_fuse)
endif
bench_programs += shared_library('hold_watch', 'hold_watch.c', dependencies: [threads])
alias_target('bench', bench_programs)
