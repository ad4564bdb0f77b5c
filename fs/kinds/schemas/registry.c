/* SPDX-License-Identifier: Apache-2.0 */
/* Reading `_schemas`, and what it comes to. */
#include "fs/kinds/schemas/registry.h"

#include "base/memory.h"
#include "fs/kinds/schemas/schema_record.h"
#include "fs/tree/tree.h"
#include "handle/broker.h"

enum {
    REFRESH_MS_MAX = 10000,
    LOOK_MS = 50,
    VERSIONS_MIN = 4,
};

const char schemas_topic[] = "_schemas";
static const char level_default[] = "BACKWARD"; /* Confluent's. */

/* ---- what is known ---- */

struct schema_subject *registry_find(const struct registry *registry, const char *name)
{
    struct schema_subject *subject;
    HASH_FIND_STR(registry->subjects, name, subject);
    return subject;
}

const struct schema_version *schema_latest(const struct schema_subject *subject)
{
    uint32_t at = subject == NULL ? 0 : subject->count;
    while (at > 0 && subject->versions[at - 1].is_deleted)
        at--;
    return at == 0 ? NULL : &subject->versions[at - 1];
}

const struct schema_version *schema_version_find(const struct schema_subject *subject,
                                                 int32_t version)
{
    for (uint32_t i = 0; subject != NULL && i < subject->count; i++) {
        if (subject->versions[i].version == version)
            return &subject->versions[i];
    }
    return NULL;
}

const char *registry_level(const struct registry *registry, const struct schema_subject *subject)
{
    if (subject != NULL && subject->level != NULL)
        return subject->level;
    return registry->level == NULL ? level_default : registry->level;
}

static void version_done(struct schema_version *version)
{
    memory_free(version->type);
    memory_free(version->text);
}

static void forget_all(struct registry *registry)
{
    struct schema_subject *subject;
    struct schema_subject *next;
    HASH_ITER(hh, registry->subjects, subject, next)
    {
        HASH_DEL(registry->subjects, subject);
        for (uint32_t i = 0; i < subject->count; i++)
            version_done(&subject->versions[i]);
        memory_free(subject->versions);
        memory_free(subject->level);
        memory_free(subject);
    }
    memory_free(registry->level);
    registry->level = NULL;
    registry->id_max = 0;
    registry->next = -1;
    registry->topic_id = (struct uuid){0};
}

/* ---- records ---- */

static struct schema_subject *subject_enter(struct registry *registry, const char *name)
{
    struct schema_subject *subject = registry_find(registry, name);
    if (subject != NULL)
        return subject;
    subject = memory_allocate(sizeof *subject + strlen(name) + 1);
    if (subject == NULL)
        return NULL;
    memcpy(subject->name, name, strlen(name) + 1);
    HASH_ADD_STR(registry->subjects, name, subject);
    if (subject->hh.tbl != NULL)
        return subject;
    memory_free(subject);
    return NULL;
}

/* Its place in the order, made when it has none. */
static struct schema_version *version_enter(struct schema_subject *subject, int32_t version)
{
    uint32_t at = subject->count;
    while (at > 0 && subject->versions[at - 1].version >= version)
        at--;
    if (at < subject->count && subject->versions[at].version == version)
        return &subject->versions[at];
    if (subject->count == subject->capacity) {
        uint32_t capacity = subject->capacity == 0 ? VERSIONS_MIN : subject->capacity * 2;
        struct schema_version *longer = memory_resize(subject->versions, capacity * sizeof *longer);
        if (longer == NULL)
            return NULL;
        subject->versions = longer;
        subject->capacity = capacity;
    }
    struct schema_version *found = &subject->versions[at];
    memmove(found + 1, found, (subject->count - at) * sizeof *found);
    *found = (struct schema_version){.version = version};
    subject->count++;
    return found;
}

static void version_remove(struct schema_subject *subject, int32_t version)
{
    for (uint32_t i = 0; i < subject->count; i++) {
        if (subject->versions[i].version != version)
            continue;
        version_done(&subject->versions[i]);
        subject->count--;
        memmove(&subject->versions[i], &subject->versions[i + 1],
                (subject->count - i) * sizeof subject->versions[0]);
        return;
    }
}

