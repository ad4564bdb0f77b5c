aside_library = static_library('aside', files(
    'cursor.c',
    'entries.c',
    'fork.c',
    'head.c',
    'match.c',
    'plan.c',
    'put_back.c',
    'serve_entries.c',
    'service.c',
    'survey.c',
    'table.c',
),
    include_directories: root_include, dependencies: client_dep)
aside_dep = declare_dependency(link_with: aside_library, include_directories: root_include,
    dependencies: client_dep)
