/* SPDX-License-Identifier: Apache-2.0 */
/* A probe is a TextStat with WriteAcks. Apache Kafka and release 0.8.0 answer it without looking at
 * that field, and so tell only that they lead. */
#include "client/outage_probe.h"

#include "base/memory.h"
#include "client/produce.h"
#include "handle/ask/backend.h"
#include "handle/broker.h"
#include "handle/records/admission.h"
#include "wire/api_text_stat.h"
#include "wire/knock.h"

/* An urgent probe waits so long for the catalog, which may not come at all. */
enum { URGENT_REFRESH_MS = 3, REFRESH_MS = 200 };

struct outage_probe {
    struct outage_question question; /* Without `done`: it is stopped. */
    struct client_request request;
    struct foreign_refresh refresh;
    struct timer timer; /* Runs until the request is sent. */
    char topic_name[TOPIC_NAME_BYTES_MAX + 1];
};

/* Other errors are about the question or about reading, and say nothing of a write. */
static enum error obstacle_of(enum error error)
{
    bool is_obstacle =
        error == ERROR_DISK_FULL || error == ERROR_DISK_QUOTA || error == ERROR_STORAGE ||
        error == ERROR_MIRRORED || error == ERROR_UNKNOWN_TOPIC_OR_PARTITION ||
        error == ERROR_TOPIC_AUTHORIZATION_FAILED || error == ERROR_SASL_AUTHENTICATION_FAILED ||
        (error_is_retriable(error) && error != ERROR_OFFSET_NOT_AVAILABLE &&
         error != ERROR_CORRUPT_MESSAGE);
    return is_obstacle ? error : ERROR_NONE;
}

enum error outage_probe_here(struct broker *broker, struct client_target leader, int8_t acks)
{
    struct client_route route;
    if (client_target_find(broker, &leader, &route) != ERROR_NONE ||
        route.node_id != broker->node_id)
        return ERROR_PENDING;
    struct partition *replica =
        partition_table_find_id(broker->partitions, &leader.topic_id, leader.partition);
    return replica == NULL ? ERROR_LEADER_NOT_AVAILABLE
                           : obstacle_of(broker_admission(broker, replica, acks));
}

static void probe_end(struct outage_probe *probe, enum error error)
{
    const struct outage_question question = probe->question;
    if (probe->refresh.state != NULL)
        client_backend(probe->request.broker)->refresh_stop(probe->request.broker, &probe->refresh);
    executor_timer_stop(probe->request.broker->executor, &probe->timer);
    client_request_done(&probe->request);
    memory_free(probe);
    if (question.done != NULL)
        question.done(question.context, error);
}

static enum error answer_error(struct client_request *request)
{
    const struct text_stat_response *response = request->response;
    if (response->error_code != 0)
        return error_from_kafka(response->error_code);
    if (response->topics_count != 1 || response->topics->partitions_count != 1)
        return ERROR_NETWORK;
    int16_t code = response->topics->partitions->error_code;
    return code == error_to_kafka(ERROR_MIRRORED) ? ERROR_MIRRORED : error_from_kafka(code);
}

static void answered(struct client_request *request)
{
    probe_end(container_of(request, struct outage_probe, request), obstacle_of(request->error));
}

static void ask(struct timer *timer)
{
    struct outage_probe *probe = container_of(timer, struct outage_probe, timer);
    const struct outage_question *question = &probe->question;
    struct client_request *request = &probe->request;
    enum error error = outage_probe_here(request->broker, question->leader, question->acks);
    if (error != ERROR_PENDING) {
        probe_end(probe, error);
        return;
    }
    client_stat_fill(request, question->leader.topic_id, question->leader.partition);
    ((struct text_stat_request *)request->body)->write_acks = question->acks;
    client_request_spare(request);
    request->error_of = answer_error;
    request->should_retry = client_never_retry;
    request->done = answered;
    if (question->is_urgent)
        knock(request->broker->executor, request->broker->caller);
    client_request_start(request, question->timeout_ms);
}

static void refreshed(struct foreign_refresh *refresh, enum error error)
{
    struct outage_probe *probe = container_of(refresh, struct outage_probe, refresh);
    (void)error; /* The request finds out by itself. */
    if (timer_running(&probe->timer))
        executor_timer_start(probe->request.broker->executor, &probe->timer, 0);
}

/* False: there is nothing to wait for. */
static bool refresh_start(struct outage_probe *probe, struct broker *broker)
{
    const struct catalog_topic *topic =
        catalog_topic_find_id(broker->catalog, &probe->question.leader.topic_id);
    if (topic == NULL || client_catalog_is_current(broker))
        return false;
    memcpy(probe->topic_name, topic->name, strnlen(topic->name, TOPIC_NAME_BYTES_MAX));
    probe->refresh = (struct foreign_refresh){.subject = FOREIGN_TOPIC,
                                              .name = slice_of(probe->topic_name),
                                              .timeout_ms = probe->question.timeout_ms,
                                              .done = refreshed};
    return client_backend(broker)->refresh_start(broker, &probe->refresh) == ERROR_NONE;
}

struct outage_probe *outage_probe_start(struct broker *broker,
                                        const struct outage_question *question)
{
    struct outage_probe *probe = memory_new(sizeof *probe);
    probe->question = *question;
    probe->timer.fire = ask;
    client_request_init(&probe->request, broker, SLICE_NULL, API_TEXT_STAT, 0);
    bool waits = question->is_in_outage && refresh_start(probe, broker);
    executor_timer_start(broker->executor, &probe->timer, waits ? REFRESH_MS : 0);
    if (waits && question->is_urgent)
        outage_probe_hurry(probe);
    return probe;
}

void outage_probe_hurry(struct outage_probe *probe)
{
    struct executor *executor = probe->request.broker->executor;
    probe->question.is_urgent = true;
    knock(executor, probe->request.broker->caller);
    if (timer_running(&probe->timer) &&
        probe->timer.due_ms > executor_monotonic_ms(executor) + URGENT_REFRESH_MS)
        executor_timer_start(executor, &probe->timer, URGENT_REFRESH_MS);
}

void outage_probe_stop(struct outage_probe *probe)
{
    if (probe == NULL)
        return;
    probe->question.done = NULL;
    if (!probe->request.is_running) {
        probe_end(probe, ERROR_INTERRUPTED);
        return;
    }
    if (probe->refresh.state != NULL)
        client_backend(probe->request.broker)->refresh_stop(probe->request.broker, &probe->refresh);
    client_request_cancel(&probe->request);
}
