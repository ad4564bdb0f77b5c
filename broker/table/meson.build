table_sources = files(
    'fill.c',
    'fill_values.c',
    'from_avro.c',
    'from_json.c',
    'from_protobuf.c',
    'json_cells.c',
    'layout.c',
    'logical.c',
    'loose_json.c',
    'moment.c',
    'parquet/bounds.c',
    'parquet/cells.c',
    'parquet/encodings.c',
    'parquet/file.c',
    'parquet/metadata.c',
    'parquet/thrift.c',
    'proposal.c',
    'shape.c',
    'tally.c',
    'writer.c',
)
table_library = static_library('table', table_sources, dependencies: [schema_dep, zstd])
table_dep = declare_dependency(link_with: table_library, dependencies: [schema_dep, zstd])
