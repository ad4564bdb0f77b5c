catalog_fixture = static_library('catalog_fixture', 'catalog_fixture.c', dependencies: [catalog_dep, simulation_dep])
foreach name : [
    'bytes_test',
]
    test(name, executable(name, name + '.c', dependencies: [catalog_dep, cmocka]), suite: 'unit')
endforeach
foreach name : [
    'agreement_test',
    'apply_feature_test',
    'apply_node_test',
    'apply_partition_test',
    'apply_test',
    'apply_topic_test',
    'apply_trash_test',
    'catalog_test',
    'clones_test',
    'command_test',
    'election_test',
    'note_kinds_test',
    'notes_test',
    'restoring_test',
    'old_disk_test',
    'partition_changes_test',
    'placement_test',
    'lost_nodes_test',
    'racks_test',
    'roles_test',
    'repeated_test',
    'snapshot_test',
    'solitude_test',
    'survivors_test',
]
    test(name, executable(name, name + '.c', link_with: catalog_fixture, dependencies: [catalog_dep, simulation_dep]),
        suite: 'unit')
endforeach
test('election_model_test', executable('election_model_test', 'election_model_test.c', 'election_model.c',
    'election_checks.c', link_with: catalog_fixture, dependencies: [catalog_dep, simulation_dep]), suite: 'unit', timeout: 120)
