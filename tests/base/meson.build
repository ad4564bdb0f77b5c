foreach name : [
    'account_test',
    'admission_test',
    'advice_test',
    'arena_test',
    'array_test',
    'assertion_test',
    'backoff_test',
    'buffer_test',
    'cluster_name_test',
    'crc32c_test',
    'disk_gate_test',
    'doubts_test',
    'error_test',
    'file_cache_test',
    'hash_test',
    'hex_test',
    'json_walk_test',
    'latency_test',
    'memory_test',
    'monitor_stack_test',
    'monitor_test',
    'monitor_time_test',
    'page_cache_test',
    'partition_map_test',
    'pattern_test',
    'polite_test',
    'procedure_test',
    'rate_limit_test',
    'reclaimer_test',
    'report_output_test',
    'report_test',
    'search_test',
    'series_test',
    'shortage_test',
    'storage_directory_test',
    'storage_test',
    'text_test',
    'timer_heap_test',
    'typed_text_test',
    'uuid_test',
    'base64_test',
    'varint_test',
]
    test(name, executable(name, name + '.c', dependencies: [simulation_dep, threads]), suite: 'unit')
endforeach
test('crash_report_test', executable('crash_report_test', 'crash_report_test.c', dependencies: [static_rooms_dep, base_dep, cmocka]), suite: 'unit', timeout: 120)
name_server_dep = declare_dependency(include_directories: include_directories('..'), sources: files('name_server.c'), link_args: '-Wl,--wrap=getaddrinfo,--wrap=resolver_ask',
    dependencies: [static_rooms_dep, base_dep, cmocka, threads])
test('host_names_test', executable('host_names_test', 'host_names_test.c', dependencies: name_server_dep), suite: 'unit')
test('thread_test', executable('thread_test', 'thread_test.c', dependencies: [static_rooms_dep, simulation_dep, threads],
    link_args: '-Wl,--wrap=pthread_create'), suite: 'unit')
test('storage_errors_test', executable('storage_errors_test', 'storage_errors_test.c', dependencies: [static_rooms_dep, base_dep, cmocka],
    link_args: '-Wl,--wrap=sync_file_range,--wrap=fdatasync'), suite: 'unit')
test('tree_move_test', executable('tree_move_test', 'tree_move_test.c', dependencies: [static_rooms_dep, simulation_dep, threads],
    link_args: '-Wl,--wrap=renameat,--wrap=mkdirat,--wrap=linkat,--wrap=unlinkat,--wrap=fsync'), suite: 'unit')

# base/banned.h keeps what it bans from compiling, and nothing else.
banned_arguments = ['-D_GNU_SOURCE', '-include', meson.project_source_root() / 'broker/base/banned.h']
foreach call : [
    'atof(a)',
    'atoi(a)',
    'atol(a)',
    'gets(a)',
    'gmtime(0)',
    'localtime(0)',
    'sprintf(a, "x")',
    'strcat(a, b)',
    'strcpy(a, b)',
    'strtok(a, b)',
]
    assert(not meson.get_compiler('c').compiles('void f(char *a, char *b) { (void)b; ' + call + '; }',
        args: banned_arguments, name: call + ' is banned'), call + ' compiles')
endforeach
assert(meson.get_compiler('c').compiles('int f(char *a) { return snprintf(a, 1, "x") + (int)strtol(a, 0, 10); }',
    args: banned_arguments, name: 'what is not banned compiles'), 'base/banned.h bans too much')
