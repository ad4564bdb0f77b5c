/* SPDX-License-Identifier: Apache-2.0 */
/* A share member on the broker of the fixture, beside members that the test plays. */
#include "client/share_member.h"

#include "base/memory.h"
#include "client/share_member_state.h"
#include "group/group.h"
#include "share/member_fixture.h"
#include "tests/test.h"

#include <stdio.h>

enum { HELD_MAX = 16, SOON_MS = 700, LOCK_MS = 30000 };

struct owner {
    struct client_share share;
    struct share_rig *rig;
    uint32_t wanted;
    struct client_delivery *held[HELD_MAX]; /* In the order of arrival. */
    uint32_t count;
    char log[400]; /* "OFFSETxCOUNT" for an arrival, "OFFSET=ERROR" for an end. */
    bool has_ended;
};

#define LOG(owner, ...)                                                                            \
    (void)snprintf((owner)->log + strlen((owner)->log), sizeof(owner)->log - strlen((owner)->log), \
                   __VA_ARGS__)

static struct owner *owner_of(struct client_share *share)
{
    return container_of(share, struct owner, share);
}

static void arrived(struct client_share *share)
{
    struct owner *owner = owner_of(share);
    struct client_delivery *delivery;
    while (owner->wanted > 0 && (delivery = client_share_take(share)) != NULL) {
        assert_true(owner->count < HELD_MAX);
        assert_int_equal(delivery->record.offset, delivery->offset);
        owner->held[owner->count++] = delivery;
        client_share_want(share, --owner->wanted);
        LOG(owner, " %ldx%d", delivery->offset, delivery->count);
    }
}

static void settled(struct client_share *share, struct client_delivery *delivery, enum error error)
{
    LOG(owner_of(share), " %ld=%s%s", delivery->offset, error_name(error),
        delivery->is_sure ? "" : "?");
}

static void holds_up(struct client_share *share, struct client_delivery *delivery)
{
    LOG(owner_of(share), " %ld!", delivery->offset);
}

static void failed(struct client_share *share)
{
    LOG(owner_of(share), " %s", error_name(share->error));
}

static void ended(struct client_share *share)
{
    owner_of(share)->has_ended = true;
}

static void owner_start(struct owner *owner, struct share_rig *rig, const char *id)
{
    *owner = (struct owner){.rig = rig,
                            .share = {.broker = &rig->f->broker,
                                      .user = SLICE_NULL,
                                      .group = slice_of("g"),
                                      .topic = slice_of("orders"),
                                      .topic_id = rig->topic_id,
                                      .arrived = arrived,
                                      .settled = settled,
                                      .holds_up = holds_up,
                                      .failed = failed,
                                      .ended = ended}};
    client_share_start(&owner->share, slice_of(id));
}

/* Lets time pass, and compares what has happened since the last call. */
static void expect_after(struct owner *owner, int64_t ms, const char *expected)
{
    rig_run_for(owner->rig, ms);
    assert_string_equal(owner->log + (owner->log[0] == ' '), expected);
    owner->log[0] = '\0';
}

static void want(struct owner *owner, uint32_t count)
{
    client_share_want(&owner->share, owner->wanted = count);
}

static void settle(struct owner *owner, uint32_t index, enum client_outcome outcome)
{
    client_share_settle(&owner->share, owner->held[index], outcome);
}

static void owner_end(struct owner *owner, bool leaves, const char *expected)
{
    client_share_end(&owner->share, leaves);
    expect_after(owner, SOON_MS, expected);
    assert_true(owner->has_ended);
}

/* The owner holds the first three of ten records. */
static void begin(struct owner *owner, struct share_rig *rig)
{
    fixture_append(rig->f, "orders", 0, 10, -1);
    owner_start(owner, rig, "me");
    want(owner, 3);
    expect_after(owner, SOON_MS, "0x1 1x1 2x1");
}

