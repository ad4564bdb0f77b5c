web_needs = [handle_dep, http_dep, page_dep]
web_library = build_target('web', files('guards.c', 'logins.c', 'page.c', 'status.c', 'web.c'),
    include_directories: root_include, dependencies: web_needs, target_type: room_type)
web_dep = declare_dependency(link_with: web_library, include_directories: root_include, dependencies: web_needs)
