/* SPDX-License-Identifier: Apache-2.0 */
/* A replica here and another node give the same batches. tests/foreign/text_test.c has Kafka. */
#include "elsewhere_fixture.h"
#include "source_fixture.h"

#include "base/memory.h"
#include "fs/sources/supply.h"
#include "partition/deletion.h"
#include "tests/test.h"

static void assert_reads_from_any_offset(struct kernel *kernel)
{
    struct sample sample;
    for (int i = 0; i < 3; i++)
        assert_int_equal(kernel_append(kernel, "orders/0", "a\nb\n"), 0);
    for (int64_t offset = 0; offset <= 6; offset++) {
        assert_int_equal(sample_read(kernel, offset, &sample), ERROR_NONE);
        assert_non_null(strstr(sample.offsets, &"0 2 4 "[offset / 2 * 2]));
        assert_int_equal(sample.read.batches.text, 2 * offset);
        assert_int_equal(sample.read.batches.end_offset, 6);
    }
    assert_int_equal(sample.batch_count, 0);
    bool has_fired = true;
    for (long countdown = 0; has_fired; countdown++) {
        memory_fault_arm(countdown);
        enum error error = sample_read(kernel, 0, &sample);
        has_fired = memory_fault_fired();
        memory_fault_arm(-1);
        assert_true(has_fired || error == ERROR_NONE);
        assert_string_equal(sample.offsets, error == ERROR_NONE ? "0 2 4 " : "");
    }
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(a_replica_gives_the_batches_from_an_offset)
{
    struct kernel kernel;
    fixture_topic(*state, "orders", 1);
    kernel_mount(&kernel, *state, "");
    assert_reads_from_any_offset(&kernel);
    kernel_umount(&kernel);
}

TEST(another_node_gives_the_batches_from_an_offset)
{
    struct elsewhere e;
    fixture_topic(*state, "orders", 1);
    elsewhere_start(&e, *state, "");
    assert_reads_from_any_offset(&e.kernel);
    elsewhere_end(&e);
}

struct supplied {
    struct client_consumer consumer;
    struct source_supply supply;
    bool has_ended;
};

static void reader_arrived(struct client_consumer *consumer)
{
    assert_int_equal(consumer->error, ERROR_NONE);
}

static void reader_ended(struct client_consumer *consumer)
{
    container_of(consumer, struct supplied, consumer)->has_ended = true;
}

static void reader_start(struct supplied *reader, struct kernel *kernel, int64_t offset)
{
    struct client_consumer *consumer = &reader->consumer;
    reader->has_ended = false;
    source_consumer_init(consumer, &reader->supply, &kernel->tree, SLICE_NULL);
    consumer->topic = slice_of("orders");
    consumer->topic_id = catalog_topic_find(consumer->broker->catalog, consumer->topic)->id;
    consumer->next = offset;
    consumer->checks_place = true;
    consumer->arrived = reader_arrived;
    consumer->ended = reader_ended;
    client_consumer_fetch(consumer);
}

static void reader_end(struct supplied *reader, struct kernel *kernel)
{
    client_consumer_end(&reader->consumer);
    simulated_executor_run_for(kernel->broker->executor, 6000);
    assert_true(reader->has_ended);
}

/* `values` has one letter for each record. */
static void assert_arrives(struct supplied *reader, struct kernel *kernel, const char *values)
{
    simulated_executor_run_for(kernel->broker->executor, 500);
    for (struct client_record *record; (record = client_consumer_take(&reader->consumer)) != NULL;
         memory_free(record))
        assert_int_equal(record->line[0], *values++);
    assert_string_equal(values, "");
    client_consumer_fetch(&reader->consumer);
}

static void records_deleted(struct partition_deletion *deletion)
{
    (void)deletion;
}

static void assert_supplies(struct broker_fixture *leader, struct kernel *kernel, bool asks)
{
    struct supplied reader;
    assert_int_equal(kernel_append(kernel, "orders/0", "a\nb\n"), 0);
    reader_start(&reader, kernel, 0);
    reader_end(&reader, kernel);

    reader_start(&reader, kernel, 1);
    assert_int_equal(reader.consumer.request.is_running, asks);
    assert_arrives(&reader, kernel, "b");
    assert_arrives(&reader, kernel, "");
    assert_int_equal(reader.consumer.request.is_running, asks);
    assert_int_equal(kernel_append(kernel, "orders/0", "c\n"), 0);
    assert_arrives(&reader, kernel, "c");
    reader_end(&reader, kernel);

    struct partition_deletion deletion = {.offset = 2, .done = records_deleted};
    partition_delete_records(
        partition_table_find_id(leader->broker.partitions, &reader.consumer.topic_id, 0),
        &deletion);
    simulated_executor_run_for(leader->executor, 1000);
    reader_start(&reader, kernel, 1);
    assert_arrives(&reader, kernel, "c");
    reader_end(&reader, kernel);
}

TEST(a_leader_here_supplies_a_consumer_without_requests)
{
    struct kernel kernel;
    fixture_topic(*state, "orders", 1);
    kernel_mount(&kernel, *state, "");
    assert_supplies(*state, &kernel, false);
    kernel_umount(&kernel);
}

TEST(another_node_supplies_a_consumer_with_a_fetch_that_waits)
{
    struct elsewhere e;
    fixture_topic(*state, "orders", 1);
    elsewhere_start(&e, *state, "");
    assert_supplies(*state, &e.kernel, true);
    elsewhere_end(&e);
}

/* ---- old records ---- */

enum { OLD_BATCHES = 8, OLD_RECORDS = 500 };

#define SEGMENT_PATH "orders-0/00000000000000000000.log"

/* Returns the size of one batch. */
static uint64_t old_records_make(struct broker_fixture *f)
{
    uint64_t size;
    fixture_topic(f, "orders", 1);
    for (int i = 0; i < OLD_BATCHES; i++)
        fixture_append(f, "orders", 0, OLD_RECORDS, -1);
    simulated_executor_run_for(f->executor, 11000);
    assert_non_null(simulated_storage_contents(f->storage, SEGMENT_PATH, &size));
    return size / OLD_BATCHES;
}

static void reader_ignores(struct client_consumer *consumer)
{
    (void)consumer;
}

/* Returns the number of records before the end or an error. Their offsets must have no gap. */
static int64_t old_records_read(struct broker_fixture *f, enum error expected)
{
    struct kernel kernel;
    struct supplied reader;
    int64_t count = 0;
    kernel_mount(&kernel, f, "");
    reader_start(&reader, &kernel, 0);
    reader.consumer.arrived = reader_ignores;
    for (int i = 0; i < OLD_BATCHES; i++) {
        simulated_executor_run_for(f->executor, 1000);
        for (struct client_record *record;
             (record = client_consumer_take(&reader.consumer)) != NULL; memory_free(record))
            assert_int_equal(record->offset, count++);
        client_consumer_fetch(&reader.consumer);
    }
    assert_int_equal(reader.consumer.error, expected);
    reader_end(&reader, &kernel);
    kernel_umount(&kernel);
    return count;
}

TEST(a_consumer_reads_old_records_once)
{
    struct broker_fixture *f = *state;
    uint64_t size = OLD_BATCHES * old_records_make(f);
    uint64_t before = simulated_storage_counters(f->storage).bytes_read;
    assert_int_equal(old_records_read(f, ERROR_NONE), OLD_BATCHES * OLD_RECORDS);
    assert_in_range(simulated_storage_counters(f->storage).bytes_read - before, size, size * 3 / 2);
}

static void assert_stops_at_damage(struct broker_fixture *f, uint64_t position_in_batch)
{
    simulated_storage_rot(f->storage, SEGMENT_PATH, 3 * old_records_make(f) + position_in_batch, 0);
    assert_int_equal(old_records_read(f, ERROR_CORRUPT_MESSAGE), 3 * OLD_RECORDS);
    const struct catalog_topic *topic = catalog_topic_find(f->broker.catalog, slice_of("orders"));
    assert_int_equal(partition_damage(partition_table_find_id(f->broker.partitions, &topic->id, 0)),
                     3 * OLD_RECORDS);
}

TEST(a_consumer_stops_at_a_changed_record)
{
    assert_stops_at_damage(*state, BATCH_HEADER_BYTES + 20);
}

TEST(a_consumer_stops_at_a_changed_offset)
{
    assert_stops_at_damage(*state, BATCH_LENGTH_AT - 1);
}

TEST(a_consumer_stops_at_a_changed_epoch)
{
    assert_stops_at_damage(*state, BATCH_MAGIC_AT - 1);
}

TEST(a_consumer_stops_at_a_changed_length)
{
    assert_stops_at_damage(*state, BATCH_LENGTH_AT + 1);
}
