test('mirror_evidence_test', executable('evidence_test', 'evidence_test.c',
    dependencies: [mirror_dep, simulation_dep]), suite: 'unit')
