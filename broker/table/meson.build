table_dep = declare_dependency(dependencies: [schema_dep, zstd])
