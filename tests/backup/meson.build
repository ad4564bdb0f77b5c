# One line a test program. Each has the simulated bucket, and a whole node if it wants one (fixture.h).
backup_fixture = static_library('backup_fixture', 'fixture.c', 'fixture_clients.c', dependencies: [node_dep, handle_fixture_dep])
backup_fixture_dep = declare_dependency(link_with: backup_fixture, dependencies: [node_dep, handle_fixture_dep])
foreach name : [
    'collector_test',
    'compacted_tiers_test',
    'checkpoint_test',
    'erasure_test',
    'fixture_test',
    'manifest_test',
    'object_test',
    'room_test',
    'rounds_test',
    'tails_test',
    'thinning_test',
    'tiers_test',
    'uploader_test',
    'survey_test',
    'verify_test',
]
    test(name, executable(name, name + '.c', dependencies: backup_fixture_dep), suite: 'unit')
endforeach
foreach name : ['restore_test', 'restore_groups_test', 'restore_removed_test', 'copies_test', 'losses_test', 'mending_test']
    test(name, executable(name, name + '.c', 'restore_scene.c', dependencies: backup_fixture_dep,
        link_args: '-Wl,--wrap=engine_io_turn'), suite: 'unit', timeout: 120)
endforeach
foreach name : ['filler_test', 'refill_test', 'restore_doubts_test']
    test(name, executable(name, name + '.c', 'old_disks.c', 'restore_scene.c', dependencies: [backup_fixture_dep, page_dep],
        link_args: '-Wl,--wrap=engine_io_turn'), suite: 'unit')
endforeach
foreach name : ['clock_jump_test', 'malformed_notes_test', 'outage_test']
    test(name, executable(name, name + '.c', dependencies: [backup_fixture_dep, page_dep]), suite: 'unit')
endforeach
test('round_restore_test', executable('round_restore_test', 'round_restore_test.c', dependencies: backup_fixture_dep), suite: 'unit')
