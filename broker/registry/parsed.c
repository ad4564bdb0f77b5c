/* SPDX-License-Identifier: Apache-2.0 */
/* The closure of a schema's references, the cache, and loads. */
#include "registry/parsed.h"

#include "base/account.h"
#include "handle/broker.h"

enum {
    TRIM_MS = 1000,
    WALK_STEPS_MAX = 1 << 22, /* The walk holds the monitor. */
};

struct cached {
    struct list link; /* In no list while it is being loaded. */
    struct stored_schema *of;
    struct list loads;     /* struct registry_load: they wait for it. */
    size_t bytes;          /* Without the schema, which counts itself. */
    struct schema *schema; /* NULL: the text cannot be parsed. */
    enum error error;
    char reason[];
};

/* ---- the cache ---- */

static bool is_loading(const struct cached *cached)
{
    return list_empty(&cached->link);
}

void cache_drop(struct stored_schema *schema)
{
    struct cached *cached = schema->cached;
    if (cached == NULL || is_loading(cached))
        return;
    schema->cached = NULL;
    list_remove(&cached->link);
    account_give(ACCOUNT_CACHES, cached->bytes);
    schema_release(cached->schema);
    memory_free(cached);
}

static void cache_drop_oldest(struct registry *registry)
{
    cache_drop(container_of(registry->cache.next, struct cached, link)->of);
}

void cache_empty(struct registry *registry)
{
    while (!list_empty(&registry->cache))
        cache_drop_oldest(registry);
}

static void cache_trim(struct registry *registry)
{
    while (!list_empty(&registry->cache) &&
           account_held(ACCOUNT_CACHES) > account_share(ACCOUNT_CACHES))
        cache_drop_oldest(registry);
}

static void trim_plan(struct registry *registry);

static void trim_due(struct timer *timer)
{
    struct registry *registry = container_of(timer, struct registry, cache_timer);
    cache_trim(registry);
    trim_plan(registry);
}

/* The share falls when other kinds grow. */
static void trim_plan(struct registry *registry)
{
    if (!registry->trims_cache || list_empty(&registry->cache) ||
        timer_running(&registry->cache_timer))
        return;
    registry->cache_timer.fire = trim_due;
    executor_timer_start(registry->broker->executor, &registry->cache_timer, TRIM_MS);
}

static const struct cached *cache_find(struct registry *registry,
                                       const struct stored_schema *schema)
{
    struct cached *cached = schema->cached;
    if (cached == NULL || is_loading(cached))
        return NULL;
    list_remove(&cached->link);
    list_push(&registry->cache, &cached->link);
    return cached;
}

void parsing_keep(const struct parsing *parsing, struct registry *registry)
{
    struct stored_schema *stored = parsing->stored;
    bool is_final = parsing->error == ERROR_MALFORMED || parsing->error == ERROR_TOO_LARGE;
    if ((parsing->schema == NULL && !is_final) || parsing->lacks_reference ||
        stored->cached != NULL || list_empty(&stored->shown.versions) ||
        parsing->upheaval != registry->upheaval)
        return;
    size_t reason_size = is_final ? strlen(parsing->problem.reason) : 0;
    struct cached *cached = memory_allocate(sizeof *cached + reason_size + 1);
    if (cached == NULL)
        return; /* It is parsed again when it is needed. */
    memcpy(cached->reason, parsing->problem.reason, reason_size);
    cached->of = stored;
    cached->error = parsing->error;
    cached->schema = is_final ? NULL : schema_hold(parsing->schema);
    cached->bytes = sizeof *cached + reason_size;
    account_add(ACCOUNT_CACHES, cached->bytes);
    cache_trim(registry);
    list_push(&registry->cache, &cached->link);
    stored->cached = cached;
    trim_plan(registry);
}

