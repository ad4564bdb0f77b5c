/* SPDX-License-Identifier: Apache-2.0 */
/* Deleted topics between DeleteTopics and their end: what goes into the trash, what comes back, and
 * when the rest is deleted for good. */
#include "handle/topics/trash.h"

#include "handle/broker_fixture.h"
#include "sim/settled.h"
#include "tests/test.h"
#include "wire/api_delete_topics.h"
#include "wire/api_restore_topic.h"

#include <stdio.h>

static void delete_from(struct broker_fixture *f, const char *name, const char *host)
{
    struct exchange exchange;
    struct delete_topics_request *body = exchange_begin(f, &exchange, API_DELETE_TOPICS, 5);
    struct slice names[] = {slice_of(name)};
    body->timeout_ms = 1000;
    body->topic_names = names;
    body->topic_names_count = 1;
    exchange.request.requester.client_id = slice_of("kafka-topics");
    exchange.request.requester.client_host = slice_of(host);
    const struct delete_topics_response *answer = exchange_run(f, &exchange);
    assert_kafka_error(answer->responses[0].error_code, ERROR_NONE);
    exchange_done(&exchange);
}

static void delete_topic(struct broker_fixture *f, const char *name)
{
    delete_from(f, name, "/10.0.0.7");
}

static enum error restore_topic(struct broker_fixture *f, const char *in_trash, const char *name)
{
    struct exchange exchange;
    struct restore_topic_request *body = exchange_begin(f, &exchange, API_RESTORE_TOPIC, 0);
    exchange.request.requester.peer_node_id = 2;
    exchange.request.requester.program = slice_of("mv");
    body->in_trash = slice_of(in_trash);
    body->name = slice_of(name);
    body->timeout_ms = 1000;
    const struct restore_topic_response *answer = exchange_run(f, &exchange);
    enum error error = error_from_kafka(answer->error_code);
    assert_int_equal(error == ERROR_NONE, slice_is_null(answer->error_message));
    exchange_done(&exchange);
    return error;
}

