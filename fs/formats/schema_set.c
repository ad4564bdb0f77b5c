/* SPDX-License-Identifier: Apache-2.0 */
/* A table of the registry's answers, by tag and partition. */
#include "fs/formats/schema_set.h"

#include "base/table.h"

#include <stdio.h>

/* Without padding. It is a value of the hand-over store too, so it cannot change. */
struct entry_head {
    struct schema_tag tag;
    int32_t partition;
    int64_t unknown_to;
    uint64_t topic_mark; /* The set's, in the store only. */
    int32_t id;          /* Not 0: records from unknown_to on were decoded. */
    uint32_t flaw_size;  /* These bytes follow. A single byte is a claim_verdict. */
};

enum { KEY_BYTES = offsetof(struct entry_head, unknown_to) };
_Static_assert(sizeof(struct entry_head) == 48, "the hand-over store holds these bytes");

/* An entry with a schema no longer changes, and stays as long as the set. */
struct schema_entry {
    UT_hash_handle hh;
    struct schema *schema;
    char *write_rule;
    struct entry_head head;
    char flaw[];
};

static struct schema_entry *entry_find(struct schema_set *set, const struct schema_tag *tag,
                                       int32_t partition)
{
    const struct entry_head key = {.tag = *tag, .partition = partition};
    struct schema_entry *entry;
    HASH_FIND(hh, set->entries, &key, KEY_BYTES, entry);
    return entry;
}

/* NULL: out of memory. */
static struct schema_entry *entry_add(struct schema_set *set, const struct entry_head *head,
                                      const void *flaw)
{
    struct schema_entry *entry = memory_allocate(sizeof *entry + head->flaw_size + 1);
    if (entry == NULL)
        return NULL;
    entry->head = *head;
    if (head->flaw_size > 0)
        memcpy(entry->flaw, flaw, head->flaw_size);
    HASH_ADD(hh, set->entries, head, KEY_BYTES, entry);
    if (entry->hh.tbl == NULL) {
        memory_free(entry);
        return NULL;
    }
    set->unknown_count += head->id == 0;
    return entry;
}

static enum error want(struct schema_cursor *cursor, const struct schema_tag *tag, bool is_key,
                       int64_t offset)
{
    uint32_t at = cursor->wanted_count == SCHEMA_WANTS_MAX ? SCHEMA_WANTS_MAX : 0;
    while (at < cursor->wanted_count && memcmp(&cursor->wanted[at], tag, sizeof *tag) != 0)
        at++;
    if (at == cursor->wanted_count && at < SCHEMA_WANTS_MAX) {
        cursor->is_wanted_for_key[at] = is_key;
        cursor->wanted[cursor->wanted_count++] = *tag;
    }
    if (cursor->wanted_to <= offset)
        cursor->wanted_to = offset + 1;
    return ERROR_PENDING;
}

static enum claim_verdict verdict_of(const struct schema_entry *entry)
{
    return entry->head.flaw_size == 1 ? (enum claim_verdict)entry->flaw[0] : CLAIM_ACCEPTED;
}

static enum error unknown_explain(const struct schema_entry *entry, struct schema_problem *problem)
{
    char name[48] = "the GUID ";
    const struct schema_tag named = claim_tag(&entry->head.tag), *tag = &named;
    if (verdict_of(entry) != CLAIM_ACCEPTED)
        return schema_refuse(
            problem, ERROR_NOT_FOUND, "%s",
            claim_reason(verdict_of(entry), claim_is_doubtful_key(&entry->head.tag)));
    if (tag->id != 0)
        (void)snprintf(name, sizeof name, "the id %d", tag->id);
    for (size_t i = 0, at = strlen(name); tag->id == 0 && i < UUID_BYTES; i++)
        at +=
            (size_t)snprintf(name + at, sizeof name - at, "%s%02x",
                             i == 4 || i == 6 || i == 8 || i == 10 ? "-" : "", tag->guid.bytes[i]);
    if (entry->head.flaw_size > 0)
        return schema_refuse(problem, ERROR_NOT_FOUND, "the schema with %s cannot be parsed: %s",
                             name, entry->flaw);
    return schema_refuse(problem, ERROR_NOT_FOUND, "no schema has %s", name);
}

/* Under the lock, or once the cursor has found a schema. */
static bool is_outdated(const struct schema_set *set)
{
    return set->topic_mark != 0 && set->current_mark != NULL &&
           set->topic_mark != atomic_load_explicit(set->current_mark, memory_order_relaxed);
}

