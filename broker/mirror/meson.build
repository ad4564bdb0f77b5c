mirror_sources = files(
    'definition.c',
    'mirrors.c',
    'source.c',
    'state/groups.c',
    'state/listing.c',
    'state/members.c',
    'state/offsets.c',
    'state/pass.c',
    'state/quotas.c',
    'state/rules.c',
    'state/run.c',
    'state/security.c',
    'state/settings.c',
    'state/store.c',
)
mirror_needs = [foreign_dep, registry_dep]
mirror_library = static_library('mirror', mirror_sources, include_directories: root_include,
    dependencies: mirror_needs)
mirror_dep = declare_dependency(link_with: mirror_library, include_directories: root_include,
    dependencies: mirror_needs)
