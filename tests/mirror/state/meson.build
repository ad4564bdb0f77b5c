# The node's fixture is compiled again, because broker/foreign has an exchange_answer too.
test('mirror_pass_test', executable('pass_test', 'pass_test.c', '../../handle/broker_fixture.c',
    c_args: '-Dexchange_answer=fixture_exchange_answer', link_with: foreign_fixture,
    dependencies: [mirror_dep, simulation_dep]), suite: 'unit')
