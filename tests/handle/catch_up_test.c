/* SPDX-License-Identifier: Apache-2.0 */
/* A node that does not know a topic asks the controller once before it says so. */
#include "handle/topics/catch_up.h"

#include "handle/produce_fixture.h"
#include "tests/test.h"
#include "wire/api_fetch.h"
#include "wire/api_list_offsets.h"
#include "wire/api_metadata.h"
#include "wire/api_node_heartbeat.h"
#include "wire/call.h"

/* Node 2 is the controller; its answers are the test's. */
struct controller {
    struct caller caller;
    struct broker_fixture *f;
    struct call *call; /* The last. */
    uint32_t asked;
};

static void call_started(struct caller *caller, struct call *call)
{
    struct controller *controller = container_of(caller, struct controller, caller);
    assert_int_equal(call->node_id, 2);
    controller->call = call;
    controller->asked++;
}

static void call_cancelled(struct caller *caller, struct call *call)
{
    struct controller *controller = container_of(caller, struct controller, caller);
    controller->call = NULL;
    call_complete(controller->f->broker.executor, call, ERROR_INTERRUPTED);
}

static int32_t node_2(const struct broker *broker)
{
    (void)broker;
    return 2;
}

static int32_t nobody(const struct broker *broker)
{
    (void)broker;
    return -1;
}

static void begin(struct broker_fixture *f, struct controller *controller)
{
    static const struct caller_ops ops = {.start = call_started, .cancel = call_cancelled};
    *controller = (struct controller){.caller.ops = &ops, .f = f};
    fixture_add_node(f, 2);
    f->broker.caller = &controller->caller;
    f->broker.controller_id = node_2;
    f->broker.catch_up = catch_up_new(&f->broker);
}

static void end(struct broker_fixture *f)
{
    catch_up_stop(f->broker.catch_up);
    catch_up_stop(f->broker.catch_up);
    simulated_executor_run_until_idle(f->executor);
    assert_true(catch_up_idle(f->broker.catch_up));
    catch_up_free(f->broker.catch_up);
    f->broker.catch_up = NULL;
    f->broker.caller = NULL;
}

/* The controller has applied that much more than this node. */
static void answer(struct controller *controller, int64_t ahead)
{
    struct call *call = controller->call;
    struct broker *broker = &controller->f->broker;
    controller->call = NULL;
    struct node_heartbeat_response *response = arena_allocate(&call->arena, sizeof *response);
    node_heartbeat_response_init(response);
    response->error_code = error_to_kafka(ERROR_STALE_BROKER_EPOCH);
    response->applied_index = catalog_applied_index(broker->catalog) + ahead;
    call->response = response;
    call_complete(broker->executor, call, ERROR_NONE);
}

static void ask_for(struct broker_fixture *f, struct exchange *exchange,
                    struct metadata_request_topic *topic, const char *name)
{
    struct metadata_request *body = exchange_begin(f, exchange, API_METADATA, 12);
    *topic = (struct metadata_request_topic){.name = slice_of(name)};
    body->topics = topic;
    body->topics_count = 1;
    body->allow_auto_topic_creation = false;
    exchange_start(f, exchange);
}

