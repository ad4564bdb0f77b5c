/* SPDX-License-Identifier: Apache-2.0 */
/* The checks of idempotent producers: handle/produce_checks.md, 18 to 23. */
#include "log/fixture.h"
#include "log/producer_state.h"
#include "log/set_aside.h"
#include "tests/test.h"

static struct batch_header batch_of(int64_t id, int16_t epoch, int32_t sequence, int count,
                                    int64_t offset)
{
    return (struct batch_header){.base_offset = offset,
                                 .last_offset_delta = count - 1,
                                 .record_count = count,
                                 .max_timestamp = 1000 + offset,
                                 .producer_id = id,
                                 .producer_epoch = epoch,
                                 .base_sequence = sequence};
}

static void take(struct producer_state *state, struct batch_header header)
{
    struct producer_end end;
    assert_int_equal(producer_state_reserve(state, &header), ERROR_NONE);
    producer_state_update(state, &header, &end);
    assert_false(end.is_end);
}

static void appends(struct producer_state *state, struct batch_header header)
{
    struct log_duplicate duplicate;
    enum error error;
    assert_int_equal(producer_state_check(state, &header, &duplicate, &error), LOG_PRODUCER_APPEND);
}

static void refused(struct producer_state *state, struct batch_header header, enum error expected)
{
    struct log_duplicate duplicate;
    enum error error = ERROR_NONE;
    assert_int_equal(producer_state_check(state, &header, &duplicate, &error), LOG_PRODUCER_REFUSE);
    assert_int_equal(error, expected);
}

/* Batches without producer, of an unknown one, and in order are taken. */
TEST(batches_in_order_are_appended)
{
    struct producer_state producers;
    producer_state_init(&producers);
    appends(&producers, batch_of(-1, -1, -1, 3, 0));
    appends(&producers, batch_of(7, 0, 55, 3, 0)); /* Unknown: any sequence. */
    take(&producers, batch_of(7, 0, 0, 3, 0));
    appends(&producers, batch_of(7, 0, 3, 1, 3));
    take(&producers, batch_of(7, 0, INT32_MAX - 1, 2, 3));
    appends(&producers, batch_of(7, 0, 0, 1, 5)); /* Sequences wrap. */
    producer_state_done(&producers);
}

/* The last five batches are recognised, the sixth is out of order. */
TEST(the_last_five_batches_are_recognised)
{
    struct producer_state producers;
    producer_state_init(&producers);
    for (int i = 0; i < 8; i++)
        take(&producers, batch_of(7, 2, 2 * i, 2, 100 + 10 * i));
    for (int i = 3; i < 8; i++) {
        struct log_duplicate duplicate;
        enum error error;
        struct batch_header header = batch_of(7, 2, 2 * i, 2, 0);
        assert_int_equal(producer_state_check(&producers, &header, &duplicate, &error),
                         LOG_PRODUCER_DUPLICATE);
        assert_int_equal(duplicate.base_offset, 100 + 10 * i);
        assert_int_equal(duplicate.timestamp, 1100 + 10 * i);
    }
    refused(&producers, batch_of(7, 2, 4, 2, 0), ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER);
    refused(&producers, batch_of(7, 2, 14, 1, 0), ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER);
    producer_state_done(&producers);
}

/* Older epochs are fenced, newer ones begin at 0. */
TEST(epochs_fence)
{
    struct producer_state producers;
    producer_state_init(&producers);
    take(&producers, batch_of(7, 2, 0, 5, 0));
    refused(&producers, batch_of(7, 1, 5, 1, 0), ERROR_INVALID_PRODUCER_EPOCH);
    refused(&producers, batch_of(7, 3, 5, 1, 0), ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER);
    appends(&producers, batch_of(7, 3, 0, 1, 0));
    take(&producers, batch_of(7, 3, 0, 1, 5));
    appends(&producers, batch_of(7, 3, 1, 1, 6));
    producer_state_done(&producers);
}

static struct batch_header marker_of(struct buffer **ret_batch, int16_t epoch, int32_t coordinator,
                                     bool is_commit, int64_t offset)
{
    struct transaction_marker marker = {7, epoch, coordinator, is_commit, 5000};
    assert_int_equal(batch_build_marker(&marker, ret_batch), ERROR_NONE);
    batch_set_base_offset((*ret_batch)->data, offset);
    struct batch_header header;
    assert_int_equal(batch_header_read((*ret_batch)->data, (*ret_batch)->size, &header),
                     ERROR_NONE);
    return header;
}

/* Of producer 7, from offset 10 on. */
static void begin_transaction(struct producer_state *producers)
{
    producer_state_init(producers);
    struct batch_header header = batch_of(7, 0, 0, 2, 10);
    header.attributes = BATCH_TRANSACTIONAL;
    take(producers, header);
}