struct schema *registry_load_cached(struct registry *registry, const struct registry_load *load)
{
    const struct registry_schema *schema =
        registry_schema_of_topic(registry, &load->tag, load->topic, load->is_key);
    const struct cached *cached =
        schema == NULL ? NULL : cache_find(registry, stored_schema_of(schema));
    return cached == NULL || cached->schema == NULL ? NULL : schema_hold(cached->schema);
}

/* ---- references ---- */

struct walk {
    struct registry *registry;
    struct parsing *parsing;
    struct stored_schema *deepest; /* The end of the path. */
    uint32_t depth, steps;
};

static enum error source_add(struct parsing *parsing, struct slice name,
                             struct stored_schema *schema)
{
    if (parsing->count == parsing->capacity) {
        uint32_t capacity = 2 * parsing->capacity + 4;
        struct schema_source *sources = memory_resize(parsing->sources, capacity * sizeof *sources);
        if (sources == NULL)
            return ERROR_OUT_OF_MEMORY;
        parsing->sources = sources;
        struct stored_schema **held =
            memory_resize(parsing->held, capacity * sizeof(struct stored_schema *));
        if (held == NULL)
            return ERROR_OUT_OF_MEMORY;
        parsing->held = held;
        parsing->capacity = capacity;
    }
    parsing->sources[parsing->count] = (struct schema_source){name, schema->shown.text};
    parsing->held[parsing->count++] = stored_schema_hold(schema);
    parsing->bytes += schema->shown.text.size;
    return ERROR_NONE;
}

/* The first schema under a name stays. Avro's types have their own names, so there one schema under
 * two names counts once. */
static bool is_added(struct walk *walk, const struct stored_schema *schema, struct slice name)
{
    const struct parsing *parsing = walk->parsing;
    if (schema->walk == walk->registry->walks &&
        (parsing->format == SCHEMA_AVRO || slice_equals(schema->walk_name, name)))
        return true;
    for (uint32_t i = 0; i < parsing->count; i++, walk->steps++) {
        if (slice_equals(parsing->sources[i].name, name))
            return true;
    }
    return false;
}

static enum error reference_refuse(struct walk *walk, const struct registry_reference *reference,
                                   const char *why)
{
    return schema_refuse(&walk->parsing->problem, ERROR_MALFORMED,
                         "the reference \"%.*s\" to version %d of subject \"%.*s\" %s",
                         SLICE_PRINT(reference->name), reference->version,
                         SLICE_PRINT(reference->subject), why);
}

/* Puts the schema at the end of the path, unless it has been added already. */
static enum error reference_enter(struct walk *walk, struct slice from,
                                  const struct registry_reference *reference)
{
    struct parsing *parsing = walk->parsing;
    const struct registry_version *version = registry_version_find(
        registry_subject_from(walk->registry, from, reference->subject), reference->version, true);
    parsing->lacks_reference = version == NULL;
    if (version == NULL)
        return reference_refuse(walk, reference, "names no version that exists");
    struct stored_schema *schema = stored_schema_of(version->schema);
    if (schema->is_on_path)
        return reference_refuse(walk, reference, "is part of a cycle");
    if (schema->shown.format != parsing->format || schema->has_unknown_format)
        return reference_refuse(walk, reference, "names a schema of another type");
    if (++walk->steps > WALK_STEPS_MAX)
        return schema_refuse(&parsing->problem, ERROR_TOO_LARGE,
                             "the references take more than %d steps to follow", WALK_STEPS_MAX);
    if (is_added(walk, schema, reference->name))
        return ERROR_NONE;
    if (parsing->count + walk->depth >= SCHEMA_REFERENCES_MAX)
        return schema_refuse(&parsing->problem, ERROR_TOO_LARGE,
                             "the schema refers to more than %d others", SCHEMA_REFERENCES_MAX);
    schema->is_on_path = true;
    schema->walk = walk->registry->walks;
    schema->walk_name = reference->name;
    schema->walk_parent = walk->deepest;
    schema->walk_next = 0;
    walk->deepest = schema;
    walk->depth++;
    return ERROR_NONE;
}

