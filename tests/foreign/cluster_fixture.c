/* SPDX-License-Identifier: Apache-2.0 */
/* The link to the scripted brokers, and the cluster over it. */
#include "cluster_fixture.h"

#include "base/memory.h"
#include "wire/knock.h"

#include <cmocka.h>
#include <stdio.h>

enum { WORK_MS = 10000, BOOTSTRAP_PORT = 9001 };

static const struct foreign_address bootstrap = {"localhost", BOOTSTRAP_PORT};

/* ---- the link ---- */

struct travelling {
    struct list link;
    struct cluster_fixture *f;
    struct fake_broker *broker; /* NULL: nobody has that address. */
    struct call *call;
    struct timer arrival, deadline;
};

static void travel_end(struct travelling *travelling, enum error error)
{
    struct executor *executor = travelling->f->options.executor;
    executor_timer_stop(executor, &travelling->arrival);
    executor_timer_stop(executor, &travelling->deadline);
    list_remove(&travelling->link);
    travelling->call->implementation = NULL;
    if (error != ERROR_NONE)
        travelling->call->response = NULL;
    call_complete(executor, travelling->call, error);
    memory_free(travelling);
}

/* With `ret_frame` the bytes lie in a buffer, which readers of records hold beyond the call. */
static void *through_wire(struct call *call, const struct api_message *message, const void *sent,
                          struct buffer **ret_frame)
{
    struct writer writer;
    struct reader reader;
    struct slice bytes;
    void *received = arena_allocate(&call->arena, message->size);
    writer_init(&writer);
    message->encode(&writer, call->version, sent);
    assert_int_equal(writer_finish_slice(&writer, &call->arena, &bytes), ERROR_NONE);
    if (ret_frame != NULL) {
        struct buffer *frame = *ret_frame = buffer_new(bytes.size);
        assert_non_null(frame);
        if (bytes.size > 0)
            memcpy(frame->data, bytes.data, bytes.size);
        frame->size = bytes.size;
        bytes = slice_from(frame->data, frame->size);
    }
    reader_init(&reader, bytes);
    assert_int_equal(message->decode(&reader, call->version, &call->arena, received), ERROR_NONE);
    return received;
}

static enum error call_serve(struct cluster_fixture *f, struct fake_broker *broker,
                             struct call *call)
{
    int key = (int)call->api->key;
    f->request_count++;
    broker->requests++;
    if (key < FAKE_KEYS) {
        f->requests[key]++;
        f->versions[key] = call->version;
    }
    assert_false(key == API_API_VERSIONS && broker->release == KAFKA_0_9);
    if (key == API_API_VERSIONS && call->version > broker->version_max[key])
        return ERROR_MALFORMED; /* The refusal has the form of version 0. */
    assert_true(key < FAKE_KEYS ? call->version <= broker->version_max[key]
                                : broker->release == TOPICFS);
    if (broker->hangs)
        return ERROR_PENDING;
    const struct api api = fake_api_of(call);
    const void *request = through_wire(call, &api.request, call->body, NULL);
    void *response = arena_allocate(&call->arena, api.response.size);
    api.response.init(response);
    fake_broker_serve(f, broker, call, request, response);
    enum error error = f->serve == NULL ? ERROR_NONE : f->serve(f, broker, call, request, response);
    if (key == f->lost_answer_key) {
        f->lost_answer_key = -1;
        return ERROR_NETWORK;
    }
    if (error == ERROR_NONE)
        call->response = through_wire(call, &api.response, response, &call->frame);
    return error;
}

static void arrived(struct timer *timer)
{
    struct travelling *travelling = container_of(timer, struct travelling, arrival);
    struct cluster_fixture *f = travelling->f;
    struct call *call = travelling->call;
    enum error error =
        travelling->broker == NULL ? ERROR_LEADER_NOT_AVAILABLE : travelling->broker->refuses;
    if (error != ERROR_NONE) {
        foreign_link_report(f->cluster, call->node_id, call->host, call->port,
                            error == ERROR_LEADER_NOT_AVAILABLE ? "Connection refused"
                                                                : "wrong password");
    } else {
        long countdown = memory_fault_pause();
        error = call_serve(f, travelling->broker, call);
        memory_fault_resume(countdown);
    }
    if (error == ERROR_NONE && call->arrived != NULL)
        call->arrived(call);
    if (error != ERROR_PENDING)
        travel_end(travelling, error);
}

static void timed_out(struct timer *timer)
{
    travel_end(container_of(timer, struct travelling, deadline), ERROR_REQUEST_TIMED_OUT);
}

static void link_start(struct caller *caller, struct call *call)
{
    struct cluster_fixture *f = container_of(caller, struct cluster_fixture, link);
    struct foreign_address address = {.port = call->port};
    if (call_is_knock(call)) {
        call_complete(f->options.executor, call, ERROR_INTERRUPTED);
        return;
    }
    long countdown = memory_fault_pause();
    struct travelling *travelling = memory_allocate(sizeof *travelling);
    memory_fault_resume(countdown);
    *travelling = (struct travelling){
        .f = f, .call = call, .arrival.fire = arrived, .deadline.fire = timed_out};
    assert_true(call->node_id < 0 || foreign_address_find(f->cluster, call->node_id, &address));
    for (size_t i = 0; i < FAKE_BROKERS; i++)
        if (f->brokers[i].port == address.port || (i == 0 && call->node_id < 0))
            travelling->broker = &f->brokers[i];
    call->implementation = travelling;
    list_push(&f->calls, &travelling->link);
    executor_timer_start(f->options.executor, &travelling->arrival,
                         FAKE_LATENCY_MS +
                             (travelling->broker == NULL ? 0 : travelling->broker->delay_ms));
    executor_timer_start(f->options.executor, &travelling->deadline, call->timeout_ms);
}

