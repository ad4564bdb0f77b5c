/* SPDX-License-Identifier: Apache-2.0 */
/* Share fetches after a read error, after the loss of their state or an answer, and at a new
 * leader. */
#include "group/group.h"
#include "group/share/requests.h"
#include "handle/share/share_fetch.h"
#include "log/log_state.h"
#include "share/member_fixture.h"
#include "tests/test.h"

#define expect(got, expected) assert_string_equal(got, expected)

/* Offsets 0 to 29 of partition 0, in three batches. */
static struct log *fill(struct share_rig *rig)
{
    struct log *log;
    for (int i = 0; i < 3; i++)
        fixture_append(rig->f, "orders", 0, 10, -1);
    rig_run_for(rig, 100);
    struct partition *partition =
        partition_table_find(rig->f->broker.partitions, slice_of("orders"), 0);
    assert_int_equal(partition_log(partition, &log), ERROR_NONE);
    return log;
}

FIXTURE(share_rig_setup, share_rig_teardown);

TEST(a_failed_read_is_an_error_and_skips_nothing)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1);
    (void)fill(rig);
    simulated_storage_fail(rig->f->storage, &(struct simulated_fault){.operations = SIMULATED_READ,
                                                                      .path_part = "orders-0",
                                                                      .error = ERROR_STORAGE,
                                                                      .persistent = true});
    expect(member_fetch(&ann), "0:STORAGE");
    simulated_storage_fail_end(rig->f->storage);
    expect_state(rig, "0");
    expect(member_fetch(&ann), "0:0-29x1");
}

/* A read error in log_visible_advance leaves the visible offset below the high watermark. A read
 * there finds no batch, as in a hole of compaction. */
TEST(committed_records_that_are_not_visible_yet_are_no_hole)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1);
    struct log *log = fill(rig);
    assert_int_equal(OUTSIDE(log_visible_rewind(log, 10)), ERROR_NONE);
    expect(member_fetch(&ann), "0:0-9x1");
    expect(member_fetch(&ann), "");
    expect(member_ack(&ann, 0, 9, ACKNOWLEDGE_ACCEPT), "");
    expect_state(rig, "10");
    fixture_append(rig->f, "orders", 0, 10, -1);
    expect(member_fetch(&ann), "0:10-39x1");
}

static void set_start(struct share_rig *rig, int64_t start)
{
    struct exchange exchange;
    struct alter_share_group_offsets_request_partition partition = {.start_offset = start};
    struct alter_share_group_offsets_request_topic topic = {
        .topic_name = slice_of("orders"), .partitions = &partition, .partitions_count = 1};
    struct alter_share_group_offsets_request *body =
        exchange_begin(rig->f, &exchange, API_ALTER_SHARE_GROUP_OFFSETS, 0);
    body->group_id = slice_of("g");
    body->topics = &topic;
    body->topics_count = 1;
    exchange_start(rig->f, &exchange);
    rig_run_for(rig, 1000);
    const struct alter_share_group_offsets_response *answer = exchange_answer(&exchange);
    assert_kafka_error(answer->error_code, ERROR_NONE);
    assert_kafka_error(answer->responses->partitions->error_code, ERROR_NONE);
    exchange_done(&exchange);
}

TEST(setting_the_start_offset_repairs_a_lost_state)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1);
    assert_true(group_coordinator_change_over(rig->f->broker.groups));
    fixture_set(rig->f, "offsets.topic.num.partitions", "1");
    (void)group_coordinator_check(rig->f->broker.groups, slice_of("g"));
    (void)fill(rig);
    set_start(rig, 20); /* The group now lists the partition as initialized. */
    rig_delete_state(rig, 0);
    expect(member_fetch(&ann), "0:UNKNOWN_SERVER");
    set_start(rig, 10);
    expect(member_fetch(&ann), "0:10-29x1");
    expect(member_ack(&ann, 10, 29, ACKNOWLEDGE_ACCEPT), "");
    expect_state(rig, "30");
}

/* Node 1 begins to lead with offset 30 above its high watermark, as after a kill or an election. */
static struct partition *lead_without_a_vote(struct share_rig *rig)
{
    struct partition_table *table = rig->f->broker.partitions;
    (void)fill(rig);
    struct partition *partition = partition_table_find(table, slice_of("orders"), 0);
    struct partition_config config = *partition_config(partition);
    struct partition_assignment led = {
        .leader = 1, .replica_count = 2, .isr_count = 2, .replicas = {1, 2}, .isr = {1, 2}};
    for (led.leader_epoch = 7; led.leader_epoch <= 8; led.leader_epoch++) {
        led.partition_epoch = led.leader_epoch;
        assert_int_equal(
            partition_table_assign(table, "orders", &rig->topic_id, 0, &config, &led, NULL, NULL),
            ERROR_NONE);
        if (led.leader_epoch == 7)
            fixture_produce_one(rig->f, "orders", 0, 1);
    }
    return partition;
}

