/* SPDX-License-Identifier: Apache-2.0 */
/* What is checked for each API, as in Kafka's KafkaApis and ControllerApis. An API without a row is
 * refused; tests/handle/access_test.c finds it. */
#include "handle/security/access.h"
#include "wire/api_add_offsets_to_txn.h"
#include "wire/api_add_raft_voter.h"
#include "wire/api_alter_partition_reassignments.h"
#include "wire/api_alter_share_group_offsets.h"
#include "wire/api_consumer_group_heartbeat.h"
#include "wire/api_delete_share_group_offsets.h"
#include "wire/api_describe_acls.h"
#include "wire/api_describe_client_quotas.h"
#include "wire/api_describe_log_dirs.h"
#include "wire/api_describe_quorum.h"
#include "wire/api_describe_user_scram_credentials.h"
#include "wire/api_end_txn.h"
#include "wire/api_heartbeat.h"
#include "wire/api_join_group.h"
#include "wire/api_leave_group.h"
#include "wire/api_list_config_resources.h"
#include "wire/api_list_partition_reassignments.h"
#include "wire/api_offset_delete.h"
#include "wire/api_remove_raft_voter.h"
#include "wire/api_share_acknowledge.h"
#include "wire/api_share_fetch.h"
#include "wire/api_share_group_heartbeat.h"
#include "wire/api_streams_group_heartbeat.h"
#include "wire/api_streams_group_topology_description_update.h"
#include "wire/api_sync_group.h"
#include "wire/api_unregister_broker.h"
#include "wire/api_unregister_controller.h"
#include "wire/api_update_features.h"

#define NOTHING(api_)                                                                              \
    {                                                                                              \
        .api = api_                                                                                \
    }
/* The handler asks. */
#define EACH(api_, resource_, operation_)                                                          \
    {                                                                                              \
        .api = api_, .resource = resource_, .operation = operation_                                \
    }
