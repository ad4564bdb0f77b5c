/* SPDX-License-Identifier: Apache-2.0 */
/* ShareFetch and ShareAcknowledge as members see them, with the real share coordinator. */
#include "handle/copier_fixture.h"
#include "secure/acl.h"
#include "share/member_fixture.h"
#include "share/session.h"
#include "tests/test.h"
#include "wire/api_alter_client_quotas.h"
#include "wire/api_create_acls.h"

enum { ACCEPT = ACKNOWLEDGE_ACCEPT, RELEASE = ACKNOWLEDGE_RELEASE, REJECT = ACKNOWLEDGE_REJECT };

#define expect(got, expected) assert_string_equal(got, expected)

static void append(struct share_rig *rig, int32_t partition, int batches, int size)
{
    for (int i = 0; i < batches; i++)
        fixture_append(rig->f, "orders", partition, size, -1);
}

static int64_t now_ms(const struct share_rig *rig)
{
    return executor_monotonic_ms(rig->f->broker.executor);
}

static void park(struct member *member)
{
    member->asked.max_wait_ms = 100000;
    member_start(member, API_SHARE_FETCH);
    rig_run_for(member->rig, 50);
    assert_int_equal(member->exchange.done, 0);
}

FIXTURE(share_rig_setup, share_rig_teardown);

/* ---- records ---- */

TEST(records_are_accepted_released_and_rejected)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1), bob = member_of(rig, "bob", 2);
    append(rig, 0, 4, 10);
    ann.asked.max_records = 25;
    expect(member_fetch(&ann), "0:0-29x1");
    assert_int_equal(ann.records, 30);
    member_note(&ann, 0, 0, 3, ACCEPT);
    member_note(&ann, 0, 4, 5, RELEASE);
    member_note(&ann, 0, 6, 6, REJECT);
    expect(member_ack(&ann, 7, 7, ACKNOWLEDGE_GAP), "");
    expect_state(rig, "4 4-5x1=0 6-7x1=4");
    expect(member_fetch(&bob), "0:4-5x2,30-39x1");
    assert_int_equal(bob.records, 20); /* Not the two batches in between. */

    member_note(&ann, 0, 4, 4, ACCEPT);
    expect(member_ack(&ann, 8, 29, ACCEPT), "0:ack=INVALID_RECORD_STATE");
    expect(member_ack(&ann, 8, 40, ACCEPT), "0:ack=INVALID_REQUEST");
    expect(member_ack(&ann, 8, 29, 5), "0:ack=INVALID_REQUEST");
    member_note(&ann, 0, 0, 3, ACCEPT);
    member_note(&ann, 0, 8, 29, ACCEPT);
    expect(member_fetch(&ann), "");
    member_note(&bob, 0, 4, 5, ACCEPT);
    expect(member_close(&bob), "");
    expect_state(rig, "30 30-39x1=0");
}

TEST(limits_of_records_and_bytes_hold_over_partitions_in_turn)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1);
    ann.partition_count = 3;
    member_start(&ann, API_SHARE_FETCH);
    rig_run_for(rig, 50);
    const struct share_fetch_response *first = exchange_answer(&ann.exchange);
    assert_int_equal(first->responses->partitions_count, 3); /* It names the empty ones too. */
    exchange_done(&ann.exchange);
    for (int32_t i = 0; i < 3; i++)
        append(rig, i, 3, 10);
    ann.asked.share_acquire_mode = 1;
    ann.asked.max_records = 3;
    expect(member_fetch(&ann), "0:0-2x1");
    assert_int_equal(ann.records, 10);
    ann.asked.max_records = 35;
    expect(member_fetch(&ann), "1:0-29x1 2:0-4x1");
    ann.asked.max_bytes = 1;
    expect(member_fetch(&ann), "0:3-9x1");
    expect(member_fetch(&ann), "2:5-9x1");
}