/* Adds the schema behind those that it refers to. A chain may have thousands of schemas, which is
 * too deep for recursion on a procedure's stack. */
static enum error reference_follow(struct walk *walk, struct slice from,
                                   const struct registry_reference *reference)
{
    enum error error = reference_enter(walk, from, reference);
    while (walk->deepest != NULL) {
        struct stored_schema *schema = walk->deepest;
        if (error == ERROR_NONE && schema->walk_next < schema->shown.reference_count) {
            error = reference_enter(walk, schema->shown.context,
                                    &schema->shown.references[schema->walk_next++]);
            continue;
        }
        schema->is_on_path = false;
        walk->deepest = schema->walk_parent;
        walk->depth--;
        if (error == ERROR_NONE)
            error = source_add(walk->parsing, schema->walk_name, schema);
    }
    return error;
}

static struct walk walk_begin(struct parsing *parsing, struct registry *registry,
                              enum schema_format format, struct slice text)
{
    *parsing = (struct parsing){
        .format = format, .text = text, .bytes = text.size, .upheaval = registry->upheaval};
    registry->walks++;
    return (struct walk){.registry = registry, .parsing = parsing};
}

void parsing_init(struct parsing *parsing, struct registry *registry, struct slice subject,
                  enum schema_format format, struct slice text, struct slice references)
{
    struct walk walk = walk_begin(parsing, registry, format, text);
    struct registry_reference reference;
    while (parsing->error == ERROR_NONE && reference_unpack(&references, &reference))
        parsing->error = reference_follow(&walk, subject, &reference);
}

void parsing_init_stored(struct parsing *parsing, struct registry *registry,
                         struct stored_schema *stored)
{
    struct walk walk = walk_begin(parsing, registry, stored->shown.format, stored->shown.text);
    const struct cached *cached = cache_find(registry, stored);
    parsing->stored = stored_schema_hold(stored);
    if (cached != NULL && cached->schema != NULL)
        parsing->schema = schema_hold(cached->schema);
    else if (cached != NULL)
        parsing->error = schema_refuse(&parsing->problem, cached->error, "%s", cached->reason);
    else if (stored->has_unknown_format)
        parsing->error = schema_refuse(&parsing->problem, ERROR_MALFORMED,
                                       "its schemaType is not AVRO, PROTOBUF or JSON");
    stored->is_on_path = true;
    for (uint32_t i = 0;
         cached == NULL && parsing->error == ERROR_NONE && i < stored->shown.reference_count; i++)
        parsing->error =
            reference_follow(&walk, stored->shown.context, &stored->shown.references[i]);
    stored->is_on_path = false;
}

void parsing_run(struct parsing *parsing)
{
    if (parsing->schema == NULL && parsing->error == ERROR_NONE)
        parsing->error = schema_parse(parsing->format, parsing->text, parsing->sources,
                                      parsing->count, &parsing->schema, &parsing->problem);
    if (parsing->error != ERROR_NONE)
        parsing->schema = NULL;
}

void parsing_done(struct parsing *parsing)
{
    for (uint32_t i = 0; i < parsing->count; i++)
        stored_schema_release(parsing->held[i]);
    stored_schema_release(parsing->stored);
    schema_release(parsing->schema);
    memory_free(parsing->sources);
    memory_free(parsing->held);
    *parsing = (struct parsing){0};
}

/* ---- loads ---- */

/* All loads of one schema share one job of the pool. */
struct loading {
    struct work work;
    struct registry *registry;
    struct parsing parsing;
    struct cached *waiting;
};

static void load_deliver(struct task *task)
{
    struct registry_load *load = container_of(task, struct registry_load, task);
    load->registry->under_way--;
    load->done(load);
}

void load_finish(struct registry_load *load, enum error error, struct schema *schema)
{
    load->error = error;
    load->schema = schema == NULL ? NULL : schema_hold(schema);
    load->task.run = load_deliver;
    executor_post(load->registry->broker->executor, &load->task);
}

