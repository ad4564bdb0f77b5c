/* SPDX-License-Identifier: Apache-2.0 */
/* The registry's calls cannot be cancelled, so a job outlives its fetch and even its tree. */
#include "fs/kinds/tables/edition.h"

#include "fs/kinds/records/schema_choice.h"
#include "fs/kinds/tables/name.h"
#include "handle/broker.h"
#include "registry/question.h"

#include <stdio.h>

enum { LOADS_AT_ONCE = 16 };

struct edition_schema {
    struct schema_tag tag;
    int32_t id;
    int32_t version; /* In the topic's subject. 0: it is not there. */
    struct schema *schema;
    bool is_sure; /* The subject or a sure claim names it. */
    bool is_forbidden;
    struct schema_tag doubtful_claim; /* Zero: no record has one. */
    enum claim_verdict verdict;       /* For that claim. */
};

struct job_question {
    struct registry_question question;
    struct edition_job *job;
    bool is_key;
    char subject[TOPIC_NAME_BYTES_MAX + sizeof "-value"];
};

struct job_load {
    struct registry_load load;
    struct edition_job *job;
    struct edition_schema *entry;
};

struct edition_job {
    struct edition_fetch *fetch; /* NULL: it has ended. */
    struct procedure *waiter;
    struct tree *tree;
    struct trial trial;
    struct edition *edition;
    uint32_t pending; /* Calls of the registry. */
    char topic[TOPIC_NAME_BYTES_MAX + 1];
    struct job_question questions[2];
    struct job_load loads[LOADS_AT_ONCE];
};

/* ---- an edition ---- */

void edition_release(struct edition *edition)
{
    if (edition == NULL || --edition->holds > 0)
        return;
    for (struct edition_part *part = edition->parts; part < edition->parts + 2; part++) {
        for (uint32_t i = 0; i < part->count; i++)
            schema_release(part->schemas[i].schema);
        memory_free(part->schemas);
    }
    table_layout_release(edition->layout);
    memory_free(edition);
}

bool edition_is_shown(const struct edition *edition, struct tree *tree, const char *topic,
                      const struct principal *user)
{
    for (int is_key = 0; is_key < 2; is_key++) {
        for (uint32_t i = 0; i < edition->parts[is_key].count; i++) {
            const struct edition_schema *entry = &edition->parts[is_key].schemas[i];
            if (entry->schema != NULL &&
                !schema_is_shown(tree, principal_user(user), topic, &entry->tag, is_key))
                return false;
        }
    }
    return true;
}

void edition_read(const struct edition *edition, const struct record *record, bool is_key,
                  struct table_part *ret_part, char problem[EDITION_PROBLEM_BYTES])
{
    struct schema_tag tag;
    struct schema_datum datum;
    const struct edition_part *part = &edition->parts[is_key];
    *ret_part = (struct table_part){0};
    if (!claim_read(record, is_key, &tag, &datum))
        return;
    bool is_doubtful = claim_is_doubtful(&tag);
    if (is_doubtful)
        tag = claim_tag(&tag);
    const struct edition_schema *found =
        part->count == 0 ? NULL
                         : bsearch(&tag, part->schemas, part->count, sizeof *found, tag_compare);
    if (found != NULL && found->schema != NULL &&
        (!is_doubtful || found->verdict == CLAIM_ACCEPTED)) {
        *ret_part = (struct table_part){found->schema, datum, found->id, NULL};
        return;
    }
    ret_part->schema_id = tag.id;
    if (!edition->has_registry) {
        ret_part->problem = "the mount has no registry: mount with -o registry=URL";
    } else if (found != NULL && found->is_forbidden) {
        ret_part->problem = claim_reason(CLAIM_FORBIDDEN, is_key);
    } else if (is_doubtful) {
        *ret_part = (struct table_part){.problem = claim_reason(CLAIM_DOUBTED, is_key)};
    } else if (tag.id == 0) {
        ret_part->problem = "no usable schema was found for its GUID";
    } else {
        (void)snprintf(problem, EDITION_PROBLEM_BYTES, "no usable schema was found for the id %d",
                       tag.id);
        ret_part->problem = problem;
    }
}

static bool part_add(struct edition_part *part, struct schema_tag claim, int32_t version)
{
    const struct schema_tag tag = claim_tag(&claim);
    uint32_t at = 0;
    while (at < part->count && tag_compare(&tag, &part->schemas[at]) != 0)
        at++;
    if (at == part->count) {
        struct edition_schema *more = memory_resize(part->schemas, (at + 1) * sizeof *more);
        if (more == NULL)
            return false;
        more[part->count++] = (struct edition_schema){.tag = tag};
        part->schemas = more;
    }
    part->schemas[at].version = version;
    if (claim_is_doubtful(&claim))
        part->schemas[at].doubtful_claim = claim;
    else
        part->schemas[at].is_sure = true;
    return true;
}

static void schema_drop(struct edition_schema *entry)
{
    schema_release(entry->schema);
    entry->schema = NULL;
}

/* ---- the layout, on a pool thread ---- */

