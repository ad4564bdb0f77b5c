mirror_sources = files(
    'definition.c',
    'mirrors.c',
    'source.c',
)
mirror_needs = [foreign_dep, registry_dep]
mirror_library = static_library('mirror', mirror_sources, include_directories: root_include,
    dependencies: mirror_needs)
mirror_dep = declare_dependency(link_with: mirror_library, include_directories: root_include,
    dependencies: mirror_needs)