TEST(locks_end_unless_they_are_renewed)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1), bob = member_of(rig, "bob", 2);
    append(rig, 0, 1, 10);
    expect(member_fetch(&ann), "0:0-9x1");
    int64_t began_ms = now_ms(rig);
    park(&bob);
    rig_run_for(rig, 20000);
    expect(member_ack(&ann, 0, 4, ACKNOWLEDGE_RENEW), "0:ack=INVALID_REQUEST");
    ann.asked.is_renew_ack = true;
    expect(member_fetch(&ann), "INVALID_REQUEST"); /* The limits are not 0. */
    ann.epoch--;
    ann.asked = (struct share_fetch_request){.is_renew_ack = true};
    member_note(&ann, 0, 0, 4, ACKNOWLEDGE_RENEW);
    expect(member_fetch(&ann), "");
    assert_int_equal(rig->f->broker.share_leader->counts.state_writes, 0);
    expect(member_answer(&bob), "0:5-9x2");
    assert_in_range(now_ms(rig) - began_ms, 29900, 30100);
    rig_set(rig, "share.renew.acknowledge.enable", "false");
    expect(member_ack(&ann, 0, 4, ACKNOWLEDGE_RENEW), "0:ack=INVALID_RECORD_STATE");
    expect(member_fetch(&bob), "0:0-4x2");
    assert_in_range(now_ms(rig) - began_ms, 50000, 50200);
    expect(member_ack(&ann, 0, 4, ACCEPT), "0:ack=INVALID_RECORD_STATE");
    bob.repeats = true;
    bob.partition_count = 2;
    member_note(&bob, 1, 1, 1, ACCEPT);
    expect(member_ack(&bob, 0, 0, ACCEPT), "0:ack=INVALID_REQUEST");
}

TEST(waiting_members_are_served_in_order)
{
    struct share_rig *rig = *state;
    struct member members[] = {member_of(rig, "ann", 1), member_of(rig, "bob", 2),
                               member_of(rig, "cat", 3)};
    for (int i = 0; i < 3; i++) {
        members[i].asked.max_records = 1;
        park(&members[i]);
    }
    append(rig, 0, 1, 1);
    expect(member_answer(&members[0]), "0:0-0x1");
    park(&members[0]);
    append(rig, 0, 2, 1);
    expect(member_answer(&members[1]), "0:1-1x1");
    expect(member_answer(&members[2]), "0:2-2x1");
    /* A member that releases and fetches in one request does not overtake. */
    member_note(&members[1], 0, 1, 1, RELEASE);
    park(&members[1]);
    expect(member_answer(&members[0]), "0:1-1x2");
    request_cancel(&members[1].exchange.request);
    expect(member_answer(&members[1]), "");
    /* A fetch that needs no bytes does not wait. */
    int64_t began_ms = now_ms(rig);
    members[1].asked.min_bytes = 0;
    expect(member_fetch(&members[1]), "");
    assert_in_range(now_ms(rig) - began_ms, 0, 500);
}

TEST(a_full_window_opens_when_its_start_moves)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1), bob = member_of(rig, "bob", 2);
    rig_set(rig, "share.partition.max.record.locks", "100");
    append(rig, 0, 5, 50);
    expect(member_fetch(&ann), "0:0-99x1");
    park(&bob);
    expect(member_ack(&ann, 1, 99, ACCEPT), "");
    assert_int_equal(bob.exchange.done, 0);
    expect(member_ack(&ann, 0, 0, ACCEPT), "");
    expect(member_answer(&bob), "0:100-199x1");
}

TEST(a_wait_for_many_bytes_holds_nobody_up)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1), bob = member_of(rig, "bob", 2);
    ann.asked.min_bytes = 1000;
    park(&ann);
    park(&bob);
    append(rig, 0, 1, 1);
    expect(member_answer(&bob), "0:0-0x1");
    append(rig, 0, 1, 100);
    expect(member_answer(&ann), "0:1-100x1");
    append(rig, 0, 1, 1);
    int64_t began_ms = now_ms(rig);
    ann.asked.max_wait_ms = 700;
    expect(member_fetch(&ann), "0:101-101x1");
    assert_in_range(now_ms(rig) - began_ms, 700, 750);
}

/* ---- sessions ---- */

