/* SPDX-License-Identifier: Apache-2.0 */
/* A lost version never overrules what was done to its subject after the fork. */
#include "aside/versions.h"

#include "base/topic_name.h"

#include <stdio.h>

/* ---- the index ---- */

enum index_kind {
    BY_NUMBER, /* A subject and the number of a version. */
    BY_ID,     /* A subject and an id. */
    BY_TAG,    /* An id or a GUID, as a record has it. */
    BY_SUBJECT,
};

struct entry {
    struct aside_row row;
    struct aside_version *live, *lost; /* The last of each. */
    int32_t highest_number;            /* These two are for BY_SUBJECT. */
    bool has_changed;
};

static struct key_hash key_of(enum index_kind kind, struct slice name, int32_t number)
{
    return key_hash_of((struct key_hash){.low = kind, .high = (uint32_t)number}, name);
}

static struct key_hash tag_key(struct schema_tag tag)
{
    return key_of(BY_TAG, slice_from(tag.guid.bytes, UUID_BYTES), tag.id);
}

/* Zero if there is none. */
static struct entry entry_of(const struct aside_versions *versions, struct key_hash key)
{
    const struct entry *entry = aside_table_find(&versions->index, key);
    return entry != NULL ? *entry : (struct entry){0};
}

static bool entry_set(struct aside_versions *versions, struct key_hash key,
                      struct aside_version *version, bool is_lost)
{
    struct entry *entry = aside_table_add(&versions->index, key);
    if (entry == NULL)
        return false;
    *(is_lost ? &entry->lost : &entry->live) = version;
    if (version->number > entry->highest_number)
        entry->highest_number = version->number;
    return true;
}

static bool tags_set(struct aside_versions *versions, struct aside_version *version, bool is_lost)
{
    const struct schema_record *record = &version->record;
    return entry_set(versions, tag_key((struct schema_tag){.id = record->id}), version, is_lost) &&
           entry_set(versions, tag_key((struct schema_tag){.guid = record->guid}), version,
                     is_lost);
}

static bool exists(const struct aside_version *version)
{
    return version != NULL && !version->is_replaced;
}

static bool is_same(const struct schema_record *a, const struct schema_record *b)
{
    return a->id == b->id && uuid_equals(&a->guid, &b->guid);
}

void aside_versions_init(struct aside_versions *versions)
{
    *versions = (struct aside_versions){.index.row_bytes = sizeof(struct entry)};
    arena_init(&versions->arena, SIZE_MAX);
}

void aside_versions_done(struct aside_versions *versions)
{
    aside_table_done(&versions->index);
    arena_done(&versions->arena);
}

/* ---- reading ---- */

/* False: the record changes nothing that a user sees, or the cursor has an error now. */
static bool change_read(struct aside_versions *versions, struct aside_cursor *cursor,
                        struct schema_record *ret_record)
{
    struct text line = {0};
    struct slice kept = SLICE_NULL;
    if (!batch_is_control(&cursor->batch))
        schema_record_parse(cursor->record.key, cursor->record.value, &line);
    if (line.size > 0 && !line.failed)
        kept = arena_copy(&versions->arena, slice_from(line.bytes, line.size));
    if (slice_is_null(kept) && (line.size > 0 || line.failed))
        cursor->error = ERROR_OUT_OF_MEMORY;
    text_done(&line);
    if (slice_is_null(kept))
        return false;
    schema_record_of_line(kept.data, ret_record);
    return ret_record->kind < SCHEMA_RECORD_CONTEXT;
}

static bool is_version(const struct schema_record *record)
{
    return record->kind == SCHEMA_RECORD_VERSION && !record->is_tombstone;
}

/* Applies a record of a version, or its tombstone. *end is the end of the list. */
static enum error version_apply(struct aside_versions *versions, const struct schema_record *record,
                                bool is_lost, struct aside_version ***end)
{
    struct key_hash key = key_of(BY_NUMBER, record->subject, record->version);
    struct entry entry = entry_of(versions, key);
    struct aside_version *former = is_lost ? entry.lost : entry.live;
    /* Another fork may have another schema under this number. */
    if (former != NULL && (!is_lost || record->is_tombstone || is_same(&former->record, record)))
        former->is_replaced = true;
    if (record->is_tombstone)
        return ERROR_NONE;
    struct aside_version *version = arena_allocate(&versions->arena, sizeof *version);
    if (version == NULL)
        return ERROR_OUT_OF_MEMORY;
    *version = (struct aside_version){.record = *record, .number = record->version};
    **end = version;
    *end = &version->next;
    return entry_set(versions, key, version, is_lost) &&
                   entry_set(versions, key_of(BY_ID, record->subject, record->id), version,
                             is_lost) &&
                   entry_set(versions, key_of(BY_SUBJECT, record->subject, 0), version, is_lost)
               ? ERROR_NONE
               : ERROR_OUT_OF_MEMORY;
}

