record_samples = static_library('record_samples', 'samples.c', dependencies: [record_dep])
foreach name : [
    'batch_test',
    'build_test',
    'codec_test',
    'filter_test',
    'foreign_test',
    'hostile_test',
    'old_messages_test',
    'partitioner_test',
    'record_test',
    'validate_test',
    'walk_test',
]
    test(name, executable(name, name + '.c', link_with: record_samples, dependencies: [record_dep, cmocka]),
        suite: 'unit', timeout: 240)
endforeach
