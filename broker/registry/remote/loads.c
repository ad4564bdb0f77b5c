/* SPDX-License-Identifier: Apache-2.0 */
/* Loads, and the cache of the registry's answers by tag. A schema is kept until the cache is full.
 * "Unknown" answers no load, because it holds only for the records that existed when it was asked
 * for. It is kept for registry_has_schema. */
#include "base/account.h"
#include "base/assertion.h"
#include "registry/parsed.h"
#include "registry/remote/job.h"

enum { UNKNOWN_AGE_MS = 5000 };

struct remote_schema {
    UT_hash_handle hh;
    struct remote_wish wish;
    struct list link; /* In remote->recent, unless it is being fetched. */
    bool is_unknown;
    int64_t asked_ms;
    uint64_t registrations;      /* The mount's own, at that time. */
    bool is_final;               /* The job has the schema, or why it cannot be parsed. */
    struct list waiting, joined; /* struct registry_load: from before the job began, and later. */
    struct remote_job job;
    struct remote_parsed parsed;
};

/* ---- the cache ---- */

static struct remote_key key_of(const struct schema_tag *tag, struct slice topic)
{
    struct remote_key key = {.tag = *tag};
    ASSERT(topic.size < sizeof key.topic);
    if (tag->id != 0 && topic.size > 0)
        memcpy(key.topic, topic.data, topic.size);
    return key;
}

static struct remote_schema *entry_find(const struct remote *remote, const struct remote_key *key)
{
    struct remote_schema *entry;
    HASH_FIND(hh, remote->schemas, key, sizeof *key, entry);
    return entry;
}

/* NULL: out of memory. */
static struct remote_schema *entry_new(struct remote *remote, const struct remote_key *key)
{
    struct remote_schema *entry = memory_new(sizeof *entry);
    entry->wish.key = *key;
    list_init(&entry->link);
    list_init(&entry->waiting);
    list_init(&entry->joined);
    HASH_ADD(hh, remote->schemas, wish.key, sizeof *key, entry);
    if (entry->hh.tbl == NULL) {
        memory_free(entry);
        return NULL;
    }
    account_add(ACCOUNT_CACHES, sizeof *entry); /* Its schema counts itself. */
    return entry;
}

static void oldest_free(struct remote *remote)
{
    struct remote_schema *entry =
        container_of(list_take(&remote->recent), struct remote_schema, link);
    account_give(ACCOUNT_CACHES, sizeof *entry);
    ASSERT(remote->schemas != NULL);
    HASH_DEL(remote->schemas, entry);
    schema_release(entry->parsed.schema);
    memory_free(entry);
}

static void entry_list(struct remote *remote, struct remote_schema *entry)
{
    list_remove(&entry->link);
    while (!list_empty(&remote->recent) &&
           account_held(ACCOUNT_CACHES) > account_share(ACCOUNT_CACHES))
        oldest_free(remote);
    list_push(&remote->recent, &entry->link);
}

void remote_schemas_free(struct remote *remote)
{
    while (!list_empty(&remote->recent))
        oldest_free(remote);
}

/* ---- tags without a schema ---- */

static bool can_exist(const struct schema_tag *tag)
{
    return tag->id > 0 || !uuid_is_zero(&tag->guid);
}

/* A tag that has left the cache counts as registered. At worst a file is then decoded again. */
bool remote_has_schema(const struct registry *registry, const struct schema_tag *tag,
                       struct slice topic)
{
    const struct remote_key key = key_of(tag, topic);
    const struct remote_schema *entry = entry_find(remote_of(registry), &key);
    return can_exist(tag) && (entry == NULL || !entry->is_unknown);
}

static void asking_note(const struct remote *remote, struct remote_schema *entry)
{
    entry->asked_ms = executor_monotonic_ms(monitor_executor(remote->options.monitor));
    entry->registrations = remote->registrations;
}

bool remote_unknown_renew(struct remote *remote, const struct schema_tag *tag, struct slice topic,
                          struct remote_wish *ret_wish)
{
    const struct remote_key key = key_of(tag, topic);
    struct remote_schema *entry = entry_find(remote, &key);
    int64_t now_ms = executor_monotonic_ms(monitor_executor(remote->options.monitor));
    if (entry == NULL || !entry->is_unknown ||
        (now_ms - entry->asked_ms < UNKNOWN_AGE_MS &&
         entry->registrations == remote->registrations))
        return false;
    *ret_wish = entry->wish;
    asking_note(remote, entry);
    return true;
}

void remote_unknown_drop(struct remote *remote, const struct remote_key *key)
{
    struct remote_schema *entry = entry_find(remote, key);
    if (entry != NULL)
        entry->is_unknown = false;
}

