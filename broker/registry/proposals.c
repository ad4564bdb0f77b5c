/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the proposals of a subject that no record of its topic names. Compatibility protects the
 * readers of stored records, so such a version need not refuse a schema. Any client can encode with
 * any id, so only the topic can tell.
 *
 * A producer waits for the answer. So the search goes from the newest records of all partitions to
 * older ones, and stops after SEARCH_MS_MAX. A proposal is unused only if all records were read. */
#include "client/await.h"
#include "handle/broker.h"
#include "registry/change.h"
#include "schema/proposed.h"

enum { SEARCH_MS_MAX = 5000, STOP_POLL_MS = 100, FIRST_WIDTH = 1024, FETCH_BYTES = 4 << 20 };

enum usage { USAGE_UNKNOWN, USAGE_USED, USAGE_UNUSED };

struct proposal_use {
    int32_t id;
    struct uuid guid;
    enum usage usage;
};

/* The offsets of a partition that are left to search. */
struct span {
    int64_t start, end;
};

struct search {
    struct change *change;
    char topic[TOPIC_NAME_BYTES_MAX + 1];
    struct uuid topic_id;
    bool is_key;
    uint32_t partition_count;
    struct span *spans;
    int64_t until_ms;
    uint32_t unknown_count; /* A pool thread lowers it during a fetch. */
    struct client_consumer consumer;
    bool has_arrived;
};

static bool is_proposal(const struct registry_version *version)
{
    return !version->is_deleted && version->schema->format == SCHEMA_JSON &&
           schema_text_is_proposed(version->schema->text);
}

static const struct proposal_use *use_find(const struct change *change,
                                           const struct registry_version *version)
{
    for (uint32_t i = 0; i < change->use_count; i++) {
        if (uuid_equals(&change->uses[i].guid, &version->schema->guid))
            return &change->uses[i];
    }
    return NULL;
}

bool proposal_is_unused(const struct change *change, const struct registry_version *version)
{
    const struct proposal_use *use = use_find(change, version);
    return use != NULL && use->usage == USAGE_UNUSED;
}

/* The proposal that the candidate has failed against, or NULL. */
static const struct registry_version *refusing_proposal(const struct change *change,
                                                        const struct registry_subject *subject)
{
    const struct registry_version *misfit =
        registry_version_find(subject, change->candidate.first_misfit, false);
    return change->candidate.reasons.size > 0 && misfit != NULL && is_proposal(misfit) ? misfit
                                                                                       : NULL;
}

bool proposals_need_search(const struct change *change, const struct registry_subject *subject)
{
    const struct registry_version *proposal = refusing_proposal(change, subject);
    return proposal != NULL && use_find(change, proposal) == NULL;
}

bool proposals_explain(struct change *change, const struct registry_subject *subject)
{
    const struct registry_version *proposal = refusing_proposal(change, subject);
    const struct proposal_use *use = proposal == NULL ? NULL : use_find(change, proposal);
    if (use == NULL || use->usage != USAGE_UNKNOWN)
        return true;
    /* This line comes first, because logs and clients cut long messages. */
    struct text reasons = {0};
    text_add(&reasons,
             "version %d is a proposal that stays in force, because the search for records with "
             "its id %d ",
             proposal->number, use->id);
    if (change->search_error == ERROR_REQUEST_TIMED_OUT)
        text_add(&reasons, "did not finish in %d seconds", SEARCH_MS_MAX / 1000);
    else
        text_add(&reasons, "failed (%s)", error_text(change->search_error));
    text_add(&reasons, ": if no producer uses it, delete version %d and register again\n%s",
             proposal->number, change->candidate.reasons.bytes);
    text_done(&change->candidate.reasons);
    change->candidate.reasons = reasons;
    if (reasons.failed)
        change_fail(change, ERROR_OUT_OF_MEMORY);
    return !reasons.failed;
}

/* ---- one partition ---- */

/* On a pool thread. */
static enum error record_take(struct client_consumer *consumer, const struct record_place *place,
                              const struct record *record)
{
    struct search *search = consumer->owner;
    struct schema_tag tag;
    struct schema_datum datum;
    (void)place;
    if (slice_is_null(search->is_key ? record->key : record->value) ||
        !schema_envelope_read(record, search->is_key, &tag, &datum))
        return ERROR_NONE;
    for (uint32_t i = 0; i < search->change->use_count; i++) {
        struct proposal_use *use = &search->change->uses[i];
        if (use->usage == USAGE_UNKNOWN &&
            (tag.id == use->id || uuid_equals(&tag.guid, &use->guid))) {
            use->usage = USAGE_USED;
            search->unknown_count--;
        }
    }
    return ERROR_NONE;
}

static void records_arrived(struct client_consumer *consumer)
{
    struct search *search = consumer->owner;
    search->has_arrived = true;
    procedure_signal(&search->change->procedure);
}

static void consumer_init(struct search *search, uint32_t partition)
{
    struct client_consumer *consumer = &search->consumer;
    client_consumer_init(consumer, search->change->registry->broker, SLICE_NULL);
    consumer->owner = search;
    consumer->topic_id = search->topic_id;
    consumer->topic = slice_of(search->topic);
    consumer->partition = (int32_t)partition;
    consumer->read_uncommitted = true; /* An open transaction may commit. */
    consumer->fetch_bytes = FETCH_BYTES;
    consumer->take = record_take;
    consumer->arrived = records_arrived;
}

