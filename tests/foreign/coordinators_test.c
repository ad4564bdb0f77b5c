/* SPDX-License-Identifier: Apache-2.0 */
/* A coordinator is found although one broker has an old view of the cluster. */
#include "cluster_fixture.h"

#include "tests/test.h"
#include "wire/api_find_coordinator.h"
#include "wire/api_heartbeat.h"

/* The broker in the fixture's context is cut off, and names a coordinator that is none. */
static enum error serve(struct cluster_fixture *f, struct fake_broker *broker, struct call *call,
                        const void *request, void *response)
{
    (void)request;
    if (call->api->key == API_HEARTBEAT && broker->id != f->coordinator_id)
        ((struct heartbeat_response *)response)->error_code = error_to_kafka(ERROR_NOT_COORDINATOR);
    if (call->api->key != API_FIND_COORDINATOR)
        return ERROR_NONE;
    if (f->context == NULL)
        f->context = broker;
    if (f->context == broker) {
        struct find_coordinator_response *found = response;
        found->node_id = f->brokers[0].id;
        found->port = f->brokers[0].port;
    }
    return ERROR_NONE;
}

static enum error heartbeat_error(struct client_request *request)
{
    return error_from_kafka(((const struct heartbeat_response *)request->response)->error_code);
}

FIXTURE(cluster_fixture_setup, cluster_fixture_teardown);

TEST(another_broker_is_asked_if_one_repeats_a_wrong_coordinator)
{
    struct cluster_fixture *f = *state;
    const struct client_target targets[] = {client_to_group(slice_of("billing")),
                                            client_to_transaction(slice_of("billing"))};
    f->coordinator_id = 2;
    f->serve = serve;
    assert_int_equal(cluster_fixture_start(f), ERROR_NONE);
    for (size_t i = 0; i < sizeof targets / sizeof *targets; i++) {
        struct client_request request;
        simulated_executor_run_for(f->executor, 10000);
        f->context = NULL; /* The broker that is asked first. */
        int64_t start_ms = executor_monotonic_ms(f->options.executor);
        client_request_init(&request, f->broker, SLICE_NULL, API_HEARTBEAT, 4);
        request.target = targets[i];
        request.error_of = heartbeat_error;
        assert_int_equal(cluster_fixture_run(f, &request), ERROR_NONE);
        assert_int_equal(request.route.node_id, 2);
        assert_in_range(executor_monotonic_ms(f->options.executor) - start_ms, 1, 2000);
        client_request_done(&request);
    }
}
