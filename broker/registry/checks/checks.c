/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps each topic's table, and takes a batch through its scans and waits. */
#include "registry/checks/checks.h"

#include "base/account.h"
#include "base/arena.h"
#include "base/assertion.h"
#include "registry/checks/scan.h"
#include "registry/registry.h"

#include <stdio.h>

enum { SUBJECT_BYTES = 300, UNUSED_MS = 60000 }; /* A topic's name has at most 249 bytes. */

struct topic_table {
    UT_hash_handle hh;
    struct schema_rules rules;
    struct check_table *table;
    int64_t used_ms;
    char name[];
};

struct schema_checks {
    struct write_checks seam;
    struct broker *broker;
    struct topic_table *topics;
    uint64_t generation; /* The registry's, when the tables were last emptied. */
    struct registry_wait refresh;
    struct timer refresh_timer;
    struct list waiting;    /* Jobs that need the next refresh, */
    struct list refreshing; /* and those that the running one serves. */
    int64_t asked_ms;       /* When the last refresh began, */
    int64_t fresh_ms;       /* and the last that succeeded. */
    uint32_t job_count;
    bool is_refreshing;
    bool has_read;   /* A refresh has succeeded, so the registry's memory is complete. */
    bool is_failing; /* The last one failed or is late. Known schemas then pass without a wait. */
    bool is_stopped;
};

struct write_job {
    struct schema_checks *checks;
    struct write_check *check; /* NULL: it is answered, and the job only outlives a load. */
    enum { JOB_SCANNING, JOB_WAITING, JOB_LOADING } state;
    struct list link;
    struct work work;
    struct timer timer;
    struct check_scan scan; /* Holds its table. */
    struct check_findings findings;
    enum error verdict;
    uint64_t generation; /* The table is true for this one, and may be kept if it lasts. */
    struct registry_load load;
    struct check_entry **added;
    uint32_t added_count;
    uint32_t loaded_count;
    bool has_looked; /* Into the registry's memory. */
    bool has_waited;
    bool is_refreshed;
    bool is_cancelled;
    char subjects[2][SUBJECT_BYTES]; /* The texts of scan.subjects. */
    char topic[];
};

static struct schema_checks *checks_of(struct write_checks *seam)
{
    return container_of(seam, struct schema_checks, seam);
}

static int64_t now_ms(const struct schema_checks *checks)
{
    return executor_monotonic_ms(checks->broker->executor);
}

/* ---- the tables of topics ---- */

static void topics_drop(struct schema_checks *checks, int64_t used_before_ms)
{
    struct topic_table *topic, *next;
    HASH_ITER(hh, checks->topics, topic, next)
    {
        if (topic->used_ms >= used_before_ms)
            continue;
        HASH_DEL(checks->topics, topic);
        check_table_release(topic->table);
        memory_free(topic);
    }
}

static struct topic_table *topic_find(struct schema_checks *checks, const char *name)
{
    struct topic_table *topic;
    uint64_t generation = registry_generation(checks->broker->registry);
    if (generation != checks->generation)
        topics_drop(checks, INT64_MAX);
    checks->generation = generation;
    HASH_FIND_STR(checks->topics, name, topic);
    return topic;
}

/* Without memory the topic's next batch builds the table again. */
static void table_keep(struct schema_checks *checks, const struct write_job *job)
{
    struct topic_table *topic = topic_find(checks, job->topic);
    if (job->generation != checks->generation)
        return;
    if (topic == NULL) {
        size_t size = strlen(job->topic) + 1;
        topic = memory_allocate(sizeof *topic + size);
        if (topic == NULL)
            return;
        memcpy(topic->name, job->topic, size);
        HASH_ADD_STR(checks->topics, name, topic);
        if (topic->hh.tbl == NULL) {
            memory_free(topic);
            return;
        }
    }
    check_table_release(topic->table);
    topic->table = job->scan.table->count <= CHECK_SCHEMAS_MAX ? job->scan.table : NULL;
    if (topic->table != NULL)
        topic->table->holds++;
    topic->rules = job->scan.rules;
    topic->used_ms = now_ms(checks);
}

/* ---- refreshes ---- */

static void job_waited(struct write_job *job, bool is_refreshed);

