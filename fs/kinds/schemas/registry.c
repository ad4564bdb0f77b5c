/* SPDX-License-Identifier: Apache-2.0 */
/* Reading `_schemas`, and what it comes to. */
#include "fs/kinds/schemas/registry.h"

#include "base/memory.h"
#include "fs/kinds/schemas/schema_record.h"
#include "fs/tree/tree.h"
#include "handle/broker.h"
#include "wire/api_list_offsets.h"

enum {
    ANSWER_WAIT_MS = 3000,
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

/* A job here is a schema_record, whose pointers only say which texts there are, and these behind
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

static const struct record_format schema_format = {.write = schema_format_write};

static bool job_take(struct registry *registry, const struct job *job)
{
    struct schema_record record;
    const char *at = (const char *)job->line + sizeof record;
    if (job->size < sizeof record)
        return true; /* It says nothing that matters here. */
    memcpy(&record, job->line, sizeof record);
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

static void place_over(struct place *place)
{
    struct registry *registry = place->owner;
    registry->next = place->next;
    finish(registry);
}

static void place_arrived(struct place *place)
{
    struct registry *registry = place->owner;
    for (struct list *link; (link = list_take(&place->jobs)) != NULL;) {
        struct job *job = container_of(link, struct job, link);
        if (registry->error == ERROR_NONE && !job_take(registry, job))
            registry->error = ERROR_OUT_OF_MEMORY;
        memory_free(job);
    }
    if (place->error != ERROR_NONE && registry->error == ERROR_NONE)
        registry->error = place->error;
    if (registry->error != ERROR_NONE || place_is_over(place))
        place_end(place);
    else
        place_fetch(place);
}

static void ask_end(struct registry *registry);

/* Until the leader has answered; and nobody waits for ever. */
static void look(struct timer *timer)
{
    struct registry *registry = container_of(timer, struct registry, timer);
    struct executor *executor = tree_executor(registry->tree);
    bool is_late =
        registry->tree->closing || executor_monotonic_ms(executor) >= registry->deadline_ms;
    bool is_reading = registry->place.owner != NULL;
    if (!is_late) {
        executor_timer_start(executor, timer, LOOK_MS);
        if (!is_reading && !registry->ask.running)
            ask_end(registry);
        return;
    }
    registry->error = ERROR_REQUEST_TIMED_OUT;
    if (is_reading)
        place_end(&registry->place);
    else if (registry->ask.running)
        ask_cancel(&registry->ask);
    else
        finish(registry);
}

static void read_to(struct registry *registry, int64_t end)
{
    struct place *place = &registry->place;
    if (registry->next >= 0 && end <= registry->next) {
        finish(registry);
        return;
    }
    place_init(place, registry->tree);
    place->owner = registry;
    place->topic_id = registry->topic_id;
    place->topic = slice_of(schemas_topic);
    place->next = registry->next;
    place->end = end;
    place->is_known = true;
    place->format = &schema_format;
    place->arrived = place_arrived;
    place->ended = place_over;
    place_fetch(place);
}

static void end_known(struct ask *ask)
{
    struct registry *registry = container_of(ask, struct registry, ask);
    const struct list_offsets_response *response = ask->request.response;
    bool is_known = ask->error == ERROR_NONE && response->topics_count == 1 &&
                    response->topics[0].partitions_count == 1 &&
                    response->topics[0].partitions[0].error_code == 0;
    int64_t end = is_known ? response->topics[0].partitions[0].offset : -1;
    ask_done(ask);
    if (registry->error != ERROR_NONE)
        finish(registry);
    else if (is_known)
        read_to(registry, end);
} /* Else it is asked again by the timer. */

/* Asks the leader where the topic ends. */
static void ask_end(struct registry *registry)
{
    struct catalog_partition partition;
    struct ask *ask = &registry->ask;
    const struct catalog *catalog = registry->tree->broker->catalog;
    const struct catalog_topic *topic = catalog_topic_find(catalog, slice_of(schemas_topic));
    if (topic == NULL || !uuid_equals(&topic->id, &registry->topic_id)) {
        forget_all(registry);
        if (topic == NULL) {
            finish(registry);
            return;
        }
        registry->topic_id = topic->id;
    }
    if (!catalog_partition_find(catalog, topic, 0, &partition) || partition.leader < 0)
        return;
    if (ask_init(ask, registry->tree, NULL, API_LIST_OFFSETS, PLACE_OFFSET_VERSION) != ERROR_NONE ||
        !place_offset_fill(ask, slice_of(schemas_topic), 0, TIMESTAMP_LATEST)) {
        ask_done(ask);
        return;
    }
    ask->done = end_known;
    ask_start(ask, partition.leader, ANSWER_WAIT_MS);
}

static void begin(struct registry *registry)
{
    struct executor *executor = tree_executor(registry->tree);
    registry->is_busy = true;
    registry->error = ERROR_NONE;
    registry->place.owner = NULL;
    registry->deadline_ms = executor_monotonic_ms(executor) + REFRESH_MS_MAX;
    atomic_fetch_add_explicit(&registry->tree->operations, 1, memory_order_relaxed);
    list_move(&registry->waiting, &registry->serving);
    registry->timer.fire = look;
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
