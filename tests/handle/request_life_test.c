/* SPDX-License-Identifier: Apache-2.0 */
/* A request's life: completed once, from a clean stack, when its last part is there. */
#include "handle/broker_fixture.h"
#include "tests/test.h"

struct life {
    struct request request;
    int done;
    int dropped;
    int cancelled;
};

static void life_done(struct request *request)
{
    container_of(request, struct life, request)->done++;
}

static void life_dropped(struct request *request)
{
    container_of(request, struct life, request)->dropped++;
}

static void life_cancelled(struct request *request)
{
    container_of(request, struct life, request)->cancelled++;
    request_complete(request);
}

static void begin(struct broker_fixture *f, struct life *life)
{
    *life = (struct life){.done = 0};
    request_init(&life->request, &f->broker, api_find(API_METADATA), 9);
    life->request.done = life_done;
    life->request.drop_response = life_dropped;
    life->request.cancel = life_cancelled;
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

/* `done` is a task of its own; what nobody took is dropped, once. */
TEST(done_comes_later_and_once)
{
    struct broker_fixture *f = *state;
    struct life life;
    begin(f, &life);
    request_complete(&life.request);
    assert_int_equal(life.done, 0);
    simulated_executor_run_until_idle(f->executor);
    assert_int_equal(life.done, 1);
    request_done(&life.request);
    request_done(&life.request);
    assert_int_equal(life.dropped, 1);
}

/* The door took the answer: it is its own to let go of. */
TEST(an_answer_taken_is_not_dropped)
{
    struct broker_fixture *f = *state;
    struct life life;
    begin(f, &life);
    request_end(&life.request, true);
    simulated_executor_run_until_idle(f->executor);
    life.request.response_taken = true;
    request_done(&life.request);
    assert_int_equal(life.dropped, 0);
    assert_false(life.request.close_connection);
}

/* Parts that end on their own complete it together, in whatever order. */
TEST(the_last_hold_completes_it)
{
    struct broker_fixture *f = *state;
    struct life life;
    begin(f, &life);
    request_hold(&life.request);
    request_hold(&life.request);
    request_release(&life.request);
    assert_false(life.request.completed);
    request_hold(&life.request);
    request_release(&life.request);
    assert_false(life.request.completed);
    request_release(&life.request);
    assert_true(life.request.completed);
    simulated_executor_run_until_idle(f->executor);
    assert_int_equal(life.done, 1);
    request_done(&life.request);
}

/* No memory for an answer: the connection is closed. */
TEST(what_cannot_be_answered_closes_the_connection)
{
    struct broker_fixture *f = *state;
    struct life life;
    begin(f, &life);
    assert_non_null(request_response(&life.request));
    request_end(&life.request, false);
    simulated_executor_run_until_idle(f->executor);
    assert_int_equal(life.done, 1);
    assert_true(life.request.close_connection);
    assert_null(life.request.response);
    request_done(&life.request);
}

/* Cancelled while parked: once; afterwards it means nothing. */
TEST(a_parked_request_is_cancelled_once)
{
    struct broker_fixture *f = *state;
    struct life life;
    begin(f, &life);
    request_cancel(&life.request);
    request_cancel(&life.request);
    assert_int_equal(life.cancelled, 1);
    simulated_executor_run_until_idle(f->executor);
    assert_int_equal(life.done, 1);
    request_done(&life.request);
    begin(f, &life);
    request_complete(&life.request);
    request_cancel(&life.request);
    assert_int_equal(life.cancelled, 0);
    simulated_executor_run_until_idle(f->executor);
    request_done(&life.request);
}