TEST(misuse_of_sessions_gets_kafkas_errors)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1), bob = member_of(rig, "bob", 2);
    struct member nameless = member_of(rig, "", 3);
    struct member wordy = member_of(rig, "0123456789012345678901234567890123456", 3);
    expect(member_fetch(&nameless), "INVALID_REQUEST");
    expect(member_fetch(&wordy), "INVALID_REQUEST");
    expect(member_ack(&ann, 0, 0, ACCEPT), "INVALID_SHARE_SESSION_EPOCH");
    expect(member_ack(&ann, 0, 0, ACCEPT), "SHARE_SESSION_NOT_FOUND");
    expect(member_fetch(&ann), "SHARE_SESSION_NOT_FOUND");
    expect(member_close(&ann), "SHARE_SESSION_NOT_FOUND");
    member_note(&ann, 0, 0, 0, ACCEPT);
    expect(member_fetch(&ann), "INVALID_REQUEST");
    ann.epoch = 0;
    expect(member_fetch(&ann), "");
    ann.epoch = 2;
    expect(member_fetch(&ann), "INVALID_SHARE_SESSION_EPOCH");
    ann.epoch = 1;
    expect(member_ack(&ann, 0, 0, ACCEPT), "0:ack=INVALID_RECORD_STATE");
    ann.partition_count = 2;
    member_note(&ann, 1, 0, 0, ACCEPT);
    expect(member_close(&ann), "1:ack=UNKNOWN_TOPIC_OR_PARTITION");

    fixture_set(rig->f, "group.share.max.share.sessions", "1");
    ann.partition_count = MEMBER_PARTITIONS_MAX + 1;
    expect(member_fetch(&ann), "4:UNKNOWN_TOPIC_OR_PARTITION");
    int64_t began_ms = now_ms(rig);
    bob.asked.max_wait_ms = 500;
    expect(member_fetch(&bob), "SHARE_SESSION_LIMIT_REACHED");
    assert_in_range(now_ms(rig) - began_ms, 500, 510);
    ann.epoch = 0; /* A member that has a session may replace it. */
    expect(member_fetch(&ann), "4:UNKNOWN_TOPIC_OR_PARTITION");
}

/* KAFKA-19950 */
TEST(only_the_sessions_own_connection_ends_it)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1), again = member_of(rig, "ann", 7);
    struct member bob = member_of(rig, "bob", 2);
    append(rig, 0, 1, 10);
    expect(member_fetch(&ann), "0:0-9x1");
    park(&ann);
    expect(member_fetch(&again), "");
    expect(member_answer(&ann), "");
    handle_disconnect(&rig->f->broker, 1);
    expect(member_ack(&again, 0, 4, ACCEPT), "");
    park(&bob);
    int64_t began_ms = now_ms(rig);
    handle_disconnect(&rig->f->broker, 7);
    expect(member_answer(&bob), "0:5-9x2");
    assert_true(now_ms(rig) - began_ms < 100);
    expect(member_fetch(&again), "SHARE_SESSION_NOT_FOUND");
}

TEST(a_forgotten_partition_keeps_its_locks_until_the_session_ends)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1);
    struct share_fetch_request_forgotten_topic forgotten = {rig->topic_id, &(int32_t){0}, 1};
    append(rig, 0, 2, 10);
    ann.asked.max_records = 10;
    expect(member_fetch(&ann), "0:0-9x1");
    ann.asked.forgotten_topics_data = &forgotten;
    ann.asked.forgotten_topics_data_count = 1;
    member_note(&ann, 0, 0, 4, ACCEPT);
    expect(member_fetch(&ann), "");
    expect_state(rig, "5");
    ann.epoch = -1;
    expect(member_fetch(&ann), "");
    expect_state(rig, "5 5-9x1=0");
    assert_true(share_leader_idle(rig->f->broker.share_leader));
}

TEST(an_idle_session_of_a_mount_ends)
{
    struct share_rig *rig = *state;
    struct member mount = member_of(rig, "mount", 0), client = member_of(rig, "client", 1);
    expect(member_fetch(&client), "");
    park(&mount);
    expect(member_answer(&mount), ""); /* Waiting is not idling. */
    mount.asked.max_wait_ms = 0;
    expect(member_fetch(&mount), "");
    rig_run_for(rig, 30000 + SHARE_SESSION_IDLE_MS);
    expect(member_fetch(&mount), "SHARE_SESSION_NOT_FOUND");
    expect(member_fetch(&client), "");
}