static struct member other_member(struct share_rig *rig, int32_t max_records)
{
    struct member other = member_of(rig, "other", 1);
    other.asked.share_acquire_mode = 1;
    other.asked.max_records = max_records;
    return other;
}

TEST(it_acquires_what_is_wanted_and_stores_each_outcome)
{
    struct owner owner;
    struct member other = other_member(*state, 1);
    begin(&owner, *state);
    assert_string_equal(member_fetch(&other), "0:3-3x1");
    settle(&owner, 0, CLIENT_ACCEPT);
    settle(&owner, 1, CLIENT_RELEASE);
    settle(&owner, 2, CLIENT_REJECT);
    expect_after(&owner, SOON_MS, "0=NONE 1=NONE 2=NONE");
    expect_state(*state, "1 1-1x1=0 2-2x1=4");
    want(&owner, 2);
    expect_after(&owner, SOON_MS, "1x2 4x1");
    owner_end(&owner, true, "1=NONE 4=NONE");
    expect_state(*state, "1 1-1x2=0 2-2x1=4 4-4x1=0");
}

TEST(a_fetch_that_nobody_waits_for_acquires_nothing)
{
    struct share_rig *rig = *state;
    struct owner owner;
    struct member other = other_member(rig, 1);
    owner_start(&owner, rig, "");
    want(&owner, 1);
    expect_after(&owner, SOON_MS, "");
    want(&owner, 0);
    expect_after(&owner, 1, "");
    fixture_append(rig->f, "orders", 0, 1, -1);
    assert_string_equal(member_fetch(&other), "0:0-0x1");
    owner_end(&owner, true, "");
}

TEST(locks_are_renewed_and_a_long_one_is_named)
{
    struct owner owner;
    struct member other = other_member(*state, 1);
    begin(&owner, *state);
    settle(&owner, 1, CLIENT_ACCEPT);
    settle(&owner, 2, CLIENT_ACCEPT);
    expect_after(&owner, INT64_C(9) * LOCK_MS, "1=NONE 2=NONE");
    expect_after(&owner, INT64_C(2) * LOCK_MS, "0!");
    assert_string_equal(member_fetch(&other), "0:3-3x1");
    settle(&owner, 0, CLIENT_ACCEPT);
    owner_end(&owner, true, "0=NONE");
}

TEST(without_renewals_a_record_that_timed_out_is_fetched_back)
{
    struct owner owner;
    rig_set(*state, "share.renew.acknowledge.enable", "false");
    begin(&owner, *state);
    expect_after(&owner, INT64_C(2) * LOCK_MS, "");
    settle(&owner, 2, CLIENT_ACCEPT);
    expect_after(&owner, SOON_MS, "2=NONE");
    expect_state(*state, "0 0-1x1=0 2-2x2=2");
    owner_end(&owner, true, "0=NONE 1=NONE");
}

TEST(after_a_new_leader_only_the_record_that_another_took_is_lost)
{
    struct owner owner;
    struct member other = other_member(*state, 1);
    begin(&owner, *state);
    rig_new_leader(*state);
    assert_string_equal(member_fetch(&other), "0:0-0x1");
    settle(&owner, 0, CLIENT_ACCEPT);
    settle(&owner, 2, CLIENT_ACCEPT);
    expect_after(&owner, SOON_MS, "2=NONE 0=STALE?");
    want(&owner, 1);
    expect_after(&owner, SOON_MS, "3x1");
    settle(&owner, 1, CLIENT_ACCEPT);
    settle(&owner, 3, CLIENT_ACCEPT);
    owner_end(&owner, true, "1=NONE 3=NONE");
}

TEST(a_finished_record_that_comes_back_is_not_given_again)
{
    struct owner owner;
    struct member other = other_member(*state, 10);
    begin(&owner, *state);
    rig_new_leader(*state);
    assert_string_equal(member_fetch(&other), "0:0-9x1");
    settle(&owner, 0, CLIENT_ACCEPT);
    expect_after(&owner, SOON_MS, "0=STALE?");
    assert_string_equal(member_close(&other), "");
    want(&owner, 1);
    expect_after(&owner, SOON_MS, "3x2");
    expect_state(*state, "1 1-9x1=0");
    owner_end(&owner, true, "1=NONE 2=NONE 3=NONE");
}

