/* SPDX-License-Identifier: Apache-2.0 */
/* Access rules at the handlers: what the table says is checked, and what may not be described is
 * not seen. */
#include "handle/security/access.h"

#include "group/group.h"
#include "handle/copier_fixture.h"
#include "handle/memory_sweep.h"
#include "handle/operations.h"
#include "tests/test.h"
#include "transaction/transaction.h"
#include "wire/api_add_partitions_to_txn.h"
#include "wire/api_alter_replica_log_dirs.h"
#include "wire/api_api_versions.h"
#include "wire/api_create_acls.h"
#include "wire/api_create_topics.h"
#include "wire/api_delete_acls.h"
#include "wire/api_delete_topics.h"
#include "wire/api_describe_acls.h"
#include "wire/api_elect_leaders.h"
#include "wire/api_end_txn.h"
#include "wire/api_heartbeat.h"
#include "wire/api_incremental_alter_configs.h"
#include "wire/api_init_producer_id.h"
#include "wire/api_list_offsets.h"
#include "wire/api_metadata.h"
#include "wire/api_offset_commit.h"
#include "wire/api_offset_for_leader_epoch.h"
#include "wire/api_write_txn_markers.h"

/* ---- the table ---- */

static void count_rows(void *context, const struct api *api)
{
    uint32_t *unruled = context;
    bool has_row = false;
    for (uint32_t i = 0; i < access_row_count; i++)
        has_row = has_row || access_rows[i].api == api->key;
    if (!has_row)
        print_error("%s has no row in access_rows.c\n", api->name);
    *unruled += !has_row;
}

extern void handle_each_supported(void (*each)(void *context, const struct api *api),
                                  void *context);

TEST_WITH(every_api_has_a_row, NULL, NULL)
{
    uint32_t unruled = 0;
    handle_each_supported(count_rows, &unruled);
    assert_int_equal(unruled, 0);
    for (uint32_t i = 0; i < access_row_count; i++)
        assert_true(handle_supports((int16_t)access_rows[i].api));
}

/* ---- with an authorizer ---- */

