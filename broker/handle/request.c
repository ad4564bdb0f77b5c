/* SPDX-License-Identifier: Apache-2.0 */
/* The table that says which handler answers which API. */
#include "handle/request.h"

#include "base/assertion.h"
#include "handle/cluster/backup_request.h"
#include "handle/cluster/backup_service.h"
#include "handle/cluster/files_request.h"
#include "handle/cluster/mirror_request.h"
#include "handle/cluster/set_aside_request.h"
#include "handle/handlers.h"
#include "handle/security/access.h"
#include "handle/security/quotas.h"
#include "handle/share/share_exchange.h"
#include "handle/share/share_groups.h"
#include "handle/share/share_state.h"
#include "handle/topics/catch_up.h"
#include "wire/api_backup_round.h"
#include "wire/api_cluster_query.h"
#include "wire/api_group_takeover.h"
#include "wire/api_hand_over.h"
#include "wire/api_mirror_offsets.h"
#include "wire/api_mirror_progress.h"
#include "wire/api_node_heartbeat.h"
#include "wire/api_node_join.h"
#include "wire/api_propose.h"
#include "wire/api_replica_fetch.h"
#include "wire/api_restore_topic.h"
#include "wire/api_store_batch.h"
#include "wire/api_transaction_fates.h"

/* Who may ask. */
enum audience {
    FOR_CLIENTS, /* Everybody; advertised. Of the others a client learns nothing. */
    FOR_ANYBODY, /* The handshake, and the commands of topicfs. */
    FOR_GUESTS,  /* Whoever proved the cluster's token. */
    FOR_NODES    /* Members of the cluster. */
};

struct handler_row {
    enum api_key key;
    void (*start)(struct request *request);
    enum audience audience;
    size_t error_code_at; /* In the response, of rows for guests and nodes. */
};

/* An API of Kafka's is advertised exactly when it has a row. A row for guests or nodes reads
 *     {API_PROPOSE, handle_propose, FOR_NODES, offsetof(struct propose_response, error_code)}, */