TEST(a_search_waits_until_the_leader_has_stored_its_releases)
{
    struct share_rig *rig = *state;
    struct owner owner;
    struct member old_session = member_of(rig, "me", 0);
    begin(&owner, rig);
    rig->write_error = ERROR_COORDINATOR_NOT_AVAILABLE;
    assert_string_equal(member_close(&old_session), ""); /* As a lost connection does. */
    settle(&owner, 0, CLIENT_ACCEPT);
    expect_after(&owner, INT64_C(5) * SOON_MS, "");
    rig->write_error = ERROR_NONE;
    expect_after(&owner, INT64_C(5) * SOON_MS, "0=NONE");
    owner_end(&owner, true, "1=NONE 2=NONE");
}

TEST(a_slow_write_costs_no_lock_and_leaves_no_doubt)
{
    struct share_rig *rig = *state;
    struct owner owner;
    begin(&owner, rig);
    rig->write_error = ERROR_COORDINATOR_NOT_AVAILABLE;
    settle(&owner, 0, CLIENT_ACCEPT);
    expect_after(&owner, LOCK_MS / 4, "");
    rig->write_error = ERROR_NONE;
    expect_after(&owner, SOON_MS, "0=NONE");
    owner_end(&owner, true, "1=NONE 2=NONE");
    expect_state(rig, "1 1-2x1=0");
}

TEST(a_search_goes_past_lower_offsets)
{
    struct owner owner;
    begin(&owner, *state);
    settle(&owner, 0, CLIENT_RELEASE);
    settle(&owner, 1, CLIENT_RELEASE);
    expect_after(&owner, SOON_MS, "0=NONE 1=NONE");
    rig_new_leader(*state);
    settle(&owner, 2, CLIENT_ACCEPT);
    expect_after(&owner, SOON_MS, "2=NONE");
    owner_end(&owner, true, "");
}

TEST(the_next_program_goes_on_with_the_records)
{
    struct owner owner;
    begin(&owner, *state);
    settle(&owner, 1, CLIENT_ACCEPT);
    expect_after(&owner, SOON_MS, "1=NONE");
    owner_end(&owner, false, "0=CLOSING 2=CLOSING");
    rig_new_leader(*state);
    owner_start(&owner, *state, "me");
    owner.held[owner.count++] = client_share_adopt(&owner.share, 0, 0, CLIENT_RENEW);
    assert_non_null(client_share_adopt(&owner.share, 0, 1, CLIENT_ACCEPT));
    assert_non_null(client_share_adopt(&owner.share, 0, 2, CLIENT_REJECT));
    want(&owner, 1);
    expect_after(&owner, SOON_MS, "3x1 2=NONE 1=NONE?");
    settle(&owner, 0, CLIENT_ACCEPT);
    settle(&owner, 1, CLIENT_ACCEPT);
    owner_end(&owner, true, "0=NONE 3=NONE");
    expect_state(*state, "4 4-4x1=0"); /* The search for offset 1 has acquired this one. */
}

/* The search for offset 0 acquires offset 1, which the member releases after a second. */
TEST(a_fetch_does_not_overtake_the_release_of_a_spare_record)
{
    struct share_rig *rig = *state;
    struct owner owner;
    fixture_append(rig->f, "orders", 0, 3, -1);
    owner_start(&owner, rig, "me");
    want(&owner, 1);
    expect_after(&owner, SOON_MS, "0x1");
    rig_new_leader(rig);
    struct member other = other_member(rig, 1);
    assert_string_equal(member_fetch(&other), "0:0-0x1");
    settle(&owner, 0, CLIENT_ACCEPT);
    expect_after(&owner, SOON_MS, "0=STALE?");
    rig->write_error = ERROR_COORDINATOR_NOT_AVAILABLE; /* The release takes its time. */
    expect_after(&owner, SOON_MS, "");
    want(&owner, 1);
    expect_after(&owner, SOON_MS, "");
    rig->write_error = ERROR_NONE;
    expect_after(&owner, INT64_C(5) * SOON_MS, "1x2");
    owner_end(&owner, true, "1=NONE");
}

