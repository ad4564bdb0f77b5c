/* SPDX-License-Identifier: Apache-2.0 */
/* A gather ends once: after its last request, when it is cancelled, and when it is empty. */
#include "client/gather.h"

#include "client/peer_fixture.h"
#include "tests/test.h"

struct counted {
    struct client_gather gather;
    int answered;
    int done;
};

static void count_answer(struct client_gather *gather, struct client_request *request)
{
    (void)request;
    container_of(gather, struct counted, gather)->answered++;
}

static void count_end(struct client_gather *gather)
{
    container_of(gather, struct counted, gather)->done++;
}

static void begin(struct counted *counted, struct broker_fixture *f, int32_t requests)
{
    *counted = (struct counted){.done = 0};
    client_gather_init(&counted->gather, &f->broker, SLICE_NULL);
    counted->gather.answered = count_answer;
    for (int32_t i = 0; i < requests; i++) {
        struct client_request *request = client_gather_add(&counted->gather, API_LIST_GROUPS, 5);
        request->target = client_to_node(2 + i);
        client_gather_send(request, 1000);
    }
    client_gather_wait(&counted->gather, count_end);
    assert_int_equal(counted->done, 0);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(it_ends_with_its_last_request)
{
    struct broker_fixture *f = *state;
    struct peers peers;
    struct counted counted;
    peers_begin(&peers, f);
    begin(&counted, f, 3);
    (void)peers_response(&peers);
    peers_end(&peers, ERROR_NONE);
    assert_int_equal(counted.answered, 1);
    assert_int_equal(counted.done, 0);
    client_gather_cancel(&counted.gather);
    simulated_executor_run_until_idle(f->executor);
    assert_int_equal(counted.answered, 1);
    assert_int_equal(counted.done, 1);
    client_gather_done(&counted.gather);
    f->broker.caller = NULL;
}

TEST(an_empty_one_ends_too)
{
    struct broker_fixture *f = *state;
    struct counted counted;
    begin(&counted, f, 0);
    simulated_executor_run_until_idle(f->executor);
    assert_int_equal(counted.done, 1);
    client_gather_done(&counted.gather);
}
