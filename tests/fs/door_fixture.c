/* SPDX-License-Identifier: Apache-2.0 */
/* Stands in for the monitor, and opens the door. */
#include "fs/door_fixture.h"

#include "base/assertion.h"
#include "registry/registry.h"

enum { ABORTS_MS = 200000 };

struct executor *monitor_executor(struct monitor *monitor)
{
    return monitor->broker->broker.executor;
}

bool monitor_is_inside(struct monitor *monitor)
{
    (void)monitor;
    return true;
}

void monitor_enter(struct monitor *monitor)
{
    (void)monitor;
}

void monitor_leave(struct monitor *monitor)
{
    if (!monitor->runs_tasks)
        return;
    monitor->runs_tasks = false;
    simulated_executor_run_until_idle(monitor->broker->executor);
    monitor->runs_tasks = true;
}

void monitor_defer(struct monitor *monitor, struct task *task)
{
    executor_post(monitor_executor(monitor), task);
}

int64_t monitor_longest_stay_ns(struct monitor *monitor)
{
    (void)monitor;
    return 0;
}

void door_fixture_open(struct door_fixture *fixture)
{
    const struct mount_options options = mount_options_default(false);
    void *state = NULL;
    (void)broker_fixture_setup(&state);
    *fixture = (struct door_fixture){.broker = state, .monitor.broker = state};
    struct broker *broker = &fixture->broker->broker;
    (void)fixture_topic(fixture->broker, "orders", 2);
    broker->registry = registry_new(broker);
    fixture->door = files_door_open(&fixture->monitor, broker, &options);
}

static bool is_idle(void *door)
{
    return files_door_is_idle(door);
}

void door_fixture_close(struct door_fixture *fixture)
{
    void *state = fixture->broker;
    fixture->monitor.runs_tasks = true;
    files_door_close(fixture->door);
    fixture->monitor.runs_tasks = false;
    bool has_ended =
        simulated_executor_run_until(fixture->broker->executor, is_idle, fixture->door, ABORTS_MS);
    ASSERT(has_ended);
    files_door_free(fixture->door);
    registry_free(fixture->broker->broker.registry);
    fixture->broker->broker.registry = NULL;
    (void)broker_fixture_teardown(&state);
}

static void request_ended(struct request *request)
{
    request->done = NULL;
}

struct files_request *door_request_init(struct door_fixture *fixture, struct request *request,
                                        uint64_t connection_id)
{
    request_init(request, &fixture->broker->broker, api_find(API_FILES), 0);
    request->requester.principal = slice_of("User:ann");
    request->requester.client_host = slice_of("/10.0.0.7");
    request->requester.listener_name = "USERS";
    request->requester.connection_id = connection_id;
    request->done = request_ended;
    request->body = arena_allocate(&request->arena, sizeof(struct files_request));
    ASSERT(request->body != NULL);
    files_request_init(request->body);
    return request->body;
}

static bool is_done(void *request)
{
    return ((struct request *)request)->done == NULL;
}

void door_request_wait(struct door_fixture *fixture, struct request *request)
{
    bool is_answered = simulated_executor_run_until(fixture->broker->executor, is_done, request,
                                                    FILES_PENDING_MS + 1000);
    ASSERT(is_answered);
}