/* ---- by tag ---- */

static void load_answer(struct registry_load *load, const struct remote_schema *entry)
{
    enum error error = entry->job.error;
    load->id = entry->parsed.id;
    memcpy(load->write_rule, entry->parsed.write_rule, sizeof load->write_rule);
    load->problem = entry->job.problem;
    /* NOT_FOUND would mean that the subject is absent, and its records would be stored as text. */
    if (error == ERROR_NOT_FOUND && !slice_is_null(load->subject))
        error = schema_refuse(
            &load->problem, ERROR_UNKNOWN_SERVER,
            "the schema registry does not have the id %d, which it names as the latest of %.*s",
            entry->wish.key.tag.id, SLICE_PRINT(load->subject));
    load_finish(load, error, entry->parsed.schema);
}

static void loads_answer(struct list *loads, const struct remote_schema *entry)
{
    for (struct list *link; (link = list_take(loads)) != NULL;)
        load_answer(container_of(link, struct registry_load, wait.link), entry);
}

static enum error entry_run(struct remote_job *job, struct talk *talk)
{
    struct remote_schema *entry = container_of(job, struct remote_schema, job);
    return remote_schema_parse(talk, &entry->wish, &entry->parsed);
}

static void entry_fetch(struct remote *remote, struct remote_schema *entry);

static void entry_fetched(struct remote_job *job)
{
    struct remote_schema *entry = container_of(job, struct remote_schema, job);
    bool is_found =
        job->error == ERROR_NONE || job->error == ERROR_MALFORMED || job->error == ERROR_TOO_LARGE;
    entry->is_final = is_found && !entry->parsed.lacks_reference;
    entry->is_unknown = job->error == ERROR_NOT_FOUND || (entry->is_unknown && !is_found);
    loads_answer(&entry->waiting, entry);
    if (job->error == ERROR_NOT_FOUND && !list_empty(&entry->joined)) {
        list_move(&entry->joined,
                  &entry->waiting); /* Their records may be newer than the answer. */
        entry_fetch(job->remote, entry);
        return;
    }
    loads_answer(&entry->joined, entry);
    entry_list(job->remote, entry);
}

static void entry_fetch(struct remote *remote, struct remote_schema *entry)
{
    list_remove(&entry->link);
    asking_note(remote, entry);
    entry->parsed = (struct remote_parsed){0};
    entry->job = (struct remote_job){.run = entry_run, .done = entry_fetched};
    remote_job_start(remote, &entry->job);
}

static void tag_load(struct remote *remote, struct registry_load *load,
                     const struct schema_tag *tag)
{
    const struct remote_key key = key_of(tag, load->topic);
    struct remote_schema *entry = entry_find(remote, &key);
    if (entry == NULL && (entry = entry_new(remote, &key)) == NULL) {
        load_finish(load, ERROR_OUT_OF_MEMORY, NULL);
    } else if (entry->is_final) {
        load_answer(load, entry);
        entry_list(remote, entry);
    } else if (!list_empty(&entry->waiting)) {
        list_push(&entry->joined, &load->wait.link);
    } else {
        list_push(&entry->waiting, &load->wait.link);
        entry->wish.is_key = load->is_key;
        entry_fetch(remote, entry);
    }
}

/* ---- the latest of a subject ---- */

struct latest {
    struct remote_job job;
    struct registry_load *load;
    struct schema_tag tag;
};

static enum error latest_run(struct remote_job *job, struct talk *talk)
{
    struct latest *latest = container_of(job, struct latest, job);
    struct answer_version version;
    enum error error = talk_version_get(talk, latest->load->subject, -1, false, &version);
    latest->tag.id = error == ERROR_NONE ? version.schema.id : 0;
    return error;
}

static void latest_known(struct remote_job *job)
{
    struct latest *latest = container_of(job, struct latest, job);
    latest->load->problem = job->problem;
    if (job->error == ERROR_NONE)
        tag_load(job->remote, latest->load, &latest->tag);
    else
        load_finish(latest->load, job->error, NULL);
    memory_free(latest);
}

void remote_load_start(struct registry *registry, struct registry_load *load)
{
    if (slice_is_null(load->subject)) {
        if (can_exist(&load->tag))
            tag_load(remote_of(registry), load, &load->tag);
        else
            load_finish(load, ERROR_NOT_FOUND, NULL);
        return;
    }
    struct latest *latest = memory_new(sizeof *latest);
    *latest = (struct latest){.job = {.run = latest_run, .done = latest_known}, .load = load};
    remote_job_start(remote_of(registry), &latest->job);
}