static const struct handler_row rows[] = {
    {API_PRODUCE, handle_produce, FOR_CLIENTS, 0},
    {API_FETCH, handle_fetch, FOR_CLIENTS, 0},
    {API_SHARE_FETCH, handle_share_fetch, FOR_CLIENTS, 0},
    {API_SHARE_ACKNOWLEDGE, handle_share_acknowledge, FOR_CLIENTS, 0},
    {API_LIST_OFFSETS, handle_list_offsets, FOR_CLIENTS, 0},
    {API_METADATA, handle_metadata, FOR_CLIENTS, 0},
    {API_API_VERSIONS, handle_api_versions, FOR_CLIENTS, 0},
    {API_OFFSET_FOR_LEADER_EPOCH, handle_offset_for_leader_epoch, FOR_CLIENTS, 0},
    {API_FIND_COORDINATOR, handle_find_coordinator, FOR_CLIENTS, 0},
    {API_JOIN_GROUP, handle_join_group, FOR_CLIENTS, 0},
    {API_SYNC_GROUP, handle_sync_group, FOR_CLIENTS, 0},
    {API_HEARTBEAT, handle_heartbeat, FOR_CLIENTS, 0},
    {API_CONSUMER_GROUP_HEARTBEAT, handle_consumer_group_heartbeat, FOR_CLIENTS, 0},
    {API_CONSUMER_GROUP_DESCRIBE, handle_consumer_group_describe, FOR_CLIENTS, 0},
    {API_STREAMS_GROUP_HEARTBEAT, handle_streams_group_heartbeat, FOR_CLIENTS, 0},
    {API_STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE,
     handle_streams_group_topology_description_update, FOR_CLIENTS, 0},
    {API_STREAMS_GROUP_DESCRIBE, handle_streams_group_describe, FOR_CLIENTS, 0},
    {API_LEAVE_GROUP, handle_leave_group, FOR_CLIENTS, 0},
    {API_OFFSET_COMMIT, handle_offset_commit, FOR_CLIENTS, 0},
    {API_OFFSET_FETCH, handle_offset_fetch, FOR_CLIENTS, 0},
    {API_OFFSET_DELETE, handle_offset_delete, FOR_CLIENTS, 0},
    {API_DESCRIBE_GROUPS, handle_describe_groups, FOR_CLIENTS, 0},
    {API_LIST_GROUPS, handle_list_groups, FOR_CLIENTS, 0},
    {API_DELETE_GROUPS, handle_delete_groups, FOR_CLIENTS, 0},
    {API_CREATE_TOPICS, handle_create_topics, FOR_CLIENTS, 0},
    {API_DELETE_TOPICS, handle_delete_topics, FOR_CLIENTS, 0},
    {API_CREATE_PARTITIONS, handle_create_partitions, FOR_CLIENTS, 0},
    {API_DELETE_RECORDS, handle_delete_records, FOR_CLIENTS, 0},
    {API_DESCRIBE_CONFIGS, handle_describe_configs, FOR_CLIENTS, 0},
    {API_ALTER_CONFIGS, handle_alter_configs, FOR_CLIENTS, 0},
    {API_INCREMENTAL_ALTER_CONFIGS, handle_incremental_alter_configs, FOR_CLIENTS, 0},
    {API_DESCRIBE_CLUSTER, handle_describe_cluster, FOR_CLIENTS, 0},
    {API_DESCRIBE_TOPIC_PARTITIONS, handle_describe_topic_partitions, FOR_CLIENTS, 0},
    {API_DESCRIBE_LOG_DIRS, handle_describe_log_dirs, FOR_CLIENTS, 0},
    {API_DESCRIBE_PRODUCERS, handle_describe_producers, FOR_CLIENTS, 0},
    {API_LIST_CONFIG_RESOURCES, handle_list_config_resources, FOR_CLIENTS, 0},
    {API_ELECT_LEADERS, handle_elect_leaders, FOR_CLIENTS, 0},
    {API_ALTER_PARTITION_REASSIGNMENTS, handle_alter_partition_reassignments, FOR_CLIENTS, 0},
    {API_LIST_PARTITION_REASSIGNMENTS, handle_list_partition_reassignments, FOR_CLIENTS, 0},
    {API_ADD_PARTITIONS_TO_TXN, handle_add_partitions_to_txn, FOR_CLIENTS, 0},
    {API_ADD_OFFSETS_TO_TXN, handle_add_offsets_to_txn, FOR_CLIENTS, 0},
    {API_END_TXN, handle_end_txn, FOR_CLIENTS, 0},
    {API_WRITE_TXN_MARKERS, handle_write_txn_markers, FOR_CLIENTS, 0},
    {API_TXN_OFFSET_COMMIT, handle_txn_offset_commit, FOR_CLIENTS, 0},
    {API_DESCRIBE_TRANSACTIONS, handle_describe_transactions, FOR_CLIENTS, 0},
    {API_LIST_TRANSACTIONS, handle_list_transactions, FOR_CLIENTS, 0},
    {API_SHARE_GROUP_HEARTBEAT, handle_share_group_heartbeat, FOR_CLIENTS, 0},
    {API_SHARE_GROUP_DESCRIBE, handle_share_group_describe, FOR_CLIENTS, 0},
    {API_DESCRIBE_SHARE_GROUP_OFFSETS, handle_describe_share_group_offsets, FOR_CLIENTS, 0},
    {API_ALTER_SHARE_GROUP_OFFSETS, handle_alter_share_group_offsets, FOR_CLIENTS, 0},
    {API_DELETE_SHARE_GROUP_OFFSETS, handle_delete_share_group_offsets, FOR_CLIENTS, 0},
    {API_INITIALIZE_SHARE_GROUP_STATE, handle_initialize_share_group_state, FOR_CLIENTS, 0},
    {API_READ_SHARE_GROUP_STATE, handle_read_share_group_state, FOR_CLIENTS, 0},
    {API_WRITE_SHARE_GROUP_STATE, handle_write_share_group_state, FOR_CLIENTS, 0},
    {API_DELETE_SHARE_GROUP_STATE, handle_delete_share_group_state, FOR_CLIENTS, 0},
    {API_READ_SHARE_GROUP_STATE_SUMMARY, handle_read_share_group_state_summary, FOR_CLIENTS, 0},
    {API_UNREGISTER_BROKER, handle_unregister_broker, FOR_CLIENTS, 0},
    {API_UPDATE_FEATURES, handle_update_features, FOR_CLIENTS, 0},
    {API_DESCRIBE_QUORUM, handle_describe_quorum, FOR_CLIENTS, 0},
    {API_INIT_PRODUCER_ID, handle_init_producer_id, FOR_CLIENTS, 0},
    {API_DESCRIBE_ACLS, handle_describe_acls, FOR_CLIENTS, 0},
    {API_CREATE_ACLS, handle_create_acls, FOR_CLIENTS, 0},
    {API_DELETE_ACLS, handle_delete_acls, FOR_CLIENTS, 0},
    {API_DESCRIBE_CLIENT_QUOTAS, handle_describe_client_quotas, FOR_CLIENTS, 0},
    {API_ALTER_CLIENT_QUOTAS, handle_alter_client_quotas, FOR_CLIENTS, 0},
    {API_DESCRIBE_USER_SCRAM_CREDENTIALS, handle_describe_user_scram_credentials, FOR_CLIENTS, 0},
    {API_ALTER_USER_SCRAM_CREDENTIALS, handle_alter_user_scram_credentials, FOR_CLIENTS, 0},
    {API_SASL_HANDSHAKE, handle_sasl_handshake, FOR_CLIENTS, 0},
    {API_SASL_AUTHENTICATE, handle_sasl_authenticate, FOR_CLIENTS, 0},
    {API_CREATE_DELEGATION_TOKEN, handle_create_delegation_token, FOR_CLIENTS, 0},
    {API_RENEW_DELEGATION_TOKEN, handle_renew_delegation_token, FOR_CLIENTS, 0},
    {API_EXPIRE_DELEGATION_TOKEN, handle_expire_delegation_token, FOR_CLIENTS, 0},
    {API_DESCRIBE_DELEGATION_TOKEN, handle_describe_delegation_token, FOR_CLIENTS, 0},
    {API_ALTER_REPLICA_LOG_DIRS, handle_alter_replica_log_dirs, FOR_CLIENTS, 0},
    {API_UNREGISTER_CONTROLLER, handle_unregister_controller, FOR_CLIENTS, 0},
    {API_ADD_RAFT_VOTER, handle_add_raft_voter, FOR_CLIENTS, 0},
    {API_REMOVE_RAFT_VOTER, handle_remove_raft_voter, FOR_CLIENTS, 0},
    {API_BACKUP, handle_backup, FOR_ANYBODY, 0},
    {API_MIRROR, handle_mirror, FOR_ANYBODY, 0},
    {API_SET_ASIDE, handle_set_aside, FOR_ANYBODY, 0},
    {API_FILES, handle_files, FOR_ANYBODY, 0},
    {API_TEXT_READ, handle_text_read, FOR_ANYBODY, 0},
    {API_TEXT_STAT, handle_text_stat, FOR_ANYBODY, 0},
    {API_PEER_HELLO, handle_peer_hello, FOR_ANYBODY, 0},
    {API_PEER_PROOF, handle_peer_proof, FOR_ANYBODY, 0},
    {API_PROPOSE, handle_propose, FOR_NODES, offsetof(struct propose_response, error_code)},
    {API_NODE_HEARTBEAT, handle_node_heartbeat, FOR_NODES,
     offsetof(struct node_heartbeat_response, error_code)},
    {API_CLUSTER_QUERY, handle_cluster_query, FOR_GUESTS,
     offsetof(struct cluster_query_response, error_code)},
    {API_NODE_JOIN, handle_node_join, FOR_GUESTS, offsetof(struct node_join_response, error_code)},
    {API_REPLICA_FETCH, handle_replica_fetch, FOR_NODES,
     offsetof(struct replica_fetch_response, error_code)},
    {API_HAND_OVER, handle_hand_over, FOR_NODES, offsetof(struct hand_over_response, error_code)},
    {API_STORE_BATCH, handle_store_batch, FOR_NODES,
     offsetof(struct store_batch_response, error_code)},
    {API_MIRROR_PROGRESS, handle_mirror_progress, FOR_NODES,
     offsetof(struct mirror_progress_response, error_code)},
    {API_BACKUP_ROUND, handle_backup_round, FOR_NODES,
     offsetof(struct backup_round_response, error_code)},
    {API_GROUP_TAKEOVER, handle_group_takeover, FOR_NODES,
     offsetof(struct group_takeover_response, error_code)},
    {API_MIRROR_OFFSETS, handle_mirror_offsets, FOR_NODES,
     offsetof(struct mirror_offsets_response, error_code)},
    {API_TRANSACTION_FATES, handle_transaction_fates, FOR_NODES,
     offsetof(struct transaction_fates_response, error_code)},
    {API_RESTORE_TOPIC, handle_restore_topic, FOR_NODES,
     offsetof(struct restore_topic_response, error_code)},
};