/* A topic of one record, deleted; its name in the trash. */
static const char *discard(struct broker_fixture *f, const char *name)
{
    struct uuid id = fixture_topic(f, name, 1)->id;
    fixture_append(f, name, 0, 1, -1);
    delete_topic(f, name);
    const struct catalog_topic *topic = catalog_held_find_id(f->broker.catalog, &id);
    assert_non_null(topic);
    return topic->name;
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

/* Its records are here, and nobody can write more; by its name there in is deleted for good. */
TEST(a_topic_with_records_is_kept)
{
    struct broker_fixture *f = *state;
    struct partition_offsets offsets;
    fixture_raise_level(f);
    const char *name = discard(f, "orders");
    const struct catalog_topic *topic = catalog_trash_find(f->broker.catalog, slice_of(name));
    assert_string_equal(topic->deleted_by, "DeleteTopics of client \"kafka-topics\" at /10.0.0.7");
    assert_null(partition_table_find(f->broker.partitions, slice_of("orders"), 0));
    assert_null(partition_table_find(f->broker.partitions, slice_of(name), 0));
    struct partition *partition = partition_table_find_id(f->broker.partitions, &topic->id, 0);
    assert_int_equal(settled_offsets(partition, &offsets), ERROR_NONE);
    assert_int_equal(offsets.high_watermark, 1);

    fixture_topic(f, "orders", 1);
    fixture_append(f, "orders", 0, 2, -1);
    assert_int_equal(settled_offsets(partition, &offsets), ERROR_NONE);
    assert_int_equal(offsets.log_end_offset, 1);
    delete_topic(f, name);
    assert_int_equal(catalog_trash_count(f->broker.catalog), 0);
    assert_non_null(catalog_topic_find(f->broker.catalog, slice_of("orders")));
}

TEST(it_comes_back)
{
    struct broker_fixture *f = *state;
    char name[TOPIC_NAME_BYTES_MAX + 1];
    fixture_raise_level(f);
    (void)snprintf(name, sizeof name, "%s", discard(f, "orders"));
    assert_int_equal(restore_topic(f, "orders", "orders"), ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    fixture_topic(f, "payments", 1);
    assert_int_equal(restore_topic(f, name, "payments"), ERROR_TOPIC_ALREADY_EXISTS);
    assert_int_equal(restore_topic(f, name, "orders"), ERROR_NONE);
    fixture_append(f, "orders", 0, 1, -1);
    struct partition_offsets offsets;
    assert_int_equal(
        settled_offsets(partition_table_find(f->broker.partitions, slice_of("orders"), 0),
                        &offsets),
        ERROR_NONE);
    assert_int_equal(offsets.log_end_offset, 2);
}

/* A deletion for good that was on its way when the topic came back is not meant for it. */
TEST(what_came_back_is_not_deleted_by_an_old_order)
{
    struct broker_fixture *f = *state;
    char name[TOPIC_NAME_BYTES_MAX + 1];
    fixture_raise_level(f);
    (void)snprintf(name, sizeof name, "%s", discard(f, "orders"));
    const struct catalog_topic *topic = catalog_trash_find(f->broker.catalog, slice_of(name));
    struct catalog_command order = {
        .kind = CATALOG_TOPIC_DELETE, .topic_id = topic->id, .deleted_ms = topic->deleted_ms};
    assert_int_equal(restore_topic(f, name, "orders"), ERROR_NONE);
    assert_int_equal(fixture_propose(f, &order).error, ERROR_UNKNOWN_TOPIC_ID);
    assert_non_null(catalog_topic_find(f->broker.catalog, slice_of("orders")));
}

/* Tests make and delete such topics by the thousand. */
TEST(what_was_never_written_goes_at_once)
{
    struct broker_fixture *f = *state;
    fixture_raise_level(f);
    fixture_topic(f, "empty", 3);
    delete_topic(f, "empty");
    assert_int_equal(catalog_trash_count(f->broker.catalog), 0);
}

TEST(nothing_is_kept_for_no_time)
{
    struct broker_fixture *f = *state;
    fixture_set(f, "topicfs.trash.retention.ms", "0");
    fixture_raise_level(f);
    fixture_topic(f, "orders", 1);
    fixture_append(f, "orders", 0, 1, -1);
    delete_topic(f, "orders");
    assert_int_equal(catalog_trash_count(f->broker.catalog), 0);
}

/* ---- the keeper ---- */

TEST(its_time_comes)
{
    struct broker_fixture *f = *state;
    struct trash_keeper *keeper;
    fixture_set(f, "topicfs.trash.retention.ms", "3600000");
    fixture_raise_level(f);
    keeper = trash_keeper_new(&f->broker);
    (void)discard(f, "orders");
    simulated_executor_run_for(f->executor, 3590000);
    assert_int_equal(catalog_trash_count(f->broker.catalog), 1);
    simulated_executor_run_for(f->executor, 20000);
    assert_int_equal(catalog_trash_count(f->broker.catalog), 0);
    trash_keeper_stop(keeper);
    assert_true(trash_keeper_idle(keeper));
    trash_keeper_free(keeper);
}

/* The oldest go, and no more than it takes. */
TEST(room_comes_first)
{
    struct broker_fixture *f = *state;
    struct trash_keeper *keeper;
    struct storage_space space;
    fixture_raise_level(f);
    keeper = trash_keeper_new(&f->broker);
    (void)discard(f, "old");
    simulated_executor_run_for(f->executor, 5000);
    (void)discard(f, "new");
    assert_int_equal(storage_space(f->broker.storage, &space), ERROR_NONE);
    uint64_t used = space.total_bytes - space.free_bytes;
    simulated_storage_limit(f->storage, used + used / 40);
    simulated_executor_run_for(f->executor, 60000);
    assert_int_equal(catalog_trash_count(f->broker.catalog), 1);
    assert_non_null(catalog_trash_former(f->broker.catalog, slice_of("new")));
    trash_keeper_free(keeper);
}

/* Another user deletes topics of 50 partitions, each with `records` records. */
static void clean_up(struct broker_fixture *f, int count, int records)
{
    for (int i = 0; i < count; i++) {
        char name[16];
        (void)snprintf(name, sizeof name, "test-%d", i);
        fixture_topic(f, name, 50);
        fixture_append(f, name, 0, records, -1);
        delete_from(f, name, "/10.0.0.8");
    }
}

static bool is_kept(struct broker_fixture *f, const char *name)
{
    return catalog_trash_former(f->broker.catalog, slice_of(name)) != NULL;
}

TEST(many_partitions_stay_up_to_the_limit)
{
    struct broker_fixture *f = *state;
    struct trash_keeper *keeper;
    fixture_raise_level(f);
    keeper = trash_keeper_new(&f->broker);
    (void)discard(f, "mistake");
    simulated_executor_run_for(f->executor, 5000);
    clean_up(f, 60, 1);
    simulated_executor_run_for(f->executor, 60000);
    assert_int_equal(catalog_trash_count(f->broker.catalog), 61);
    fixture_set(f, "topicfs.partitions.max", "2901");
    simulated_executor_run_for(f->executor, 60000);
    assert_int_equal(catalog_trash_count(f->broker.catalog), 59);
    assert_true(is_kept(f, "mistake"));
    trash_keeper_free(keeper);
}

TEST(the_user_who_fills_the_disk_makes_room)
{
    struct broker_fixture *f = *state;
    struct trash_keeper *keeper;
    struct storage_space space;
    fixture_raise_level(f);
    keeper = trash_keeper_new(&f->broker);
    (void)discard(f, "mistake");
    simulated_executor_run_for(f->executor, 5000);
    clean_up(f, 2, 100);
    assert_int_equal(storage_space(f->broker.storage, &space), ERROR_NONE);
    uint64_t used = space.total_bytes - space.free_bytes;
    simulated_storage_limit(f->storage, used + used / 40);
    simulated_executor_run_for(f->executor, 60000);
    assert_true(is_kept(f, "mistake"));
    assert_int_equal(catalog_trash_count(f->broker.catalog), 2);
    trash_keeper_free(keeper);
}