static int by_age(const void *one, const void *other)
{
    const struct edition_schema *a = one, *b = other;
    if (a->version != b->version)
        return a->version < b->version ? -1 : 1;
    return a->id != b->id ? (a->id < b->id ? -1 : 1) : tag_compare(a, b);
}

/* Stores the schemas in `out`, the oldest first, and adds their tags to the hash. */
static struct table_schemas part_order(struct edition_part *part, const struct schema **out,
                                       uint64_t *hash)
{
    uint32_t count = 0;
    int32_t last_id = 0;
    if (part->count == 0)
        return (struct table_schemas){out, 0};
    qsort(part->schemas, part->count, sizeof *part->schemas, by_age);
    for (uint32_t i = 0; i < part->count; i++) {
        struct edition_schema *entry = &part->schemas[i];
        if (entry->verdict != CLAIM_ACCEPTED && !entry->is_sure)
            schema_drop(entry);
        if (entry->schema == NULL && !entry->is_forbidden)
            continue;
        /* The same id again is that schema's GUID. */
        if (entry->schema != NULL && (entry->id == 0 || entry->id != last_id)) {
            out[count++] = entry->schema;
            last_id = entry->id;
        }
        *hash = table_hash(*hash, entry->is_forbidden ? CLAIM_FORBIDDEN : entry->verdict);
        *hash = table_hash(*hash, (uint32_t)entry->id);
        for (size_t at = 0; at < UUID_BYTES; at++)
            *hash = table_hash(*hash, entry->tag.guid.bytes[at]);
    }
    qsort(part->schemas, part->count, sizeof *part->schemas, tag_compare);
    return (struct table_schemas){out, count};
}

static void layout_make(void *context)
{
    const struct edition_job *job = context;
    struct edition *edition = job->edition;
    struct edition_part *parts = edition->parts;
    uint64_t hash = edition->has_registry;
    const struct schema **all =
        memory_allocate_array(parts[0].count + parts[1].count, sizeof(void *));
    if (all == NULL)
        return;
    struct table_schemas values = part_order(&parts[0], all, &hash);
    hash = table_hash(hash, UINT64_MAX); /* The keys' tags begin here. */
    struct table_schemas keys = part_order(&parts[1], all + values.count, &hash);
    if (table_layout_new(keys, values, job->fetch->types, &edition->layout) == ERROR_NONE)
        edition->digest = table_digest(table_hash(hash, table_layout_fingerprint(edition->layout)));
    memory_free(all);
}

/* ---- the job ---- */

static void job_free(struct edition_job *job)
{
    edition_release(job->edition);
    memory_free(job);
}

static void job_fail(struct edition_job *job, enum error error, const char *reason)
{
    if (job->fetch == NULL || job->fetch->failure.code != ERROR_NONE)
        return;
    if (reason[0] == '\0' && error != ERROR_OUT_OF_MEMORY)
        reason = registry_silence(job->tree->broker->registry);
    (void)failure_because(&job->fetch->failure, error, "%s", reason);
}

static bool job_goes_on(const struct edition_job *job)
{
    return job->fetch->failure.code == ERROR_NONE && procedure_error(job->waiter) == ERROR_NONE;
}

static void call_end(struct edition_job *job)
{
    if (--job->pending > 0)
        return;
    if (job->fetch == NULL)
        job_free(job);
    else
        procedure_signal(job->waiter);
}

/* This await and those below return whether the job goes on. */
static bool calls_await(struct edition_job *job)
{
    struct executor *executor = job->waiter->executor;
    int64_t deadline_ms = executor_monotonic_ms(executor) + job->tree->options.write_timeout_ms;
    while (job->pending > 0) {
        int64_t left_ms = deadline_ms - executor_monotonic_ms(executor);
        if (left_ms <= 0)
            job_fail(job, ERROR_REQUEST_TIMED_OUT, "");
        if (left_ms <= 0 || signal_await(job->waiter, left_ms) != ERROR_NONE)
            return false;
    }
    return job_goes_on(job);
}

static void load_done(struct registry_load *load)
{
    struct job_load *own = container_of(load, struct job_load, load);
    own->entry->schema = load->schema;
    own->entry->id = load->id;
    /* A remote registry may refuse an id that no record really has. */
    bool is_stray = !own->entry->is_sure && load->error == ERROR_CLUSTER_AUTHORIZATION_FAILED;
    if (!is_stray && load->error != ERROR_NONE && load->error != ERROR_NOT_FOUND &&
        load->error != ERROR_MALFORMED && load->error != ERROR_TOO_LARGE)
        job_fail(own->job, load->error, load->problem.reason);
    call_end(own->job);
}

static bool loads_await(struct edition_job *job)
{
    struct edition_part *parts = job->edition->parts;
    for (uint32_t index = 0; index < parts[0].count + parts[1].count; index++) {
        bool is_key = index >= parts[0].count;
        struct job_load *own = &job->loads[job->pending++];
        own->job = job;
        own->entry = &parts[is_key].schemas[is_key ? index - parts[0].count : index];
        own->load = (struct registry_load){.tag = own->entry->tag,
                                           .topic = slice_of(job->topic),
                                           .is_key = is_key,
                                           .done = load_done};
        registry_load_start(job->tree->broker->registry, &own->load);
        if (job->pending == LOADS_AT_ONCE && !calls_await(job))
            return false;
    }
    return calls_await(job);
}

