foreach name : [
    'bucket_test',
    'texts_test',
]
    test('s3_' + name, executable(name, name + '.c', dependencies: [s3_dep, cmocka]), suite: 'unit')
endforeach
