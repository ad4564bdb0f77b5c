/* SPDX-License-Identifier: Apache-2.0 */
/* A source's life. After a failed attempt it rests, and keeps the reason through the next attempt.
 *
 *   RESTING -> OPENING -> STARTING -> READY -> DRAINING -> CLOSING -> RESTING, or freed if closed
 */
#include "mirror/source.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "base/report.h"
#include "mirror/definition.h"
#include "mirror/dialer.h"

#include <stdio.h>

enum { REST_MS = 2000, UNUSED_MS = 15000, DRAIN_STEP_MS = 10 };

struct source {
    struct mirror_source shown;
    struct list link;
    struct mirrors *mirrors;
    char client[MIRROR_CLIENT_BYTES];
    enum { RESTING, OPENING, STARTING, READY, DRAINING, CLOSING } state;
    struct mirror_link connection;
    uint32_t holds;
    struct failure failure; /* Why the last attempt failed. */
    int64_t rests_until_ms;
    struct timer unused_timer, drain_timer;
};

static struct executor *executor_of(const struct source *source)
{
    return source->mirrors->broker->executor;
}

/* ---- the end of an attempt ---- */

static void rest(struct source *source)
{
    source->state = RESTING;
    source->rests_until_ms = executor_monotonic_ms(executor_of(source)) + REST_MS;
    if (!source->shown.is_closed)
        return;
    ASSERT(source->holds == 0);
    list_remove(&source->link);
    memory_free(source);
}

static void link_closed(struct mirror_link *link)
{
    rest(container_of(link, struct source, connection));
}

static void drain_step(struct timer *timer)
{
    struct source *source = container_of(timer, struct source, drain_timer);
    if (source->holds > 0)
        return; /* The last release starts the timer again. */
    if (!foreign_is_idle(source->connection.cluster)) {
        executor_timer_start(executor_of(source), timer, DRAIN_STEP_MS);
        return;
    }
    foreign_free(source->connection.cluster);
    source->connection.cluster = NULL;
    source->state = CLOSING;
    source->mirrors->dialer->close(source->mirrors->dialer, &source->connection);
}

static void drain(struct source *source)
{
    struct mirror_dialer *dialer = source->mirrors->dialer;
    source->state = DRAINING;
    foreign_stop(source->connection.cluster);
    if (dialer->stop != NULL)
        dialer->stop(dialer, &source->connection);
    executor_timer_start(executor_of(source), &source->drain_timer, 0);
}

/* May free the source. */
static void source_close(struct source *source)
{
    source->shown.is_closed = true;
    executor_timer_stop(executor_of(source), &source->unused_timer);
    if (source->state == RESTING)
        rest(source);
    else if (source->state == STARTING || source->state == READY)
        drain(source);
}

static void link_changed(struct mirror_link *link)
{
    source_close(container_of(link, struct source, connection));
}

static void unused(struct timer *timer)
{
    source_close(container_of(timer, struct source, unused_timer));
}

/* ---- an attempt ---- */

static void cluster_started(void *context, enum error error, const char *reason)
{
    struct source *source = context;
    source->failure = (struct failure){0};
    if (error != ERROR_NONE) {
        (void)failure_because(&source->failure, error, "%s",
                              reason != NULL ? reason : error_text(error));
        drain(source);
        return;
    }
    struct mirror_source *shown = &source->shown;
    const struct foreign_address *first = source->connection.bootstrap;
    shown->broker = foreign_broker(source->connection.cluster);
    shown->broker->registry = source->connection.registry;
    (void)snprintf(shown->cluster_id, sizeof shown->cluster_id, "%.*s", MIRROR_CLUSTER_ID_BYTES - 1,
                   shown->broker->cluster_name.text);
    (void)snprintf(shown->address, sizeof shown->address, "%s:%u", first->host, first->port);
    source->state = READY;
}

/* The status has words of its own for the cluster's other warnings. */
static void cluster_warned(void *context, struct slice topic, enum error error, const char *line)
{
    const struct source *source = context;
    char name[MIRROR_CLIENT_BYTES], subject[sizeof name + 8], said[REPORT_LINE_BYTES];
    (void)topic;
    if (error != ERROR_THROTTLING_QUOTA_EXCEEDED)
        return;
    (void)snprintf(subject, sizeof subject, "client=%s",
                   report_escape(source->client, strlen(source->client), name, sizeof name));
    report(REPORT_WARNING, "mirror_throttled", subject, "reason=\"%s\" lost=nothing",
           report_escape(line, strlen(line), said, sizeof said));
}

