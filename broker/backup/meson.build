backup_sources = files(
    'backup.c',
    'checkpoint.c',
    'checkpoint_extents.c',
    'generation.c',
    'listing.c',
    'manifest/format.c',
    'manifest/load.c',
    'manifest/store.c',
    'object.c',
    'uploader/cutting.c',
    'uploader/entries.c',
    'uploader/job.c',
    'uploader/needs.c',
    'restore/job.c',
    'survey.c',
    'tail.c',
    'verify.c',
)
backup_needs = [client_dep, zstd]
backup_library = static_library('backup', backup_sources, include_directories: root_include,
    dependencies: backup_needs)
backup_dep = declare_dependency(link_with: backup_library, include_directories: root_include,
    dependencies: backup_needs)
