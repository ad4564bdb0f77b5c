/* SPDX-License-Identifier: Apache-2.0 */
/* Partitions that rest in a session: they cost a fetch nothing, and no change of theirs is missed.
 */
#include "handle/fetch_fixture.h"
#include "secure/acl.h"
#include "share/member_fixture.h"
#include "tests/test.h"

enum { FEW = MEMBER_PARTITIONS_MAX, MANY = 64, LONG_WAIT_MS = 100000 };

/* Each look at a partition asks for the lease, so this counts the looks. */
static int looks;
static bool is_leased;

static bool lease_held(struct partition_lease *lease)
{
    (void)lease;
    looks++;
    return is_leased;
}

static void count_looks(struct broker_fixture *f)
{
    static struct partition_lease lease = {lease_held};
    partition_table_lease_source(f->broker.partitions, &lease);
    is_leased = true;
    looks = 0;
}

static void guard(struct broker_fixture *f)
{
    fixture_set(f, "authorizer.class.name",
                "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    fixture_set(f, "super.users", "User:root");
    fixture_set(f, "allow.everyone.if.no.acl.found", "true");
}

static void delete_topic(struct broker_fixture *f, const char *name)
{
    struct catalog_command command = {
        .kind = CATALOG_TOPIC_DELETE,
        .topic_id = catalog_topic_find(f->broker.catalog, slice_of(name))->id};
    assert_int_equal(fixture_propose(f, &command).error, ERROR_NONE);
}

/* ---- Fetch ---- */

struct client {
    struct broker_fixture *f;
    const char *user, *rack;
    uint64_t connection_id;
    int32_t id, epoch;
    struct fetching next;                       /* Always begun. */
    struct fetch_response_partition_data first; /* In the last answer. */
};

static void client_begin(struct client *client)
{
    fetching_begin(client->f, &client->next, 12);
    client->next.body->session_id = client->id;
    client->next.body->session_epoch = client->epoch++;
}

static void client_send(struct client *client, int32_t wait_ms)
{
    client->next.body->max_wait_ms = wait_ms;
    client->next.body->rack_id = slice_of(client->rack);
    client->next.exchange.request.requester =
        (struct requester){.principal = slice_of(client->user),
                           .client_host = slice_of("/10.0.0.7"),
                           .listener_name = "OUTSIDE",
                           .connection_id = client->connection_id,
                           .peer_node_id = PEER_CLIENT};
    exchange_start(client->f, &client->next.exchange);
}

/* Returns the number of partitions in the answer, which must come soon. */
static uint32_t client_receive(struct client *client)
{
    simulated_executor_run_for(client->f->executor, 200);
    assert_int_equal(client->next.exchange.done, 1);
    client->next.answer = exchange_answer(&client->next.exchange);
    assert_kafka_error(client->next.answer->error_code, ERROR_NONE);
    uint32_t count = fetching_answer_count(&client->next);
    if (count > 0)
        client->first = client->next.answer->responses->partitions[0];
    client->id = client->next.answer->session_id;
    fetching_done(&client->next);
    client_begin(client);
    return count;
}

static uint32_t client_fetch(struct client *client)
{
    client_send(client, 10);
    return client_receive(client);
}

static void expect_errors(struct client *client, uint32_t count, enum error error)
{
    assert_int_equal(client_fetch(client), count);
    assert_kafka_error(client->first.error_code, error);
}

/* Its session has the first partitions of an empty topic, and they rest. */
static void client_open(struct client *client, struct broker_fixture *f, const char *topic,
                        int32_t count)
{
    *client = (struct client){.f = f, .user = "User:ann", .rack = "", .connection_id = 1};
    client_begin(client);
    for (int32_t i = 0; i < count; i++) {
        fetching_add(&client->next, topic, i, 0)->current_leader_epoch =
            fixture_partition(f, topic, i).leader_epoch;
        expect_errors(client, 1, ERROR_NONE);
    }
    assert_int_equal(client_fetch(client), 0);
}

static int looks_for_a_record(struct broker_fixture *f, const char *topic, int32_t partitions)
{
    struct client client;
    fixture_topic(f, topic, (uint32_t)partitions);
    client_open(&client, f, topic, partitions);
    count_looks(f);
    client_send(&client, LONG_WAIT_MS);
    fixture_append(f, topic, 1, 1, -1);
    assert_int_equal(client_receive(&client), 1);
    assert_true(client.first.records.data.size > 0);
    fetching_add(&client.next, topic, 1, 1);
    assert_int_equal(client_fetch(&client), 0);
    fetching_done(&client.next);
    return looks;
}

FIXTURE(share_rig_setup, share_rig_teardown);

TEST_WITH(the_size_of_a_session_costs_nothing, broker_fixture_setup, broker_fixture_teardown)
{
    int few = looks_for_a_record(*state, "few", FEW);
    assert_in_range(looks_for_a_record(*state, "many", MANY), 1, few + FEW);
}

TEST(another_user_and_new_rules_are_checked)
{
    struct broker_fixture *f = ((struct share_rig *)*state)->f;
    struct client client;
    guard(f);
    client_open(&client, f, "orders", FEW);
    fixture_allow_ann(f, ACL_TOPIC, "orders", ACL_WRITE); /* Now the topic has rules. */
    expect_errors(&client, FEW, ERROR_TOPIC_AUTHORIZATION_FAILED);
    fixture_allow_ann(f, ACL_TOPIC, "orders", ACL_READ);
    expect_errors(&client, FEW, ERROR_NONE);
    client.user = "User:bob";
    client.connection_id++;
    expect_errors(&client, FEW, ERROR_TOPIC_AUTHORIZATION_FAILED);
    fetching_done(&client.next);
}

TEST(a_lease_that_ran_out_and_a_deleted_topic_are_told)
{
    struct broker_fixture *f = ((struct share_rig *)*state)->f;
    struct client client;
    client_open(&client, f, "orders", FEW);
    count_looks(f);
    is_leased = false;
    expect_errors(&client, FEW, ERROR_NOT_LEADER_OR_FOLLOWER);
    is_leased = true;
    expect_errors(&client, FEW, ERROR_NONE);
    client_send(&client, LONG_WAIT_MS);
    delete_topic(f, "orders");
    assert_int_equal(client_receive(&client), FEW);
    assert_kafka_error(client.first.error_code, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    fetching_done(&client.next);
}

TEST_WITH(a_new_epoch_is_told_and_a_lost_rack_is_no_error, broker_fixture_setup,
          broker_fixture_teardown)
{
    struct broker_fixture *f = *state;
    struct client client;
    fixture_replicated_topic(f, "orders");
    client_open(&client, f, "orders", 1);
    client.rack = "a";
    fetching_add(&client.next, "orders", 1, 0);
    expect_errors(&client, 1, ERROR_NONE);
    client.rack = ""; /* A follower serves it without a rack too. */
    expect_errors(&client, 0, ERROR_NONE);
    fetching_forget(&client.next, "orders", 1);
    client_send(&client, LONG_WAIT_MS);
    fixture_fence(f, 1, true);
    assert_int_equal(client_receive(&client), 1);
    assert_kafka_error(client.first.error_code, ERROR_FENCED_LEADER_EPOCH);
    fetching_done(&client.next);
}

TEST(a_log_start_that_retention_moved_is_told)
{
    struct share_rig *rig = *state;
    struct client client;
    rig_configure(rig, CATALOG_RESOURCE_TOPIC, "orders", "retention.ms", "100000");
    client_open(&client, rig->f, "orders", FEW);
    fixture_append(rig->f, "orders", 2, 5, -1);
    fetching_add(&client.next, "orders", 2, 5);
    rig_run_for(rig, 90000);
    expect_errors(&client, 1, ERROR_NONE);
    rig_run_for(rig, 700000);
    expect_errors(&client, 1, ERROR_NONE);
    assert_int_equal(client.first.log_start_offset, 5);
    fetching_done(&client.next);
}

/* A quota lowers the same limit. Partition 0 always has more, and the others are woken only once.
 */
TEST(partitions_that_did_not_fit_come_next)
{
    struct broker_fixture *f = ((struct share_rig *)*state)->f;
    struct client client;
    client_open(&client, f, "orders", FEW);
    for (int32_t i = 0; i < FEW; i++)
        fixture_append(f, "orders", i, 1, -1);
    for (int32_t i = 0; i <= FEW; i++) {
        fixture_append(f, "orders", 0, 1, -1);
        client.next.body->max_bytes = 1;
        assert_true(client_fetch(&client) > 0);
        assert_int_equal(client.first.partition_index, i % FEW);
        assert_true(client.first.records.data.size > 0);
        fetching_add(&client.next, "orders", i % FEW, 1);
    }
    fetching_done(&client.next);
}

TEST(the_next_request_ends_one_that_waits)
{
    struct broker_fixture *f = ((struct share_rig *)*state)->f;
    struct client client;
    client_open(&client, f, "orders", FEW);
    struct client later = client;
    client_send(&client, LONG_WAIT_MS);
    client_begin(&later);
    fetching_forget(&later.next, "orders", 0);
    client_send(&later, LONG_WAIT_MS);
    assert_int_equal(client_receive(&client), 0);
    fixture_append(f, "orders", 0, 1, -1);
    fixture_append(f, "orders", 3, 1, -1);
    assert_int_equal(client_receive(&later), 1);
    assert_int_equal(later.first.partition_index, 3);
    fetching_done(&client.next);
    fetching_done(&later.next);
}

/* ---- ShareFetch ---- */

/* From its second request on it names no partition, as Java's consumer. */
static struct member resting_member(struct share_rig *rig, const char *id, uint32_t partitions)
{
    struct member member = member_of(rig, id, (uint64_t)id[0]);
    member.partition_count = partitions;
    assert_string_equal(member_fetch(&member), "");
    member.partition_count = 0;
    return member;
}

static void park(struct member *member)
{
    member->asked.max_wait_ms = LONG_WAIT_MS;
    member_start(member, API_SHARE_FETCH);
    rig_run_for(member->rig, 50);
    assert_int_equal(member->exchange.done, 0);
}

TEST(the_size_of_a_share_session_costs_nothing)
{
    struct share_rig *rig = *state;
    struct member ann = resting_member(rig, "ann", FEW);
    count_looks(rig->f);
    assert_string_equal(member_fetch(&ann), "");
    assert_int_equal(looks, 1);
    fixture_append(rig->f, "orders", 2, 1, -1);
    assert_string_equal(member_fetch(&ann), "2:0-0x1");
    park(&ann);
    fixture_append(rig->f, "orders", 3, 1, -1);
    assert_string_equal(member_answer(&ann), "3:0-0x1");
    assert_string_equal(member_fetch(&ann), "2:0-0x2"); /* Its lock has ended. */
}

/* The first member in the queue does not fetch. */
TEST(resting_members_take_turns)
{
    struct share_rig *rig = *state;
    (void)resting_member(rig, "cat", FEW);
    struct member pair[] = {resting_member(rig, "ann", FEW), resting_member(rig, "bob", FEW)};
    const char *expected[] = {"1:0-0x1", "1:1-1x1", "1:2-2x1", "1:3-3x1"};
    park(&pair[0]);
    for (int i = 0; i < 4; i++) {
        if (i < 3)
            park(&pair[(i + 1) % 2]);
        fixture_append(rig->f, "orders", 1, 1, -1);
        assert_string_equal(member_answer(&pair[i % 2]), expected[i]);
    }
}

TEST(a_share_session_learns_of_rules_leases_and_deletions)
{
    struct share_rig *rig = *state;
    guard(rig->f);
    struct member ann = resting_member(rig, "ann", 1);
    fixture_allow_ann(rig->f, ACL_TOPIC, "orders", ACL_WRITE);
    assert_string_equal(member_fetch(&ann), "0:TOPIC_AUTHORIZATION_FAILED");
    fixture_allow_ann(rig->f, ACL_TOPIC, "orders", ACL_READ);
    assert_string_equal(member_fetch(&ann), "");
    count_looks(rig->f);
    is_leased = false;
    assert_string_equal(member_fetch(&ann), "0:NOT_LEADER_OR_FOLLOWER");
    is_leased = true;
    assert_string_equal(member_fetch(&ann), "");
    park(&ann);
    delete_topic(rig->f, "orders");
    assert_string_equal(member_answer(&ann), "0:UNKNOWN_TOPIC_ID");
}
