secure_fixture = static_library('secure_fixture', ['scram_client.c', 'token_maker.c'], include_directories: include_directories('..'),
    dependencies: [secure_dep, openssl, cmocka])
secure_fixture_dep = declare_dependency(link_with: secure_fixture, include_directories: include_directories('..'),
    dependencies: [secure_dep, openssl, cmocka])
foreach name : ['acl_line_test', 'acl_test', 'authorizer_test', 'bearer_test', 'credential_test', 'jaas_test', 'jwks_test', 'jws_test', 'oauth_test', 'peer_handshake_test', 'peer_token_test', 'plain_test', 'scram_test']
    test(name, executable(name, name + '.c', dependencies: secure_fixture_dep), suite: 'unit')
endforeach
foreach name : ['address_range_test', 'groups_claim_test']
    test(name, executable(name, name + '.c', dependencies: [secure_dep, cmocka]), suite: 'unit')
endforeach
authority_library = static_library('authority', 'authority.c', include_directories: include_directories('..'),
    dependencies: [openssl, cmocka])
authority_dep = declare_dependency(link_with: authority_library, include_directories: include_directories('..'),
    dependencies: [openssl, cmocka])
foreach name : ['certificate_user_test', 'principal_rules_test', 'node_certificate_test', 'tls_pkcs12_test', 'tls_relay_test', 'tls_session_test', 'tls_settings_test']
    test(name, executable(name, name + '.c', dependencies: [secure_dep, authority_dep]), suite: 'unit')
endforeach
test('tls_jks_test', executable('tls_jks_test', 'tls_jks_test.c', dependencies: [secure_dep, cmocka],
    c_args: '-DJKS_FILE="@0@"'.format(meson.project_source_root() / 'tests/fuzz/corpus/tls_store/jks')), suite: 'unit')
