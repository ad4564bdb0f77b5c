/* SPDX-License-Identifier: Apache-2.0 */
/* The requests of a discovery: one Metadata, the settings in batches, and the origins. */
#include "foreign/foreign.h"
#include "mirror/control/job.h"
#include "wire/api_mirror.h"

#include <stdarg.h>

void mirror_findings_done(struct mirror_findings *findings)
{
    arena_done(&findings->arena);
    *findings = (struct mirror_findings){0};
}

const char *mirror_findings_text(struct mirror_findings *findings, const char *format, ...)
{
    char line[MIRROR_LINE_BYTES];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    const char *copy = (const char *)arena_copy(&findings->arena, slice_of(line)).data;
    return copy != NULL ? copy : "the controller has no memory for the reason";
}

static int name_compare(const void *name, const void *found)
{
    return slice_compare(*(const struct slice *)name,
                         slice_of(((const struct found_topic *)found)->name));
}

static int found_compare(const void *a, const void *b)
{
    return strcmp(((const struct found_topic *)a)->name, ((const struct found_topic *)b)->name);
}

struct found_topic *mirror_found(const struct mirror_findings *findings, struct slice name)
{
    if (findings->count == 0)
        return NULL;
    return bsearch(&name, findings->topics, findings->count, sizeof *findings->topics,
                   name_compare);
}

/* ---- the list of topics ---- */

static void found_add(struct mirror_job *job, struct slice name)
{
    struct mirror_findings *findings = &job->discovery.next;
    struct broker *source = job->source->broker;
    const struct catalog_topic *theirs = catalog_topic_find(source->catalog, name);
    struct found_topic found = {.name = (const char *)arena_copy(&findings->arena, name).data};
    if (theirs != NULL && !client_topic_is_denied(source, name)) {
        found.partition_count = theirs->partition_count;
        found.route_id = theirs->id;
        found.origin.id = found.source_id = foreign_topic_id(source, name);
    }
    if (found.name == NULL)
        job->discovery.error = ERROR_OUT_OF_MEMORY;
    else
        findings->topics[findings->count++] = found;
}

/* The source's topics that match, the mirror's own topics, and those that the patterns name. */
static void topics_list(struct mirror_job *job)
{
    struct mirror_findings *findings = &job->discovery.next;
    const struct catalog *theirs = job->source->broker->catalog;
    const char *patterns = job->definition.topics;
    struct mirrored_topic note;
    size_t room =
        strlen(patterns) + catalog_topic_count(theirs) + catalog_topic_count(job->broker->catalog);
    findings->has_registry = job->source->broker->registry != NULL;
    findings->topics = arena_allocate_array(&findings->arena, room, sizeof *findings->topics);
    if (findings->topics == NULL) {
        job->discovery.error = ERROR_OUT_OF_MEMORY;
        return;
    }
    catalog_for_topics(topic, theirs) {
        struct slice name = slice_of(topic->name);
        if (!topic_name_internal(name) && !client_topic_is_denied(job->source->broker, name) &&
            (mirror_wants_topic(job, name) || mirror_patterns_match(job->definition.topics, name)))
            found_add(job, name);
    }
    for (const struct catalog_topic *own = NULL; (own = mirror_job_topic_next(job, own, &note));)
        found_add(job, slice_of(own->name));
    for (struct slice pattern; config_list_next(&patterns, &pattern);)
        if (topic_name_valid(pattern) && mirror_patterns_match(job->definition.topics, pattern))
            found_add(job, pattern);
    qsort(findings->topics, findings->count, sizeof *findings->topics, found_compare);
    uint32_t kept = 0;
    for (uint32_t i = 0; i < findings->count; i++)
        if (kept == 0 || found_compare(&findings->topics[kept - 1], &findings->topics[i]) != 0)
            findings->topics[kept++] = findings->topics[i];
    findings->count = kept;
}

/* ---- the requests ---- */

static void failure_explain(struct mirror_job *job, enum error error)
{
    struct text reason = {0};
    bool is_known = client_trouble_add(job->source->broker, &(struct client_target){0}, &reason) &&
                    !reason.failed;
    (void)failure_because(&job->source_failure, error, "%s",
                          is_known                           ? reason.bytes
                          : error == ERROR_REQUEST_TIMED_OUT ? "it does not answer"
                                                             : error_text(error));
    text_done(&reason);
}

static void request_answered(struct client_gather *gather, struct client_request *request)
{
    struct mirror_job *job = container_of(gather, struct mirror_job, discovery.gather);
    if (request->api->key == API_MIRROR)
        mirror_origins_read(job, request);
    else
        mirror_settings_read(job, request);
}

/* Fills discovery.next, or sets discovery.error. */
static void source_describe_await(struct mirror_job *job)
{
    struct mirror_discovery *discovery = &job->discovery;
    struct broker *source = job->source->broker;
    discovery->error = client_topics_refresh_await(&job->procedure, source, MIRROR_SOURCE_WAIT_MS);
    if (discovery->error == ERROR_NONE)
        topics_list(job);
    if (discovery->error != ERROR_NONE)
        return;
    client_gather_init(&discovery->gather, source, SLICE_NULL);
    discovery->gather.answered = request_answered;
    mirror_settings_ask(job);
    mirror_origins_ask(job);
    (void)client_gather_await(&job->procedure, &discovery->gather);
    client_gather_done(&discovery->gather);
}

static void findings_replace(struct mirror_job *job)
{
    struct mirror_discovery *discovery = &job->discovery;
    job->source_failure = (struct failure){0};
    if (discovery->error != ERROR_NONE) {
        failure_explain(job, discovery->error);
        return;
    }
    mirror_findings_done(&discovery->found);
    discovery->found = discovery->next;
    discovery->next = (struct mirror_findings){0};
    for (uint32_t i = 0; i < discovery->found.count; i++)
        mirror_verdict_find(job, &discovery->found.topics[i]);
    mirror_doubts_discover(job);
}

bool mirror_discovery_await(struct mirror_job *job, unsigned flags)
{
    struct mirror_discovery *discovery = &job->discovery;
    while (mirror_job_connect(job) == ERROR_PENDING)
        if (!mirror_job_tick_await(job))
            return false;
    if (job->source == NULL)
        return true;
    discovery->flags = flags;
    discovery->turn++;
    arena_init(&discovery->next.arena, SIZE_MAX);
    source_describe_await(job);
    if (mirror_job_check(job))
        findings_replace(job);
    mirror_findings_done(&discovery->next);
    /* The caller walks through all topics again, so other threads get the monitor first. */
    return mirror_job_pause_await(job, 0);
}