static int guarded_setup(void **state)
{
    int result = broker_fixture_setup(state);
    struct broker_fixture *f = *state;
    fixture_raise_level(f);
    fixture_set(f, "authorizer.class.name",
                "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    fixture_set(f, "super.users", "User:root");
    assert_non_null(f->broker.access);
    return result;
}

FIXTURE(guarded_setup, broker_fixture_teardown);

static void *ask(struct broker_fixture *f, struct exchange *exchange, const char *user)
{
    exchange->request.requester.principal = slice_of(user);
    exchange->request.requester.client_host = slice_of("/10.0.0.7");
    exchange->request.requester.listener_name = "OUTSIDE";
    exchange->request.requester.peer_node_id = PEER_CLIENT;
    return exchange_run(f, exchange);
}

static enum error create_rule(struct broker_fixture *f, const char *user, int8_t resource,
                              const char *name, const char *principal, int8_t operation)
{
    struct exchange exchange;
    struct create_acls_request *body = exchange_begin(f, &exchange, API_CREATE_ACLS, 3);
    body->creations = arena_allocate_array(&exchange.arena, 1, sizeof *body->creations);
    body->creations_count = 1;
    body->creations[0] =
        (struct create_acls_request_acl_creation){.resource_type = resource,
                                                  .resource_name = slice_of(name),
                                                  .resource_pattern_type = ACL_LITERAL,
                                                  .principal = slice_of(principal),
                                                  .host = slice_of("*"),
                                                  .operation = operation,
                                                  .permission_type = ACL_ALLOW};
    const struct create_acls_response *answer = ask(f, &exchange, user);
    int16_t code = answer->results[0].error_code;
    exchange_done(&exchange);
    return code == 0                                       ? ERROR_NONE
           : code == error_to_kafka(ERROR_INVALID_REQUEST) ? ERROR_INVALID_REQUEST
                                                           : ERROR_CLUSTER_AUTHORIZATION_FAILED;
}

static void allow(struct broker_fixture *f, int8_t resource, const char *name, int8_t operation)
{
    assert_int_equal(create_rule(f, "User:root", resource, name, "User:ann", operation),
                     ERROR_NONE);
}

TEST(only_some_may_make_rules)
{
    struct broker_fixture *f = *state;
    assert_int_equal(create_rule(f, "User:ann", ACL_TOPIC, "a", "User:ann", ACL_ALL),
                     ERROR_CLUSTER_AUTHORIZATION_FAILED);
    assert_int_equal(create_rule(f, "User:root", ACL_TOPIC, "a", "ann", ACL_ALL),
                     ERROR_INVALID_REQUEST);
    assert_int_equal(create_rule(f, "User:root", ACL_CLUSTER, "a", "User:ann", ACL_ALL),
                     ERROR_INVALID_REQUEST);
    assert_int_equal(
        create_rule(f, "User:root", ACL_CLUSTER, ACL_CLUSTER_NAME, "User:ann", ACL_ALL),
        ERROR_NONE);
    assert_int_equal(create_rule(f, "User:ann", ACL_TOPIC, "a", "User:ann", ACL_ALL), ERROR_NONE);
}

/* Whoever may not describe a topic does not see it, and hears so when he names it. */
TEST(hidden_topics_are_left_out)
{
    struct broker_fixture *f = *state;
    struct exchange exchange;
    (void)fixture_topic(f, "open", 1);
    (void)fixture_topic(f, "secret", 1);
    assert_int_equal(create_rule(f, "User:root", ACL_TOPIC, "open", "User:ann", ACL_READ),
                     ERROR_NONE);
    struct metadata_request *body = exchange_begin(f, &exchange, API_METADATA, 9);
    body->topics = NULL;
    body->include_topic_authorized_operations = true;
    const struct metadata_response *answer = ask(f, &exchange, "User:ann");
    assert_int_equal(answer->topics_count, 1);
    assert_slice(answer->topics[0].name, "open");
    assert_int_equal(answer->topics[0].topic_authorized_operations,
                     OPERATION_READ | OPERATION_DESCRIBE);
    exchange_done(&exchange);

    static const char *const names[] = {"open", "secret", "never-made"};
    body = exchange_begin(f, &exchange, API_METADATA, 9);
    body->topics = arena_allocate_array(&exchange.arena, 3, sizeof *body->topics);
    body->topics_count = 3;
    body->allow_auto_topic_creation = true;
    for (int i = 0; i < 3; i++)
        body->topics[i].name = slice_of(names[i]);
    answer = ask(f, &exchange, "User:ann");
    assert_kafka_error(answer->topics[0].error_code, ERROR_NONE);
    assert_kafka_error(answer->topics[1].error_code, ERROR_TOPIC_AUTHORIZATION_FAILED);
    assert_int_equal(answer->topics[1].partitions_count, 0);
    assert_kafka_error(answer->topics[2].error_code, ERROR_TOPIC_AUTHORIZATION_FAILED);
    assert_null(catalog_topic_find(f->broker.catalog, slice_of("never-made")));
    exchange_done(&exchange);
}

/* A whole request is refused before its handler, with the error of its kind. */
TEST(the_gate_refuses_whole_requests)
{
    struct broker_fixture *f = *state;
    for (int i = 0; i < 2; i++) {
        struct exchange exchange;
        struct heartbeat_request *body = exchange_begin(f, &exchange, API_HEARTBEAT, 4);
        body->group_id = slice_of("billing");
        body->member_id = slice_of("m");
        const struct heartbeat_response *answer = ask(f, &exchange, "User:ann");
        assert_int_equal(answer->error_code == error_to_kafka(ERROR_GROUP_AUTHORIZATION_FAILED),
                         i == 0);
        exchange_done(&exchange);
        assert_int_equal(create_rule(f, "User:root", ACL_GROUP, "billing", "User:ann", ACL_READ),
                         ERROR_NONE);
    }
}

TEST(the_settings_of_a_group_need_a_rule_on_it)
{
    struct broker_fixture *f = *state;
    struct incremental_alter_configs_request_alterable_config config = {
        .name = slice_of("share.delivery.count.limit"), .value = slice_of("3")};
    struct incremental_alter_configs_request_alter_configs_resource resource = {
        .resource_type = CATALOG_RESOURCE_GROUP,
        .resource_name = slice_of("jobs"),
        .configs = &config,
        .configs_count = 1};
    for (int i = 0; i < 2; i++) {
        struct exchange exchange;
        allow(f, ACL_GROUP, "jobs", i == 0 ? ACL_READ : ACL_ALTER_CONFIGS);
        struct incremental_alter_configs_request *body =
            exchange_begin(f, &exchange, API_INCREMENTAL_ALTER_CONFIGS, 1);
        body->resources = &resource;
        body->resources_count = 1;
        const struct incremental_alter_configs_response *answer = ask(f, &exchange, "User:ann");
        assert_kafka_error(answer->responses[0].error_code,
                           i == 0 ? ERROR_GROUP_AUTHORIZATION_FAILED : ERROR_NONE);
        exchange_done(&exchange);
    }
}

static uint32_t remove_rules(struct broker_fixture *f, const char *principal)
{
    struct exchange exchange;
    struct delete_acls_request *body = exchange_begin(f, &exchange, API_DELETE_ACLS, 3);
    body->filters = arena_allocate_array(&exchange.arena, 1, sizeof *body->filters);
    body->filters_count = 1;
    body->filters[0] =
        (struct delete_acls_request_delete_acls_filter){.resource_type_filter = ACL_ANY,
                                                        .pattern_type_filter = ACL_ANY,
                                                        .principal_filter = slice_of(principal),
                                                        .operation = ACL_ANY,
                                                        .permission_type = ACL_ANY};
    const struct delete_acls_response *answer = ask(f, &exchange, "User:root");
    assert_kafka_error(answer->filter_results[0].error_code, ERROR_NONE);
    uint32_t count = answer->filter_results[0].matching_acls_count;
    exchange_done(&exchange);
    return count;
}

/* Who may not write in somebody else's transaction cannot begin it by adding nothing: it would be
 * aborted when its time is over, and its producer fenced. */
TEST(a_strangers_transaction_is_left_alone)
{
    struct broker_fixture *f = *state;
    struct exchange exchange;
    copiers_begin(f);
    struct init_producer_id_request *init = exchange_begin(f, &exchange, API_INIT_PRODUCER_ID, 5);
    init->transactional_id = slice_of("a");
    init->transaction_timeout_ms = 60000;
    const struct init_producer_id_response *producer = ask(f, &exchange, "User:root");
    assert_kafka_error(producer->error_code, ERROR_NONE);
    int64_t producer_id = producer->producer_id;
    int16_t producer_epoch = producer->producer_epoch;
    exchange_done(&exchange);
    struct add_partitions_to_txn_request *body =
        exchange_begin(f, &exchange, API_ADD_PARTITIONS_TO_TXN, 3);
    body->v3_and_below_transactional_id = slice_of("a");
    body->v3_and_below_producer_id = producer_id;
    body->v3_and_below_producer_epoch = producer_epoch;
    assert_non_null(ask(f, &exchange, "User:eve"));
    exchange_done(&exchange);
    struct transaction_view view;
    assert_int_equal(transaction_describe(f->broker.transactions, slice_of("a"), &view),
                     ERROR_NONE);
    assert_string_equal(transaction_state_name(view.state), "Empty");
}

static int16_t initialise(struct broker_fixture *f, const char *id, bool by_mount)
{
    struct exchange exchange;
    struct init_producer_id_request *body = exchange_begin(f, &exchange, API_INIT_PRODUCER_ID, 5);
    body->transactional_id = slice_of(id);
    body->transaction_timeout_ms = 60000;
    exchange.request.requester.asks_for_user = by_mount;
    const struct init_producer_id_response *answer = ask(f, &exchange, "User:ann");
    int16_t code = answer->error_code;
    exchange_done(&exchange);
    return code;
}

TEST(the_ids_of_mounts_are_closed_to_clients)
{
    struct broker_fixture *f = *state;
    static const char *const closed[] = {"topicfs.node-1.file-0", "topicfs.node-20.file-31",
                                         "topicfs.schemas"};
    static const char *const others[] = {"topicfs.mine", "topicfs.node-", "topicfs.node-1.file-",
                                         "topicfs.node-1.file-0a", "topicfs.schemas2"};
    copiers_begin(f);
    allow(f, ACL_TRANSACTIONAL_ID, "*", ACL_WRITE);
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        assert_kafka_error(initialise(f, others[i], false), ERROR_NONE);
    for (size_t i = 0; i < sizeof closed / sizeof *closed; i++) {
        assert_kafka_error(initialise(f, closed[i], true), ERROR_NONE);
        assert_kafka_error(initialise(f, closed[i], false),
                           ERROR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
    }
    struct exchange exchange;
    struct end_txn_request *body = exchange_begin(f, &exchange, API_END_TXN, 3);
    body->transactional_id = slice_of(closed[0]);
    const struct end_txn_response *answer = ask(f, &exchange, "User:ann");
    assert_kafka_error(answer->error_code, ERROR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
    exchange_done(&exchange);
    allow(f, ACL_CLUSTER, ACL_CLUSTER_NAME, ACL_ALTER);
    assert_kafka_error(initialise(f, closed[0], false), ERROR_NONE);
}

static bool coordinates_groups(void *context)
{
    struct broker_fixture *f = context;
    return group_coordinator_check(f->broker.groups, slice_of("readers")) == ERROR_NONE;
}

/* A commit of nothing makes a group: of those only who may commit to it. */
TEST(a_stranger_makes_no_group)
{
    struct broker_fixture *f = *state;
    static const char *const users[] = {"User:eve", "User:root"};
    fixture_set(f, "offsets.topic.num.partitions", "1");
    assert_true(group_coordinator_change_over(f->broker.groups));
    assert_true(simulated_executor_run_until(f->executor, coordinates_groups, f, 10000));
    for (int i = 0; i < 2; i++) {
        struct exchange exchange;
        struct group_view view;
        struct offset_commit_request *body = exchange_begin(f, &exchange, API_OFFSET_COMMIT, 9);
        body->group_id = slice_of("readers");
        body->generation_id_or_member_epoch = -1;
        assert_non_null(ask(f, &exchange, users[i]));
        exchange_done(&exchange);
        assert_int_equal(group_describe(f->broker.groups, slice_of("readers"), &view),
                         i == 0 ? ERROR_GROUP_ID_NOT_FOUND : ERROR_NONE);
    }
}

static void fill_description(struct broker_fixture *f, struct arena *arena, void *body)
{
    struct describe_acls_request *request = body;
    (void)f;
    (void)arena;
    request->resource_name_filter = SLICE_NULL;
    request->principal_filter = SLICE_NULL;
    request->host_filter = SLICE_NULL;
    request->resource_type_filter = ACL_ANY;
    request->pattern_type_filter = ACL_ANY;
    request->operation = ACL_ANY;
    request->permission_type = ACL_ANY;
}

static uint32_t describe_rules(struct broker_fixture *f, uint32_t *ret_rules)
{
    struct exchange exchange;
    fill_description(f, &exchange.arena, exchange_begin(f, &exchange, API_DESCRIBE_ACLS, 3));
    const struct describe_acls_response *answer = ask(f, &exchange, "User:root");
    uint32_t count = answer->resources_count;
    *ret_rules = 0;
    for (uint32_t i = 0; i < count; i++)
        *ret_rules += answer->resources[i].acls_count;
    exchange_done(&exchange);
    return count;
}

/* A rule counts from the moment it is made to the moment it is removed. */
TEST(rules_come_and_go)
{
    struct broker_fixture *f = *state;
    uint32_t rules;
    (void)fixture_topic(f, "a", 1);
    static const char *const users[] = {"User:ann", "User:ann", "User:bob"};
    static const int8_t operations[] = {ACL_READ, ACL_WRITE, ACL_READ};
    for (int i = 0; i < 3; i++)
        assert_int_equal(create_rule(f, "User:root", ACL_TOPIC, "a", users[i], operations[i]),
                         ERROR_NONE);
    assert_int_equal(describe_rules(f, &rules), 1);
    assert_int_equal(rules, 3);
    for (int i = 0; i < 2; i++) {
        struct exchange exchange;
        struct list_offsets_request *body = exchange_begin(f, &exchange, API_LIST_OFFSETS, 7);
        body->topics = arena_allocate_array(&exchange.arena, 1, sizeof *body->topics);
        body->topics_count = 1;
        body->topics[0].name = slice_of("a");
        body->topics[0].partitions =
            arena_allocate_array(&exchange.arena, 1, sizeof *body->topics[0].partitions);
        body->topics[0].partitions_count = 1;
        body->topics[0].partitions[0].current_leader_epoch = -1;
        body->topics[0].partitions[0].timestamp = -1;
        const struct list_offsets_response *answer = ask(f, &exchange, "User:ann");
        assert_kafka_error(answer->topics[0].partitions[0].error_code,
                           i == 0 ? ERROR_NONE : ERROR_TOPIC_AUTHORIZATION_FAILED);
        exchange_done(&exchange);
        assert_int_equal(remove_rules(f, "User:ann"), i == 0 ? 2 : 0);
    }
    (void)describe_rules(f, &rules);
    assert_int_equal(rules, 1);
}

/* ---- rights that Kafka gives on the cluster ---- */

static int16_t abort_error(struct broker_fixture *f)
{
    struct exchange exchange;
    int32_t index = 0;
    struct write_txn_markers_request *body = exchange_begin(f, &exchange, API_WRITE_TXN_MARKERS, 1);
    struct write_txn_markers_request_writable_txn_marker_topic topic = {
        .name = slice_of("a"), .partition_indexes = &index, .partition_indexes_count = 1};
    struct write_txn_markers_request_writable_txn_marker marker = {
        .producer_id = 7, .topics = &topic, .topics_count = 1};
    body->markers = &marker;
    body->markers_count = 1;
    const struct write_txn_markers_response *answer = ask(f, &exchange, "User:ann");
    assert_non_null(answer);
    int16_t code = answer->markers[0].topics[0].partitions[0].error_code;
    exchange_done(&exchange);
    return code;
}

static int16_t move_error(struct broker_fixture *f)
{
    struct exchange exchange;
    int32_t index = 0;
    struct alter_replica_log_dirs_request *body =
        exchange_begin(f, &exchange, API_ALTER_REPLICA_LOG_DIRS, 2);
    struct alter_replica_log_dirs_request_alter_replica_log_dir_topic topic = {
        .name = slice_of("a"), .partitions = &index, .partitions_count = 1};
    struct alter_replica_log_dirs_request_alter_replica_log_dir directory = {
        .path = slice_of(f->broker.data_directory), .topics = &topic, .topics_count = 1};
    body->dirs = &directory;
    body->dirs_count = 1;
    const struct alter_replica_log_dirs_response *answer = ask(f, &exchange, "User:ann");
    assert_non_null(answer);
    int16_t code = answer->results[0].partitions[0].error_code;
    exchange_done(&exchange);
    return code;
}

static int16_t election_error(struct broker_fixture *f)
{
    struct exchange exchange;
    int32_t index = 0;
    struct elect_leaders_request *body = exchange_begin(f, &exchange, API_ELECT_LEADERS, 0);
    struct elect_leaders_request_topic_partitions topic = {
        .topic = slice_of("a"), .partitions = &index, .partitions_count = 1};
    body->topic_partitions = &topic;
    body->topic_partitions_count = 1;
    const struct elect_leaders_response *answer = ask(f, &exchange, "User:ann");
    assert_int_equal(answer->replica_election_results_count, 1);
    int16_t code = answer->replica_election_results[0].partition_result[0].error_code;
    exchange_done(&exchange);
    return code;
}

static int16_t epoch_error(struct broker_fixture *f)
{
    struct exchange exchange;
    struct offset_for_leader_epoch_request *body =
        exchange_begin(f, &exchange, API_OFFSET_FOR_LEADER_EPOCH, 4);
    struct offset_for_leader_epoch_request_offset_for_leader_partition partition = {
        .current_leader_epoch = -1};
    struct offset_for_leader_epoch_request_offset_for_leader_topic topic = {
        .topic = slice_of("a"), .partitions = &partition, .partitions_count = 1};
    body->topics = &topic;
    body->topics_count = 1;
    const struct offset_for_leader_epoch_response *answer = ask(f, &exchange, "User:ann");
    int16_t code = answer->topics[0].partitions[0].error_code;
    exchange_done(&exchange);
    return code;
}

static int16_t deletion_error(struct broker_fixture *f)
{
    struct exchange exchange;
    struct slice name = slice_of("a");
    struct delete_topics_request *body = exchange_begin(f, &exchange, API_DELETE_TOPICS, 5);
    body->topic_names = &name;
    body->topic_names_count = 1;
    body->timeout_ms = 1000;
    const struct delete_topics_response *answer = ask(f, &exchange, "User:ann");
    int16_t code = answer->responses[0].error_code;
    exchange_done(&exchange);
    return code;
}

/* Without the right each is answered, not closed. */
TEST(rights_on_the_cluster_are_kafkas)
{
    struct broker_fixture *f = *state;
    static const struct {
        int16_t (*ask)(struct broker_fixture *f);
        int8_t operation;
        enum error without, with;
    } cases[] = {
        {abort_error, ACL_ALTER, ERROR_CLUSTER_AUTHORIZATION_FAILED, ERROR_NONE},
        {abort_error, ACL_CLUSTER_ACTION, ERROR_CLUSTER_AUTHORIZATION_FAILED, ERROR_NONE},
        {move_error, ACL_ALTER, ERROR_CLUSTER_AUTHORIZATION_FAILED, ERROR_NONE},
        {election_error, ACL_ALTER, ERROR_CLUSTER_AUTHORIZATION_FAILED, ERROR_ELECTION_NOT_NEEDED},
        {epoch_error, ACL_CLUSTER_ACTION, ERROR_TOPIC_AUTHORIZATION_FAILED, ERROR_NONE},
        {deletion_error, ACL_DELETE, ERROR_TOPIC_AUTHORIZATION_FAILED, ERROR_NONE},
    };
    (void)fixture_topic(f, "a", 1);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_kafka_error(cases[i].ask(f), cases[i].without);
        allow(f, ACL_CLUSTER, ACL_CLUSTER_NAME, cases[i].operation);
        assert_kafka_error(cases[i].ask(f), cases[i].with);
        assert_int_equal(remove_rules(f, "User:ann"), 1);
    }
}

TEST(a_new_topics_settings_need_their_own_right)
{
    struct broker_fixture *f = *state;
    allow(f, ACL_TOPIC, "*", ACL_CREATE);
    allow(f, ACL_TOPIC, "shown", ACL_DESCRIBE_CONFIGS);
    for (int shown = 0; shown < 2; shown++) {
        struct exchange exchange;
        struct create_topics_request *body = exchange_begin(f, &exchange, API_CREATE_TOPICS, 7);
        struct create_topics_request_creatable_topic topic = {
            .name = slice_of(shown ? "shown" : "hidden"),
            .num_partitions = 1,
            .replication_factor = 1};
        body->topics = &topic;
        body->topics_count = 1;
        body->timeout_ms = 1000;
        const struct create_topics_response *answer = ask(f, &exchange, "User:ann");
        assert_kafka_error(answer->topics[0].error_code, ERROR_NONE);
        assert_kafka_error(answer->topics[0].topic_config_error_code,
                           shown ? ERROR_NONE : ERROR_TOPIC_AUTHORIZATION_FAILED);
        assert_int_equal(answer->topics[0].configs_count > 0, shown);
        exchange_done(&exchange);
    }
}

/* ---- refused memory ---- */

static void prepare_rules(struct broker_fixture *f)
{
    fixture_raise_level(f);
    fixture_set(f, "authorizer.class.name",
                "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    assert_int_equal(create_rule(f, "User:none", ACL_TOPIC, "a", "User:ann", ACL_READ),
                     ERROR_CLUSTER_AUTHORIZATION_FAILED);
    fixture_set(f, "allow.everyone.if.no.acl.found", "true");
    assert_int_equal(create_rule(f, "User:none", ACL_TOPIC, "a", "User:ann", ACL_READ), ERROR_NONE);
    assert_int_equal(create_rule(f, "User:none", ACL_TOPIC, "a", "User:bob", ACL_READ), ERROR_NONE);
}

static int16_t description_error(const void *answer)
{
    return ((const struct describe_acls_response *)answer)->error_code;
}

static void fill_removal(struct broker_fixture *f, struct arena *arena, void *body)
{
    struct delete_acls_request *request = body;
    (void)f;
    request->filters = arena_allocate_array(arena, 1, sizeof *request->filters);
    assert_non_null(request->filters);
    request->filters_count = 1;
    request->filters[0] =
        (struct delete_acls_request_delete_acls_filter){.resource_type_filter = ACL_ANY,
                                                        .pattern_type_filter = ACL_ANY,
                                                        .operation = ACL_ANY,
                                                        .permission_type = ACL_ANY};
}

static int16_t removal_error(const void *answer)
{
    const struct delete_acls_response *response = answer;
    const struct delete_acls_response_delete_acls_filter_result *result =
        &response->filter_results[0];
    for (uint32_t i = 0; i < result->matching_acls_count; i++)
        if (result->matching_acls[i].error_code != 0)
            return result->matching_acls[i].error_code;
    return result->error_code;
}

TEST_WITH(refused_memory_leaves_nothing_out, NULL, NULL)
{
    sweep_handler(&(struct swept){.key = API_DESCRIBE_ACLS,
                                  .version = 3,
                                  .prepare = prepare_rules,
                                  .fill = fill_description,
                                  .error = description_error});
    sweep_handler(&(struct swept){.key = API_DELETE_ACLS,
                                  .version = 3,
                                  .prepare = prepare_rules,
                                  .fill = fill_removal,
                                  .error = removal_error});
}