static bool text_replace(char **text, const char *with)
{
    char *copy = with == NULL ? NULL : memory_copy_text(with, strlen(with));
    if (with != NULL && copy == NULL)
        return false;
    memory_free(*text);
    *text = copy;
    return true;
}

static bool version_take(struct schema_subject *subject, const struct schema_record *record)
{
    struct schema_version *version = version_enter(subject, record->version);
    if (version == NULL)
        return false;
    version->id = record->id;
    version->is_deleted = record->is_deleted;
    return text_replace(&version->type, record->type) && text_replace(&version->text, record->text);
}

/* False: out of memory. */
static bool record_take(struct registry *registry, const struct schema_record *record)
{
    const char *level = record->is_gone ? NULL : record->level;
    if (record->kind == SCHEMA_RECORD_LEVEL && record->subject == NULL)
        return text_replace(&registry->level, level);
    struct schema_subject *subject = subject_enter(registry, record->subject);
    if (subject == NULL)
        return false;
    if (record->kind == SCHEMA_RECORD_LEVEL)
        return text_replace(&subject->level, level);
    if (record->kind == SCHEMA_RECORD_SUBJECT_DELETED) {
        for (uint32_t i = 0; !record->is_gone && i < subject->count; i++)
            subject->versions[i].is_deleted |= subject->versions[i].version <= record->version;
        return true;
    }
    if (record->id > registry->id_max) /* Of deleted ones too: data may name them. */
        registry->id_max = record->id;
    if (!record->is_gone)
        return version_take(subject, record);
    version_remove(subject, record->version);
    return true;
}

/* A line here is a schema_record, whose pointers only say which texts there are, and these behind
 * it, each with a NUL. */
static const char *text_take(const char *named, const char **at)
{
    const char *text = *at;
    if (named == NULL)
        return NULL;
    *at += strlen(text) + 1;
    return text;
}

static void add_text(struct text *line, const char *text)
{
    if (text != NULL)
        text_add_bytes(line, text, strlen(text) + 1);
}

/* On a thread of the pool: parsing takes too long for the monitor. */
static void schema_format_write(const struct record_place *place, const struct record *record,
                                struct text *line)
{
    struct schema_record parsed;
    (void)place;
    if (!schema_record_read(record->key, record->value, &parsed)) {
        line->failed |= parsed.lacked_memory;
        return;
    }
    text_add_bytes(line, &parsed, sizeof parsed);
    add_text(line, parsed.subject);
    add_text(line, parsed.type);
    add_text(line, parsed.text);
    add_text(line, parsed.level);
    schema_record_done(&parsed);
}

static bool line_take(struct registry *registry, const struct client_record *line)
{
    struct schema_record record;
    const char *at = (const char *)line->line + sizeof record;
    if (line->size < sizeof record)
        return true; /* It says nothing that matters here. */
    memcpy(&record, line->line, sizeof record);
    record.subject = text_take(record.subject, &at);
    record.type = text_take(record.type, &at);
    record.text = text_take(record.text, &at);
    record.level = text_take(record.level, &at);
    return record_take(registry, &record);
}

/* ---- a refresh ---- */

static void begin(struct registry *registry);

static void finish(struct registry *registry)
{
    struct list served;
    executor_timer_stop(tree_executor(registry->tree), &registry->timer);
    if (registry->error == ERROR_OUT_OF_MEMORY)
        forget_all(registry); /* It is read again, whole. */
    list_move(&registry->serving, &served);
    for (struct list *link; (link = list_take(&served)) != NULL;) {
        struct registry_wait *wait = container_of(link, struct registry_wait, link);
        wait->done(wait, registry->error);
    }
    registry->is_busy = false;
    atomic_fetch_sub_explicit(&registry->tree->operations, 1, memory_order_release);
    if (!list_empty(&registry->waiting))
        begin(registry);
}

static void consumer_ended(struct client_consumer *consumer)
{
    struct registry *registry = consumer->owner;
    registry->next = consumer->next;
    finish(registry);
}

static void records_arrived(struct client_consumer *consumer)
{
    struct registry *registry = consumer->owner;
    for (struct client_record *line; (line = client_consumer_take(consumer)) != NULL;) {
        if (registry->error == ERROR_NONE && !line_take(registry, line))
            registry->error = ERROR_OUT_OF_MEMORY;
        memory_free(line);
    }
    if (registry->error == ERROR_NONE)
        registry->error = consumer->error;
    if (registry->error != ERROR_NONE || client_consumer_is_over(consumer))
        client_consumer_end(consumer);
    else
        client_consumer_fetch(consumer);
}

