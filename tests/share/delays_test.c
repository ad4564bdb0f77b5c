/* SPDX-License-Identifier: Apache-2.0 */
/* Records that wait for their next delivery, on the simulated clock. */
#include "config/config_group.h"
#include "share/member_fixture.h"
#include "tests/test.h"
#include "wire/api_read_share_group_state_summary.h"

#define expect(got, expected) assert_string_equal(got, expected)
#define MINUTE_MS INT64_C(60000)
#define HOUR_MS (60 * MINUTE_MS)

enum { MARGIN_MS = 2000 }; /* Requests take simulated time too. */

/* The member holds offset 0, in a group whose first delay is a minute. */
static struct member begin(struct share_rig *rig)
{
    struct member ann = member_of(rig, "ann", 1);
    rig_set(rig, SHARE_RETRY_DELAY_KEY, "60000");
    fixture_append(rig->f, "orders", 0, 1, -1);
    expect(member_fetch(&ann), "0:0-0x1");
    return ann;
}

static struct member at_new_leader(struct share_rig *rig)
{
    rig_new_leader(rig);
    return member_of(rig, "ann", 1);
}

static void expect_after(struct member *member, int64_t ms, const char *records)
{
    rig_run_for(member->rig, ms - MARGIN_MS);
    expect(member_fetch(member), "");
    rig_run_for(member->rig, MARGIN_MS);
    expect(member_fetch(member), records);
}

static void expect_counts(struct share_rig *rig, int64_t waiting, int64_t dropped)
{
    struct exchange exchange;
    struct read_share_group_state_summary_request_partition_data data = {0};
    struct read_share_group_state_summary_request_read_state_summary_data topic = {rig->topic_id,
                                                                                   &data, 1};
    rig_run_for(rig, 100);
    struct read_share_group_state_summary_request *body =
        exchange_begin(rig->f, &exchange, API_READ_SHARE_GROUP_STATE_SUMMARY, 1);
    *body = (struct read_share_group_state_summary_request){
        .group_id = slice_of("g"), .topics = &topic, .topics_count = 1, .with_counts = true};
    const struct read_share_group_state_summary_response *answer = exchange_run(rig->f, &exchange);
    assert_int_equal(answer->results->partitions->waiting_count, waiting);
    assert_int_equal(answer->results->partitions->dropped_count, dropped);
    exchange_done(&exchange);
}

FIXTURE(share_rig_setup, share_rig_teardown);

TEST(the_delay_doubles_after_a_release_a_lock_and_a_session)
{
    struct share_rig *rig = *state;
    struct member ann = begin(rig), bob = member_of(rig, "bob", 2);
    rig_set(rig, "share.delivery.count.limit", "4");
    expect(member_ack(&ann, 0, 0, ACKNOWLEDGE_RELEASE), "");
    expect_counts(rig, 1, 0);
    expect_after(&ann, MINUTE_MS, "0:0-0x2");
    expect_counts(rig, 0, 0);
    expect_after(&ann, 30000 + 2 * MINUTE_MS, "0:0-0x3");
    expect(member_close(&ann), "");
    expect_after(&bob, 4 * MINUTE_MS, "0:0-0x4");
    expect(member_ack(&bob, 0, 0, ACKNOWLEDGE_RELEASE), "");
    expect_counts(rig, 0, 1);
}

TEST(the_delay_stops_growing_at_its_limit)
{
    struct share_rig *rig = *state;
    struct member ann = begin(rig);
    expect(member_ack(&ann, 0, 0, ACKNOWLEDGE_RELEASE), "");
    rig_set(rig, SHARE_RETRY_DELAY_KEY, "43200000");
    expect_after(&ann, MINUTE_MS, "0:0-0x2");
    expect(member_ack(&ann, 0, 0, ACKNOWLEDGE_RELEASE), "");
    expect_after(&ann, 12 * HOUR_MS, "0:0-0x3");
}

TEST(a_waiting_fetch_wakes_when_the_record_is_due)
{
    struct share_rig *rig = *state;
    struct member ann = begin(rig);
    expect(member_ack(&ann, 0, 0, ACKNOWLEDGE_RELEASE), "");
    expect(member_fetch(&ann), "");
    ann.asked.max_wait_ms = 10 * MINUTE_MS;
    member_start(&ann, API_SHARE_FETCH);
    rig_run_for(rig, MINUTE_MS + MARGIN_MS);
    assert_int_equal(rig->f->broker.share_leader->counts.records.acquired, 2);
    expect(member_answer(&ann), "0:0-0x2");
}

