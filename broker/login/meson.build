login_needs = [secure_dep, wire_dep, http_client_dep, json_dep, pcre2]
login_library = build_target('login', files(
    'command.c',
    'conversation.c',
    'jaas_login.c',
    'kerberos.c',
    'keys.c',
    'login.c',
    'oauthbearer.c',
    'properties.c',
    'sasl.c',
    'scram_client.c',
    'tls_client.c',
    'tls_engine.c',
    'token.c',
    'token_endpoint.c',
),
    include_directories: root_include, dependencies: login_needs, target_type: room_type)
login_dep = declare_dependency(link_with: login_library, include_directories: root_include, dependencies: login_needs)
