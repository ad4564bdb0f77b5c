/* SPDX-License-Identifier: Apache-2.0 */
/* One batch reaches a local leader, and only a whole response counts. */
#include "client/produce.h"

#include "client/peer_fixture.h"
#include "handle/produce_fixture.h"
#include "tests/test.h"

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(a_local_leader_stores_the_batch)
{
    struct broker_fixture *f = *state;
    struct client_request request;
    struct buffer *batch = batch_make(3, 1000);
    struct client_produce produce = {.topic_id = fixture_topic(f, "orders", 2)->id,
                                     .partition = 1,
                                     .batch = slice_from(batch->data, batch->size)};
    int done = 0;
    fixture_append(f, "orders", 1, 2, -1);
    client_produce_init(&request, &f->broker, SLICE_NULL, &produce);
    request.done = count_done;
    request.context = &done;
    client_request_start(&request, 1000);
    simulated_executor_run_for(f->executor, 100);
    assert_int_equal(done, 1);
    assert_int_equal(request.error, ERROR_NONE);
    assert_int_equal(client_produce_answer(&request)->base_offset, 2);
    assert_int_equal(fixture_end_offset(f, "orders", 1), 5);
    client_request_done(&request);
    buffer_unref(batch);
}

TEST(a_response_of_the_wrong_shape_is_no_answer)
{
    struct broker_fixture *f = *state;
    struct client_request request;
    struct peers peers;
    struct client_produce produce = {.topic_id = fixture_replicated_topic(f, "orders")->id,
                                     .partition = 1};
    int done = 0;
    peers_begin(&peers, f);
    client_produce_init(&request, &f->broker, SLICE_NULL, &produce);
    request.done = count_done;
    request.context = &done;
    client_request_start(&request, 0);
    (void)peers_response(&peers);
    peers_end(&peers, ERROR_NONE);
    assert_int_equal(done, 1);
    assert_int_equal(request.error, ERROR_NETWORK);
    assert_true(request.maybe_applied);
    assert_null(client_produce_answer(&request));
    client_request_done(&request);
    f->broker.caller = NULL;
}
