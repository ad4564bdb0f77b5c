registry_sources = files(
    'checks/checks.c',
    'checks/scan.c',
    'edits.c',
    'index.c',
    'judge.c',
    'parsed.c',
    'question.c',
    'refresh.c',
    'request.c',
    'rights.c',
    'schema_record.c',
    'schemas.c',
    'state.c',
    'writer.c',
)
registry_needs = [client_dep, schema_dep, jansson, openssl]
registry_library = static_library('registry', registry_sources, include_directories: root_include,
    dependencies: registry_needs)
registry_dep = declare_dependency(link_with: registry_library, include_directories: root_include,
    dependencies: registry_needs)
subdir('rest')
subdir('remote')
