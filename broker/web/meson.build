web_page = custom_target('web_page', output: 'page_files.c',
    input: ['page/index.html', 'page/style.css', 'page/files.js', 'page/groups.js', 'page/json.js', 'page/keys.js',
        'page/main.js', 'page/record.js', 'page/records.js', 'page/schemas.js', 'page/topics.js', 'page/view.js',
        'page/write.js'],
    command: [python, '-B', files('embed.py'), '@OUTPUT@', '@INPUT@'])
web_needs = [handle_dep, http_dep]
web_library = static_library('web', files('guards.c', 'logins.c', 'page.c', 'web.c'), web_page,
    include_directories: root_include, dependencies: web_needs)
web_dep = declare_dependency(link_with: web_library, include_directories: root_include, dependencies: web_needs)