/* A transaction is open from its first batch to its marker; an abort tells what it aborted. */
TEST(transactions_open_and_end)
{
    struct producer_state producers;
    struct batch_header header;
    begin_transaction(&producers);
    assert_int_equal(producer_state_oldest_transaction(&producers), 10);
    refused(&producers, batch_of(7, 0, 2, 1, 12), ERROR_INVALID_TXN_STATE);

    struct buffer *batch;
    struct producer_end end;
    header = marker_of(&batch, 0, 3, false, 20);
    producer_state_update(&producers, &header, &end);
    assert_true(end.is_aborted);
    assert_int_equal(end.first_offset, 10);
    assert_int_equal(end.last_offset, 20);
    assert_int_equal(end.last_stable_offset, 21);
    assert_int_equal(producer_state_oldest_transaction(&producers), -1);
    buffer_unref(batch);

    header = marker_of(&batch, 0, 2, true, 21);
    refused(&producers, header, ERROR_TRANSACTION_COORDINATOR_FENCED);
    buffer_unref(batch);
    header = marker_of(&batch, 0, 3, true, 21);
    appends(&producers, header);
    buffer_unref(batch);
    producer_state_done(&producers);
}

/* A damaged log may have a control batch that says it is compressed. It ends nothing. */
TEST(a_compressed_marker_ends_no_transaction)
{
    struct producer_state producers;
    struct batch_header header;
    begin_transaction(&producers);
    struct buffer *batch;
    struct producer_end end;
    header = marker_of(&batch, 0, 3, false, 20);
    header.attributes |= CODEC_GZIP;
    producer_state_update(&producers, &header, &end);
    assert_int_equal(producer_state_oldest_transaction(&producers), 10);
    buffer_unref(batch);
    producer_state_done(&producers);
}

/* Many producers: found, and forgotten when not heard of, but for open transactions. */
TEST(silent_producers_are_forgotten)
{
    struct producer_state producers;
    producer_state_init(&producers);
    for (int64_t id = 0; id < 1000; id++) {
        struct batch_header header = batch_of(id, 0, 0, 1, id);
        header.attributes = id == 5 ? BATCH_TRANSACTIONAL : 0;
        take(&producers, header);
    }
    producer_state_expire(&producers, 1000, 100);
    producer_state_expire(&producers, 1500 + 100, 100); /* Heard of at 1000 + id. */
    for (int64_t id = 0; id < 1000; id++)
        assert_true((producer_state_find(&producers, id) != NULL) == (id > 500 || id == 5));
    assert_int_equal(producers.count, 500);
    producer_state_done(&producers);
}

/* Their records keep old timestamps. Any client may use such ids, so only some stay. */
TEST(restoring_producers_are_remembered)
{
    struct producer_state producers;
    producer_state_init(&producers);
    take(&producers, batch_of(ASIDE_PRODUCER_IDS, 0, 0, 1, 0));
    producer_state_expire(&producers, 8000, 100);
    producer_state_expire(&producers, 9000, 100);
    refused(&producers, batch_of(ASIDE_PRODUCER_IDS, 0, 0, 2, 1),
            ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER);
    for (int64_t i = 1; i < 1000; i++)
        take(&producers, batch_of(ASIDE_PRODUCER_IDS + i, 0, 0, 1, i));
    producer_state_expire(&producers, 9000, 100);
    producer_state_expire(&producers, 9100, 100);
    assert_in_range(producers.count, 1, 64);
    producer_state_done(&producers);
}

TEST(a_producer_of_old_timestamps_stays_while_it_may_retry)
{
    const int64_t minute = 60000, day = 1440 * minute;
    int64_t now = 100 * day;
    struct producer_state producers;
    producer_state_init(&producers);
    for (int i = 0; i < 3; i++, now += 20 * minute) {
        take(&producers, batch_of(7, 0, i, 1, i));
        producer_state_expire(&producers, now, day);
        producer_state_expire(&producers, now + 10 * minute, day);
        assert_non_null(producer_state_find(&producers, 7));
    }
    producer_state_expire(&producers, now, day);
    assert_null(producer_state_find(&producers, 7));
    producer_state_done(&producers);
}

/* A producer with batches on both sides keeps the later ones. Open transactions stay. */
TEST(batches_below_an_offset_are_forgotten)
{
    struct producer_state producers;
    producer_state_init(&producers);
    for (int64_t id = 0; id < 100; id++) {
        struct batch_header header = batch_of(id, 3, 1, 1, id);
        header.attributes = id == 5 ? BATCH_TRANSACTIONAL : 0;
        take(&producers, header);
    }
    take(&producers, batch_of(7, 3, 0, 1, 100));

    producer_state_forget_below(&producers, 100);

    assert_int_equal(producers.count, 2);
    assert_int_equal(producer_state_oldest_transaction(&producers), 5);
    appends(&producers, batch_of(6, 0, 0, 1, 101));
    appends(&producers, batch_of(7, 3, 1, 1, 101));
    refused(&producers, batch_of(7, 3, 2, 1, 101), ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER);
    producer_state_done(&producers);
}