enum error aside_versions_read_live(struct aside_versions *versions, struct aside_log *log)
{
    struct aside_version **end = &versions->live;
    struct schema_record record;
    struct aside_survey survey;
    struct aside_cursor cursor;
    aside_cursor_init(&cursor, log, 0);
    cursor.error = aside_survey_make(log, 0, 0, &survey);
    while (aside_cursor_next(&cursor)) {
        if (aside_survey_outcome(&survey, &cursor.batch) == OUTCOME_COMMITTED &&
            change_read(versions, &cursor, &record) && record.kind == SCHEMA_RECORD_VERSION)
            cursor.error = version_apply(versions, &record, false, &end);
    }
    for (struct aside_version *live = versions->live; live != NULL; live = live->next) {
        if (exists(live) && !tags_set(versions, live, false))
            cursor.error = ERROR_OUT_OF_MEMORY;
    }
    aside_survey_done(&survey);
    return aside_cursor_done(&cursor);
}

/* A version that an earlier run has put back is no change. */
static enum error changes_find(struct aside_versions *versions, const struct aside_plan *plan)
{
    struct schema_record record;
    struct aside_cursor cursor;
    aside_cursor_init(&cursor, plan->question.own, plan->fork.other_offset);
    while (aside_cursor_next(&cursor)) {
        if (!change_read(versions, &cursor, &record) || record.kind == SCHEMA_RECORD_CONFIG ||
            record.kind == SCHEMA_RECORD_MODE)
            continue;
        struct entry *subject =
            aside_table_find(&versions->index, key_of(BY_SUBJECT, record.subject, 0));
        const struct aside_version *lost =
            entry_of(versions, key_of(BY_ID, record.subject, record.id)).lost;
        if (subject != NULL && (!is_version(&record) || record.is_deleted || lost == NULL ||
                                !is_same(&lost->record, &record)))
            subject->has_changed = true;
    }
    return aside_cursor_done(&cursor);
}

/* ---- deciding ---- */

/* A name without a context is in that of the referrer. */
static struct entry referenced_of(const struct aside_versions *versions,
                                  const struct aside_version *from,
                                  const struct registry_reference *reference)
{
    char name[2 * REGISTRY_NAME_BYTES_MAX + 1];
    struct slice subject = without_default_context(reference->subject);
    struct slice context =
        context_of(subject).size > 0 ? SLICE_EMPTY : context_of(from->record.subject);
    (void)snprintf(name, sizeof name, "%.*s%.*s", SLICE_PRINT(context), SLICE_PRINT(subject));
    return entry_of(versions, key_of(BY_NUMBER, slice_of(name), reference->version));
}

static const char *obstacle_of(const struct aside_versions *versions,
                               const struct aside_version *lost)
{
    const struct schema_record *record = &lost->record;
    const struct aside_version *of_id =
        entry_of(versions, tag_key((struct schema_tag){.id = record->id})).live;
    struct registry_reference reference;
    if (of_id != NULL && !is_same(&of_id->record, record) &&
        slice_equals(context_of(of_id->record.subject), context_of(record->subject)))
        return "its id means another schema now";
    if (entry_of(versions, key_of(BY_ID, record->subject, record->id)).live != NULL)
        return "it was deleted permanently";
    for (struct slice rest = record->references; reference_unpack(&rest, &reference);) {
        struct entry target = referenced_of(versions, lost, &reference);
        if (exists(target.lost)
                ? target.lost->obstacle != NULL || target.lost->number != reference.version
                : !exists(target.live))
            return "it refers to a version that is deleted, or is another schema now";
    }
    return NULL;
}

static void version_decide(struct aside_versions *versions, struct aside_version *lost)
{
    const struct schema_record *record = &lost->record;
    const struct aside_version *live =
        entry_of(versions, key_of(BY_ID, record->subject, record->id)).live;
    struct entry place = entry_of(versions, key_of(BY_NUMBER, record->subject, record->version));
    struct entry *subject =
        aside_table_find(&versions->index, key_of(BY_SUBJECT, record->subject, 0));
    lost->is_present = exists(live) && is_same(&live->record, record);
    if (lost->is_present) {
        lost->number = live->number;
        return;
    }
    lost->obstacle = obstacle_of(versions, lost);
    if (exists(place.live) && subject->highest_number < INT32_MAX)
        lost->number = ++subject->highest_number;
    lost->is_superseded = subject->has_changed || exists(place.live);
}

/* A subject that was deleted before the disaster does not come to life. */
static void subject_delete(struct aside_version *first, const struct schema_record *deletion)
{
    for (struct aside_version *lost = first; lost != NULL; lost = lost->next)
        lost->record.is_deleted |= slice_equals(lost->record.subject, deletion->subject) &&
                                   lost->record.version <= deletion->version;
}

