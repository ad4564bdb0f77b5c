/* SPDX-License-Identifier: Apache-2.0 */
/* A round reads old records once, and checks them in its own copy. */
#include "backup/fixture.h"
#include "backup/rounds.h"
#include "log/check/shared_checks.h"
#include "tests/test.h"

enum { BATCHES = 20, VALUE_BYTES = 100000, SEGMENT_BATCHES = 10, DAMAGED = 7 };

#define SEGMENT "t-0/00000000000000000000.log"

static struct simulated_store *store;
static struct backup_node *node;
static bool has_ended;

static void save_ended(struct rounds_save *save)
{
    (void)save;
    has_ended = true;
}

static struct rounds_save save(void)
{
    struct rounds_save order = {.done = save_ended};
    has_ended = false;
    rounds_save_start(backup_node_enter(node), &order);
    backup_node_until_set(node, &has_ended);
    return order;
}

/* The records are in no tail, and too old for the log to trust them. */
static int setup(void **state)
{
    static const struct node_setting settings[] = {
        {"topicfs.backup.piece.bytes", "16777216"}, {"topicfs.backup.interval.ms", "3600000"}, {0}};
    static char word[VALUE_BYTES + 1];
    static struct uuid topic_id;
    memset(word, 'x', VALUE_BYTES);
    store = simulated_store_new(1);
    node = backup_node_new(store, 1, settings);
    topic_id = backup_node_topic(node, "t", 1, "segment.bytes=1048576");
    *state = &topic_id;
    assert_true(save().name.is_whole);
    for (int i = 0; i < BATCHES; i++)
        (void)backup_node_produce(node, "t", 0, word);
    backup_node_run(node, 2 * TRUST_MS);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    backup_node_free(node);
    simulated_store_free(store);
    return 0;
}

FIXTURE(setup, teardown);

static int64_t saved_end(const struct uuid *topic_id)
{
    const struct checkpoint *checkpoint = rounds_newest(backup_node_enter(node));
    return checkpoint_row_find(checkpoint, topic_id, 0)->end_offset;
}

TEST(old_records_are_read_once)
{
    uint64_t before = simulated_storage_counters(node->node.disk).bytes_read;

    assert_true(save().name.is_whole);

    assert_int_equal(saved_end(*state), BATCHES);
    assert_in_range(simulated_storage_counters(node->node.disk).bytes_read - before,
                    BATCHES * VALUE_BYTES, BATCHES * VALUE_BYTES * 5 / 4);
}

/* The CRC leaves out a batch's offset, its length and its leader epoch. */
TEST(a_tail_ends_before_any_damage)
{
    enum { OFFSET_AT = 7, LENGTH_AT = 11, EPOCH_AT = 15, VALUE_AT = 1000 };
    static const uint64_t places[] = {OFFSET_AT, LENGTH_AT, EPOCH_AT, VALUE_AT};
    for (size_t i = 0; i < sizeof places / sizeof *places; i++) {
        uint64_t size;
        (void)teardown(state);
        (void)setup(state);
        assert_non_null(simulated_storage_contents(node->node.disk, SEGMENT, &size));
        simulated_storage_rot(node->node.disk, SEGMENT,
                              size / SEGMENT_BATCHES * DAMAGED + places[i], 3);

        (void)save();

        assert_int_equal(saved_end(*state), DAMAGED);
        backup_node_run(node, 5000);
        assert_non_null(strstr(node->reports, "damage"));
    }
}