/* ---- the state ---- */

TEST(the_acknowledgements_of_a_turn_are_one_write)
{
    struct share_rig *rig = *state;
    struct member members[] = {member_of(rig, "ann", 1), member_of(rig, "bob", 2)};
    const struct share_counts *counts = &rig->f->broker.share_leader->counts;
    for (int i = 0; i < 2; i++) {
        members[i].partition_count = MEMBER_PARTITIONS_MAX;
        expect(member_fetch(&members[i]), "");
        for (int32_t k = 0; k < MEMBER_PARTITIONS_MAX; k++) {
            append(rig, k, 1, 1);
            member_note(&members[i], k, i, i, ACCEPT);
        }
        uint32_t noted = members[i].ack_count;
        members[i].ack_count = 0;
        assert_non_null(strstr(member_fetch(&members[i]), "3:"));
        members[i].ack_count = noted;
    }
    for (int i = 0; i < 2; i++)
        member_start(&members[i], API_SHARE_FETCH);
    for (int i = 0; i < 2; i++)
        expect(member_answer(&members[i]), "");
    assert_int_equal(counts->state_writes, 1);
    assert_int_equal(counts->records.accepted, 2 * MEMBER_PARTITIONS_MAX);
    assert_int_equal(rig->reads, 2); /* One for each new session. */
}

TEST(a_write_is_repeated_until_the_coordinator_is_back)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1), bob = member_of(rig, "bob", 2);
    append(rig, 0, 1, 10);
    expect(member_fetch(&ann), "0:0-9x1");
    rig->write_error = ERROR_NOT_COORDINATOR;
    park(&bob);
    member_note(&ann, 0, 0, 3, ACCEPT);
    expect(member_ack(&ann, 4, 5, RELEASE), "0:ack=COORDINATOR_NOT_AVAILABLE");
    expect_report(rig, "share_state_unavailable orders-0 group=\"g\" error=NOT_COORDINATOR");
    assert_int_equal(bob.exchange.done, 0);
    member_note(&ann, 0, 0, 3, ACCEPT); /* Sent again, it must wait for the write again. */
    member_start(&ann, API_SHARE_ACKNOWLEDGE);
    rig_run_for(rig, 1000);
    assert_int_equal(ann.exchange.done, 0);
    rig->write_error = ERROR_NONE;
    expect(member_answer(&ann), "");
    expect(member_answer(&bob), "0:4-5x2");
    expect_state(rig, "4 4-5x1=0");
}

TEST(a_new_leader_goes_on_from_the_stored_state)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1), bob = member_of(rig, "bob", 2);
    append(rig, 0, 2, 10);
    expect(member_fetch(&ann), "0:0-19x1");
    member_note(&ann, 0, 0, 2, ACCEPT);
    member_note(&ann, 0, 8, 12, ACCEPT);
    expect(member_ack(&ann, 15, 16, RELEASE), "");
    rig_new_leader(rig);
    expect(member_fetch(&bob), "0:3-7x1,13-14x1,15-16x2,17-19x1");
}

TEST(an_administrators_change_replaces_the_window)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1), bob = member_of(rig, "bob", 2);
    struct member cat = member_of(rig, "cat", 3), dan = member_of(rig, "dan", 4);
    append(rig, 0, 1, 10);
    expect(member_fetch(&ann), "0:0-9x1");
    expect(member_ack(&ann, 0, 9, ACCEPT), "");
    /* Ann hangs, and so keeps her session and the window. */
    rig_initialize(rig, 0, 2, 4);
    expect(member_fetch(&bob), "0:4-9x1");
    expect(member_ack(&bob, 4, 8, ACCEPT), "");
    /* A group of the same name is made, and comes to the same state epoch. */
    rig_delete_state(rig, 0);
    rig_initialize(rig, 0, 2, -1);
    rig_set(rig, "share.auto.offset.reset", "earliest");
    expect(member_fetch(&cat), "0:0-9x1");
    rig_initialize(rig, 0, 3, 7);
    expect(member_ack(&cat, 0, 9, ACCEPT), "0:ack=NOT_LEADER_OR_FOLLOWER");
    expect(member_fetch(&cat), "0:7-9x1");
    rig_delete_state(rig, 0);
    expect(member_fetch(&dan), "0:UNKNOWN_SERVER");
}