static void judged(struct trial *trial, enum error error, const char *reason)
{
    struct edition_job *job = container_of(trial, struct edition_job, trial);
    if (error != ERROR_NONE)
        job_fail(job, error, reason);
    procedure_signal(job->waiter);
}

/* Drops the forbidden schemas, and adds the doubtful claims to the trial. */
static void part_judge(struct edition_job *job, bool is_key)
{
    const struct edition_part *part = &job->edition->parts[is_key];
    for (uint32_t i = 0; i < part->count; i++) {
        struct edition_schema *entry = &part->schemas[i];
        const struct evidence known = {.claim = entry->doubtful_claim,
                                       .schema = entry->schema,
                                       .has_sure_use = entry->is_sure};
        if (entry->schema == NULL)
            continue;
        entry->is_forbidden = !schema_is_shown(job->tree, principal_user(job->fetch->user),
                                               job->topic, &entry->tag, is_key);
        if (entry->is_forbidden)
            schema_drop(entry);
        else if (entry->version == 0 && claim_is_doubtful(&known.claim))
            trial_add(&job->trial, &known, &entry->verdict);
    }
}

static bool trial_await(struct edition_job *job, struct inode *directory)
{
    job->trial.done = judged;
    part_judge(job, false);
    part_judge(job, true);
    if (trial_start(&job->trial, job->tree, directory)) {
        while (job->trial.job != NULL && signal_await(job->waiter, PROCEDURE_FOREVER) == ERROR_NONE)
            continue;
    }
    trial_stop(&job->trial);
    return job_goes_on(job);
}

/* The GUID counts at once, so that the names stay when the first record with it comes. */
static void version_take(struct registry_question *question, const struct registry_item *item)
{
    struct job_question *own = container_of(question, struct job_question, question);
    struct edition_part *part = &own->job->edition->parts[own->is_key];
    const struct registry_schema *schema = item->schema;
    if (!part_add(part, (struct schema_tag){.id = schema->id}, item->number) ||
        (!uuid_is_zero(&schema->guid) &&
         !part_add(part, (struct schema_tag){.guid = schema->guid}, item->number)))
        job_fail(own->job, ERROR_OUT_OF_MEMORY, "");
}

static void versions_done(struct registry_question *question, enum error error, const char *reason)
{
    struct edition_job *job = container_of(question, struct job_question, question)->job;
    if (error != ERROR_NONE)
        job_fail(job, error, reason);
    call_end(job);
}

static void versions_ask(struct edition_job *job, bool is_key)
{
    const struct used_tags *tags = &job->fetch->tags[is_key];
    struct job_question *own = &job->questions[is_key];
    for (uint32_t i = 0; i < tags->count; i++)
        if (!part_add(&job->edition->parts[is_key], tags->each[i].tag, 0))
            job_fail(job, ERROR_OUT_OF_MEMORY, "");
    (void)snprintf(own->subject, sizeof own->subject, "%s-%s", job->topic,
                   is_key ? "key" : "value");
    own->job = job;
    own->is_key = is_key;
    own->question = (struct registry_question){.kind = QUESTION_VERSIONS,
                                               .subject = slice_of(own->subject),
                                               .each = version_take,
                                               .done = versions_done};
    job->pending++;
    registry_ask(job->tree->broker->registry, &own->question);
}

static bool versions_await(struct edition_job *job)
{
    if (job->edition->has_registry && job_goes_on(job)) {
        versions_ask(job, false);
        versions_ask(job, true);
    }
    return calls_await(job);
}

enum error edition_fetch_await(struct procedure *self, struct edition_fetch *fetch,
                               struct tree *tree, struct inode *directory)
{
    struct edition_job *job = memory_new(sizeof *job);
    struct edition *edition = memory_new(sizeof *edition);
    *edition = (struct edition){.holds = 1, .has_registry = tree->broker->registry != NULL};
    *job = (struct edition_job){.fetch = fetch, .waiter = self, .tree = tree, .edition = edition};
    (void)snprintf(job->topic, sizeof job->topic, "%s", topic_around(directory)->name);
    if (versions_await(job) && loads_await(job) && trial_await(job, directory) &&
        work_await(self, WORK_REQUEST, layout_make, job) == ERROR_NONE && edition->digest == 0)
        job_fail(job, ERROR_OUT_OF_MEMORY, "");
    if (procedure_error(self) != ERROR_NONE)
        fetch->failure = (struct failure){.code = procedure_error(self)};
    if (fetch->failure.code == ERROR_NONE) {
        edition->holds++;
        fetch->edition = edition;
    }
    job->fetch = NULL;
    if (job->pending == 0)
        job_free(job);
    return fetch->failure.code;
}
