install_data('topicfs-iceberg', install_dir: get_option('bindir'), install_mode: 'rwxr-xr-x')
# The command looks for its modules at this path.
install_data('iceberg_append.py', 'iceberg_catalog.py', 'iceberg_columns.py', 'iceberg_main.py', 'iceberg_messages.py',
    'iceberg_progress.py', 'iceberg_resume.py', 'iceberg_topic.py', 'requirements.txt',
    'iceberg_arrays.py', 'iceberg_earlier.py', 'iceberg_layout.py', 'iceberg_policy.py', 'iceberg_rewrite.py', 'iceberg_rows.py',
    'iceberg_short.py', 'iceberg_spelling.py', 'iceberg_values.py',
    'iceberg_current.py', 'iceberg_debezium.py', 'iceberg_expiry.py', 'iceberg_identity.py', 'iceberg_repeats.py',
    'iceberg_tombstones.py', 'iceberg_forms.py', 'iceberg_nulls.py',
    install_dir: get_option('bindir') / '../share/topicfs/iceberg')