static void loading_run(struct work *work)
{
    parsing_run(&container_of(work, struct loading, work)->parsing);
}

static void loading_done(struct work *work)
{
    struct loading *loading = container_of(work, struct loading, work);
    struct parsing *parsing = &loading->parsing;
    parsing->stored->cached = NULL;
    parsing_keep(parsing, loading->registry);
    for (struct list *link; (link = list_take(&loading->waiting->loads)) != NULL;) {
        struct registry_load *load = container_of(link, struct registry_load, wait.link);
        load->problem = parsing->problem;
        load_finish(load, parsing->error, parsing->schema);
    }
    parsing_done(parsing);
    memory_free(loading->waiting);
    memory_free(loading);
}

static void loading_start(struct registry *registry, struct stored_schema *schema)
{
    struct loading *loading = memory_new(sizeof *loading);
    struct cached *waiting = memory_new(sizeof *waiting);
    loading->work = (struct work){.run = loading_run, .done = loading_done};
    loading->registry = registry;
    loading->waiting = waiting;
    parsing_init_stored(&loading->parsing, registry, schema);
    list_init(&waiting->link);
    list_init(&waiting->loads);
    schema->cached = waiting;
    executor_work(registry->broker->executor, &loading->work);
}

static void load_known(struct registry_load *load, struct stored_schema *schema)
{
    const struct cached *cached = cache_find(load->registry, schema);
    load->id = schema->shown.id;
    contract_write_rule(schema->shown.contract, load->write_rule);
    if (cached != NULL)
        load_finish(load, schema_refuse(&load->problem, cached->error, "%s", cached->reason),
                    cached->schema);
    else {
        if (schema->cached == NULL)
            loading_start(load->registry, schema);
        list_push(&schema->cached->loads, &load->wait.link);
    }
}

static const struct registry_schema *load_find(const struct registry_load *load)
{
    if (load->is_for_check)
        return registry_schema_of_topic(load->registry, &load->tag, load->topic, load->is_key);
    if (slice_is_null(load->subject))
        return registry_schema_of_stored(load->registry, &load->tag, load->topic, load->is_key);
    const struct registry_version *latest = registry_version_anywhere(
        load->registry, alias_or_name(load->registry, load->subject), -1, false);
    return latest == NULL ? NULL : latest->schema;
}

static void load_refreshed(struct registry_wait *wait, enum error error)
{
    struct registry_load *load = container_of(wait, struct registry_load, wait);
    const struct registry_schema *schema = load_find(load);
    if (error != ERROR_NONE || schema == NULL)
        load_finish(load, error == ERROR_NONE ? ERROR_NOT_FOUND : error, NULL);
    else
        load_known(load, stored_schema_of(schema));
}

static void load_begin(struct registry *registry, struct registry_load *load)
{
    registry->under_way++;
    load->registry = registry;
    load->problem = (struct schema_problem){0};
    load->write_rule[0] = '\0';
}

void registry_load_known(struct registry *registry, struct registry_load *load,
                         const struct registry_schema *schema)
{
    load_begin(registry, load);
    load_known(load, stored_schema_of(schema));
}

static void load_from_memory(struct registry_wait *wait, enum error error)
{
    struct registry_load *load = container_of(wait, struct registry_load, wait);
    const struct registry_schema *schema =
        slice_is_null(load->subject) && load->registry->is_whole ? load_find(load) : NULL;
    (void)error;
    wait->done = schema == NULL ? load_refreshed : load_from_memory;
    if (schema == NULL)
        registry_refresh(load->registry, wait);
    else if (!registry_refresh_if_old(load->registry, wait))
        load_known(load, stored_schema_of(schema));
}

void registry_load_start(struct registry *registry, struct registry_load *load)
{
    load_begin(registry, load);
    if (registry->remote != NULL)
        registry->remote->load_start(registry, load);
    else
        load_from_memory(&load->wait, ERROR_NONE);
}
