page_library = static_library('page', files(
    'health.c',
    'metrics.c',
    'names.c',
    'picture.c',
    'process.c',
    'rack_loss.c',
    'rates.c',
    'remote.c',
    'routes.c',
    'series.c',
    'status_page.c',
    'token_change.c',
),
    include_directories: root_include, dependencies: [client_dep, http_dep, threads])
page_dep = declare_dependency(link_with: page_library, include_directories: root_include,
    dependencies: [client_dep, http_dep, threads])
