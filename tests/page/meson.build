foreach name : ['copies_test', 'history_test', 'names_test']
    test(name, executable(name, name + '.c', dependencies: [page_dep, handle_fixture_dep]), suite: 'unit')
endforeach
foreach name : ['metrics_test', 'picture_test', 'routes_test', 'sampler_test']
    test(name, executable(name, name + '.c', 'commit_fixture.c', dependencies: [page_dep, handle_fixture_dep]),
        suite: 'unit')
endforeach
