s3_sources = files(
    'directory.c',
    'directory_list.c',
    'open.c',
    'workers.c',
)
s3_needs = [catalog_dep, threads]
s3_library = static_library('s3', s3_sources, include_directories: root_include, dependencies: s3_needs)
s3_dep = declare_dependency(link_with: s3_library, include_directories: root_include, dependencies: s3_needs)