static void link_opened(struct mirror_link *link, const struct failure *failure)
{
    struct source *source = container_of(link, struct source, connection);
    if (failure != NULL) {
        source->failure = *failure;
        rest(source);
        return;
    }
    const struct foreign_options options = {.executor = executor_of(source),
                                            .link = link->caller,
                                            .bootstrap = link->bootstrap,
                                            .bootstrap_count = link->bootstrap_count,
                                            .keeps_cluster = true,
                                            .gives_up_early = true,
                                            .start_timeout_ms = MIRROR_LOGIN_TIMEOUT_MS,
                                            .started = cluster_started,
                                            .warn = cluster_warned,
                                            .context = source};
    source->state = STARTING;
    enum error error =
        source->shown.is_closed ? ERROR_CLOSING : foreign_open(&options, &link->cluster);
    if (error != ERROR_NONE)
        cluster_started(source, error, NULL);
}

static enum error attempt_begin(struct source *source)
{
    source->connection = (struct mirror_link){.client = source->client,
                                              .opened = link_opened,
                                              .changed = link_changed,
                                              .closed = link_closed};
    enum error error = source->mirrors->dialer->open(source->mirrors->dialer, &source->connection);
    if (error == ERROR_NONE)
        source->state = OPENING;
    return error;
}

/* ---- users ---- */

static struct source *source_find(struct mirrors *mirrors, const char *client)
{
    list_each(struct source, source, &mirrors->sources, link)
        if (!source->shown.is_closed && strcmp(source->client, client) == 0)
            return source;
    return NULL;
}

static struct source *source_add(struct mirrors *mirrors, const char *client)
{
    struct source *source = memory_new(sizeof *source);
    source->mirrors = mirrors;
    source->unused_timer.fire = unused;
    source->drain_timer.fire = drain_step;
    source->rests_until_ms = INT64_MIN;
    (void)snprintf(source->client, sizeof source->client, "%s", client);
    list_push(&mirrors->sources, &source->link);
    return source;
}

enum error mirror_source_take(struct mirrors *mirrors, const char *client, const char *cluster_id,
                              struct mirror_source **ret_source, struct failure *failure)
{
    if (mirrors->is_stopped)
        return failure_at(failure, ERROR_CLOSING, "connect");
    struct source *source = source_find(mirrors, client);
    if (source == NULL)
        source = source_add(mirrors, client);
    struct executor *executor = executor_of(source);
    if (source->state != READY)
        executor_timer_start(executor, &source->unused_timer, UNUSED_MS);
    if (source->state == RESTING && executor_monotonic_ms(executor) >= source->rests_until_ms &&
        attempt_begin(source) != ERROR_NONE)
        return failure_at(failure, ERROR_OUT_OF_MEMORY, "connect");
    if (source->failure.code != ERROR_NONE)
        return failure_because(failure, source->failure.code, "%s", source->failure.where);
    if (source->state != READY)
        return failure_because(failure, ERROR_PENDING, "the source has not answered yet");
    /* The wrong cluster counts as unused, so the address is soon tried anew. */
    if (cluster_id[0] != '\0' && strcmp(cluster_id, source->shown.cluster_id) != 0)
        return failure_because(failure, ERROR_INCONSISTENT_CLUSTER_ID,
                               "%s names the cluster %s, but the mirror's source is %s. If that "
                               "was restored, topicfs mirror start goes on with it",
                               client, source->shown.cluster_id, cluster_id);
    executor_timer_stop(executor, &source->unused_timer);
    source->holds++;
    *ret_source = &source->shown;
    return ERROR_NONE;
}

void mirror_source_release(struct mirror_source *shown)
{
    if (shown == NULL)
        return;
    struct source *source = container_of(shown, struct source, shown);
    ASSERT(source->holds > 0);
    if (--source->holds > 0)
        return;
    if (shown->is_closed)
        executor_timer_start(executor_of(source), &source->drain_timer, 0);
    else
        executor_timer_start(executor_of(source), &source->unused_timer, UNUSED_MS);
}

void mirror_source_retry(struct mirrors *mirrors, const char *client)
{
    struct source *source = source_find(mirrors, client);
    if (source != NULL && source->holds == 0)
        source_close(source);
}

void mirror_source_redial(struct mirrors *mirrors, const char *client)
{
    struct source *source = source_find(mirrors, client);
    if (source != NULL)
        source_close(source);
}

static void sources_stop(struct mirrors *mirrors)
{
    list_each_safe(struct source, other, &mirrors->sources, link)
        source_close(other);
}

static bool sources_idle(const struct mirrors *mirrors)
{
    return list_empty(&mirrors->sources);
}

static void sources_free(struct mirrors *mirrors)
{
    ASSERT(sources_idle(mirrors));
}

const struct mirror_part mirror_sources_part = {
    .stop = sources_stop, .idle = sources_idle, .free = sources_free};
