transaction_fixture = static_library('transaction_fixture', 'transaction_fixture.c', include_directories: include_directories('..'),
    dependencies: [transaction_dep, log_fixture_dep])
transaction_fixture_dep = declare_dependency(link_with: transaction_fixture, include_directories: include_directories('..'),
    dependencies: [transaction_dep, log_fixture_dep])
foreach name : [
    'change_test',
    'coordinator_test',
    'expiry_test',
    'hold_test',
    'load_test',
    'machine_test',
    'merge_test',
    'set_test',
    'store_test',
]
    test('transaction_' + name, executable('transaction_' + name, name + '.c', dependencies: transaction_fixture_dep), suite: 'unit')
endforeach
