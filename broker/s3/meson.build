s3_sources = files(
    'credentials.c',
    'credentials_file.c',
    'directory.c',
    'directory_list.c',
    'listing.c',
    'open.c',
    'refusal.c',
    'role.c',
    'server.c',
    'settings.c',
    'signature.c',
    'workers.c',
    'xml.c',
)
s3_needs = [catalog_dep, http_client_dep, json_dep, openssl, threads]
s3_library = build_target('s3', s3_sources, include_directories: root_include, dependencies: s3_needs, target_type: room_type)
s3_dep = declare_dependency(link_with: s3_library, include_directories: root_include, dependencies: s3_needs)
