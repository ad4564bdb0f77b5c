/* SPDX-License-Identifier: Apache-2.0 */
/* Large requests take turns, and their answers are right whatever happens in between. */
#include "group/state.h"
#include "page/commit_fixture.h"
#include "tests/test.h"
#include "transaction/state.h"
#include "wire/api_create_topics.h"
#include "wire/api_delete_groups.h"
#include "wire/api_delete_topics.h"
#include "wire/api_describe_configs.h"
#include "wire/api_describe_groups.h"
#include "wire/api_describe_log_dirs.h"
#include "wire/api_describe_transactions.h"
#include "wire/api_find_coordinator.h"
#include "wire/api_init_producer_id.h"
#include "wire/api_list_groups.h"
#include "wire/api_list_offsets.h"
#include "wire/api_list_transactions.h"
#include "wire/api_metadata.h"
#include "wire/api_offset_fetch.h"

enum { COUNT = 5 };

static struct slice names[COUNT];

static bool is_loaded(void *coordinator)
{
    return transaction_coordinator_check(coordinator, names[0]) == ERROR_NONE &&
           !transaction_coordinator_loading(coordinator);
}

/* Each name is a topic, a group and a transactional id. */
static struct broker_fixture *prepare(void **state)
{
    static const char *const texts[COUNT] = {"d", "b", "e", "a", "c"};
    struct broker_fixture *f = *state;
    fixture_raise_level(f);
    assert_true(group_coordinator_change_over(f->broker.groups));
    for (int i = 0; i < COUNT; i++) {
        struct exchange exchange;
        names[i] = slice_of(texts[i]);
        (void)fixture_topic(f, texts[i], 2);
        commit_offset(f, names[i], texts[i], 1, i);
        assert_true(
            simulated_executor_run_until(f->executor, is_loaded, f->broker.transactions, 10000));
        struct init_producer_id_request *body =
            exchange_begin(f, &exchange, API_INIT_PRODUCER_ID, 1);
        body->transactional_id = names[i];
        body->transaction_timeout_ms = 1000;
        const struct init_producer_id_response *answer = exchange_run(f, &exchange);
        assert_kafka_error(answer->error_code, ERROR_NONE);
        exchange_done(&exchange);
    }
    simulated_executor_run_for(f->executor, 1000);
    for (uint32_t i = 0; i < f->broker.groups->shards.count; i++)
        group_coordinator_complete(f->broker.groups, (int32_t)i);
    return f;
}

/* Runs the first turn, which takes one item. */
static void begin_turns(struct broker_fixture *f, struct exchange *exchange)
{
    f->broker.executor->turn_size_max = 1;
    exchange_start(f, exchange);
    assert_false(exchange->request.completed);
}

static void *end_turns(struct broker_fixture *f, struct exchange *exchange)
{
    simulated_executor_run_for(f->executor, 100);
    f->broker.executor->turn_size_max = 0;
    return exchange_answer(exchange);
}

static void ask_for_all(struct broker_fixture *f, struct exchange *exchange, int16_t key)
{
    static struct describe_configs_request_describe_configs_resource resources[COUNT];
    static struct offset_fetch_request_group groups[COUNT];
    for (int i = 0; i < COUNT; i++) {
        resources[i].resource_type = 2;
        resources[i].resource_name = groups[i].group_id = names[i];
    }
    int16_t version = key == API_OFFSET_FETCH ? 8 : 4;
    if (key == API_LIST_TRANSACTIONS || key == API_DESCRIBE_TRANSACTIONS)
        version = 0;
    void *body = exchange_begin(f, exchange, key, version);
    if (key == API_DESCRIBE_CONFIGS) {
        struct describe_configs_request *asked = body;
        asked->resources = resources;
        asked->resources_count = COUNT;
    } else if (key == API_OFFSET_FETCH) {
        struct offset_fetch_request *asked = body;
        asked->groups = groups;
        asked->groups_count = COUNT;
    } else if (key == API_DESCRIBE_GROUPS) {
        struct describe_groups_request *asked = body;
        asked->groups = names;
        asked->groups_count = COUNT;
    } else if (key == API_DESCRIBE_TRANSACTIONS) {
        struct describe_transactions_request *asked = body;
        asked->transactional_ids = names;
        asked->transactional_ids_count = COUNT;
    } else if (key == API_FIND_COORDINATOR) {
        struct find_coordinator_request *asked = body;
        asked->coordinator_keys = names;
        asked->coordinator_keys_count = COUNT;
    } else if (key == API_METADATA) {
        struct metadata_request *asked = body;
        asked->topics = NULL;
    } else if (key == API_DESCRIBE_LOG_DIRS) {
        struct describe_log_dirs_request *asked = body;
        asked->topics = NULL;
    }
}