static void refresh_due(struct timer *timer)
{
    struct schema_checks *checks = container_of(timer, struct schema_checks, refresh_timer);
    checks->is_refreshing = true;
    checks->asked_ms = now_ms(checks);
    list_move(&checks->waiting, &checks->refreshing);
    registry_refresh(checks->broker->registry, &checks->refresh);
}

static void refresh_plan(struct schema_checks *checks)
{
    if (!checks->is_refreshing && !checks->is_stopped && !timer_running(&checks->refresh_timer))
        executor_timer_start(checks->broker->executor, &checks->refresh_timer,
                             checks->asked_ms + CHECKS_REFRESH_APART_MS - now_ms(checks));
}

static void refreshed(struct registry_wait *wait, enum error error)
{
    struct schema_checks *checks = container_of(wait, struct schema_checks, refresh);
    checks->is_refreshing = false;
    checks->is_failing = error != ERROR_NONE;
    if (error == ERROR_NONE) {
        checks->has_read = true;
        checks->fresh_ms = checks->asked_ms;
    }
    /* The tables keep their schemas in memory. */
    bool has_room = account_admits(ACCOUNT_CACHES, 0);
    topics_drop(checks, now_ms(checks) - (has_room ? UNUSED_MS : 0));
    while (!list_empty(&checks->refreshing))
        job_waited(container_of(checks->refreshing.next, struct write_job, link),
                   error == ERROR_NONE);
    if (!list_empty(&checks->waiting))
        refresh_plan(checks);
}

static bool memory_counts(const struct schema_checks *checks)
{
    return checks->has_read &&
           (checks->is_failing || now_ms(checks) - checks->fresh_ms < CHECKS_STALE_AFTER_MS);
}

/* Held for the caller. NULL: there is none that counts. */
static struct check_table *table_take(struct schema_checks *checks, const char *name,
                                      const struct schema_rules *rules)
{
    struct topic_table *topic = topic_find(checks, name);
    if (now_ms(checks) - checks->asked_ms >= CHECKS_REFRESH_AFTER_MS)
        refresh_plan(checks);
    if (topic == NULL || topic->table == NULL || !memory_counts(checks) ||
        memcmp(&topic->rules, rules, sizeof *rules) != 0)
        return NULL;
    topic->used_ms = now_ms(checks);
    topic->table->holds++;
    return topic->table;
}

/* ---- entries ---- */

/* Only one context counts, or a subject in another would get round this one's compatibility. */
static const struct registry_version *latest_of(const struct registry *registry, const char *topic,
                                                const struct check_use *use)
{
    char name[SUBJECT_BYTES];
    (void)snprintf(name, sizeof name, "%s-%s", topic, use->is_key ? "key" : "value");
    struct slice alias = registry_own_settings(registry, slice_of(name))->alias;
    return registry_version_anywhere(registry, alias.size > 0 ? alias : slice_of(name), -1, false);
}

static bool subject_lists(const struct registry *registry, const char *topic,
                          const struct check_use *use, const struct registry_schema *schema)
{
    const struct registry_version *latest = latest_of(registry, topic, use);
    const struct registry_subject *subject =
        latest != NULL && slice_equals(latest->schema->context, schema->context) ? latest->subject
                                                                                 : NULL;
    for (uint32_t i = subject == NULL ? 0 : subject->version_count; i > 0; i--) {
        const struct registry_version *version = subject->versions[i - 1];
        bool is_named = use->tag.id != 0 ? version->schema->id == use->tag.id
                                         : uuid_equals(&version->schema->guid, &schema->guid);
        if (is_named && !version->is_deleted)
            return true;
    }
    return false;
}

/* The record names under whose subjects the schema is registered. */
static void names_collect(const struct registry_schema *schema, const char *topic,
                          struct text *names)
{
    size_t skipped = topic == NULL ? 0 : strlen(topic) + 1;
    for (const struct list *link = schema->versions.next; link != &schema->versions;
         link = link->next) {
        const struct registry_version *version =
            container_of(link, struct registry_version, of_schema);
        struct slice name = version->subject->name;
        if (version->is_deleted || name.size <= skipped || memchr(name.data, 0, name.size) != NULL)
            continue;
        if (topic != NULL &&
            (memcmp(name.data, topic, skipped - 1) != 0 || name.data[skipped - 1] != '-'))
            continue;
        text_add_bytes(names, name.data + skipped, name.size - skipped);
        text_add_bytes(names, "", 1);
    }
}

