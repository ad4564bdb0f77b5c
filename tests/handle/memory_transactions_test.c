/* SPDX-License-Identifier: Apache-2.0 */
/* Memory that runs out while records come in a transaction, and while it ends. */
#include "handle/copier_fixture.h"
#include "handle/memory_sweep.h"
#include "handle/produce_fixture.h"
#include "tests/test.h"
#include "wire/api_write_txn_markers.h"

static struct copier copier; /* Of the broker that was prepared last. */

static void a_producer(struct broker_fixture *f)
{
    copiers_begin(f);
    copier = copier_new(f, "copier");
}

static void an_open_transaction(struct broker_fixture *f)
{
    a_producer(f);
    assert_int_equal(copier_produce(f, &copier, 12), ERROR_NONE);
}

/* ---- Produce ---- */

static void fill_produce(struct broker_fixture *f, struct arena *arena, void *body)
{
    struct produce_request *produce = body;
    struct buffer *batch =
        batch_make_idempotent(20, copier.producer_id, copier.epoch, copier.sequence);
    (void)f;
    store_be16(batch->data + BATCH_ATTRIBUTES_AT, BATCH_TRANSACTIONAL);
    batch_set_crc(batch->data, batch->size);
    produce->transactional_id = slice_of(copier.id);
    produce->acks = -1;
    produce->timeout_ms = 1000;
    produce->topic_data_count = 1;
    produce->topic_data = arena_allocate(arena, sizeof *produce->topic_data);
    produce->topic_data->name = slice_of("orders");
    produce->topic_data->partition_data_count = 1;
    produce->topic_data->partition_data =
        arena_allocate(arena, sizeof *produce->topic_data->partition_data);
    produce->topic_data->partition_data->index = 0;
    produce->topic_data->partition_data->records.data =
        arena_copy(arena, slice_from(batch->data, batch->size));
    buffer_unref(batch);
}

static int16_t produce_error(const void *answer)
{
    const struct produce_response *produce = answer;
    return produce->responses[0].partition_responses[0].error_code;
}

/* The first records of a transaction: its coordinator is asked to add the partition. */
TEST(the_first_records_survive)
{
    sweep_handler(&(struct swept){.key = API_PRODUCE,
                                  .version = 12,
                                  .by_both_steps = true,
                                  .prepare = a_producer,
                                  .fill = fill_produce,
                                  .error = produce_error});
}

TEST(more_records_survive)
{
    sweep_handler(&(struct swept){.key = API_PRODUCE,
                                  .version = 12,
                                  .prepare = an_open_transaction,
                                  .fill = fill_produce,
                                  .error = produce_error});
}

/* ---- WriteTxnMarkers ---- */

static void fill_markers(struct broker_fixture *f, struct arena *arena, void *body)
{
    struct write_txn_markers_request *request = body;
    (void)f;
    request->markers_count = 1;
    request->markers = arena_allocate(arena, sizeof *request->markers);
    request->markers->producer_id = copier.producer_id;
    request->markers->producer_epoch = copier.epoch;
    request->markers->topics_count = 1;
    request->markers->topics = arena_allocate(arena, sizeof *request->markers->topics);
    request->markers->topics->name = slice_of("orders");
    request->markers->topics->partition_indexes_count = 1;
    request->markers->topics->partition_indexes = arena_allocate(arena, sizeof(int32_t));
}

static int16_t markers_error(const void *answer)
{
    const struct write_txn_markers_response *response = answer;
    return response->markers[0].topics[0].partitions[0].error_code;
}

TEST(markers_survive)
{
    sweep_handler(&(struct swept){.key = API_WRITE_TXN_MARKERS,
                                  .version = 1,
                                  .prepare = an_open_transaction,
                                  .fill = fill_markers,
                                  .error = markers_error});
}