TEST(a_named_delay_holds_although_the_lock_was_lost)
{
    struct share_rig *rig = *state;
    struct owner owner;
    fixture_append(rig->f, "orders", 0, 1, -1);
    owner_start(&owner, rig, "me");
    want(&owner, 2);
    expect_after(&owner, SOON_MS, "0x1");
    want(&owner, 0);
    expect_after(&owner, SOON_MS, "");
    rig_new_leader(rig);
    settle(&owner, 0, CLIENT_RELEASE);
    client_share_delay(owner.held[0], share_now_ms(&owner.share) + 10000);
    want(&owner, 1);
    expect_after(&owner, 9999, "0=NONE");
    expect_after(&owner, SOON_MS, "0x2");
    owner_end(&owner, true, "0=NONE");
}

/* The leader is replaced after each step of the release in turn. */
TEST(a_named_delay_holds_whenever_the_leader_changes)
{
    struct share_rig *rig = *state;
    bool was_answered = false;
    for (int steps = 0; !was_answered; steps++) {
        struct owner owner;
        fixture_append(rig->f, "orders", 0, 1, -1);
        owner_start(&owner, rig, "");
        want(&owner, 1);
        rig_run_for(rig, SOON_MS);
        assert_int_equal(owner.count, 1);
        settle(&owner, 0, CLIENT_RELEASE);
        client_share_delay(owner.held[0], share_now_ms(&owner.share) + 10000);
        for (int i = 0; i < steps; i++)
            assert_true(simulated_executor_step(rig->f->executor));
        was_answered = strchr(owner.log, '=') != NULL;
        rig_new_leader(rig);
        want(&owner, 1);
        rig_run_for(rig, 9000);
        assert_non_null(strstr(owner.log, "=NONE"));
        assert_int_equal(owner.count, 1);
        rig_run_for(rig, 2000);
        assert_int_equal(owner.count, 2);
        assert_int_equal(owner.held[1]->offset, steps);
        assert_int_equal(owner.held[1]->count, 2);
        settle(&owner, 1, CLIENT_ACCEPT);
        client_share_end(&owner.share, true);
        rig_run_for(rig, SOON_MS);
        assert_true(owner.has_ended);
    }
}

TEST(with_a_delay_an_unread_record_keeps_its_delivery)
{
    struct share_rig *rig = *state;
    struct owner owner;
    struct member other = other_member(rig, 1);
    rig_set(rig, "topicfs.share.retry.delay.ms", "60000");
    begin(&owner, rig);
    client_share_return(&owner.share, owner.held[2]);
    owner_end(&owner, true, "0=NONE 1=NONE 2=NONE");
    assert_string_equal(member_fetch(&other), "0:2-2x1");
}

TEST(a_full_group_still_gives_records)
{
    struct share_rig *rig = *state;
    struct owner first, second;
    fixture_set(rig->f, "group.share.max.size", "1");
    begin(&first, rig);
    owner_start(&second, rig, "");
    want(&second, 1);
    expect_after(&second, SOON_MS, "3x1");
    owner_end(&second, true, "3=NONE");
    owner_end(&first, true, "0=NONE 1=NONE 2=NONE");
}

TEST(the_deletion_of_the_topic_ends_it)
{
    struct share_rig *rig = *state;
    struct owner owner;
    begin(&owner, rig);
    struct catalog_command command = {.kind = CATALOG_TOPIC_DELETE, .topic_id = rig->topic_id};
    assert_int_equal(fixture_propose(rig->f, &command).error, ERROR_NONE);
    expect_after(&owner, SOON_MS, "STALE");
    owner_end(&owner, true, "0=STALE? 1=STALE? 2=STALE?");
}

