/* SPDX-License-Identifier: Apache-2.0 */
/* A transaction that hangs is named with its producer and the partitions that it holds up. The rest
 * of what health says is looked at by tests/mount and tests/cluster. */
#include "health/health.h"

#include "base/advice.h"
#include "base/memory.h"
#include "handle/produce_fixture.h"
#include "health/lines_text.h"
#include "log/append_fixture.h"
#include "sim/settled.h"
#include "tests/test.h"

#include <stdio.h>

enum { TIMEOUT_MAX_MS = 900000, RETENTION_CHECK_MS = 300000 };

/* Straight into the log: no coordinator knows of it. */
static void transaction_begin(struct broker_fixture *f, int32_t partition, int64_t producer_id)
{
    struct buffer *batch = batch_make_idempotent(1, producer_id, 0, 0);
    store_be16(batch->data + BATCH_ATTRIBUTES_AT, BATCH_TRANSACTIONAL);
    batch_set_crc(batch->data, batch->size);
    struct batch_facts facts = {.offsets_in_order = true};
    int64_t offset;
    struct log *log;
    struct partition *found =
        partition_table_find(f->broker.partitions, slice_of("orders"), partition);
    assert_int_equal(settled_log(found, &log), ERROR_NONE);
    assert_int_equal(OUTSIDE(log_append(log, batch->data, batch->size, &facts,
                                        partition_leader_epoch(found), &offset)),
                     ERROR_NONE);
    buffer_unref(batch);
}

static void expect(struct broker_fixture *f, const char *expected)
{
    struct text text = {0};
    health_write(&text, &f->broker, HEALTH_PARTITIONS_MAX);
    assert_false(text.failed);
    assert_string_equal(text.bytes, expected);
    text_done(&text);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(a_hanging_transaction_is_named)
{
    struct broker_fixture *f = *state;
    (void)fixture_topic(f, "orders", 4);
    /* The batches have a fixed timestamp, so they are as old as those of a backlog. */
    simulated_executor_run_for(f->executor, TIMEOUT_MAX_MS + 1);
    transaction_begin(f, 0, 7);
    transaction_begin(f, 2, 7);
    transaction_begin(f, 3, 9);
    expect(f, "ok\n");
    simulated_executor_run_for(f->executor, TIMEOUT_MAX_MS);
    expect(f, "ok\n");
    simulated_executor_run_for(f->executor, RETENTION_CHECK_MS + 1000);
    struct text text = {0};
    health_write(&text, &f->broker, HEALTH_PARTITIONS_MAX);
    const char *first = strstr(text.bytes, "transaction hangs: producer 7 since 20");
    assert_non_null(first);
    assert_non_null(strstr(first, "abort --topic orders --partition 0 --start-offset 0;"));
    assert_non_null(strstr(first, "wait in orders/0 orders/2\n"));
    assert_non_null(strstr(text.bytes, "transaction hangs: producer 9 since 20"));
    struct health_survey survey = {0};
    int turns = 1;
    f->broker.executor->turn_size_max = 1;
    while (!health_survey_turn(&survey, &f->broker, HEALTH_PARTITIONS_MAX))
        turns++;
    assert_true(turns > 4);
    struct text in_turns = {0};
    health_lines_write(&survey.lines, &in_turns);
    assert_string_equal(in_turns.bytes, text.bytes);
    text_done(&in_turns);
    health_survey_done(&survey);
    text_done(&text);
}

/* In time for a new one to be made. */
TEST(a_certificate_that_ends_soon_is_named)
{
    struct broker_fixture *f = *state;
    const int64_t day_ms = 24 * 3600 * 1000;
    int64_t now_ms = executor_wall_clock_ms(f->broker.executor);
    f->broker.certificate_listener = "SSL";
    f->broker.certificate_ends_ms = now_ms + 15 * day_ms;
    expect(f, "ok\n");
    static const char *const words[] = {"certificate expired", "certificate expires"};
    for (int days = 0; days <= 13; days += 13) {
        struct text text = {0};
        f->broker.certificate_ends_ms = now_ms + days * day_ms;
        health_write(&text, &f->broker, HEALTH_PARTITIONS_MAX);
        assert_non_null(strstr(text.bytes, words[days > 0]));
        assert_non_null(strstr(text.bytes, "listener SSL"));
        text_done(&text);
    }
}

TEST(a_replica_that_is_being_added_is_counted_apart)
{
    struct broker_fixture *f = *state;
    struct uuid id = fixture_replicated_topic(f, "big")->id;
    fixture_add_node(f, 4);
    fixture_add_node(f, 5);
    struct catalog_assignment target = {{1, 4, 5}, 3};
    struct catalog_command command = {
        .kind = CATALOG_REASSIGN, .topic_id = id, .assignments = &target, .assignment_count = 1};
    assert_int_equal(fixture_propose(f, &command).error, ERROR_NONE);
    command = (struct catalog_command){.kind = CATALOG_ISR_CHANGE,
                                       .topic_id = id,
                                       .node_id = 1,
                                       .partition = fixture_partition(f, "big", 0)};
    command.partition.isr[2] = 4;
    for (uint32_t i = 0; i < command.partition.isr_count; i++)
        command.isr_epochs[i] =
            catalog_node_find(f->broker.catalog, command.partition.isr[i])->epoch;
    assert_int_equal(fixture_propose(f, &command).error, ERROR_NONE);
    struct text text = {0};
    health_write(&text, &f->broker, HEALTH_PARTITIONS_MAX);
    assert_non_null(strstr(text.bytes, "big/0 has 2 of 3 replicas in sync, and 1 being added: "));
    text_done(&text);
}

TEST(a_short_list_has_the_partitions_that_matter_most)
{
    struct broker_fixture *f = *state;
    const struct catalog_assignment alone = {{3}, 1};
    struct catalog_command command = {.kind = CATALOG_TOPIC_CREATE,
                                      .topic_name = slice_of("visits"),
                                      .topic_id = uuid_random(f->broker.executor),
                                      .assignments = &alone,
                                      .assignment_count = 1};
    struct text text = {0};
    (void)fixture_replicated_topic(f, "__consumer_offsets");
    (void)fixture_replicated_topic(f, "orders");
    assert_int_equal(fixture_propose(f, &command).error, ERROR_NONE);
    fixture_fence(f, 3, true);
    health_write(&text, &f->broker, HEALTH_PARTITIONS_MAX);
    const char *rest = text.bytes;
    static const char *const lines[] = {"6 under-replicated; .cluster/health-details lists them\n",
                                        "offline: visits/0", "under-replicated: orders/2"};
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        rest = strstr(rest, lines[i]);
        assert_non_null(rest);
    }
    assert_null(strstr(text.bytes, "__consumer_offsets"));
    text_done(&text);
}

