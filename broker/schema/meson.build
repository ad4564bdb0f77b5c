schema_sources = files(
    'avro/avro_decode.c',
    'avro/avro_encode.c',
    'avro/avro_logical.c',
    'avro/avro_match.c',
    'avro/avro_parse.c',
    'avro/avro_print.c',
    'avro/avro_schema.c',
    'envelope.c',
    'json/compact.c',
    'json/compare.c',
    'json/compile.c',
    'json/json_schema.c',
    'json/keywords.c',
    'json/uri.c',
    'json/validate.c',
    'json_print.c',
    'path.c',
    'schema.c',
)
schema_needs = [base_dep, record_dep, meson.get_compiler('c').find_library('m')]
schema_library = static_library('schema', schema_sources, dependencies: schema_needs)
schema_dep = declare_dependency(link_with: schema_library, dependencies: schema_needs)