/* The fetch may acquire the record again, and the release would end that lock. */
TEST(an_unsure_release_never_runs_beside_a_fetch)
{
    struct owner owner;
    struct share_rig *rig = *state;
    begin(&owner, rig);
    const struct share_fetching *fetching = &owner.share.state->fetching;
    for (uint32_t index = 0; index < 2; index++) {
        struct client_delivery *delivery = owner.held[index];
        want(&owner, 1);
        for (int i = 0; index == 1 && i < 1000 && fetching->on == NULL; i++)
            assert_true(simulated_executor_step(rig->f->executor));
        delivery->is_sure = false;
        settle(&owner, index, CLIENT_RELEASE);
        for (int i = 0; strchr(owner.log, '=') == NULL; i++) {
            assert_true(i < 1000 && (fetching->on == NULL || delivery->sent_on == NULL));
            assert_true(simulated_executor_step(rig->f->executor));
        }
        expect_after(&owner, SOON_MS, index == 0 ? "0=NONE? 0x2" : "3x1 1=NONE?");
    }
    owner_end(&owner, true, "2=NONE 0=NONE 3=NONE");
}

TEST(records_of_a_session_that_fails_during_their_decoding_are_not_sure)
{
    struct owner owner;
    struct share_rig *rig = *state;
    fixture_append(rig->f, "orders", 0, 1, -1);
    owner_start(&owner, rig, "me");
    want(&owner, 1);
    const struct share_fetching *fetching = &owner.share.state->fetching;
    for (int i = 0; i < 1000 && fetching->part_count == 0; i++)
        assert_true(simulated_executor_step(rig->f->executor));
    assert_int_equal(fetching->part_count, 1);
    share_peer_failed(fetching->on, ERROR_NETWORK);
    expect_after(&owner, SOON_MS, "0x1");
    settle(&owner, 0, CLIENT_ACCEPT);
    owner_end(&owner, true, "0=NONE?");
}

/* A record whose answer was lost comes again when its lock has timed out. */
TEST(every_allocation_may_fail)
{
    struct share_rig *rig = *state;
    for (long countdown = 0, fired = 1; fired; countdown++) {
        struct owner owner;
        fixture_append(rig->f, "orders", 0, 2, -1);
        memory_fault_arm(countdown);
        owner_start(&owner, rig, "");
        want(&owner, 2);
        for (int64_t ms = 0; owner.count < 2 && ms < INT64_C(2) * LOCK_MS; ms += SOON_MS)
            rig_run_for(rig, SOON_MS);
        assert_int_equal(owner.count, 2);
        assert_int_equal(owner.held[0]->offset + owner.held[1]->offset, 4 * countdown + 1);
        settle(&owner, 0, CLIENT_ACCEPT);
        settle(&owner, 1, CLIENT_ACCEPT);
        rig_run_for(rig, INT64_C(2) * SOON_MS);
        client_share_end(&owner.share, true);
        rig_run_for(rig, SOON_MS);
        assert_true(owner.has_ended);
        fired = memory_fault_fired();
        memory_fault_arm(-1);
    }
}

static int queue_setup(void **state)
{
    assert_int_equal(share_rig_setup(state), 0);
    struct share_rig *rig = *state;
    assert_true(group_coordinator_change_over(rig->f->broker.groups));
    fixture_set(rig->f, "offsets.topic.num.partitions", "1");
    for (int32_t i = 0; i < MEMBER_PARTITIONS_MAX; i++) /* The first join sets it up. */
        rig_delete_state(rig, i);
    rig_set(rig, "share.auto.offset.reset", "earliest");
    (void)group_coordinator_check(rig->f->broker.groups, slice_of("g"));
    rig_run_for(rig, SOON_MS);
    return 0;
}

FIXTURE(queue_setup, share_rig_teardown);
