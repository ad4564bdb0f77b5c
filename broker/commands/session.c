/* SPDX-License-Identifier: Apache-2.0 */
/* Repeats a request, and tells a cluster that is down from one that lacks the request. */
#include "commands/session.h"

#include "base/clock.h"

#include <poll.h>

enum {
    PAUSE_FIRST_MS = 10,
    PAUSE_MAX_MS = 500,
    CLOSED_TIMES_MAX = 5, /* A broker closes the connection after a request that it lacks. */
};

void session_open(struct session *session, struct tool *tool, const char *feature,
                  int64_t timeout_ms)
{
    *session = (struct session){
        .tool = tool, .feature = feature, .advice = "", .pause_ms = PAUSE_FIRST_MS};
    admin_open(&session->admin, tool);
    if (timeout_ms > 0)
        session->admin.timeout_ms = timeout_ms;
}

void session_pause(struct session *session)
{
    (void)poll(NULL, 0, session->pause_ms);
    session->pause_ms += session->pause_ms < PAUSE_MAX_MS ? session->pause_ms / 4 : 0;
}

void session_learn_nodes(struct session *session)
{
    struct admin *admin = &session->admin;
    const struct metadata_request no_topics = {.topics = WIRE_EMPTY};
    const char *problem;
    const struct metadata_response *metadata =
        admin_try(admin, NULL, API_METADATA, &no_topics, &problem);
    if (metadata == NULL || metadata->brokers_count < 2)
        return;
    char **all = tool_allocate(session->tool, (size_t)admin->broker_count + metadata->brokers_count,
                               sizeof *all);
    memcpy(all, admin->brokers, admin->broker_count * sizeof *all);
    for (uint32_t i = 0; i < metadata->brokers_count; i++)
        all[admin->broker_count++] =
            tool_format(session->tool, "%.*s:%d", SLICE_PRINT(metadata->brokers[i].host),
                        metadata->brokers[i].port);
    admin->brokers = all;
}

const void *session_ask(struct session *session, session_attempt *attempt, const void *request)
{
    struct admin *admin = &session->admin;
    const struct metadata_request no_topics = {.topics = WIRE_EMPTY};
    int64_t began_ms = clock_now_ms();
    uint32_t closed_times = 0;
    for (bool has_warned = false;; admin_pause()) {
        const char *problem = NULL, *unused;
        const void *response = attempt(session, request, &problem);
        if (response != NULL)
            return response;
        bool is_lost = admin->last->versions == NULL;
        if (admin->broker_count > 1)
            admin->bootstrap = NULL; /* Another node may have the majority. */
        int64_t waited_ms = clock_now_ms() - began_ms;
        progress_clear(&session->progress);
        if (waited_ms >= admin->timeout_ms)
            tool_fail(session->tool, "gave up waiting for the cluster: %s%s", problem,
                      session->advice);
        bool serves = is_lost && admin_try(admin, NULL, API_METADATA, &no_topics, &unused) != NULL;
        closed_times = serves ? closed_times + 1 : 0;
        if (closed_times == CLOSED_TIMES_MAX)
            tool_fail(session->tool, "%s is not topicfs, or a release without %s",
                      admin->last->address, session->feature);
        if (!has_warned && waited_ms >= SESSION_PATIENT_MS)
            tool_warn(session->tool, "waiting for the cluster: %s", problem);
        has_warned = has_warned || waited_ms >= SESSION_PATIENT_MS;
    }
}