static const struct schema_rule *rule_of(const struct write_job *job, const struct check_use *use)
{
    return use->is_key ? &job->scan.rules.key : &job->scan.rules.value;
}

/* The topic that chooses the context. Null: the default one. */
static struct slice topic_of(const struct write_job *job, const struct check_use *use)
{
    return rule_of(job, use)->strategy == SUBJECT_BY_TOPIC ? slice_of(job->topic) : SLICE_NULL;
}

/* Adds nothing if the topic does not accept the schema. OUT_OF_MEMORY. */
static enum error entry_add(struct write_job *job, const struct check_use *use)
{
    const struct registry *registry = job->checks->broker->registry;
    const struct registry_schema *schema =
        registry_schema_of_topic(registry, &use->tag, topic_of(job, use), use->is_key);
    enum subject_strategy strategy = rule_of(job, use)->strategy;
    struct text names = {0};
    if (schema == NULL)
        return ERROR_NONE;
    if (strategy != SUBJECT_BY_TOPIC)
        names_collect(schema, strategy == SUBJECT_BY_RECORD ? NULL : job->topic, &names);
    if (strategy == SUBJECT_BY_TOPIC ? !subject_lists(registry, job->topic, use, schema)
                                     : names.size == 0 && !names.failed)
        return ERROR_NONE;
    if (names.failed) {
        text_done(&names);
        return ERROR_OUT_OF_MEMORY;
    }
    struct check_entry *entry = memory_new(sizeof *entry);
    *entry = (struct check_entry){.use = *use, .holds = 1, .names = names};
    job->added[job->added_count++] = entry;
    return ERROR_NONE;
}

static void added_free(struct write_job *job)
{
    for (uint32_t i = 0; i < job->added_count; i++)
        check_entry_release(job->added[i]);
    memory_free(job->added);
    job->added = NULL;
    job->added_count = job->loaded_count = 0;
}

/* ---- a job ---- */

static void job_free(struct write_job *job)
{
    added_free(job);
    check_table_release(job->scan.table);
    check_scan_done(&job->scan);
    check_findings_done(&job->findings);
    job->checks->job_count--;
    memory_free(job);
}

static void job_answer(struct write_job *job, enum error error)
{
    static const struct batch_refusal unavailable = {
        .text = "the topic checks schemas, and the topic _schemas cannot be read now: see .health"};
    struct write_check *check = job->check;
    struct write_checks *seam = &job->checks->seam;
    const struct batch_refusal *refusal = NULL;
    executor_timer_stop(job->checks->broker->executor, &job->timer);
    job->check = NULL;
    check->job = NULL;
    if (error == ERROR_INVALID_RECORD) {
        refusal = &job->findings.refusal;
        seam->refused_records += check->partition != NULL ? refusal->refused_count : 0;
    } else if (error == WRITE_CHECK_UNAVAILABLE) {
        refusal = &unavailable;
        seam->unavailable_batches += check->partition != NULL;
    }
    check->done(check, error, refusal);
}

static void job_end(struct write_job *job, enum error error)
{
    job_answer(job, error);
    job_free(job);
}

static void job_scan(struct write_job *job)
{
    struct executor *executor = job->checks->broker->executor;
    job->state = JOB_SCANNING;
    executor_timer_stop(executor, &job->timer);
    executor_work(executor, &job->work);
}

static void job_limit(struct write_job *job)
{
    bool is_over = job->is_cancelled || job->checks->is_stopped;
    executor_timer_start(job->checks->broker->executor, &job->timer, is_over ? 0 : CHECKS_WAIT_MS);
}

static void job_load_next(struct write_job *job)
{
    struct registry *registry = job->checks->broker->registry;
    for (; job->loaded_count < job->added_count; job->loaded_count++) {
        struct check_entry *entry = job->added[job->loaded_count];
        if (!check_rule_parses(rule_of(job, &entry->use)))
            continue;
        job->load = (struct registry_load){.tag = entry->use.tag,
                                           .topic = topic_of(job, &entry->use),
                                           .is_key = entry->use.is_key,
                                           .is_for_check = true,
                                           .done = job->load.done};
        entry->schema = registry_load_cached(registry, &job->load);
        if (entry->schema != NULL)
            continue;
        job->state = JOB_LOADING;
        job_limit(job);
        registry_load_start(registry, &job->load);
        return;
    }
    struct check_table *table = check_table_with(job->scan.table, job->added, job->added_count);
    added_free(job);
    if (table == NULL) {
        job_end(job, ERROR_OUT_OF_MEMORY);
        return;
    }
    check_table_release(job->scan.table);
    job->scan.table = table;
    table_keep(job->checks, job);
    job_scan(job);
}