/* A mount would conclude from an empty answer that its acknowledgement of 30 is stored. */
TEST(a_new_leader_does_not_tell_a_mount_that_a_record_is_gone)
{
    struct share_rig *rig = *state;
    struct member mount = member_of(rig, "mount", 0);
    struct partition *partition = lead_without_a_vote(rig);
    expect(member_fetch(&mount), "0:0-29x1");
    expect(member_fetch(&mount), "0:COORDINATOR_LOAD_IN_PROGRESS");
    partition_replica_progress(partition, 2, 0, 31, 31, 0);
    expect(member_fetch(&mount), "0:30-30x1");
    expect(member_fetch(&mount), "");
}

TEST(a_new_leader_starts_no_group_before_the_end)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1);
    struct partition *partition = lead_without_a_vote(rig);
    rig_initialize(rig, 0, 5, -1);
    expect(member_fetch(&ann), "");
    partition_replica_progress(partition, 2, 0, 31, 31, 0);
    expect(member_fetch(&ann), "");
    expect_state(rig, "31");
}

enum { LOCK_OVER_MS = 31000, BEYOND_THE_LIMIT = 12 };

static void answers_late(const struct member *member, bool is_late)
{
    share_fetch_answers_late(&member->rig->f->broker, member->connection_id, is_late);
}

TEST(an_answer_that_the_network_holds_back_is_no_delivery)
{
    struct share_rig *rig = *state;
    (void)fill(rig);
    rig_set(rig, "topicfs.share.retry.delay.ms", "60000");
    for (uint64_t i = 1; i <= BEYOND_THE_LIMIT; i++) {
        struct member ann = member_of(rig, "ann", i);
        expect(member_fetch(&ann), "0:0-29x1");
        answers_late(&ann, true);
        if (i % 2 == 0)
            rig_run_for(rig, LOCK_OVER_MS);
        handle_disconnect(&rig->f->broker, i);
    }
    expect_state(rig, "0");
}

TEST(an_answer_stays_lost_if_its_member_opens_the_session_again)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1);
    (void)fill(rig);
    ann.asked.max_records = 10;
    expect(member_fetch(&ann), "0:0-9x1");
    rig_run_for(rig, 10);
    expect(member_fetch(&ann), "0:10-19x1");
    answers_late(&ann, true);
    ann.epoch = 0;
    expect(member_fetch(&ann), "0:20-29x1");
    answers_late(&ann, false); /* This is about the new answer only. */
    rig_run_for(rig, LOCK_OVER_MS);
    expect_state(rig, "0 0-9x1=0 20-29x1=0");
    ann.asked.max_records = 30;
    expect(member_fetch(&ann), "0:0-9x2,10-19x1,20-29x2");
}

/* Else a record that crashes its consumer would never reach the limit. */
TEST(an_answer_that_has_arrived_counts_on_a_bad_network_too)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1), bob = member_of(rig, "bob", 2);
    fixture_append(rig->f, "orders", 0, 1, -1);
    expect(member_fetch(&ann), "0:0-0x1");
    answers_late(&ann, true);
    answers_late(&ann, false);
    answers_late(&bob, true);
    rig_run_for(rig, LOCK_OVER_MS);

    expect(member_fetch(&ann), "0:0-0x2");
    answers_late(&ann, true);
    expect(member_fetch(&ann), ""); /* The next fetch confirms the answer. */
    answers_late(&ann, true);
    rig_run_for(rig, LOCK_OVER_MS);

    expect(member_fetch(&ann), "0:0-0x3");
    answers_late(&ann, true);
    rig_run_for(rig, 10);
    ann.asked.is_renew_ack = true;
    expect(member_ack(&ann, 0, 0, ACKNOWLEDGE_RENEW), "");
    ann.asked.is_renew_ack = false;
    answers_late(&ann, true);
    rig_run_for(rig, LOCK_OVER_MS);

    expect(member_fetch(&ann), "0:0-0x4");
    answers_late(&ann, true);
    expect(member_ack(&ann, 0, 0, ACKNOWLEDGE_RELEASE), "");

    expect(member_fetch(&ann), "0:0-0x5");
    handle_disconnect(&rig->f->broker, 1);
    expect_state(rig, "1");
}
