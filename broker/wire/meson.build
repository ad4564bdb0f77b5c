# One generated header and source per schema file: wire/api_NAME.h for an api, wire/NAME.h otherwise.
wire_generator = files('generate.py', 'schema.py')
wire_apis = [
    'add_offsets_to_txn',
    'add_partitions_to_txn',
    'add_raft_voter',
    'alter_client_quotas',
    'alter_configs',
    'alter_partition_reassignments',
    'alter_replica_log_dirs',
    'alter_share_group_offsets',
    'alter_user_scram_credentials',
    'api_versions',
    'backup',
    'backup_round',
    'cluster_query',
    'consumer_group_describe',
    'consumer_group_heartbeat',
    'create_acls',
    'create_delegation_token',
    'create_partitions',
    'create_topics',
    'delete_acls',
    'delete_groups',
    'delete_records',
    'delete_share_group_offsets',
    'delete_share_group_state',
    'delete_topics',
    'describe_acls',
    'describe_client_quotas',
    'describe_cluster',
    'describe_configs',
    'describe_delegation_token',
    'describe_groups',
    'describe_log_dirs',
    'describe_producers',
    'describe_quorum',
    'describe_share_group_offsets',
    'describe_topic_partitions',
    'describe_transactions',
    'describe_user_scram_credentials',
    'elect_leaders',
    'end_txn',
    'expire_delegation_token',
    'fetch',
    'files',
    'find_coordinator',
    'group_takeover',
    'hand_over',
    'heartbeat',
    'incremental_alter_configs',
    'init_producer_id',
    'initialize_share_group_state',
    'join_group',
    'leave_group',
    'list_config_resources',
    'list_groups',
    'list_offsets',
    'list_partition_reassignments',
    'list_transactions',
    'metadata',
    'mirror',
    'mirror_offsets',
    'mirror_progress',
    'node_heartbeat',
    'node_join',
    'offset_commit',
    'offset_delete',
    'offset_fetch',
    'offset_for_leader_epoch',
    'peer_hello',
    'peer_proof',
    'produce',
    'propose',
    'read_share_group_state',
    'read_share_group_state_summary',
    'remove_raft_voter',
    'renew_delegation_token',
    'replica_fetch',
    'restore_topic',
    'sasl_authenticate',
    'sasl_handshake',
    'set_aside',
    'share_acknowledge',
    'share_fetch',
    'share_group_describe',
    'share_group_heartbeat',
    'store_batch',
    'streams_group_describe',
    'streams_group_heartbeat',
    'streams_group_topology_description_update',
    'sync_group',
    'text_read',
    'text_stat',
    'transaction_fates',
    'txn_offset_commit',
    'unregister_broker',
    'unregister_controller',
    'update_features',
    'write_share_group_state',
    'write_txn_markers',
]
wire_others = [
    'consumer_group_records',
    'consumer_protocol',
    'group_records',
    'group_trash_records',
    'header',
    'kraft_records',
    'share_group_records',
    'share_state_records',
    'streams_group_records',
    'transaction_records',
]

wire_api_schemas = []
wire_other_schemas = []
wire_outputs = ['api_key.h', 'api_table.c']
foreach name : wire_apis
    wire_api_schemas += files('schema' / name + '.schema')
    wire_outputs += ['api_' + name + '.h', 'api_' + name + '.c']
endforeach
foreach name : wire_others
    wire_other_schemas += files('schema' / name + '.schema')
    wire_outputs += [name + '.h', name + '.c']
endforeach
wire_schemas = wire_api_schemas + wire_other_schemas
# One run for all files: starting Python takes longer than generating one.
wire_generated = custom_target('wire_generated',
    output: wire_outputs, depend_files: wire_generator,
    command: [python, '-B', wire_generator[0], '@OUTDIR@', wire_api_schemas, '--', wire_other_schemas])
wire_headers = []
foreach index : range(0, wire_outputs.length(), 2)
    wire_headers += wire_generated[index]
endforeach

wire_library = build_target('wire', files('api.c', 'call.c', 'frame.c', 'knock.c', 'old_offsets.c', 'reader.c',
    'throttle.c', 'writer.c'), wire_generated, include_directories: root_include, dependencies: [base_dep], target_type: room_type)
wire_dep = declare_dependency(link_with: wire_library, sources: wire_headers,
    include_directories: root_include, dependencies: [base_dep])