enum error schema_set_bind(struct schema_set *set, const atomic_uint_fast64_t *current_mark)
{
    (void)pthread_mutex_lock(&set->lock);
    if (set->current_mark == NULL)
        set->current_mark = current_mark;
    if (set->topic_mark == 0)
        set->topic_mark = atomic_load(current_mark);
    enum error error = is_outdated(set) ? ERROR_STALE : ERROR_NONE;
    (void)pthread_mutex_unlock(&set->lock);
    return error;
}

enum error schema_set_find(struct schema_cursor *cursor, const struct schema_tag *tag, bool is_key,
                           int64_t offset, struct schema_found *ret_found,
                           struct schema_problem *problem)
{
    const struct schema_entry *entry = cursor->last[is_key];
    enum claim_verdict verdict = CLAIM_ACCEPTED;
    enum error error = ERROR_NONE;
    if (entry == NULL || memcmp(&entry->head.tag, tag, sizeof *tag) != 0 ||
        offset < entry->head.unknown_to || is_outdated(cursor->set)) {
        (void)pthread_mutex_lock(&cursor->set->lock);
        entry = is_outdated(cursor->set) ? NULL : entry_find(cursor->set, tag, cursor->partition);
        if (entry != NULL && offset < entry->head.unknown_to)
            error = unknown_explain(entry, problem);
        else if (entry == NULL || entry->schema == NULL)
            error = want(cursor, tag, is_key, offset);
        else
            cursor->last[is_key] = entry;
        if (entry != NULL && error == ERROR_NOT_FOUND)
            verdict = verdict_of(entry);
        (void)pthread_mutex_unlock(&cursor->set->lock);
    }
    *ret_found = (struct schema_found){.id = tag->id > 0 ? tag->id : 0, .verdict = verdict};
    if (error == ERROR_NONE && entry != NULL)
        *ret_found =
            (struct schema_found){entry->schema, entry->head.id, entry->write_rule, verdict};
    return error;
}

static enum error entry_update(struct schema_set *set, struct schema_entry *entry,
                               const struct schema_answer *answer)
{
    if (entry->schema != NULL)
        return ERROR_NONE; /* Another reader was faster. */
    if (answer->schema == NULL && entry->head.id != 0)
        return ERROR_STALE;
    if (answer->schema == NULL) {
        if (entry->head.unknown_to < answer->unknown_to)
            entry->head.unknown_to = answer->unknown_to;
        return ERROR_NONE;
    }
    if (answer->write_rule != NULL) {
        entry->write_rule = memory_copy_text(answer->write_rule, strlen(answer->write_rule));
        if (entry->write_rule == NULL)
            return ERROR_OUT_OF_MEMORY;
    }
    if (entry->head.id == 0) {
        entry->head.id = answer->id;
        set->unknown_count--;
    }
    entry->schema = schema_hold(answer->schema);
    return ERROR_NONE;
}

static void entry_write(struct schema_set *set, const struct schema_entry *entry)
{
    struct entry_head head = entry->head;
    head.topic_mark = set->topic_mark;
    text_add_bytes(&set->changes, &head, sizeof head);
    text_add_bytes(&set->changes, entry->flaw, head.flaw_size);
}

enum error schema_set_add(struct schema_set *set, const struct schema_answer *answer)
{
    const char verdict[] = {(char)answer->verdict, '\0'};
    const char *flaw =
        answer->verdict != CLAIM_ACCEPTED || answer->flaw == NULL ? verdict : answer->flaw;
    const struct entry_head head = {
        .tag = answer->tag, .partition = answer->partition, .flaw_size = (uint32_t)strlen(flaw)};
    (void)pthread_mutex_lock(&set->lock);
    struct schema_entry *entry = entry_find(set, &answer->tag, answer->partition);
    if (entry == NULL)
        entry = entry_add(set, &head, flaw);
    enum error error = entry == NULL ? ERROR_OUT_OF_MEMORY : entry_update(set, entry, answer);
    if (++set->change_count > 2 * HASH_COUNT(set->entries))
        set->saves_changes = false;
    if (error == ERROR_NONE && set->saves_changes)
        entry_write(set, entry);
    (void)pthread_mutex_unlock(&set->lock);
    return error;
}

void schema_set_forget(struct schema_set *set, bool only_if_full)
{
    (void)pthread_mutex_lock(&set->lock);
    if (set->unknown_count >= (only_if_full ? SCHEMA_UNKNOWN_MAX : 1)) {
        for (struct schema_entry *entry = set->entries, *next; entry != NULL; entry = next) {
            next = entry->hh.next;
            if (entry->head.id != 0)
                continue;
            HASH_DEL(set->entries, entry);
            memory_free(entry);
        }
        set->unknown_count = 0;
        set->has_forgotten = true;
        set->saves_changes = false;
    }
    (void)pthread_mutex_unlock(&set->lock);
}

