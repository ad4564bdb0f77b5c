/* SPDX-License-Identifier: Apache-2.0 */
/* Checkpoints, tails and format objects as bytes, and the extents of a row. */
#include "backup/checkpoint.h"

#include "backup/fixture.h"
#include "backup/generation.h"
#include "base/memory.h"
#include "tests/test.h"

#include <stdio.h>

static const struct uuid generation = {{1}}, topic = {{2}};

static struct slice payload_of(const struct buffer *object)
{
    return slice_from(object->data, object->size - OBJECT_TRAILER_BYTES);
}

TEST(test_names_sort_by_time_and_are_read_strictly)
{
    char key[BUCKET_KEY_BYTES];
    struct checkpoint_name read,
        name = checkpoint_name_make(&generation, 1798299123123, 0x9f3a, false);
    assert_string_equal(name.text, "20261226-153203-123-9f3a-torn");
    checkpoint_key(&name, key);
    assert_true(bucket_key_valid(key));
    assert_true(checkpoint_key_read(key, &read));
    assert_true(read.time_ms == name.time_ms && !read.is_whole);
    assert_true(uuid_equals(&read.generation, &generation));
    for (size_t size = strlen(key); size-- > 0;) {
        key[size] = '\0';
        bool is_whole = size == strlen("/checkpoints/20261226-153203-123-9f3a") + 32;
        assert_int_equal(checkpoint_key_read(key, &read), is_whole);
    }
    assert_string_equal(checkpoint_name_make(&generation, -5, 1, true).text,
                        "19700101-000000-000-0001");
    assert_false(checkpoint_key_read(
        "01000000000000000000000000000000/checkpoints/20261326-153203-123-9f3a", &read));
}

TEST(test_a_format_object_names_its_cluster)
{
    struct generation read, made = {.id = generation,
                                    .cluster_id = {{3}},
                                    .cluster_name = {"shop"},
                                    .created_ms = 77,
                                    .parent = {{4}},
                                    .parent_ms = 66};
    struct buffer *object = generation_encode(&made);
    assert_true(generation_decode(&generation, payload_of(object), &read));
    assert_memory_equal(&read, &made, offsetof(struct generation, is_partial) + 1);
    assert_false(generation_decode(&generation, slice_from(object->data, 47), &read));
    object->data[49] = '\n';
    assert_false(generation_decode(&generation, payload_of(object), &read));
    buffer_unref(object);
}

static enum error there_and_back(const struct checkpoint *made, struct checkpoint **ret_read)
{
    struct buffer *object = NULL;
    enum error error = checkpoint_encode(made, &object);
    if (error == ERROR_NONE)
        error = checkpoint_decode(&made->name, payload_of(object), ret_read);
    buffer_unref(object);
    return error;
}

TEST(test_a_checkpoint_comes_back_or_is_refused)
{
    struct checkpoint_row rows[] = {
        {.topic_id = topic, .start_offset = 1, .end_offset = 9, .span_count = 1},
        {.topic_id = topic, .partition = 4, .last_epoch = -1, .is_behind = true}};
    struct tail_name tail = {{{5}}, 500, 52};
    struct checkpoint_span span = {0, 0, 1, 9};
    struct checkpoint *read = NULL,
                      made = {.name = checkpoint_name_make(&generation, 1000, 1, true),
                              .image = slice_of("image"),
                              .rows = rows,
                              .row_count = 2,
                              .tails = &tail,
                              .tail_count = 1,
                              .spans = &span,
                              .span_count = 1,
                              .gone_count = 1,
                              .catalog_index = 12};
    struct checkpoint_gone gone = {"orders", {{6}}, made.name, 2000};
    made.gone = &gone;
    enum error error = ERROR_OUT_OF_MEMORY;
    for (long granted = 0; error != ERROR_NONE; granted++) {
        memory_fault_arm(granted);
        error = there_and_back(&made, &read);
        assert_int_equal(error, memory_fault_fired() ? ERROR_OUT_OF_MEMORY : ERROR_NONE);
    }
    memory_fault_arm(-1);
    assert_true(slice_equals(read->image, made.image) && read->catalog_index == 12);
    assert_int_equal(checkpoint_row_find(read, &topic, 0)->end_offset, 9);
    assert_true(checkpoint_row_find(read, &topic, 4)->is_behind);
    assert_null(checkpoint_row_find(read, &topic, 1));
    assert_memory_equal(read->tails, &tail, sizeof tail);
    assert_memory_equal(read->spans, &span, sizeof span);
    assert_string_equal(read->gone->name, "orders");
    assert_string_equal(read->gone->last.text, made.name.text);
    checkpoint_free(read);

    uint32_t *const counts[] = {&span.last_tail, &rows[0].span_count, &tail.index_bytes};
    for (size_t i = 0; i < sizeof counts / sizeof *counts; i++) {
        *counts[i] += 500;
        assert_int_equal(there_and_back(&made, &read), ERROR_CORRUPT_MESSAGE);
        *counts[i] -= 500;
    }
    rows[1].partition = 0;
    assert_int_equal(there_and_back(&made, &read), ERROR_CORRUPT_MESSAGE);
    assert_int_equal(checkpoint_decode(&made.name, slice_of("no frame"), &read),
                     ERROR_CORRUPT_MESSAGE);
}