enum error aside_versions_read_fork(struct aside_versions *versions, const struct aside_plan *plan,
                                    uint64_t *ret_unrestored)
{
    struct aside_version **first = &versions->lost;
    while (*first != NULL)
        first = &(*first)->next;
    struct aside_version **end = first;
    struct schema_record record;
    struct aside_records records;
    *ret_unrestored = 0;
    aside_records_init(&records, plan);
    while (aside_records_next(&records)) {
        if ((*records.fate & FATE_ABORTED) || !change_read(versions, &records.cursor, &record))
            continue;
        bool is_lost = aside_goes_back(*records.fate, FATE_NEWER);
        *ret_unrestored += !is_lost || !is_version(&record) || record.is_deleted;
        if (is_lost && record.kind == SCHEMA_RECORD_VERSION)
            records.cursor.error = version_apply(versions, &record, true, &end);
        else if (is_lost && record.kind == SCHEMA_RECORD_DELETE_SUBJECT && !record.is_tombstone)
            subject_delete(*first, &record);
    }
    enum error error = aside_records_done(&records);
    if (error == ERROR_NONE)
        error = changes_find(versions, plan);
    for (struct aside_version *lost = *first; error == ERROR_NONE && lost != NULL;
         lost = lost->next) {
        if (!exists(lost))
            continue;
        version_decide(versions, lost);
        *ret_unrestored += !lost->is_present && !lost->record.is_deleted;
        if (!tags_set(versions, lost, true))
            error = ERROR_OUT_OF_MEMORY;
    }
    return error;
}

/* ---- the versions that return ---- */

static bool want(struct aside_version *version)
{
    if (!exists(version) || version->is_wanted || version->is_present || version->obstacle != NULL)
        return false;
    version->is_wanted = true;
    return true;
}

void aside_version_want(struct aside_versions *versions, struct aside_version *version)
{
    struct registry_reference reference;
    for (bool has_more = want(version) && version->record.references.size > 0; has_more;) {
        has_more = false;
        for (const struct aside_version *lost = versions->lost; lost != NULL; lost = lost->next) {
            for (struct slice rest = lost->record.references;
                 lost->is_wanted && reference_unpack(&rest, &reference);)
                has_more |= want(referenced_of(versions, lost, &reference).lost);
        }
    }
}

/* Other binary data may look like an id. So an unknown one counts only under the topic's subject.
 * NULL: the key or value needs no schema, or is going to have it. */
static const char *side_check(struct aside_versions *versions, const struct record *record,
                              const char *topic, bool is_key)
{
    char subject[TOPIC_NAME_BYTES_MAX + sizeof "-value"];
    struct schema_datum datum;
    struct schema_tag tag;
    if (slice_is_null(is_key ? record->key : record->value) ||
        !schema_envelope_read(record, is_key, &tag, &datum))
        return NULL;
    struct entry entry = entry_of(versions, tag_key(tag));
    aside_version_want(versions, entry.lost);
    if (exists(entry.lost))
        return entry.live != NULL && is_same(&entry.live->record, &entry.lost->record)
                   ? NULL
                   : entry.lost->obstacle;
    /* A GUID is a hash of its schema, but another registry may have given the same id. */
    if (versions->deleted_ms > 0 && record->timestamp <= versions->deleted_ms &&
        (entry.live == NULL || uuid_is_zero(&tag.guid)))
        return REGISTRY_TOPIC " was deleted since, so its id may mean another schema or none";
    if (entry.live != NULL)
        return NULL;
    (void)snprintf(subject, sizeof subject, "%s-%s", topic, is_key ? "key" : "value");
    return entry_of(versions, key_of(BY_SUBJECT, slice_of(subject), 0)).row.is_used
               ? "it was deleted permanently, or is lost"
               : NULL;
}

enum error aside_versions_check(struct aside_versions *versions, const struct aside_plan *plan,
                                const char *topic, unsigned included,
                                struct aside_undecodable *ret_undecodable)
{
    struct aside_records records;
    const struct record *record = &records.cursor.record;
    *ret_undecodable = (struct aside_undecodable){0};
    aside_records_init(&records, plan);
    while (aside_records_next(&records)) {
        if (!aside_goes_back(*records.fate, included))
            continue;
        const char *of_key = side_check(versions, record, topic, true);
        const char *of_value = side_check(versions, record, topic, false);
        if ((of_key != NULL || of_value != NULL) && ret_undecodable->count++ == 0) {
            ret_undecodable->offset = record->offset;
            ret_undecodable->reason = of_value != NULL ? of_value : of_key;
        }
    }
    return aside_records_done(&records);
}
