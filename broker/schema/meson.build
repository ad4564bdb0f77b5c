# Modules that only read JSON link this part, which needs no Protobuf.
json_library = build_target('json', files('json_scan.c', 'jvalue.c', 'path.c'), dependencies: base_dep, target_type: room_type)
json_dep = declare_dependency(link_with: json_library, dependencies: base_dep)

schema_sources = files(
    'avro/avro_decode.c',
    'avro/avro_encode.c',
    'avro/avro_logical.c',
    'avro/avro_match.c',
    'avro/avro_parse.c',
    'avro/avro_print.c',
    'avro/avro_schema.c',
    'envelope.c',
    'json/compare.c',
    'json/compare_keywords.c',
    'json/compile.c',
    'json/json_schema.c',
    'json/keywords.c',
    'json/patterns.c',
    'json/uri.c',
    'json/validate.c',
    'json_print.c',
    'jvalue_print.c',
    'number.c',
    'protobuf/builtins.c',
    'protobuf/numbering.c',
    'protobuf/protobuf_decode.c',
    'protobuf/protobuf_encode.c',
    'protobuf/protobuf_match.c',
    'protobuf/protobuf_scan.c',
    'protobuf/protobuf_schema.c',
    'protobuf/protobuf_strings.c',
    'schema.c',
)

# The C compiler's driver compiles the one C++ file. As a second language of the project, C++ would link nearly
# every program, and CXX would have to agree with CC in each sanitizer and cross build.
compiler = meson.get_compiler('c')
protobuf = dependency('protobuf', version: ['>=3.21', '<3.22'])
shim_args = ['-x', 'c++', '-std=gnu++2b', '-fPIC', '-fstack-protector-strong', '-Wall', '-Wextra',
    '-I', meson.project_source_root() / 'broker']
shim_args += get_option('optimization') in ['0', 'plain'] ? [] : ['-O1']
shim_args += get_option('werror') ? ['-Werror'] : []
shim_args += get_option('debug') ? ['-g1'] : []
shim_args += get_option('b_sanitize').contains('address') ? ['-fsanitize=address'] : []
shim_args += get_option('b_sanitize').contains('thread') ? ['-DSHIM_ONE_AT_A_TIME'] : []
foreach argument : get_option('c_args')
    shim_args += argument.startswith('-W') or argument.startswith('-std=') ? [] : [argument]
endforeach
protobuf_shim = custom_target('protobuf_shim', input: 'protobuf/shim.cc', output: 'shim.o', depfile: 'shim.d',
    command: [compiler.cmd_array(), shim_args, '-MD', '-MF', '@DEPFILE@', '-c', '@INPUT@', '-o', '@OUTPUT@'])

schema_needs = [base_dep, json_dep, record_dep, compiler.find_library('m'), protobuf, compiler.find_library('stdc++')]
schema_library = build_target('schema', schema_sources, protobuf_shim, dependencies: schema_needs, target_type: room_type)
schema_dep = declare_dependency(link_with: schema_library, dependencies: schema_needs)
