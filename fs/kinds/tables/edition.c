/* SPDX-License-Identifier: Apache-2.0 */
/*   the versions of both subjects --> a load for each tag --> the trial --> the layout (pool)
 *
 * The registry's calls cannot be cancelled, so a job outlives its fetch and even its tree. */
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
    struct edition_fetch *fetch; /* NULL: it was stopped. */
    struct tree *tree;
    struct inode *directory;
    enum table_types types;
    struct trial trial;
    struct edition *edition;
    uint32_t pending, loads_begun;
    struct failure failure;
    struct timer deadline;
    struct work work;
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

static void layout_run(struct work *work)
{
    const struct edition_job *job = container_of(work, struct edition_job, work);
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
    if (table_layout_new(keys, values, job->types, &edition->layout) == ERROR_NONE)
        edition->digest = table_digest(table_hash(hash, table_layout_fingerprint(edition->layout)));
    memory_free(all);
}

/* ---- the job ---- */

static void job_free(struct edition_job *job)
{
    edition_release(job->edition);
    memory_free(job);
}

void edition_fetch_stop(struct edition_fetch *fetch)
{
    struct edition_job *job = fetch->job;
    if (job == NULL)
        return;
    executor_timer_stop(tree_executor(job->tree), &job->deadline);
    trial_stop(&job->trial);
    fetch->job = NULL;
    job->fetch = NULL;
    if (job->pending == 0)
        job_free(job);
}

static void job_end(struct edition_job *job)
{
    struct edition_fetch *fetch = job->fetch;
    struct failure failure = job->failure;
    struct edition *edition = failure.code == ERROR_NONE ? job->edition : NULL;
    if (edition != NULL)
        edition->holds++;
    edition_fetch_stop(fetch);
    fetch->done(fetch, edition, failure.code, failure.where);
}

static void job_fail(struct edition_job *job, enum error error, const char *reason)
{
    if (job->fetch == NULL || job->failure.code != ERROR_NONE)
        return;
    if (reason[0] == '\0' && error != ERROR_OUT_OF_MEMORY)
        reason = registry_silence(job->tree->broker->registry);
    (void)failure_because(&job->failure, error, "%s", reason);
}

static void deadline_passed(struct timer *timer)
{
    struct edition_job *job = container_of(timer, struct edition_job, deadline);
    job_fail(job, ERROR_REQUEST_TIMED_OUT, "");
    job_end(job);
}

static void job_go_on(struct edition_job *job);

static void call_end(struct edition_job *job)
{
    if (--job->pending > 0)
        return;
    if (job->fetch == NULL)
        job_free(job);
    else if (job->failure.code != ERROR_NONE || job->edition->digest != 0)
        job_end(job);
    else
        job_go_on(job);
}

static void layout_done(struct work *work)
{
    struct edition_job *job = container_of(work, struct edition_job, work);
    if (job->edition->digest == 0)
        job_fail(job, ERROR_OUT_OF_MEMORY, "");
    call_end(job);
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

static void deadline_set(struct edition_job *job)
{
    executor_timer_start(tree_executor(job->tree), &job->deadline,
                         job->tree->options.write_timeout_ms);
}

static void judged(struct trial *trial, enum error error, const char *reason)
{
    struct edition_job *job = container_of(trial, struct edition_job, trial);
    if (error != ERROR_NONE) {
        job_fail(job, error, reason);
        job_end(job);
        return;
    }
    job->pending = 1;
    job->work = (struct work){.run = layout_run, .done = layout_done};
    executor_work(tree_executor(job->tree), &job->work);
}

/* Drops the forbidden schemas, and adds the doubtful claims to the trial. False: out of memory. */
static bool part_judge(struct edition_job *job, bool is_key)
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
        else if (entry->version == 0 && claim_is_doubtful(&known.claim) &&
                 !trial_add(&job->trial, &known, &entry->verdict))
            return false;
    }
    return true;
}

/* Starts the next loads, or else the trial. */
static void job_go_on(struct edition_job *job)
{
    struct edition_part *parts = job->edition->parts;
    while (job->pending < LOADS_AT_ONCE && job->loads_begun < parts[0].count + parts[1].count) {
        uint32_t index = job->loads_begun++;
        bool is_key = index >= parts[0].count;
        struct job_load *own = &job->loads[job->pending++];
        own->job = job;
        own->entry = &parts[is_key].schemas[is_key ? index - parts[0].count : index];
        own->load = (struct registry_load){.tag = own->entry->tag,
                                           .topic = slice_of(job->topic),
                                           .is_key = is_key,
                                           .done = load_done};
        registry_load_start(job->tree->broker->registry, &own->load);
    }
    if (job->pending > 0) {
        deadline_set(job);
        return;
    }
    executor_timer_stop(tree_executor(job->tree), &job->deadline);
    job->trial.done = judged;
    if (!part_judge(job, false) || !part_judge(job, true))
        judged(&job->trial, ERROR_OUT_OF_MEMORY, "");
    else if (!trial_start(&job->trial, job->tree, job->directory))
        judged(&job->trial, ERROR_NONE, "");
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

static void versions_ask(struct edition_job *job, const char *topic, bool is_key,
                         const struct used_tags *tags)
{
    struct job_question *own = &job->questions[is_key];
    for (uint32_t i = 0; i < tags->count; i++)
        if (!part_add(&job->edition->parts[is_key], tags->each[i].tag, 0))
            job_fail(job, ERROR_OUT_OF_MEMORY, "");
    (void)snprintf(own->subject, sizeof own->subject, "%s-%s", topic, is_key ? "key" : "value");
    own->job = job;
    own->is_key = is_key;
    own->question = (struct registry_question){.kind = QUESTION_VERSIONS,
                                               .subject = slice_of(own->subject),
                                               .each = version_take,
                                               .done = versions_done};
    job->pending++;
    registry_ask(job->tree->broker->registry, &own->question);
}

bool edition_fetch_start(struct edition_fetch *fetch, struct tree *tree, struct inode *directory,
                         const struct used_tags tags[2])
{
    const char *topic = topic_around(directory)->name;
    struct edition_job *job = memory_allocate(sizeof *job);
    struct edition *edition = job == NULL ? NULL : memory_allocate(sizeof *edition);
    if (edition == NULL) {
        memory_free(job);
        return false;
    }
    *edition = (struct edition){.holds = 1, .has_registry = tree->broker->registry != NULL};
    *job = (struct edition_job){.fetch = fetch,
                                .tree = tree,
                                .directory = directory,
                                .types = fetch->types,
                                .edition = edition,
                                .deadline.fire = deadline_passed};
    (void)snprintf(job->topic, sizeof job->topic, "%s", topic);
    fetch->job = job;
    if (!edition->has_registry) {
        job_go_on(job);
        return true;
    }
    deadline_set(job);
    versions_ask(job, topic, false, &tags[0]);
    versions_ask(job, topic, true, &tags[1]);
    return true;
}