static const int16_t readers[] = {
    API_DESCRIBE_CONFIGS,      API_OFFSET_FETCH,     API_DESCRIBE_GROUPS,
    API_DESCRIBE_TRANSACTIONS, API_FIND_COORDINATOR, API_METADATA,
    API_DESCRIBE_LOG_DIRS,     API_LIST_GROUPS,      API_LIST_TRANSACTIONS};

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(turns_give_the_same_bytes_even_if_cancelled)
{
    struct broker_fixture *f = prepare(state);
    for (size_t i = 0; i < sizeof readers / sizeof *readers; i++) {
        struct exchange whole, cut;
        ask_for_all(f, &whole, readers[i]);
        assert_non_null(exchange_run(f, &whole));
        ask_for_all(f, &cut, readers[i]);
        begin_turns(f, &cut);
        request_cancel(&cut.request);
        assert_non_null(end_turns(f, &cut));
        assert_true(slice_equals(whole.answer_bytes, cut.answer_bytes));
        exchange_done(&whole);
        exchange_done(&cut);
    }
}

TEST(a_stopping_node_gives_no_half_answer)
{
    struct broker_fixture *f = prepare(state);
    for (size_t i = 0; i < sizeof readers / sizeof *readers; i++) {
        struct exchange exchange;
        ask_for_all(f, &exchange, readers[i]);
        begin_turns(f, &exchange);
        f->broker.stopping = true;
        assert_null(end_turns(f, &exchange));
        f->broker.stopping = false;
        assert_true(list_empty(&f->broker.groups->cursors));
        assert_true(list_empty(&f->broker.transactions->cursors));
        exchange_done(&exchange);
    }
}

TEST(groups_come_and_go_during_a_listing)
{
    struct broker_fixture *f = prepare(state);
    struct exchange exchange;
    ask_for_all(f, &exchange, API_LIST_GROUPS);
    begin_turns(f, &exchange);
    /* The listed one, the next and the last. */
    for (const char *id = "dbc"; *id != '\0'; id++)
        group_free(group_find(f->broker.groups, slice_from(id, 1)));
    assert_non_null(group_make(f->broker.groups, slice_of("d")));
    const struct list_groups_response *answer = end_turns(f, &exchange);
    assert_int_equal(answer->groups_count, 3);
    for (int i = 0; i < 3; i++)
        assert_int_equal(answer->groups[i].group_id.data[0], "ade"[i]);
    exchange_done(&exchange);
}

TEST(ids_are_matched_and_sorted)
{
    struct broker_fixture *f = prepare(state);
    struct exchange exchange;
    struct list_transactions_request *body = exchange_begin(f, &exchange, API_LIST_TRANSACTIONS, 2);
    body->transactional_id_pattern = slice_of("[^e]");
    begin_turns(f, &exchange);
    transaction_drop(transaction_find(f->broker.transactions, slice_of("b")));
    const struct list_transactions_response *answer = end_turns(f, &exchange);
    assert_int_equal(answer->transaction_states_count, 3);
    for (int i = 0; i < 3; i++)
        assert_int_equal(answer->transaction_states[i].transactional_id.data[0], "acd"[i]);
    exchange_done(&exchange);
}

TEST(a_listing_that_lost_a_partition_is_refused)
{
    struct broker_fixture *f = prepare(state);
    struct exchange groups, ids;
    ask_for_all(f, &groups, API_LIST_GROUPS);
    ask_for_all(f, &ids, API_LIST_TRANSACTIONS);
    begin_turns(f, &groups);
    begin_turns(f, &ids);
    group_coordinator_resigned(f->broker.groups, group_find(f->broker.groups, names[2])->shard);
    transaction_coordinator_resigned(f->broker.transactions,
                                     transaction_find(f->broker.transactions, names[2])->shard);
    const struct list_groups_response *first = end_turns(f, &groups);
    const struct list_transactions_response *second = end_turns(f, &ids);
    assert_kafka_error(first->error_code, ERROR_COORDINATOR_LOAD_IN_PROGRESS);
    assert_kafka_error(second->error_code, ERROR_COORDINATOR_LOAD_IN_PROGRESS);
    exchange_done(&groups);
    exchange_done(&ids);
}

TEST(metadata_names_no_leader_without_an_address)
{
    struct broker_fixture *f = *state;
    struct exchange exchange;
    (void)fixture_replicated_topic(f, "a");
    for (char name[] = "b"; name[0] <= 'z'; name[0]++)
        (void)fixture_topic(f, name, 1);
    ask_for_all(f, &exchange, API_METADATA);
    begin_turns(f, &exchange);
    fixture_fence(f, 2, true);
    const struct metadata_response *answer = end_turns(f, &exchange);
    assert_int_equal(answer->brokers_count, 2);
    assert_int_equal(answer->topics[0].partitions[0].leader_id, 1);
    assert_int_equal(answer->topics[0].partitions[1].leader_id, -1);
    exchange_done(&exchange);
}