static void link_cancel(struct caller *caller, struct call *call)
{
    (void)caller;
    if (call->implementation != NULL)
        travel_end(call->implementation, ERROR_INTERRUPTED);
}

void fake_broker_disconnect(struct cluster_fixture *f, struct fake_broker *broker)
{
    foreign_link_report(f->cluster, broker->id, "localhost", broker->port, "Connection reset");
    if (broker == f->brokers)
        foreign_link_report(f->cluster, -1, bootstrap.host, bootstrap.port, "Connection reset");
    list_each_safe(struct travelling, travelling, &f->calls, link)
        if (travelling->broker == broker)
            travel_end(travelling, ERROR_NETWORK);
}

/* ---- the cluster ---- */

static void started(void *context, enum error error, const char *reason)
{
    struct cluster_fixture *f = context;
    assert_false(f->has_started);
    f->has_started = true;
    f->start_error = error;
    (void)snprintf(f->start_reason, sizeof f->start_reason, "%s", reason == NULL ? "" : reason);
}

static void warned(void *context, struct slice topic, enum error error, const char *line)
{
    struct cluster_fixture *f = context;
    (void)topic;
    (void)error;
    (void)snprintf(f->warning, sizeof f->warning, "%s", line);
}

int cluster_fixture_setup(void **state)
{
    static const struct caller_ops link_ops = {link_start, link_cancel};
    struct cluster_fixture *f = *state = memory_allocate(sizeof *f);
    f->executor = simulated_executor_new(1, NULL);
    f->link.ops = &link_ops;
    f->options = (struct foreign_options){.executor = simulated_executor_seam(f->executor),
                                          .link = &f->link,
                                          .bootstrap = &bootstrap,
                                          .bootstrap_count = 1,
                                          .start_timeout_ms = WORK_MS,
                                          .started = started,
                                          .warn = warned,
                                          .context = f};
    list_init(&f->calls);
    f->controller_id = f->coordinator_id = 1;
    f->lost_answer_key = -1;
    for (int32_t i = 0; i < FAKE_BROKERS; i++) {
        f->brokers[i].id = i + 1;
        f->brokers[i].port = (uint16_t)(BOOTSTRAP_PORT + i);
        f->brokers[i].cluster_id = "first";
        fake_broker_install(&f->brokers[i], KAFKA_NEWEST);
    }
    return 0;
}

static bool is_set(void *flag)
{
    return *(bool *)flag;
}

enum error cluster_fixture_start(struct cluster_fixture *f)
{
    f->has_started = false;
    enum error error = foreign_open(&f->options, &f->cluster);
    if (error != ERROR_NONE)
        return error;
    f->broker = foreign_broker(f->cluster);
    assert_true(simulated_executor_run_until(f->executor, is_set, &f->has_started, 2 * WORK_MS));
    return f->start_error;
}

enum error cluster_fixture_open(struct cluster_fixture *f, enum fake_release release)
{
    for (size_t i = 0; i < FAKE_BROKERS; i++)
        fake_broker_install(&f->brokers[i], release);
    return cluster_fixture_start(f);
}

static bool is_idle(void *cluster)
{
    return foreign_is_idle(cluster);
}

void cluster_fixture_close(struct cluster_fixture *f)
{
    foreign_stop(f->cluster);
    assert_true(simulated_executor_run_until(f->executor, is_idle, f->cluster, 10));
    simulated_executor_run_until_idle(f->executor);
    foreign_free(f->cluster);
    f->cluster = NULL;
    assert_true(list_empty(&f->calls));
    assert_int_equal(simulated_executor_next_ns(f->executor), -1);
}

int cluster_fixture_teardown(void **state)
{
    struct cluster_fixture *f = *state;
    cluster_fixture_close(f);
    simulated_executor_free(f->executor);
    memory_free(f);
    return 0;
}

struct awaited {
    struct foreign_refresh refresh;
    bool is_done;
    enum error error;
};

static void refreshed(struct foreign_refresh *refresh, enum error error)
{
    struct awaited *awaited = container_of(refresh, struct awaited, refresh);
    awaited->is_done = true;
    awaited->error = error;
}

enum error cluster_fixture_refresh(struct cluster_fixture *f, enum foreign_subject subject,
                                   const char *name)
{
    struct broker *broker = f->broker;
    struct awaited awaited = {.refresh = {subject, slice_of(name), WORK_MS, refreshed, NULL}};
    enum error error = client_backend(broker)->refresh_start(broker, &awaited.refresh);
    if (error != ERROR_NONE)
        return error;
    assert_true(simulated_executor_run_until(f->executor, is_set, &awaited.is_done, 2 * WORK_MS));
    return awaited.error;
}

static void request_ended(struct client_request *request)
{
    (void)request;
}

static bool has_ended(void *request)
{
    return !((struct client_request *)request)->is_running;
}

enum error cluster_fixture_run(struct cluster_fixture *f, struct client_request *request)
{
    request->done = request_ended;
    client_request_start(request, WORK_MS);
    assert_true(simulated_executor_run_until(f->executor, has_ended, request, 2 * WORK_MS));
    return request->error;
}

const struct catalog_topic *cluster_fixture_topic(struct cluster_fixture *f, const char *name,
                                                  uint32_t partitions)
{
    (void)fake_topic_add(f, name, partitions);
    assert_int_equal(cluster_fixture_refresh(f, FOREIGN_TOPIC, name), ERROR_NONE);
    const struct catalog_topic *topic = catalog_topic_find(f->broker->catalog, slice_of(name));
    assert_non_null(topic);
    return topic;
}