TEST(a_new_group_with_the_old_epoch_and_start_gets_all_records)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1), bob = member_of(rig, "bob", 2);
    append(rig, 0, 1, 10);
    rig_initialize(rig, 0, 2, 0);
    expect(member_fetch(&ann), "0:0-9x1");
    expect(member_ack(&ann, 1, 9, ACCEPT), "");
    rig_delete_state(rig, 0);
    rig_initialize(rig, 0, 2, 0);
    expect(member_fetch(&bob), "0:0-9x1");
}

TEST(the_three_resets_place_the_start_once)
{
    static const char *const resets[][3] = {{"latest", "", "20"},
                                            {"earliest", "0:2-19x1", "2"},
                                            {"by_duration:PT1H", "0:10-19x1", "10"},
                                            {"by_duration:PT1S", "", "20"}};
    struct share_rig *rig = *state;
    append(rig, 0, 1, 10);
    rig_delete_records(rig, 2);
    simulated_executor_skew(rig->f->executor, 7200000);
    struct buffer *batch = batch_make(10, SIMULATED_WALL_CLOCK_MS + 7000000);
    struct send send = send_of(batch);
    assert_int_equal(fixture_send(rig->f, &send).base_offset, 10);
    buffer_unref(batch);
    for (int32_t i = 0; i < 4; i++) {
        struct member ann = member_of(rig, "ann", 1);
        rig_set(rig, "share.auto.offset.reset", resets[i][0]);
        rig_initialize(rig, 0, 2 + i, -1);
        expect(member_fetch(&ann), resets[i][1]);
        expect_state(rig, resets[i][2]);
    }
}

/* ---- the log ---- */

TEST(the_window_follows_the_start_of_the_log)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1), bob = member_of(rig, "bob", 2);
    rig_set(rig, "share.partition.max.record.locks", "100");
    append(rig, 0, 3, 100);
    expect(member_fetch(&ann), "0:0-99x1");
    rig_delete_records(rig, 150);
    expect(member_fetch(&bob), "0:150-299x1");
    expect(member_ack(&ann, 0, 99, RELEASE), "");
    expect_state(rig, "150");
}

TEST(aborted_records_are_archived_for_a_reader_of_committed_ones)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1), bob = member_of(rig, "bob", 2);
    rig_set(rig, "share.isolation.level", "read_committed");
    copiers_begin(rig->f);
    struct copier first = copier_new(rig->f, "first"), second = copier_new(rig->f, "second");
    for (int i = 0; i < 3; i++) /* Two records each: 0-5. */
        assert_int_equal(copier_produce(rig->f, &first, 12), ERROR_NONE);
    assert_int_equal(copier_produce(rig->f, &second, 12), ERROR_NONE); /* 6-7 */
    assert_int_equal(copier_produce(rig->f, &first, 12), ERROR_NONE);  /* 8-9 */
    expect(member_fetch(&ann), "");
    assert_int_equal(copier_end(rig->f, &first, 5, false), ERROR_NONE); /* 10 */
    ann.asked.max_records = 1;
    park(&ann);
    expect_state(rig, "6");
    assert_int_equal(copier_end(rig->f, &second, 5, true), ERROR_NONE); /* 11 */
    expect(member_answer(&ann), "0:6-7x1");
    expect(member_fetch(&bob), "0:11-11x1");
    assert_int_equal(bob.records, 1);
    expect_state(rig, "6 8-10x0=4");
}

