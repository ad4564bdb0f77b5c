test('mirror_pass_test', executable('pass_test', 'pass_test.c', 'pass_rig.c',
    '../../handle/broker_fixture.c',
    link_with: foreign_fixture,
    dependencies: [mirror_dep, simulation_dep]), suite: 'unit')