static void job_loaded(struct registry_load *load)
{
    struct write_job *job = container_of(load, struct write_job, load);
    struct check_entry *entry = job->added[job->loaded_count++];
    bool is_flawed = load->error == ERROR_MALFORMED || load->error == ERROR_TOO_LARGE;
    entry->schema = load->error == ERROR_NONE ? load->schema : NULL;
    if (is_flawed)
        text_add(&entry->flaw, "%s", load->problem.reason);
    if (job->check == NULL)
        job_free(job);
    else if (load->error == ERROR_OUT_OF_MEMORY || entry->flaw.failed)
        job_end(job, ERROR_OUT_OF_MEMORY);
    else if (load->error != ERROR_NONE && !is_flawed)
        job_end(job, WRITE_CHECK_UNAVAILABLE);
    else
        job_load_next(job);
}

static void job_decide(struct write_job *job);

/* True: a subject is in a context, which the refusals of the next scan name. */
static bool subjects_name(struct write_job *job)
{
    for (struct check_use use = {0}; use.is_key < 2; use.is_key++) {
        const struct registry_version *latest =
            latest_of(job->checks->broker->registry, job->topic, &use);
        if (latest == NULL || latest->schema->context.size == 0 ||
            rule_of(job, &use)->strategy != SUBJECT_BY_TOPIC)
            continue;
        (void)snprintf(job->subjects[use.is_key], SUBJECT_BYTES, "%.*s",
                       SLICE_PRINT(latest->subject->name));
        job->scan.subjects[use.is_key] = job->subjects[use.is_key];
    }
    return job->scan.subjects[0] != NULL || job->scan.subjects[1] != NULL;
}

/* Takes the missing schemas from the registry's memory. */
static void job_look(struct write_job *job)
{
    const struct check_findings *findings = &job->findings;
    bool has_context = job->is_refreshed && subjects_name(job);
    job->has_looked = true;
    if (job->scan.table == NULL)
        job->generation = registry_generation(job->checks->broker->registry);
    job->added = memory_allocate_array(findings->missing_count, sizeof(struct check_entry *));
    enum error error = job->added == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    for (uint32_t i = 0; error == ERROR_NONE && i < findings->missing_count; i++)
        error = entry_add(job, &findings->missing[i]);
    if (error != ERROR_NONE) {
        job_end(job, error);
    } else if (job->added_count > 0) {
        job_load_next(job);
    } else if (has_context) {
        added_free(job);
        job_scan(job);
    } else {
        added_free(job);
        job_decide(job);
    }
}

static void job_waited(struct write_job *job, bool is_refreshed)
{
    list_remove(&job->link);
    job->is_refreshed = is_refreshed;
    if (is_refreshed || (!job->has_looked && memory_counts(job->checks)))
        job_look(job);
    else
        job_end(job, WRITE_CHECK_UNAVAILABLE);
}

/* After each scan. */
static void job_decide(struct write_job *job)
{
    struct schema_checks *checks = job->checks;
    const struct check_findings *findings = &job->findings;
    if (job->verdict != ERROR_INVALID_RECORD || findings->missing_count == 0 ||
        findings->has_too_many || job->is_refreshed) {
        job_end(job, job->verdict);
    } else if (job->has_waited) {
        job_end(job, WRITE_CHECK_UNAVAILABLE);
    } else if (!job->has_looked && memory_counts(checks)) {
        job_look(job);
    } else {
        job->has_waited = true;
        job->state = JOB_WAITING;
        list_push(&checks->waiting, &job->link);
        job_limit(job);
        refresh_plan(checks);
    }
}

static void job_late(struct timer *timer)
{
    struct write_job *job = container_of(timer, struct write_job, timer);
    if (job->state == JOB_LOADING) {
        job_answer(job, WRITE_CHECK_UNAVAILABLE);
        return;
    }
    ASSERT(job->state == JOB_WAITING);
    job->checks->is_failing = job->checks->is_failing || !job->is_cancelled;
    job_waited(job, false);
}