bool schema_set_is_empty(struct schema_set *set)
{
    (void)pthread_mutex_lock(&set->lock);
    bool is_empty = set->entries == NULL;
    (void)pthread_mutex_unlock(&set->lock);
    return is_empty;
}

uint32_t schema_set_unknown(struct schema_set *set, struct schema_tag *ret_tags, uint32_t count_max)
{
    uint32_t count = 0;
    (void)pthread_mutex_lock(&set->lock);
    for (const struct schema_entry *entry = set->entries; entry != NULL && count < count_max;
         entry = entry->hh.next) {
        if (entry->head.id == 0 && entry->head.flaw_size == 0)
            ret_tags[count++] = claim_tag(&entry->head.tag);
    }
    (void)pthread_mutex_unlock(&set->lock);
    return count;
}

uint32_t schema_set_doubted(struct schema_set *set, struct schema_tag *ret_claims,
                            uint32_t count_max)
{
    uint32_t count = 0;
    (void)pthread_mutex_lock(&set->lock);
    for (const struct schema_entry *entry = set->entries; entry != NULL && count < count_max;
         entry = entry->hh.next) {
        if (verdict_of(entry) == CLAIM_DOUBTED &&
            memmem(ret_claims, count * sizeof *ret_claims, &entry->head.tag, sizeof *ret_claims) ==
                NULL)
            ret_claims[count++] = entry->head.tag;
    }
    (void)pthread_mutex_unlock(&set->lock);
    return count;
}

bool schema_set_is_stale(struct schema_set *set,
                         bool (*is_registered)(void *context, const struct schema_tag *tag),
                         void *context)
{
    (void)pthread_mutex_lock(&set->lock);
    bool is_stale = set->has_forgotten;
    for (const struct schema_entry *entry = set->entries; entry != NULL && !is_stale;
         entry = entry->hh.next) {
        const struct entry_head *head = &entry->head;
        const struct schema_tag tag = claim_tag(&head->tag);
        bool was_registered =
            head->id != 0 || (head->flaw_size > 0 && verdict_of(entry) != CLAIM_FORBIDDEN);
        is_stale = (head->id != 0 && head->unknown_to > 0) ||
                   was_registered != is_registered(context, &tag);
    }
    (void)pthread_mutex_unlock(&set->lock);
    return is_stale;
}

bool schema_set_save(struct schema_set *set, bool needs_whole, struct text *ret_bytes)
{
    (void)pthread_mutex_lock(&set->lock);
    bool is_whole = needs_whole || !set->saves_changes || set->changes.failed;
    if (is_whole) {
        text_done(&set->changes);
        set->change_count = 0;
        for (const struct schema_entry *entry = set->entries; entry != NULL; entry = entry->hh.next)
            entry_write(set, entry);
    }
    *ret_bytes = set->changes;
    set->changes = (struct text){0};
    set->saves_changes = !ret_bytes->failed;
    (void)pthread_mutex_unlock(&set->lock);
    return is_whole;
}

enum error schema_set_load(struct schema_set *set, struct slice bytes)
{
    struct entry_head head;
    enum error error = ERROR_NONE;
    (void)pthread_mutex_lock(&set->lock);
    for (size_t at = 0; error == ERROR_NONE && bytes.size - at >= sizeof head;
         at += head.flaw_size) {
        memcpy(&head, bytes.data + at, sizeof head);
        at += sizeof head;
        if (head.flaw_size > bytes.size - at)
            break;
        if (set->topic_mark == 0)
            set->topic_mark = head.topic_mark;
        struct schema_entry *entry = entry_find(set, &head.tag, head.partition);
        if (entry != NULL) { /* A later change. */
            set->unknown_count -= entry->head.id == 0 && head.id != 0;
            entry->head.unknown_to = head.unknown_to;
            entry->head.id = head.id;
        } else if (entry_add(set, &head, bytes.data + at) == NULL) {
            error = ERROR_OUT_OF_MEMORY;
        }
    }
    (void)pthread_mutex_unlock(&set->lock);
    return error;
}

void schema_set_done(struct schema_set *set)
{
    struct schema_entry *entry = set->entries;
    HASH_CLEAR(hh, set->entries);
    while (entry != NULL) {
        struct schema_entry *next = entry->hh.next;
        schema_release(entry->schema);
        memory_free(entry->write_rule);
        memory_free(entry);
        entry = next;
    }
    text_done(&set->changes);
    *set = (struct schema_set){0};
}
