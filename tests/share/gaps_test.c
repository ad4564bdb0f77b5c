/* SPDX-License-Identifier: Apache-2.0 */
/* The members of a share group get every record of a log that compaction has left with gaps. */
#include "record/build.h"
#include "share/member_fixture.h"
#include "share/window.h"
#include "tests/test.h"
#include "wire/api_store_batch.h"

#include <stdio.h>

enum { ACCEPT = ACKNOWLEDGE_ACCEPT, RELEASE = ACKNOWLEDGE_RELEASE };

#define expect(got, expected) assert_string_equal(got, expected)

/* A batch at offsets of its own choice, as compaction leaves them. Takes the batch. */
static void batch_store(struct share_rig *rig, int64_t base_offset, struct buffer *batch)
{
    struct exchange exchange;
    int64_t end = base_offset == 0 ? 0 : fixture_end_offset(rig->f, "orders", 0);
    struct store_batch_request *body = exchange_begin(rig->f, &exchange, API_STORE_BATCH, 0);
    batch_set_base_offset(batch->data, base_offset);
    body->topic_id = rig->topic_id;
    body->acks = -1;
    body->timeout_ms = 1000;
    body->keeps_offsets = true;
    body->end_expected = end;
    body->records.data = slice_from(batch->data, batch->size);
    exchange.request.requester.peer_node_id = 2;
    const struct store_batch_response *answer = exchange_run(rig->f, &exchange);
    assert_kafka_error(answer->error_code, ERROR_NONE);
    exchange_done(&exchange);
    buffer_unref(batch);
}

static void store_at(struct share_rig *rig, int64_t base_offset, int count)
{
    batch_store(rig, base_offset, batch_make(count, SIMULATED_WALL_CLOCK_MS));
}

/* A batch of 9000 offsets, of which compaction has left these three. */
static void thinned_store(struct share_rig *rig, int64_t base_offset, const int deltas[3])
{
    struct batch_options options = batch_options_default();
    struct batch_builder builder;
    struct buffer *batch;
    options.last_offset_delta = 8999;
    batch_builder_init(&builder, &options);
    for (int i = 0; i < 3; i++) {
        struct record record = {.offset = deltas[i], .timestamp = SIMULATED_WALL_CLOCK_MS};
        assert_int_equal(batch_builder_append(&builder, &record), ERROR_NONE);
    }
    assert_int_equal(batch_builder_finish(&builder, NULL, &batch), ERROR_NONE);
    batch_builder_done(&builder);
    batch_store(rig, base_offset, batch);
}

FIXTURE(share_rig_setup, share_rig_teardown);

TEST(removed_offsets_inside_a_batch_cost_no_fetch_each)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1);
    thinned_store(rig, 0, (int[]){0, 5000, 5001});
    thinned_store(rig, 9000, (int[]){3000, 3002, 8000});
    ann.asked.max_records = 1;
    ann.asked.share_acquire_mode = 1;
    /* The leader trusts a batch to begin with a record, so 9000 comes as a gap. */
    const int offsets[] = {0, 5000, 5001, 9000, 12000, 12002, 17000};
    for (size_t i = 0; i < sizeof offsets / sizeof *offsets; i++) {
        char expected[40];
        snprintf(expected, sizeof expected, "0:%d-%dx1", offsets[i], offsets[i]);
        expect(member_fetch(&ann), expected);
        member_note(&ann, 0, offsets[i], offsets[i], offsets[i] == 9000 ? ACKNOWLEDGE_GAP : ACCEPT);
    }
    expect(member_fetch(&ann), "");
    rig_run_for(rig, 50);
    expect_state(rig, "18000");
}

TEST(holes_are_gaps_between_batches_and_archived_before_them)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1);
    store_at(rig, 0, 10);
    store_at(rig, 20, 10);
    store_at(rig, 2000000000, 10);
    ann.asked.max_records = 25;
    expect(member_fetch(&ann), "0:0-29x1");
    assert_int_equal(ann.records, 20);
    member_note(&ann, 0, 0, 9, ACCEPT);
    member_note(&ann, 0, 10, 24, RELEASE);
    member_note(&ann, 0, 25, 29, ACCEPT);
    ann.asked.max_records = 1;
    expect(member_fetch(&ann), "0:20-24x2");
    expect_state(rig, "20 20-24x1=0 25-29x1=2");
    member_note(&ann, 0, 20, 24, ACCEPT);
    expect(member_fetch(&ann), "0:2000000000-2000000009x1");
}
