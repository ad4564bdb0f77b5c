/* SPDX-License-Identifier: Apache-2.0 */
/* Fetch at a log that ends with a batch without records. */
#include "handle/fetch_fixture.h"
#include "partition/sealing.h"
#include "tests/test.h"

static void append_done(struct partition_append *append)
{
    assert_int_equal(append->error, ERROR_NONE);
}

static void empty_batch_append(struct broker_fixture *f, int64_t offsets)
{
    struct buffer *batch;
    assert_int_equal(sealing_gap_make(0, offsets, 0, &batch), ERROR_NONE);
    struct partition_append append = {.batch = batch->data,
                                      .size = batch->size,
                                      .is_stored = true,
                                      .acks = -1,
                                      .timeout_ms = 1000,
                                      .done = append_done};
    assert_int_equal(batch_header_read(batch->data, batch->size, &append.facts.header), ERROR_NONE);
    partition_append(partition_table_find(f->broker.partitions, slice_of("orders"), 0), &append);
    simulated_executor_run_for(f->executor, 2000);
    buffer_unref(batch);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

/* Some clients never get past it, and must not ask in a busy loop. A record ends the wait. */
TEST(an_empty_batch_at_the_end_is_held_back)
{
    struct broker_fixture *f = *state;
    fixture_topic(f, "orders", 1);
    empty_batch_append(f, 7);
    for (int records = 0; records <= 1; records++) {
        struct fetching fetching;
        fetching_begin(f, &fetching, 12);
        fetching_add(&fetching, "orders", 0, 1);
        fetching.body->max_wait_ms = 60000;
        fetching.body->min_bytes = 1;
        exchange_start(f, &fetching.exchange);
        simulated_executor_run_for(f->executor, records > 0 ? 100 : 499);
        assert_int_equal(fetching.exchange.done, 0);
        if (records > 0)
            fixture_append(f, "orders", 0, records, -1);
        else
            simulated_executor_run_for(f->executor, 1);
        assert_int_equal(fetching.exchange.done, 1);
        fetching.answer = exchange_answer(&fetching.exchange);
        const struct fetch_response_partition_data *data = fetching_find(&fetching, "orders", 0);
        assert_int_equal(record_count(data), records);
        assert_int_equal(data->high_watermark, 7 + records);
        fetching_done(&fetching);
    }
}