static const struct handler_row *row_find(int16_t api_key)
{
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if ((int16_t)rows[i].key == api_key)
            return &rows[i];
    }
    return NULL;
}

static bool row_admits(const struct handler_row *row, int32_t peer_node_id)
{
    switch (row->audience) {
    case FOR_GUESTS:
        return peer_node_id != PEER_CLIENT;
    case FOR_NODES:
        return peer_node_id >= 0;
    case FOR_CLIENTS:
    case FOR_ANYBODY:
        break;
    }
    return true;
}

bool handle_supports(int16_t api_key)
{
    return row_find(api_key) != NULL;
}

void handle_each_supported(void (*each)(void *context, const struct api *api), void *context)
{
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (rows[i].audience == FOR_CLIENTS)
            each(context, api_find((int16_t)rows[i].key));
    }
}

void handle_disconnect(struct broker *broker, uint64_t connection_id)
{
    if (broker->share_leader != NULL)
        share_sessions_disconnect(broker->share_leader, connection_id);
    if (broker->files != NULL)
        broker->files->disconnect(broker->files, connection_id);
}

bool handle_admit(struct request *request)
{
    return request->api->key == API_PRODUCE && !catch_up_is_due(request) && produce_admit(request);
}

void handle_start(struct request *request)
{
    const struct handler_row *row = row_find((int16_t)request->api->key);
    ASSERT(row != NULL);
    ASSERT(!request->completed);
    if (!row_admits(row, request->requester.peer_node_id)) {
        request_refuse_stranger(request, row->error_code_at);
        return;
    }
    if (!access_gate(request))
        return;
    struct broker *broker = request->broker;
    const struct request *before = broker->handling;
    int64_t began_ns = quotas_begin(request);
    broker->handling = request;
    request->busy_ns -= began_ns;
    bool waits = (request->handler_state == NULL && catch_up_is_due(request)) ||
                 catch_up_holds_earlier(request);
    if (waits)
        catch_up_start(request);
    else
        row->start(request);
    broker->handling = before;
    if (began_ns != 0 && !request->completed)
        request->busy_ns += executor_monotonic_ns(broker->executor);
}
