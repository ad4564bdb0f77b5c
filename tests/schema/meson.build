schema_fixture = static_library('schema_fixture', 'schema_fixture.c', include_directories: include_directories('..'),
    dependencies: [schema_dep, cmocka])
schema_fixture_dep = declare_dependency(link_with: schema_fixture, include_directories: include_directories('..'),
    dependencies: [schema_dep, cmocka])
foreach name : [
    'avro_codec_test',
    'avro_match_test',
    'avro_parse_test',
    'avro_print_test',
    'avro_values_test',
    'json_print_test',
    'json_schema_test',
    'jvalue_test',
    'protobuf_forms_test',
    'protobuf_test',
]
    test(name, executable(name, name + '.c', dependencies: schema_fixture_dep), suite: 'unit')
endforeach
protobuf_driver = executable('protobuf_driver', 'protobuf_driver.c', dependencies: schema_dep)
# Debian's own Python has python3-protobuf.
test('protobuf_library', find_program('protobuf_library.py'), args: protobuf_driver, suite: 'unit', timeout: 120)
test('json_document_test', executable('json_document_test', 'json_document_test.c', dependencies: [json_dep, simulation_dep]), suite: 'unit')
