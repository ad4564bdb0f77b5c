/* SPDX-License-Identifier: Apache-2.0 */
/* The fixture and the simulated bucket do what the tests of the backup rely on. */
#include "backup/fixture.h"
#include "tests/test.h"

static bool is_settled(void *partition)
{
    return partition_is_settled(partition);
}

TEST(test_a_node_keeps_records_transactions_and_offsets)
{
    struct simulated_store *store = simulated_store_new(1);
    struct backup_node *a = backup_node_new(store, 1, NULL);
    (void)backup_node_topic(a, "orders", 2, "retention.ms=-1");
    assert_int_equal(backup_node_produce(a, "orders", 0, "k=v plain gone="), 0);
    struct backup_producer producer = backup_node_producer(a, "copier");
    (void)backup_node_produce_in(a, &producer, "orders", 0, "aborted");
    backup_node_end(a, &producer, false);
    (void)backup_node_produce_in(a, &producer, "orders", 0, "committed");
    backup_node_commit(a, &producer, "group", "orders", 0, 2);
    backup_node_end(a, &producer, true);
    backup_node_commit(a, NULL, "group", "orders", 1, 7);
    (void)backup_node_produce_in(a, &producer, "orders", 0, "open");
    backup_node_delete_records(a, "orders", 0, 1);
    backup_node_fill(a, "orders", 1, 20);
    backup_node_configure(a, "orders", "retention.ms=");
    backup_node_configure(a, NULL, "topicfs.backup.interval.ms=50");

    struct backup_node *b = backup_node_new(store, 2, NULL);
    (void)backup_node_topic(b, "orders", 1, "");
    backup_node_delete_topic(b, "orders", true);
    (void)backup_node_topic(b, "orders", 1, "");
    backup_node_crash(a, NODE_POWER_CUT);
    backup_node_start(a);
    assert_string_equal(backup_node_read(a, "orders", 0, true), "1:plain 2:gone= 5:committed ");
    assert_string_equal(backup_node_read(a, "orders", 0, false),
                        "1:plain 2:gone= 3:aborted 5:committed 7:open ");
    assert_string_equal(backup_node_read(b, "orders", 0, false), "");
    (void)backup_node_offsets(a, "orders", 1); /* Opens the log. */
    backup_node_until(a, is_settled, node_partition(&a->node, "orders", 1));
    assert_int_equal(backup_node_offsets(a, "orders", 1).high_watermark, 20);
    assert_int_equal(backup_node_committed(a, "group", "orders", 0), 2);
    assert_int_equal(backup_node_committed(a, "group", "orders", 1), 7);
    backup_node_free(a);
    backup_node_free(b);
    simulated_store_free(store);
}

static void ended(struct bucket_request *request)
{
    (void)request;
}

static void start(struct bucket_request *request, struct simulated_bucket *view,
                  enum bucket_verb verb, const char *key)
{
    bucket_request_init(request, simulated_bucket_seam(view), verb, key);
    request->done = ended;
    if (verb == BUCKET_PUT)
        request->body = buffer_new(0);
    bucket_start(request);
}

TEST(test_a_bucket_lists_in_pages_and_fails)
{
    struct simulated_store *store = simulated_store_new(1);
    struct simulated_executor *events = simulated_executor_new(1, NULL);
    struct simulated_bucket *view = simulated_bucket_new(store, events);
    struct bucket_request request;
    (void)simulated_store_put(store, "a/1", slice_of("x"));
    (void)simulated_store_put(store, "a/2", slice_of("x"));
    (void)simulated_store_put(store, "b/1", slice_of("x"));
    simulated_store_faults(store)->page_entries_max = 1;
    for (int page = 0; page < 2; page++) {
        start(&request, view, BUCKET_LIST, "");
        request.lists_folders = true;
        memcpy(request.after, page == 0 ? "\0\0" : "a/", 3);
        simulated_executor_run_until_idle(events);
        assert_string_equal(request.entries->key, page == 0 ? "a/" : "b/");
        assert_int_equal(request.is_truncated, page == 0);
        bucket_request_done(&request);
    }

    simulated_store_fail(store, 1, ERROR_NETWORK, true);
    start(&request, view, BUCKET_REMOVE, "a/1");
    simulated_executor_run_until_idle(events);
    assert_int_equal(request.error, ERROR_NETWORK);
    assert_int_equal(simulated_store_count(store, "a/"), 1);

    simulated_store_faults(store)->is_away = true;
    start(&request, view, BUCKET_GET, "a/2");
    simulated_executor_run_for(events, request.timeout_ms - 1000);
    assert_true(request.is_running);
    bucket_cancel(&request);
    simulated_executor_run_for(events, 10);
    assert_int_equal(request.error, ERROR_INTERRUPTED);

    simulated_store_faults(store)->late_ms = 1000;
    while (simulated_store_advance(store, 0) == 0) {
        start(&request, view, BUCKET_PUT, "late");
        simulated_executor_drop_all(events);
        simulated_bucket_crash(view);
        simulated_executor_restart(events);
        buffer_unref(request.body);
    }
    assert_null(simulated_store_find(store, "late"));
    assert_int_equal(simulated_store_advance(store, simulated_store_now_ms(store) + 1000), 0);
    assert_non_null(simulated_store_find(store, "late"));
    simulated_bucket_free(view);
    simulated_executor_free(events);
    simulated_store_free(store);
}