static void scan_run(struct work *work)
{
    struct write_job *job = container_of(work, struct write_job, work);
    size_t bytes_max = job->checks->broker->decompressed_bytes_max;
    job->verdict =
        check_scan_batch(&job->scan, job->check,
                         bytes_max > 0 ? bytes_max : CODEC_DECOMPRESSED_BYTES_MAX, &job->findings);
}

static void scan_done(struct work *work)
{
    job_decide(container_of(work, struct write_job, work));
}

/* ---- the seam ---- */

static enum error seam_start(struct write_checks *seam, struct write_check *check)
{
    struct schema_checks *checks = checks_of(seam);
    const struct partition *partition = check->partition;
    const char *topic = partition != NULL ? partition_topic(partition) : check->topic;
    const struct schema_rules *rules =
        partition != NULL ? &partition_config(partition)->schemas : check->rules;
    size_t topic_size = strlen(topic) + 1;
    struct write_job *job = memory_allocate(sizeof *job + topic_size);
    if (job == NULL)
        return ERROR_OUT_OF_MEMORY;
    memcpy(job->topic, topic, topic_size);
    check_scan_init(&job->scan, table_take(checks, topic, rules), rules, job->topic);
    job->generation = checks->generation;
    job->checks = checks;
    job->check = check;
    job->work = (struct work){.run = scan_run, .done = scan_done};
    job->timer.fire = job_late;
    job->load.done = job_loaded;
    checks->job_count++;
    check->job = job;
    job_scan(job);
    return ERROR_NONE;
}

static void seam_cancel(struct write_check *check)
{
    struct write_job *job = check->job;
    if (job == NULL)
        return;
    job->is_cancelled = true;
    if (job->state != JOB_SCANNING)
        job_limit(job);
}

static struct record_inspector *seam_begin(struct write_checks *seam,
                                           const struct partition *partition, struct arena *arena)
{
    struct check_table *table = table_take(checks_of(seam), partition_topic(partition),
                                           &partition_config(partition)->schemas);
    if (table == NULL)
        return NULL;
    struct check_scan *scan = arena_new(arena, sizeof *scan);
    /* The inspector's reasons are never shown, so they need not name the topic. */
    check_scan_init(scan, table, &partition_config(partition)->schemas, "");
    return &scan->inspector;
}

static bool seam_end(struct record_inspector *inspector)
{
    struct check_scan *scan = container_of(inspector, struct check_scan, inspector);
    check_table_release(scan->table);
    check_scan_done(scan);
    return scan->has_passed;
}

struct write_checks *schema_checks_new(struct broker *broker)
{
    struct schema_checks *checks = memory_new(sizeof *checks);
    checks->seam = (struct write_checks){
        .begin = seam_begin, .end = seam_end, .start = seam_start, .cancel = seam_cancel};
    checks->broker = broker;
    checks->refresh.done = refreshed;
    checks->refresh_timer.fire = refresh_due;
    checks->asked_ms = now_ms(checks) - CHECKS_REFRESH_AFTER_MS;
    list_init(&checks->refresh.link);
    list_init(&checks->waiting);
    list_init(&checks->refreshing);
    return &checks->seam;
}

void schema_checks_stop(struct write_checks *seam)
{
    if (seam == NULL)
        return;
    struct schema_checks *checks = checks_of(seam);
    checks->is_stopped = true;
    executor_timer_stop(checks->broker->executor, &checks->refresh_timer);
    list_each(struct write_job, write_job, &checks->waiting, link)
        job_limit(write_job);
    list_each(struct write_job, job, &checks->refreshing, link)
        job_limit(job);
}

bool schema_checks_idle(const struct write_checks *seam)
{
    if (seam == NULL)
        return true;
    const struct schema_checks *checks = container_of(seam, struct schema_checks, seam);
    return checks->job_count == 0 && !checks->is_refreshing;
}

void schema_checks_free(struct write_checks *seam)
{
    if (seam == NULL)
        return;
    ASSERT(schema_checks_idle(seam));
    schema_checks_stop(seam);
    topics_drop(checks_of(seam), INT64_MAX);
    memory_free(checks_of(seam));
}