/* Ends a refresh that takes too long, or that the mount's end waits for. */
static void deadline_check(struct timer *timer)
{
    struct registry *registry = container_of(timer, struct registry, timer);
    struct executor *executor = tree_executor(registry->tree);
    if (!registry->tree->closing && executor_monotonic_ms(executor) < registry->deadline_ms) {
        executor_timer_start(executor, timer, LOOK_MS);
        return;
    }
    registry->error = ERROR_REQUEST_TIMED_OUT;
    if (registry->request.is_running)
        client_request_cancel(&registry->request);
    else
        client_consumer_end(&registry->consumer);
}

static void end_known(struct client_request *request)
{
    struct registry *registry = container_of(request, struct registry, request);
    struct client_consumer *consumer = &registry->consumer;
    if (registry->error == ERROR_NONE && request->error == ERROR_UNKNOWN_TOPIC_OR_PARTITION)
        forget_all(registry);
    else if (registry->error == ERROR_NONE)
        registry->error = request->error;
    bool has_end = request->error == ERROR_NONE && registry->error == ERROR_NONE;
    if (has_end)
        consumer->end = client_offset_found(request);
    client_request_done(request);
    if (has_end && !client_consumer_is_over(consumer))
        client_consumer_fetch(consumer);
    else
        finish(registry);
}

/* Asks the leader where the topic ends. */
static void end_request(struct timer *timer)
{
    struct registry *registry = container_of(timer, struct registry, timer);
    struct client_consumer *consumer = &registry->consumer;
    struct broker *broker = registry->tree->broker;
    const struct catalog_topic *topic =
        catalog_topic_find(broker->catalog, slice_of(schemas_topic));
    if (topic == NULL || !uuid_equals(&topic->id, &registry->topic_id))
        forget_all(registry);
    if (topic == NULL) {
        finish(registry);
        return;
    }
    client_consumer_init(consumer, broker, SLICE_NULL);
    consumer->owner = registry;
    consumer->topic_id = registry->topic_id = topic->id;
    consumer->topic = slice_of(schemas_topic);
    consumer->read_uncommitted = registry->tree->options.read_uncommitted;
    consumer->next = registry->next;
    consumer->write_line = schema_format_write;
    consumer->arrived = records_arrived;
    consumer->ended = consumer_ended;
    registry->error =
        client_offset_request_init(&registry->request, consumer, CLIENT_OFFSET_LATEST);
    if (registry->error != ERROR_NONE) {
        client_request_done(&registry->request);
        finish(registry);
        return;
    }
    registry->request.done = end_known;
    client_request_start(&registry->request, CLIENT_NO_DEADLINE);
    timer->fire = deadline_check;
    executor_timer_start(broker->executor, timer, LOOK_MS);
}

static void begin(struct registry *registry)
{
    struct executor *executor = tree_executor(registry->tree);
    registry->is_busy = true;
    registry->error = ERROR_NONE;
    registry->deadline_ms = executor_monotonic_ms(executor) + REFRESH_MS_MAX;
    atomic_fetch_add_explicit(&registry->tree->operations, 1, memory_order_relaxed);
    list_move(&registry->waiting, &registry->serving);
    registry->timer.fire = end_request;
    executor_timer_start(executor, &registry->timer, 0);
}

void registry_refresh(struct registry *registry, struct registry_wait *wait)
{
    list_push(&registry->waiting, &wait->link);
    if (!registry->is_busy)
        begin(registry);
}

/* ---- life ---- */

enum error registry_new(struct tree *tree, struct registry **ret_registry)
{
    struct registry *registry = memory_allocate(sizeof *registry);
    if (registry == NULL)
        return ERROR_OUT_OF_MEMORY;
    registry->tree = tree;
    registry->next = -1;
    list_init(&registry->changes);
    list_init(&registry->serving);
    list_init(&registry->waiting);
    *ret_registry = registry;
    return ERROR_NONE;
}

void registry_free(struct registry *registry)
{
    if (registry == NULL)
        return;
    forget_all(registry);
    memory_free(registry);
}
