/* SPDX-License-Identifier: Apache-2.0 */
/* Which brokers the reason of a failure names. */
#include "cluster_fixture.h"
#include "tests/test.h"

static void broker_stop(struct cluster_fixture *f, struct fake_broker *broker)
{
    broker->refuses = ERROR_LEADER_NOT_AVAILABLE;
    fake_broker_disconnect(f, broker);
}

static enum error heartbeat_send(struct cluster_fixture *f, int32_t node_id)
{
    struct client_request request;
    client_request_init(&request, f->broker, SLICE_NULL, API_HEARTBEAT, 4);
    request.target = client_to_node(node_id);
    enum error error = cluster_fixture_run(f, &request);
    client_request_done(&request);
    return error;
}

/* A request without a route has this reason too, such as one to a partition without a leader. */
static bool any_node_blames(struct cluster_fixture *f, const char *words)
{
    struct text reason = {0};
    const struct client_target any = {.kind = CLIENT_TO_ANY_NODE};
    bool blames = client_trouble_add(f->broker, &any, &reason) && strstr(reason.bytes, words);
    text_done(&reason);
    return blames;
}

FIXTURE(cluster_fixture_setup, cluster_fixture_teardown);

TEST(a_broker_that_may_be_back_is_not_blamed)
{
    struct cluster_fixture *f = *state;
    assert_int_equal(cluster_fixture_start(f), ERROR_NONE);
    broker_stop(f, &f->brokers[1]);
    assert_int_equal(heartbeat_send(f, 2), ERROR_LEADER_NOT_AVAILABLE);
    assert_true(any_node_blames(f, "broker 2 at localhost:9002: Connection refused"));

    f->brokers[1].refuses = ERROR_NONE;
    simulated_executor_run_for(f->executor, 60000);
    assert_int_equal(heartbeat_send(f, 1), ERROR_NONE);
    assert_false(any_node_blames(f, "broker 2"));

    for (size_t i = 0; i < FAKE_BROKERS; i++)
        broker_stop(f, &f->brokers[i]);
    assert_int_equal(cluster_fixture_refresh(f, FOREIGN_TOPICS, NULL), ERROR_REQUEST_TIMED_OUT);
    assert_true(any_node_blames(f, "broker 2 at localhost:9002: Connection refused"));
}
