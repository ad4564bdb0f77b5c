partition_fixture = static_library('partition_fixture', 'pair_fixture.c', 'partition_fixture.c',
    dependencies: [partition_dep, simulation_dep])
foreach name : ['disk_budget_test', 'gain_test', 'repair_step_test', 'sync_choice_test', 'sync_test']
    test(name, executable(name, name + '.c', dependencies: [partition_dep, log_fixture_dep]), suite: 'unit',
        timeout: 120)
endforeach
foreach name : ['comparison_test', 'replica_test', 'rewinds_test', 'role_test', 'truncation_test']
    test(name, executable(name, name + '.c', link_with: partition_fixture,
        dependencies: [catalog_dep, partition_dep, simulation_dep]), suite: 'unit')
endforeach
test('partition_renewal_test', executable('partition_renewal_test', 'renewal_test.c', link_with: partition_fixture,
    dependencies: [partition_dep, simulation_dep]), suite: 'unit')
foreach name : ['flush_test', 'journal_test', 'journal_care_test', 'journal_ring_test', 'preallocation_test', 'resume_test', 'turns_test']
    test('partition_' + name, executable('partition_' + name, name + '.c', 'journal_load.c', link_with: partition_fixture,
        dependencies: [partition_dep, simulation_dep]), suite: 'unit')
endforeach
foreach name : [
    'append_test',
    'back_pressure_test',
    'cleaner_test',
    'commit_test',
    'conditions_test',
    'directory_writer_test',
    'followers_test',
    'handover_test',
    'inquest_test',
    'isr_test',
    'loan_test',
    'marker_test',
    'obstacle_test',
    'opening_test',
    'pacer_test',
    'partition_test',
    'recovery_test',
    'refusals_test',
    'retention_test',
    'scrub_test',
    'table_test',
    'upkeep_test',
    'walk_test',
    'queue_test',
]
    test('partition_' + name, executable('partition_' + name, name + '.c', link_with: partition_fixture,
        dependencies: [partition_dep, simulation_dep]), suite: 'unit')
endforeach