static void assert_told(struct exchange *exchange, enum error expected)
{
    assert_int_equal(exchange->done, 1);
    const struct metadata_response *answer = exchange_answer(exchange);
    assert_kafka_error(answer->topics[0].error_code, expected);
    exchange_done(exchange);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

/* The client has heard of the topic before this node has. */
TEST(a_new_topic_is_waited_for)
{
    struct broker_fixture *f = *state;
    struct controller controller;
    struct exchange exchange;
    struct metadata_request_topic topic;
    begin(f, &controller);
    ask_for(f, &exchange, &topic, "new");
    simulated_executor_run_for(f->executor, 5);
    assert_int_equal(controller.asked, 1);
    answer(&controller, 1);
    simulated_executor_run_for(f->executor, 100);
    assert_int_equal(exchange.done, 0);
    (void)fixture_topic(f, "new", 1);
    simulated_executor_run_for(f->executor, 5);
    assert_told(&exchange, ERROR_NONE);
    end(f);
}

/* Between two controllers nobody can be asked: the next one is, as soon as it is known. */
TEST(the_next_controller_is_asked)
{
    struct broker_fixture *f = *state;
    struct controller controller;
    struct exchange exchange;
    struct metadata_request_topic topic;
    begin(f, &controller);
    ask_for(f, &exchange, &topic, "new");
    f->broker.controller_id = nobody;
    simulated_executor_run_for(f->executor, 100);
    assert_int_equal(controller.asked, 0);
    assert_int_equal(exchange.done, 0);
    f->broker.controller_id = node_2;
    simulated_executor_run_for(f->executor, CATCH_UP_APART_MS + 1);
    assert_int_equal(controller.asked, 1);
    answer(&controller, 0);
    simulated_executor_run_for(f->executor, 1);
    assert_told(&exchange, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    end(f);
}

/* However many ask for what never existed, the controller is asked now and then. */
TEST(questions_are_shared_and_rare)
{
    enum { CLIENTS = 20, ROUNDS = 10 };
    struct broker_fixture *f = *state;
    struct controller controller;
    struct exchange exchanges[CLIENTS];
    struct metadata_request_topic topics[CLIENTS];
    begin(f, &controller);
    int64_t began_ms = executor_monotonic_ms(f->broker.executor);
    for (int round = 0; round < ROUNDS; round++) {
        for (int i = 0; i < CLIENTS; i++)
            ask_for(f, &exchanges[i], &topics[i], "never");
        while (controller.call == NULL)
            simulated_executor_run_for(f->executor, 1);
        answer(&controller, 0);
        simulated_executor_run_for(f->executor, 1);
        for (int i = 0; i < CLIENTS; i++)
            assert_told(&exchanges[i], ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    }
    int64_t took_ms = executor_monotonic_ms(f->broker.executor) - began_ms;
    assert_int_equal(controller.asked, ROUNDS);
    assert_true(took_ms >= (ROUNDS - 1) * CATCH_UP_APART_MS);
    end(f);
}

/* A controller that does not answer, a client that goes, a node that stops: nobody waits longer. */
TEST(the_wait_has_an_end)
{
    struct broker_fixture *f = *state;
    struct controller controller;
    struct exchange exchanges[3];
    struct metadata_request_topic topics[3];
    begin(f, &controller);
    ask_for(f, &exchanges[0], &topics[0], "a");
    ask_for(f, &exchanges[1], &topics[1], "b");
    simulated_executor_run_for(f->executor, CATCH_UP_MS_MAX / 2);
    request_cancel(&exchanges[1].request);
    simulated_executor_run_for(f->executor, 1);
    assert_told(&exchanges[1], ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(exchanges[0].done, 0);
    simulated_executor_run_for(f->executor, CATCH_UP_MS_MAX / 2 + 1);
    assert_told(&exchanges[0], ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    ask_for(f, &exchanges[2], &topics[2], "c");
    end(f);
    assert_told(&exchanges[2], ERROR_UNKNOWN_TOPIC_OR_PARTITION);
}

/* What is known, or can be no topic's name, is not waited for. */
TEST(only_the_unknown_waits)
{
    struct broker_fixture *f = *state;
    struct controller controller;
    struct exchange exchange;
    struct metadata_request_topic topic;
    begin(f, &controller);
    (void)fixture_topic(f, "known", 2);
    ask_for(f, &exchange, &topic, "known");
    simulated_executor_run_for(f->executor, 1);
    assert_told(&exchange, ERROR_NONE);
    ask_for(f, &exchange, &topic, "not a name");
    simulated_executor_run_for(f->executor, 1);
    assert_told(&exchange, ERROR_INVALID_TOPIC);
    assert_int_equal(controller.asked, 0);
    end(f);
}

struct append {
    struct exchange exchange;
    struct produce_request_topic_produce_data topic;
    struct produce_request_partition_produce_data partition;
};

static void append_start(struct broker_fixture *f, struct append *append, const char *topic,
                         uint64_t connection_id)
{
    struct buffer *batch = batch_make(1, executor_wall_clock_ms(f->broker.executor));
    struct produce_request *body = exchange_begin(f, &append->exchange, API_PRODUCE, 9);
    append->partition = (struct produce_request_partition_produce_data){
        .records.data = slice_from(batch->data, batch->size)};
    append->topic = (struct produce_request_topic_produce_data){
        .name = slice_of(topic), .partition_data = &append->partition, .partition_data_count = 1};
    *body = (struct produce_request){
        .acks = -1, .timeout_ms = 1000, .topic_data = &append->topic, .topic_data_count = 1};
    append->exchange.request.requester.connection_id = connection_id;
    exchange_start_prepared(f, &append->exchange);
    buffer_unref(batch);
}

static void assert_stored_at(struct append *append, int64_t offset)
{
    assert_int_equal(append->exchange.done, 1);
    const struct produce_response *answer = exchange_answer(&append->exchange);
    assert_int_equal(answer->responses[0].partition_responses[0].base_offset, offset);
    exchange_done(&append->exchange);
}

/* The topic becomes known between two Produce requests of a connection. Another connection does not
 * wait for them. */
TEST(a_produce_does_not_overtake_one_that_waits)
{
    struct broker_fixture *f = *state;
    struct controller controller;
    struct append first, second, stranger;
    begin(f, &controller);
    append_start(f, &first, "new", 1);
    simulated_executor_run_for(f->executor, 5);
    (void)fixture_topic(f, "new", 1);
    append_start(f, &second, "new", 1);
    append_start(f, &stranger, "new", 2);
    simulated_executor_run_for(f->executor, 100);
    assert_stored_at(&stranger, 0);
    answer(&controller, 0);
    simulated_executor_run_for(f->executor, 100);
    assert_stored_at(&first, 1);
    assert_stored_at(&second, 2);
    assert_int_equal(controller.asked, 1);
    end(f);
}