TEST(a_turn_comes_again_after_the_disk)
{
    struct broker_fixture *f = prepare(state);
    struct exchange exchange;
    struct list_offsets_request_list_offsets_partition asked = {.timestamp = -1};
    struct list_offsets_request_list_offsets_topic topics[COUNT];
    struct list_offsets_request *body = exchange_begin(f, &exchange, API_LIST_OFFSETS, 1);
    for (int i = 0; i < COUNT; i++)
        topics[i] = (struct list_offsets_request_list_offsets_topic){
            .name = names[i], .partitions = &asked, .partitions_count = 1};
    body->topics = topics;
    body->topics_count = COUNT;
    begin_turns(f, &exchange);
    const struct list_offsets_response *answer = end_turns(f, &exchange);
    assert_int_equal(answer->topics_count, COUNT);
    for (int i = 0; i < COUNT; i++)
        assert_int_equal(answer->topics[i].partitions[0].offset, 0);
    exchange_done(&exchange);
}

TEST(changes_start_in_turns)
{
    struct broker_fixture *f = prepare(state);
    struct exchange exchange;
    struct delete_groups_request *groups = exchange_begin(f, &exchange, API_DELETE_GROUPS, 0);
    groups->groups_names = names;
    groups->groups_names_count = COUNT;
    begin_turns(f, &exchange);
    assert_int_equal(f->broker.groups->writes, 1);
    assert_non_null(end_turns(f, &exchange));
    assert_null(f->broker.groups->groups);
    exchange_done(&exchange);

    uint32_t before = f->proposal_count;
    struct delete_topics_request *topics = exchange_begin(f, &exchange, API_DELETE_TOPICS, 1);
    topics->topic_names = names;
    topics->topic_names_count = COUNT;
    topics->timeout_ms = 1000;
    begin_turns(f, &exchange);
    assert_int_equal(f->proposal_count, before + 1);
    assert_non_null(end_turns(f, &exchange));
    assert_int_equal(f->proposal_count, before + COUNT);
    exchange_done(&exchange);
}

TEST(an_applied_topic_counts_once_towards_the_limit)
{
    struct broker_fixture *f = *state;
    struct exchange exchange;
    struct create_topics_request_creatable_topic topics[] = {
        {.name = slice_of("a"), .num_partitions = 1, .replication_factor = 1},
        {.name = slice_of("b"), .num_partitions = 1, .replication_factor = 1}};
    fixture_set(f, "topicfs.partitions.max", "2");
    struct create_topics_request *body = exchange_begin(f, &exchange, API_CREATE_TOPICS, 2);
    *body = (struct create_topics_request){.topics = topics, .topics_count = 2, .timeout_ms = 1000};
    f->proposals_wait = true;
    begin_turns(f, &exchange);
    struct catalog_proposal *first =
        container_of(list_take(&f->waiting), struct catalog_proposal, link);
    struct catalog_outcome outcome =
        catalog_apply(f->broker.catalog, ++f->index, 1, first->bytes, first->size);
    f->proposals_wait = false;
    simulated_executor_run_for(f->executor, 10);
    catalog_proposal_complete(f->broker.catalog, first, &outcome);
    const struct create_topics_response *answer = end_turns(f, &exchange);
    assert_kafka_error(answer->topics[1].error_code, ERROR_NONE);
    assert_int_equal(f->broker.partitions_pending, 0);
    exchange_done(&exchange);
}

TEST(the_ids_of_lost_partitions_are_freed_in_turns)
{
    struct broker_fixture *f = prepare(state);
    struct transaction_coordinator *coordinator = f->broker.transactions;
    struct table_cursor cursor = {0};
    struct transaction_view view;
    int32_t shard = transaction_find(coordinator, names[2])->shard;
    f->broker.executor->turn_size_max = 1;
    for (uint32_t i = 0; i < coordinator->shards.count; i++)
        transaction_coordinator_resigned(coordinator, (int32_t)i);
    assert_int_equal(transaction_cursor_start(coordinator, &cursor), COUNT);
    assert_false(transaction_cursor_next(&cursor, &view));
    assert_null(transaction_find(coordinator, names[0]));
    transaction_coordinator_elected(coordinator, shard);
    simulated_executor_run_for(f->executor, 100);
    assert_int_equal(HASH_COUNT(coordinator->transactions), 1);
    assert_int_equal(transaction_describe(coordinator, names[2], &view), ERROR_NONE);
}