/* ---- extents ---- */

static struct tail_name tail_put(struct simulated_store *store, uint8_t number, int64_t base_offset,
                                 int64_t end_offset, char ret_key[BUCKET_KEY_BYTES])
{
    struct uuid id = {{number}};
    struct tail_extent extent = {topic, 0, base_offset, end_offset, 0, 4, 0};
    struct buffer *object = buffer_new(4 + tail_index_bytes(1) + OBJECT_TRAILER_BYTES);
    memset(object->data, number, object->size = 4);
    struct tail_name name = tail_seal(object, &generation, &id, &extent, 1);
    object_key(OBJECT_TAIL, &generation, &id, ret_key);
    (void)simulated_store_put(store, ret_key, slice_from(object->data, object->size));
    buffer_unref(object);
    return name;
}

struct reading {
    struct procedure procedure;
    struct checkpoint_extents *extents;
    struct failure failure;
};

static void reading_run(struct procedure *self)
{
    struct reading *reading = container_of(self, struct reading, procedure);
    (void)checkpoint_extents_await(self, reading->extents, &reading->failure);
}

/* "TAIL:FROM-TO " for each extent of the first row, or the failure. */
static const char *chain_of(struct simulated_store *store, const struct checkpoint *checkpoint)
{
    static char text[256];
    struct simulated_executor *events = simulated_executor_new(1, NULL);
    struct simulated_bucket *view = simulated_bucket_new(store, events);
    struct checkpoint_extents extents = {.bucket = simulated_bucket_seam(view),
                                         .checkpoint = checkpoint};
    const struct checkpoint_extent *chain = NULL;
    uint32_t count = 0;
    struct reading reading = {.extents = &extents};
    procedure_start(&reading.procedure, extents.bucket->executor, reading_run, NULL);
    simulated_executor_run_until_idle(events);
    if (reading.failure.code == ERROR_NONE &&
        checkpoint_extents_of(&extents, checkpoint->rows, &chain, &count, &reading.failure) !=
            ERROR_NONE)
        count = 0;
    int size = snprintf(text, sizeof text, "%s", reading.failure.where);
    for (uint32_t i = 0; i < count; i++)
        size += snprintf(text + size, sizeof text - (size_t)size, "%u:%d-%d ", chain[i].tail,
                         (int)chain[i].from_offset, (int)chain[i].to_offset);
    checkpoint_extents_done(&extents);
    simulated_bucket_free(view);
    simulated_executor_free(events);
    return text;
}

TEST(test_a_row_takes_the_newest_extents_and_names_a_lost_tail)
{
    struct simulated_store *store = simulated_store_new(1);
    char keys[4][BUCKET_KEY_BYTES];
    /* An unclean election has replaced the records of the first tail. */
    struct tail_name tails[] = {
        tail_put(store, 1, 0, 20, keys[0]), tail_put(store, 2, 0, 10, keys[1]),
        tail_put(store, 3, 10, 15, keys[2]), tail_put(store, 4, 15, 30, keys[3])};
    struct checkpoint_row row = {
        .topic_id = topic, .start_offset = 5, .end_offset = 30, .first_tail = 1};
    struct checkpoint checkpoint = {.name = checkpoint_name_make(&generation, 0, 0, true),
                                    .rows = &row,
                                    .row_count = 1,
                                    .tails = tails,
                                    .tail_count = 4};
    assert_string_equal(chain_of(store, &checkpoint), "1:5-10 2:10-15 3:15-30 ");
    simulated_store_remove(store, keys[1]);
    assert_non_null(strstr(chain_of(store, &checkpoint), keys[1]));
    assert_non_null(strstr(chain_of(store, &checkpoint), "is missing"));
    row.start_offset = 12;
    assert_string_equal(chain_of(store, &checkpoint), "2:12-15 3:15-30 ");
    for (size_t at = 4; at < 4 + tail_index_bytes(1); at++) {
        simulated_store_damage(store, keys[3], at);
        assert_non_null(strstr(chain_of(store, &checkpoint), keys[3]));
        simulated_store_damage(store, keys[3], at);
    }
    simulated_store_fail(store, 2, ERROR_NETWORK, false);
    assert_null(strstr(chain_of(store, &checkpoint), "3:15-30"));
    row.end_offset = 31;
    row.first_tail = 2;
    assert_non_null(strstr(chain_of(store, &checkpoint), "before offset 31"));
    simulated_store_free(store);
}
