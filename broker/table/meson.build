table_sources = files(
    'fill.c',
    'from_avro.c',
    'from_json.c',
    'from_protobuf.c',
    'layout.c',
    'parquet/bounds.c',
    'parquet/cells.c',
    'parquet/encodings.c',
    'parquet/file.c',
    'parquet/metadata.c',
    'parquet/thrift.c',
    'shape.c',
    'writer.c',
)
table_library = static_library('table', table_sources, dependencies: [schema_dep, zstd])
table_dep = declare_dependency(link_with: table_library, dependencies: [schema_dep, zstd])