static struct cluster_standing standing;

static struct cluster_standing standing_get(const struct broker *broker)
{
    (void)broker;
    return standing;
}

static void expect_part(struct broker_fixture *f, const char *part)
{
    struct text text = {0};
    health_write(&text, &f->broker, HEALTH_PARTITIONS_MAX);
    assert_non_null(strstr(text.bytes, part));
    text_done(&text);
}

TEST(a_lost_lease_is_told_by_its_cause)
{
    struct broker_fixture *f = *state;
    long long index = catalog_applied_index(f->broker.catalog);
    char stale[128];
    f->broker.standing = standing_get;
    standing = (struct cluster_standing){.controller_index = index + 5};
    expect(f, "ok\n"); /* Behind with a lease is no trouble. */
    standing.lease_is_lost = true;
    (void)snprintf(stale, sizeof stale,
                   "stale metadata: this node has applied the metadata log up to %lld of %lld",
                   index, index + 5);
    expect_part(f, stale);
    standing.controller_index = index;
    expect_part(f, "no lease: ");
    standing.fenced = true; /* Its own metadata does not show it. */
    expect_part(f, "fenced: ");
}

static void troubles_make(struct broker_fixture *f)
{
    (void)fixture_replicated_topic(f, "orders");
    fixture_fence(f, 3, true);
    f->broker.standing = standing_get;
    standing = (struct cluster_standing){.lease_is_lost = true};
}

TEST(remedies_without_a_mount_read_as_in_the_log)
{
    struct broker_fixture *f = *state;
    struct health_survey survey = {.lines.without_mount = true};
    struct text mounted = {0}, expected = {0}, unmounted = {0};
    troubles_make(f);
    health_write(&mounted, &f->broker, HEALTH_PARTITIONS_MAX);
    advice_add_without_mount(&expected, slice_of(mounted.bytes));
    assert_true(health_survey_turn(&survey, &f->broker, HEALTH_PARTITIONS_MAX));
    health_lines_write(&survey.lines, &unmounted);
    assert_string_not_equal(unmounted.bytes, mounted.bytes);
    assert_string_equal(unmounted.bytes, expected.bytes);
    assert_int_equal(survey.lines.last->kind, HEALTH_UNDER_REPLICATED);
    assert_string_equal(survey.lines.last->subject, "orders");
    health_survey_done(&survey);
    text_done(&mounted);
    text_done(&expected);
    text_done(&unmounted);
}

TEST(a_lack_of_memory_never_shortens_the_text)
{
    struct broker_fixture *f = *state;
    troubles_make(f);
    for (long granted = 0, was_refused = 1; was_refused; granted++) {
        struct text text = {0};
        memory_fault_arm(granted);
        health_write(&text, &f->broker, HEALTH_PARTITIONS_MAX);
        was_refused = memory_fault_fired();
        memory_fault_arm(-1);
        assert_int_equal(text.failed, was_refused);
        text_done(&text);
    }
}