/* access_gate asks: for the cluster, or for what a field of the body names. */
#define CLUSTER(api_, operation_, message_)                                                        \
    {                                                                                              \
        .api = api_, .resource = ACL_CLUSTER, .operation = operation_, .gates = true,              \
        .error_at = offsetof(struct message_##_response, error_code)                               \
    }
#define NAMED(api_, resource_, operation_, message_, field_)                                       \
    {                                                                                              \
        .api = api_, .resource = resource_, .operation = operation_, .gates = true,                \
        .name_at = offsetof(struct message_##_request, field_),                                    \
        .error_at = offsetof(struct message_##_response, error_code)                               \
    }

const struct access_row access_rows[] = {
    NOTHING(API_API_VERSIONS),
    NOTHING(API_SASL_HANDSHAKE),
    NOTHING(API_SASL_AUTHENTICATE),
    NOTHING(API_DESCRIBE_CLUSTER),

    EACH(API_PRODUCE, ACL_TOPIC, ACL_WRITE),
    EACH(API_PRODUCE, ACL_TRANSACTIONAL_ID, ACL_WRITE),
    EACH(API_FETCH, ACL_TOPIC, ACL_READ),
    NAMED(API_SHARE_FETCH, ACL_GROUP, ACL_READ, share_fetch, group_id),
    EACH(API_SHARE_FETCH, ACL_TOPIC, ACL_READ),
    NAMED(API_SHARE_ACKNOWLEDGE, ACL_GROUP, ACL_READ, share_acknowledge, group_id),
    EACH(API_SHARE_ACKNOWLEDGE, ACL_TOPIC, ACL_READ),
    EACH(API_LIST_OFFSETS, ACL_TOPIC, ACL_DESCRIBE),
    EACH(API_OFFSET_FOR_LEADER_EPOCH, ACL_TOPIC, ACL_DESCRIBE),
    EACH(API_DELETE_RECORDS, ACL_TOPIC, ACL_DELETE),
    EACH(API_DESCRIBE_PRODUCERS, ACL_TOPIC, ACL_READ),
    EACH(API_INIT_PRODUCER_ID, ACL_TRANSACTIONAL_ID, ACL_WRITE),
    EACH(API_INIT_PRODUCER_ID, ACL_CLUSTER, ACL_IDEMPOTENT_WRITE),

    EACH(API_METADATA, ACL_TOPIC, ACL_DESCRIBE),
    EACH(API_DESCRIBE_TOPIC_PARTITIONS, ACL_TOPIC, ACL_DESCRIBE),
    EACH(API_CREATE_TOPICS, ACL_TOPIC, ACL_CREATE),
    EACH(API_DELETE_TOPICS, ACL_TOPIC, ACL_DELETE),
    EACH(API_CREATE_PARTITIONS, ACL_TOPIC, ACL_ALTER),
    EACH(API_DESCRIBE_CONFIGS, ACL_TOPIC, ACL_DESCRIBE_CONFIGS),
    EACH(API_DESCRIBE_CONFIGS, ACL_GROUP, ACL_DESCRIBE_CONFIGS),
    EACH(API_DESCRIBE_CONFIGS, ACL_CLUSTER, ACL_DESCRIBE_CONFIGS),
    EACH(API_ALTER_CONFIGS, ACL_TOPIC, ACL_ALTER_CONFIGS),
    EACH(API_ALTER_CONFIGS, ACL_GROUP, ACL_ALTER_CONFIGS),
    EACH(API_ALTER_CONFIGS, ACL_CLUSTER, ACL_ALTER_CONFIGS),
    EACH(API_INCREMENTAL_ALTER_CONFIGS, ACL_TOPIC, ACL_ALTER_CONFIGS),
    EACH(API_INCREMENTAL_ALTER_CONFIGS, ACL_GROUP, ACL_ALTER_CONFIGS),
    EACH(API_INCREMENTAL_ALTER_CONFIGS, ACL_CLUSTER, ACL_ALTER_CONFIGS),
    CLUSTER(API_LIST_CONFIG_RESOURCES, ACL_DESCRIBE_CONFIGS, list_config_resources),

    EACH(API_FIND_COORDINATOR, ACL_GROUP, ACL_DESCRIBE),
    EACH(API_FIND_COORDINATOR, ACL_TRANSACTIONAL_ID, ACL_DESCRIBE),
    EACH(API_FIND_COORDINATOR, ACL_CLUSTER, ACL_CLUSTER_ACTION), /* For share partitions. */
    NAMED(API_JOIN_GROUP, ACL_GROUP, ACL_READ, join_group, group_id),
    NAMED(API_SYNC_GROUP, ACL_GROUP, ACL_READ, sync_group, group_id),
    NAMED(API_HEARTBEAT, ACL_GROUP, ACL_READ, heartbeat, group_id),
    NAMED(API_CONSUMER_GROUP_HEARTBEAT, ACL_GROUP, ACL_READ, consumer_group_heartbeat, group_id),
    EACH(API_CONSUMER_GROUP_HEARTBEAT, ACL_TOPIC, ACL_DESCRIBE),
    EACH(API_CONSUMER_GROUP_DESCRIBE, ACL_GROUP, ACL_DESCRIBE),
    NAMED(API_STREAMS_GROUP_HEARTBEAT, ACL_GROUP, ACL_READ, streams_group_heartbeat, group_id),
    EACH(API_STREAMS_GROUP_HEARTBEAT, ACL_TOPIC, ACL_DESCRIBE),
    NAMED(API_STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE, ACL_GROUP, ACL_READ,
          streams_group_topology_description_update, group_id),
    EACH(API_STREAMS_GROUP_DESCRIBE, ACL_GROUP, ACL_DESCRIBE),
    NAMED(API_LEAVE_GROUP, ACL_GROUP, ACL_READ, leave_group, group_id),
    NAMED(API_OFFSET_DELETE, ACL_GROUP, ACL_DELETE, offset_delete, group_id),
    EACH(API_OFFSET_DELETE, ACL_TOPIC, ACL_READ),
    EACH(API_OFFSET_COMMIT, ACL_GROUP, ACL_READ),
    EACH(API_OFFSET_COMMIT, ACL_TOPIC, ACL_READ),
    EACH(API_OFFSET_FETCH, ACL_GROUP, ACL_DESCRIBE),
    EACH(API_OFFSET_FETCH, ACL_TOPIC, ACL_DESCRIBE),
    EACH(API_DESCRIBE_GROUPS, ACL_GROUP, ACL_DESCRIBE),
    EACH(API_DELETE_GROUPS, ACL_GROUP, ACL_DELETE),
    EACH(API_LIST_GROUPS, ACL_GROUP, ACL_DESCRIBE),
    EACH(API_LIST_GROUPS, ACL_CLUSTER, ACL_DESCRIBE),

    EACH(API_ADD_PARTITIONS_TO_TXN, ACL_TRANSACTIONAL_ID, ACL_WRITE),
    EACH(API_ADD_PARTITIONS_TO_TXN, ACL_TOPIC, ACL_WRITE),
    EACH(API_ADD_PARTITIONS_TO_TXN, ACL_CLUSTER, ACL_CLUSTER_ACTION), /* Since version 4. */
    NAMED(API_ADD_OFFSETS_TO_TXN, ACL_TRANSACTIONAL_ID, ACL_WRITE, add_offsets_to_txn,
          transactional_id),
    NAMED(API_ADD_OFFSETS_TO_TXN, ACL_GROUP, ACL_READ, add_offsets_to_txn, group_id),
    NAMED(API_END_TXN, ACL_TRANSACTIONAL_ID, ACL_WRITE, end_txn, transactional_id),
    EACH(API_TXN_OFFSET_COMMIT, ACL_TRANSACTIONAL_ID, ACL_WRITE),
    EACH(API_TXN_OFFSET_COMMIT, ACL_GROUP, ACL_READ),
    EACH(API_TXN_OFFSET_COMMIT, ACL_TOPIC, ACL_READ),
    EACH(API_DESCRIBE_TRANSACTIONS, ACL_TRANSACTIONAL_ID, ACL_DESCRIBE),
    EACH(API_DESCRIBE_TRANSACTIONS, ACL_TOPIC, ACL_DESCRIBE),
    EACH(API_LIST_TRANSACTIONS, ACL_TRANSACTIONAL_ID, ACL_DESCRIBE),
    EACH(API_WRITE_TXN_MARKERS, ACL_CLUSTER, ACL_CLUSTER_ACTION), /* Or ALTER (KIP-1037). */

    NAMED(API_SHARE_GROUP_HEARTBEAT, ACL_GROUP, ACL_READ, share_group_heartbeat, group_id),
    EACH(API_SHARE_GROUP_HEARTBEAT, ACL_TOPIC, ACL_DESCRIBE),
    EACH(API_SHARE_GROUP_DESCRIBE, ACL_GROUP, ACL_DESCRIBE),
    EACH(API_SHARE_GROUP_DESCRIBE, ACL_TOPIC, ACL_DESCRIBE),
    EACH(API_DESCRIBE_SHARE_GROUP_OFFSETS, ACL_GROUP, ACL_DESCRIBE),
    EACH(API_DESCRIBE_SHARE_GROUP_OFFSETS, ACL_TOPIC, ACL_DESCRIBE),
    NAMED(API_ALTER_SHARE_GROUP_OFFSETS, ACL_GROUP, ACL_READ, alter_share_group_offsets, group_id),
    EACH(API_ALTER_SHARE_GROUP_OFFSETS, ACL_TOPIC, ACL_READ),
    NAMED(API_DELETE_SHARE_GROUP_OFFSETS, ACL_GROUP, ACL_DELETE, delete_share_group_offsets,
          group_id),
    EACH(API_DELETE_SHARE_GROUP_OFFSETS, ACL_TOPIC, ACL_READ),
    EACH(API_INITIALIZE_SHARE_GROUP_STATE, ACL_CLUSTER, ACL_CLUSTER_ACTION),
    EACH(API_READ_SHARE_GROUP_STATE, ACL_CLUSTER, ACL_CLUSTER_ACTION),
    EACH(API_WRITE_SHARE_GROUP_STATE, ACL_CLUSTER, ACL_CLUSTER_ACTION),
    EACH(API_DELETE_SHARE_GROUP_STATE, ACL_CLUSTER, ACL_CLUSTER_ACTION),
    EACH(API_READ_SHARE_GROUP_STATE_SUMMARY, ACL_CLUSTER, ACL_CLUSTER_ACTION),

    CLUSTER(API_DESCRIBE_LOG_DIRS, ACL_DESCRIBE, describe_log_dirs),
    CLUSTER(API_DESCRIBE_QUORUM, ACL_DESCRIBE, describe_quorum),
    EACH(API_ELECT_LEADERS, ACL_CLUSTER, ACL_ALTER),
    CLUSTER(API_ALTER_PARTITION_REASSIGNMENTS, ACL_ALTER, alter_partition_reassignments),
    CLUSTER(API_LIST_PARTITION_REASSIGNMENTS, ACL_DESCRIBE, list_partition_reassignments),
    CLUSTER(API_UNREGISTER_BROKER, ACL_ALTER, unregister_broker),
    CLUSTER(API_UNREGISTER_CONTROLLER, ACL_ALTER, unregister_controller),
    CLUSTER(API_UPDATE_FEATURES, ACL_ALTER, update_features),
    CLUSTER(API_ADD_RAFT_VOTER, ACL_ALTER, add_raft_voter),
    CLUSTER(API_REMOVE_RAFT_VOTER, ACL_ALTER, remove_raft_voter),
    EACH(API_ALTER_REPLICA_LOG_DIRS, ACL_CLUSTER, ACL_ALTER),

    CLUSTER(API_DESCRIBE_ACLS, ACL_DESCRIBE, describe_acls),
    EACH(API_CREATE_ACLS, ACL_CLUSTER, ACL_ALTER),
    EACH(API_DELETE_ACLS, ACL_CLUSTER, ACL_ALTER),
    CLUSTER(API_DESCRIBE_CLIENT_QUOTAS, ACL_DESCRIBE_CONFIGS, describe_client_quotas),
    EACH(API_ALTER_CLIENT_QUOTAS, ACL_CLUSTER, ACL_ALTER_CONFIGS),
    CLUSTER(API_DESCRIBE_USER_SCRAM_CREDENTIALS, ACL_DESCRIBE, describe_user_scram_credentials),
    EACH(API_ALTER_USER_SCRAM_CREDENTIALS, ACL_CLUSTER, ACL_ALTER),
    EACH(API_CREATE_DELEGATION_TOKEN, ACL_USER, ACL_CREATE_TOKENS), /* For another owner. */
    NOTHING(API_RENEW_DELEGATION_TOKEN),
    NOTHING(API_EXPIRE_DELEGATION_TOKEN),
    NOTHING(API_DESCRIBE_DELEGATION_TOKEN),
};

const uint32_t access_row_count = sizeof access_rows / sizeof access_rows[0];