static int64_t now_ms(const struct search *search)
{
    return executor_monotonic_ms(search->change->procedure.executor);
}

static enum error offset_await(struct search *search, int64_t which, int64_t *ret_offset)
{
    int64_t left_ms = search->until_ms - now_ms(search);
    if (left_ms <= 0)
        return ERROR_REQUEST_TIMED_OUT;
    struct client_request request = {0};
    client_offset_request_init(&request, &search->consumer, which);
    enum error error = client_request_await(&search->change->procedure, &request, left_ms);
    if (error == ERROR_NONE)
        *ret_offset = client_offset_found(&request);
    client_request_done(&request);
    return error;
}

static enum error fetch_await(struct search *search)
{
    struct change *change = search->change;
    enum error error = ERROR_NONE;
    search->has_arrived = search->consumer.is_held = false;
    client_consumer_fetch(&search->consumer);
    while (error == ERROR_NONE && !search->has_arrived) {
        if (change->registry->is_stopping)
            return ERROR_CLOSING;
        if (now_ms(search) >= search->until_ms)
            return ERROR_REQUEST_TIMED_OUT;
        error = signal_await(&change->procedure, STOP_POLL_MS);
    }
    return error != ERROR_NONE ? error : search->consumer.error;
}

/* Searches the last `width` offsets of the partition's span, and takes them off it. */
static enum error window_await(struct search *search, uint32_t partition, int64_t width)
{
    struct client_consumer *consumer = &search->consumer;
    struct span *span = &search->spans[partition];
    enum error error = ERROR_NONE;
    consumer_init(search, partition);
    consumer->end = span->end;
    consumer->next = span->end = span->end - span->start > width ? span->end - width : span->start;
    while (error == ERROR_NONE && !client_consumer_is_over(consumer) && search->unknown_count > 0)
        error = fetch_await(search);
    (void)client_consumer_end_await(&search->change->procedure, consumer);
    return error;
}

/* ---- the topic ---- */

/* Without an error, it has read all records or has found one for each proposal. */
static enum error topic_await(struct search *search)
{
    search->until_ms = now_ms(search) + SEARCH_MS_MAX;
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; i < search->partition_count && error == ERROR_NONE; i++) {
        consumer_init(search, i);
        error = offset_await(search, CLIENT_OFFSET_EARLIEST, &search->spans[i].start);
        if (error == ERROR_NONE)
            error = offset_await(search, CLIENT_OFFSET_LATEST, &search->spans[i].end);
    }
    bool has_more = true;
    for (int64_t width = FIRST_WIDTH; has_more; width *= width < INT64_MAX / 4 ? 4 : 1) {
        has_more = false;
        for (uint32_t i = 0;
             i < search->partition_count && error == ERROR_NONE && search->unknown_count > 0; i++) {
            error = window_await(search, i, width);
            has_more |= search->spans[i].end > search->spans[i].start;
        }
    }
    return error;
}

/* False: out of memory. */
static bool uses_list(struct change *change, enum usage usage)
{
    const struct registry_subject *subject =
        registry_subject_find(change->registry, change->request->subject);
    memory_free(change->uses);
    change->use_count = 0;
    change->uses = memory_allocate_array(subject->version_count, sizeof *change->uses);
    for (uint32_t i = 0; change->uses != NULL && i < subject->version_count; i++) {
        const struct registry_schema *schema = subject->versions[i]->schema;
        if (is_proposal(subject->versions[i]))
            change->uses[change->use_count++] =
                (struct proposal_use){schema->id, schema->guid, usage};
    }
    return change->uses != NULL;
}

enum error proposals_search_await(struct change *change)
{
    struct slice name = without_context(change->request->subject);
    struct search search = {.change = change, .is_key = slice_ends_with(name, "-key")};
    const char *suffix = search.is_key ? "-key" : "-value";
    const struct catalog_topic *topic = NULL;
    if (slice_ends_with(name, suffix))
        topic = catalog_topic_find(change->registry->broker->catalog,
                                   slice_from(name.data, name.size - strlen(suffix)));
    /* Without a topic here, the records may lie anywhere. */
    if (!uses_list(change, topic == NULL ? USAGE_USED : USAGE_UNKNOWN))
        return ERROR_OUT_OF_MEMORY;
    if (topic == NULL)
        return ERROR_NONE;
    memcpy(search.topic, name.data, name.size - strlen(suffix));
    search.topic_id = topic->id;
    search.partition_count = topic->partition_count;
    search.unknown_count = change->use_count;
    search.spans = memory_allocate_array(search.partition_count, sizeof *search.spans);
    enum error error = search.spans == NULL ? ERROR_OUT_OF_MEMORY : topic_await(&search);
    memory_free(search.spans);
    if (error == ERROR_OUT_OF_MEMORY || error == ERROR_CLOSING)
        return error;
    change->search_error = error;
    for (uint32_t i = 0; error == ERROR_NONE && i < change->use_count; i++) {
        if (change->uses[i].usage == USAGE_UNKNOWN)
            change->uses[i].usage = USAGE_UNUSED;
    }
    change->candidate.compared_from = INT64_MAX;
    text_done(&change->candidate.reasons);
    return ERROR_NONE;
}