TEST(a_topic_in_the_trash_keeps_its_state)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1);
    struct catalog_command command = {.kind = CATALOG_TOPIC_TRASH,
                                      .topic_id = rig->topic_id,
                                      .topic_name = slice_of("orders"),
                                      .deleted_by = slice_of("ann"),
                                      .wall_clock_ms = SIMULATED_WALL_CLOCK_MS};
    append(rig, 0, 1, 10);
    expect(member_fetch(&ann), "0:0-9x1");
    expect(member_ack(&ann, 0, 4, ACCEPT), "");
    park(&ann);
    int64_t began_ms = now_ms(rig);
    assert_int_equal(fixture_propose(rig->f, &command).error, ERROR_NONE);
    expect(member_answer(&ann), "0:UNKNOWN_TOPIC_ID");
    assert_true(now_ms(rig) - began_ms < 100);
    expect(member_ack(&ann, 5, 9, ACCEPT), "0:ack=UNKNOWN_TOPIC_ID");
    command.kind = CATALOG_TOPIC_RESTORE;
    assert_int_equal(fixture_propose(rig->f, &command).error, ERROR_NONE);
    expect(member_fetch(&ann), "0:5-9x1");
    park(&ann);
    command.kind = CATALOG_TOPIC_DELETE;
    assert_int_equal(fixture_propose(rig->f, &command).error, ERROR_NONE);
    expect(member_answer(&ann), "0:UNKNOWN_TOPIC_ID");
}

TEST(a_former_leader_names_the_new_one)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1);
    rig->topic_id = fixture_replicated_topic(rig->f, "wide")->id;
    rig_initialize(rig, 0, 1, 0);
    park(&ann);
    fixture_fence(rig->f, 1, true);
    expect(member_answer(&ann), "0:NOT_LEADER_OR_FOLLOWER");
    assert_int_equal(ann.leader_id, 2);
    expect(member_ack(&ann, 0, 0, ACCEPT), "0:ack=NOT_LEADER_OR_FOLLOWER");
    assert_int_equal(ann.leader_id, 2);
    assert_int_equal(ann.endpoint_id, 2);
}

/* ---- rights and quotas ---- */

static void allow_reading(struct share_rig *rig, int8_t resource, const char *name)
{
    struct exchange exchange;
    struct create_acls_request *body = exchange_begin(rig->f, &exchange, API_CREATE_ACLS, 3);
    body->creations =
        &(struct create_acls_request_acl_creation){.resource_type = resource,
                                                   .resource_name = slice_of(name),
                                                   .resource_pattern_type = ACL_LITERAL,
                                                   .principal = slice_of("User:ann"),
                                                   .host = slice_of("*"),
                                                   .operation = ACL_READ,
                                                   .permission_type = ACL_ALLOW};
    body->creations_count = 1;
    const struct create_acls_response *answer = exchange_run(rig->f, &exchange);
    assert_kafka_error(answer->results[0].error_code, ERROR_NONE);
    exchange_done(&exchange);
}

TEST(a_member_needs_read_on_the_group_and_the_topic)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1);
    append(rig, 0, 1, 10);
    fixture_set(rig->f, "authorizer.class.name",
                "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    expect(member_fetch(&ann), "GROUP_AUTHORIZATION_FAILED");
    expect(member_ack(&ann, 0, 0, ACCEPT), "GROUP_AUTHORIZATION_FAILED");
    allow_reading(rig, ACL_GROUP, "g");
    ann.epoch = 0;
    expect(member_fetch(&ann), "0:TOPIC_AUTHORIZATION_FAILED");
    expect(member_ack(&ann, 0, 0, ACCEPT), "0:ack=TOPIC_AUTHORIZATION_FAILED");
    allow_reading(rig, ACL_TOPIC, "orders");
    expect(member_fetch(&ann), "0:0-9x1");
    expect(member_ack(&ann, 0, 9, ACCEPT), "");
}

TEST(records_count_against_the_consumers_quota)
{
    struct share_rig *rig = *state;
    struct member ann = member_of(rig, "ann", 1);
    struct exchange exchange;
    struct alter_client_quotas_request_entity_data user = {slice_of("user"), slice_of("ann")};
    struct alter_client_quotas_request_op_data rate = {slice_of("consumer_byte_rate"), 100, false};
    struct alter_client_quotas_request *body =
        exchange_begin(rig->f, &exchange, API_ALTER_CLIENT_QUOTAS, 1);
    body->entries = &(struct alter_client_quotas_request_entry_data){&user, 1, &rate, 1};
    body->entries_count = 1;
    (void)exchange_run(rig->f, &exchange);
    exchange_done(&exchange);
    append(rig, 0, 2, 100);
    expect(member_fetch(&ann), "0:0-99x1"); /* One batch is all that ten seconds allow. */
    assert_true(ann.exchange.request.throttle_ms > 1000);
}
