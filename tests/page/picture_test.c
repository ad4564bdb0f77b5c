/* SPDX-License-Identifier: Apache-2.0 */
/* What a look at the node finds. */
#include "page/picture.h"

#include "base/memory.h"
#include "commit_fixture.h"
#include "tests/test.h"

#include <stdio.h>

enum { ALLOCATIONS_MAX = 1000 };

static void take(struct broker_fixture *f, struct picture *picture)
{
    assert_int_equal(picture_take(NULL, &f->broker, (struct picture_scope){.whole = true}, picture),
                     ERROR_NONE);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

/* More than one piece, whose edges fall between topics and inside one. */
TEST(every_partition_is_seen_once)
{
    struct broker_fixture *f = *state;
    struct picture picture;
    char name[16];
    for (int i = 0; i < 150; i++) {
        (void)snprintf(name, sizeof name, "topic-%03d", i);
        (void)fixture_topic(f, name, 3);
    }
    (void)fixture_topic(f, "wide", 64);
    take(f, &picture);
    assert_int_equal(picture.topic_count, 151);
    assert_int_equal(picture.partition_count, 514);
    for (uint32_t i = 0; i < picture.topic_count; i++) {
        const struct picture_topic *topic = &picture.topics[i];
        assert_int_equal(topic->partition_count, i < 150 ? 3 : 64);
        for (uint32_t k = 0; k < topic->partition_count; k++) {
            assert_int_equal(picture.partitions[topic->first + k].topic, i);
            assert_int_equal(picture.partitions[topic->first + k].index, k);
        }
    }
    picture_done(&picture);
}

static const struct picture_partition *only(const struct picture *picture, const char *topic)
{
    for (uint32_t i = 0; i < picture->topic_count; i++) {
        if (slice_equals_text(picture->topics[i].name, topic))
            return &picture->partitions[picture->topics[i].first];
    }
    fail_msg("%s is not there", topic);
    return NULL;
}

TEST(offsets_and_sizes_are_the_logs)
{
    struct broker_fixture *f = *state;
    struct picture picture;
    (void)fixture_topic(f, "empty", 1);
    (void)fixture_topic(f, "orders", 1);
    fixture_append(f, "orders", 0, 7, -1);
    take(f, &picture);
    const struct picture_partition *orders = only(&picture, "orders");
    assert_int_equal(orders->start_offset, 0);
    assert_int_equal(orders->high_watermark, 7);
    assert_true(orders->size_bytes > 0);
    assert_int_equal(orders->leader, 1);
    assert_true(orders->is_preferred);
    assert_int_equal(only(&picture, "empty")->high_watermark, 0);
    picture_done(&picture);
}

TEST(lag_is_what_is_left_to_read)
{
    struct broker_fixture *f = *state;
    struct picture picture;
    (void)fixture_topic(f, "orders", 2);
    fixture_append(f, "orders", 0, 7, -1);
    commit_offset(f, slice_of("billing"), "orders", 0, 5);
    commit_offset(f, slice_of("billing"), "orders", 1, 3); /* Ahead of the end. */
    take(f, &picture);
    assert_int_equal(picture.group_count, 1);
    assert_slice(picture.groups[0].name, "billing");
    assert_int_equal(picture.groups[0].offset_count, 2);
    assert_int_equal(picture.groups[0].offsets[0].committed, 5);
    assert_int_equal(picture.groups[0].offsets[0].lag, 2);
    assert_int_equal(picture.groups[0].offsets[1].lag, 0);
    picture_done(&picture);
}

TEST(a_node_that_stops_is_left_alone)
{
    struct broker_fixture *f = *state;
    struct picture picture;
    f->broker.stopping = true;
    assert_int_equal(
        picture_take(NULL, &f->broker, (struct picture_scope){.whole = true}, &picture),
        ERROR_CLOSING);
    picture_done(&picture);
    f->broker.stopping = false;
}

TEST(without_memory_there_is_no_half_picture)
{
    struct broker_fixture *f = *state;
    (void)fixture_topic(f, "orders", 2);
    commit_offset(f, slice_of("billing"), "orders", 0, 0);
    for (long refused = 0; refused < ALLOCATIONS_MAX; refused++) {
        struct picture picture;
        memory_fault_arm(refused);
        enum error error =
            picture_take(NULL, &f->broker, (struct picture_scope){.whole = true}, &picture);
        bool fired = memory_fault_fired();
        memory_fault_arm(-1);
        picture_done(&picture);
        assert_int_equal(error, fired ? ERROR_OUT_OF_MEMORY : ERROR_NONE);
        if (!fired)
            return;
    }
    fail_msg("it never had enough");
}
