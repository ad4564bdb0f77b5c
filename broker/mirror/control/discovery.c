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

static bool source_topic_add(void *context, const struct catalog_topic *topic)
{
    struct mirror_job *job = context;
    struct slice name = slice_of(topic->name);
    if (!topic_name_internal(name) && !client_topic_is_denied(job->source->broker, name) &&
        (mirror_wants_topic(job, name) || mirror_patterns_match(job->definition.topics, name)))
        found_add(job, name);
    return true;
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
    catalog_topic_each(theirs, source_topic_add, job);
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

/* ---- the steps ---- */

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

static void discovery_end(struct mirror_job *job, enum error error)
{
    struct mirror_discovery *discovery = &job->discovery;
    if (!job->is_cancelled)
        job->source_failure = (struct failure){0};
    if (!job->is_cancelled && error != ERROR_NONE) {
        failure_explain(job, error);
    } else if (!job->is_cancelled) {
        mirror_findings_done(&discovery->found);
        discovery->found = discovery->next;
        discovery->next = (struct mirror_findings){0};
        for (uint32_t i = 0; i < discovery->found.count; i++)
            mirror_verdict_find(job, &discovery->found.topics[i]);
        mirror_doubts_discover(job);
    }
    mirror_findings_done(&discovery->next);
    mirror_job_operation_ended(job);
}

static void request_answered(struct client_gather *gather, struct client_request *request)
{
    struct mirror_job *job = container_of(gather, struct mirror_job, discovery.gather);
    if (request->api->key == API_MIRROR)
        mirror_origins_read(job, request);
    else
        mirror_settings_read(job, request);
}

static void all_answered(struct client_gather *gather)
{
    struct mirror_job *job = container_of(gather, struct mirror_job, discovery.gather);
    client_gather_done(gather);
    discovery_end(job, job->discovery.error);
}

static void topics_refreshed(struct foreign_refresh *refresh, enum error error)
{
    struct mirror_job *job = container_of(refresh, struct mirror_job, discovery.refresh);
    struct mirror_discovery *discovery = &job->discovery;
    discovery->error = error;
    if (discovery->error == ERROR_NONE)
        topics_list(job);
    if (discovery->error != ERROR_NONE) {
        discovery_end(job, discovery->error);
        return;
    }
    client_gather_init(&discovery->gather, job->source->broker, SLICE_NULL);
    discovery->gather.answered = request_answered;
    mirror_settings_ask(job);
    mirror_origins_ask(job);
    client_gather_wait(&discovery->gather, all_answered);
}

void mirror_discovery_start(struct mirror_job *job, unsigned flags)
{
    struct mirror_discovery *discovery = &job->discovery;
    struct broker *source = job->source->broker;
    discovery->flags = flags;
    discovery->turn++;
    discovery->refresh = (struct foreign_refresh){
        .subject = FOREIGN_TOPICS, .timeout_ms = MIRROR_SOURCE_WAIT_MS, .done = topics_refreshed};
    arena_init(&discovery->next.arena, SIZE_MAX);
    job->operations++;
    enum error error = client_backend(source)->refresh_start(source, &discovery->refresh);
    if (error != ERROR_NONE)
        discovery_end(job, error);
}

void mirror_discovery_cancel(struct mirror_job *job)
{
    struct mirror_discovery *discovery = &job->discovery;
    client_gather_cancel(&discovery->gather);
    if (discovery->refresh.state == NULL)
        return;
    client_backend(job->source->broker)->refresh_stop(job->source->broker, &discovery->refresh);
    discovery_end(job, ERROR_INTERRUPTED);
}
