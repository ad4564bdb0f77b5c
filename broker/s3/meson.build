s3_sources = files(
    'credentials.c',
    'credentials_file.c',
    'directory.c',
    'directory_list.c',
    'exchange.c',
    'libraries.c',
    'listing.c',
    'open.c',
    'refusal.c',
    'role.c',
    'server.c',
    'settings.c',
    'shunned.c',
    'signature.c',
    'workers.c',
    'xml.c',
)
s3_needs = [catalog_dep, jansson, openssl, threads]
# Only their headers: libraries.c loads them.
foreach name : ['libcurl', 'expat']
    s3_needs += dependency(name, include_type: 'system').partial_dependency(compile_args: true, includes: true)
endforeach
s3_library = static_library('s3', s3_sources, include_directories: root_include, dependencies: s3_needs)
s3_dep = declare_dependency(link_with: s3_library, include_directories: root_include, dependencies: s3_needs)