TEST(a_window_without_a_session_is_freed_after_the_wait)
{
    struct share_rig *rig = *state;
    struct member ann = begin(rig);
    expect(member_close(&ann), "");
    rig_run_for(rig, MINUTE_MS + MARGIN_MS);
    assert_true(share_leader_idle(rig->f->broker.share_leader));
    ann = member_of(rig, "ann", 1);
    expect(member_fetch(&ann), "0:0-0x2");
}

static void wait_through_new_leaders(struct share_rig *rig, int64_t clock_jump_ms)
{
    struct member ann = begin(rig);
    expect(member_ack(&ann, 0, 0, ACKNOWLEDGE_RELEASE), "");
    simulated_executor_skew(rig->f->executor, clock_jump_ms);
    for (int i = 0; i < 10; i++) {
        ann = at_new_leader(rig);
        expect(member_fetch(&ann), "");
        rig_run_for(rig, 5000);
    }
    expect_after(&ann, 10000, "0:0-0x2");
}

TEST(new_leaders_change_neither_the_wait_nor_the_count)
{
    struct share_rig *rig = *state;
    wait_through_new_leaders(rig, 0);
}

TEST(a_clock_that_goes_back_does_not_prolong_the_wait)
{
    struct share_rig *rig = *state;
    wait_through_new_leaders(rig, -1000 * HOUR_MS);
}

TEST(a_new_start_offset_ends_the_wait)
{
    struct share_rig *rig = *state;
    struct member ann = begin(rig), bob = member_of(rig, "bob", 2);
    expect(member_close(&ann), "");
    expect_counts(rig, 1, 0);
    rig_initialize(rig, 0, 2, 0);
    expect(member_fetch(&bob), "0:0-0x1");
}

TEST(a_waiting_record_that_is_deleted_counts_as_dropped)
{
    struct share_rig *rig = *state;
    struct member ann = begin(rig);
    for (int64_t offset = 0; offset < 2; offset++) {
        expect(member_ack(&ann, offset, offset, ACKNOWLEDGE_RELEASE), "");
        fixture_append(rig->f, "orders", 0, 1, -1);
        rig_delete_records(rig, offset + 1);
        ann = at_new_leader(rig);
        expect(member_fetch(&ann), offset == 0 ? "0:1-1x1" : "0:2-2x1");
        expect_counts(rig, 0, offset + 1);
    }
    expect_report(rig, "share_waiting_deleted");
}

TEST(any_number_of_records_pass_a_waiting_one_in_one_range)
{
    struct share_rig *rig = *state;
    struct member ann = begin(rig);
    expect(member_ack(&ann, 0, 0, ACKNOWLEDGE_RELEASE), "");
    for (int64_t first = 1; first < 20000; first += 500) {
        fixture_append(rig->f, "orders", 0, 500, -1);
        if (first == 10001)
            ann = at_new_leader(rig);
        assert_string_not_equal(member_fetch(&ann), "");
        expect(member_ack(&ann, first, first, ACKNOWLEDGE_REJECT), "");
        expect(member_ack(&ann, first + 1, first + 499, ACKNOWLEDGE_ACCEPT), "");
    }
    expect_state(rig, "0 0-0x1=0 1-20000x1=4");
    assert_null(strstr(rig->reports, "share_held_up"));
    rig_run_for(rig, MINUTE_MS);
    expect(member_fetch(&ann), "0:0-0x2");
    expect(member_ack(&ann, 0, 0, ACKNOWLEDGE_ACCEPT), "");
    expect_state(rig, "20001");
}

TEST(too_many_waiting_records_hold_the_queue_up)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1);
    rig_set(rig, SHARE_RETRY_DELAY_KEY, "600000");
    for (int64_t first = 0; first < WINDOW_UNFINISHED_MAX; first += 500) {
        fixture_append(rig->f, "orders", 0, 500, -1);
        assert_string_not_equal(member_fetch(&ann), "");
        expect(member_ack(&ann, first, first + 499, ACKNOWLEDGE_RELEASE), "");
    }
    assert_int_equal(share_leader_figures(rig->f->broker.share_leader).held_up, 0);
    fixture_append(rig->f, "orders", 0, 1, -1);
    expect(member_fetch(&ann), "");
    assert_int_equal(share_leader_figures(rig->f->broker.share_leader).held_up, 1);
    expect_report(rig, "share_held_up");
    rig_run_for(rig, 10 * MINUTE_MS);
    ann.asked.max_records = 2 * WINDOW_UNFINISHED_MAX;
    expect(member_fetch(&ann), "0:0-7999x2");
    expect(member_ack(&ann, 1, 7999, ACKNOWLEDGE_ACCEPT), "");
    expect(member_fetch(&ann), "0:8000-8000x1");
}
