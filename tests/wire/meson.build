wire_samples = custom_target('sample_messages',
    input: wire_schemas, output: 'sample_messages.c',
    depend_files: [wire_generator, files('generate_sample.py')],
    command: [python, '-B', files('generate_sample.py'), '@OUTPUT@', '@INPUT@'])
# Optimising this file would take seconds.
wire_samples_library = static_library('wire_samples', wire_samples, dependencies: [wire_dep],
    c_args: ['-O0', '-U_FORTIFY_SOURCE'], include_directories: include_directories('.'))
wire_samples_dep = declare_dependency(link_with: wire_samples_library,
    include_directories: include_directories('.'), dependencies: [wire_dep])
message_echo = executable('message_echo', 'message_echo.c', dependencies: [wire_samples_dep])

test('schema_test', python, args: ['-B', files('schema_test.py')], suite: 'unit')
# facts_test.py and bytes_test.py need Kafka's jars: tests/kafka/wire.sh runs them.
test('message_test', executable('message_test', 'message_test.c',
    dependencies: [wire_samples_dep, cmocka]), suite: 'unit', timeout: 120)
foreach name : ['api_test', 'frame_test', 'reader_test', 'writer_test']
    test(name, executable(name, name + '.c', dependencies: [wire_dep, cmocka]), suite: 'unit')
endforeach
test('call_test', executable('call_test', 'call_test.c', dependencies: [wire_dep, simulation_dep, cmocka]),
    suite: 'unit')
