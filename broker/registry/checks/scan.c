/* SPDX-License-Identifier: Apache-2.0 */
/* The table of a topic's schemas, and the verdict on each record. */
#include "registry/checks/scan.h"

#include "base/byteorder.h"
#include "base/memory.h"
#include "base/search.h"
#include "record/codec_turn.h"
#include "record/walk.h"

#include <stdio.h>

enum { TAG_TEXT_BYTES = 48 };

_Static_assert(sizeof(struct check_use) == 8 + UUID_BYTES, "compared as bytes");

/* ---- the table ---- */

void check_entry_release(struct check_entry *entry)
{
    if (entry == NULL || --entry->holds > 0)
        return;
    schema_release(entry->schema);
    text_done(&entry->flaw);
    text_done(&entry->names);
    memory_free(entry);
}

void check_table_release(struct check_table *table)
{
    if (table == NULL || --table->holds > 0)
        return;
    for (uint32_t i = 0; i < table->count; i++)
        check_entry_release(table->entries[i]);
    memory_free(table);
}

static int use_compare(const struct check_use *a, const struct check_use *b)
{
    return memcmp(a, b, sizeof *a);
}

struct check_table *check_table_with(const struct check_table *base,
                                     struct check_entry *const *added, uint32_t added_count)
{
    uint32_t base_count = base == NULL ? 0 : base->count;
    struct check_table *table = memory_allocate(sizeof *table + ((size_t)base_count + added_count) *
                                                                    sizeof(struct check_entry *));
    if (table == NULL)
        return NULL;
    table->holds = 1;
    for (uint32_t b = 0, a = 0; b < base_count || a < added_count;) {
        int order = b == base_count    ? 1
                    : a == added_count ? -1
                                       : use_compare(&base->entries[b]->use, &added[a]->use);
        struct check_entry *entry = order < 0 ? base->entries[b] : added[a];
        b += order <= 0;
        a += order >= 0;
        entry->holds++;
        table->entries[table->count++] = entry;
    }
    return table;
}

static const struct check_entry *table_find(const struct check_table *table,
                                            const struct check_use *use)
{
    uint32_t count = table == NULL ? 0 : table->count;
    uint32_t at = lower_bound(i, 0, count, use_compare(&table->entries[i]->use, use) < 0);
    if (at == count || use_compare(&table->entries[at]->use, use) != 0)
        return NULL;
    return table->entries[at];
}

/* ---- one key or value ---- */

struct verdict {
    struct check_use use;
    bool is_missing; /* A newer table may let it pass. */
    struct schema_problem problem;
};

static const char *side_name(bool is_key)
{
    return is_key ? "key" : "value";
}

static const char *tag_text(const struct schema_tag *tag, char out[TAG_TEXT_BYTES])
{
    static const struct uuid no_guid;
    if (uuid_equals(&tag->guid, &no_guid)) {
        (void)snprintf(out, TAG_TEXT_BYTES, "id %d", tag->id);
        return out;
    }
    char *at = out + snprintf(out, TAG_TEXT_BYTES, "GUID ");
    for (int i = 0; i < UUID_BYTES; i++)
        at += snprintf(at, 4, "%s%02x", i == 4 || i == 6 || i == 8 || i == 10 ? "-" : "",
                       tag->guid.bytes[i]);
    return out;
}

/* `name` is null where the schema is not known, and so neither is the record's name. */
static enum error refuse_missing(const struct check_scan *scan, const struct schema_rule *rule,
                                 struct slice name, struct verdict *verdict)
{
    char tag[TAG_TEXT_BYTES];
    const char *subject = scan->subjects[verdict->use.is_key];
    bool has_topic = rule->strategy != SUBJECT_BY_RECORD && subject == NULL;
    if (rule->strategy == SUBJECT_BY_TOPIC)
        name = slice_of(subject != NULL ? subject : side_name(verdict->use.is_key));
    verdict->is_missing = true;
    if (slice_is_null(name))
        return schema_refuse(&verdict->problem, ERROR_INVALID_RECORD,
                             "the schema with %s is not registered under any subject%s%s%s",
                             tag_text(&verdict->use.tag, tag),
                             has_topic ? " that begins with " : "", has_topic ? scan->topic : "",
                             has_topic ? "-" : "");
    return schema_refuse(&verdict->problem, ERROR_INVALID_RECORD,
                         "the schema with %s is not registered under the subject %s%s%.*s",
                         tag_text(&verdict->use.tag, tag), has_topic ? scan->topic : "",
                         has_topic ? "-" : "", SLICE_PRINT(name));
}

static bool names_hold(const struct text *names, struct slice name)
{
    for (size_t at = 0; at < names->size; at += strlen(names->bytes + at) + 1) {
        if (slice_equals_text(name, names->bytes + at))
            return true;
    }
    return false;
}

static enum error name_judge(struct check_scan *scan, const struct schema_rule *rule,
                             const struct check_entry *entry, struct schema_datum datum,
                             struct verdict *verdict)
{
    scan->name.size = 0;
    enum error error = schema_name(entry->schema, datum, &scan->name, &verdict->problem);
    if (error != ERROR_NONE)
        return error;
    struct slice name =
        scan->name.size == 0 ? SLICE_EMPTY : slice_from(scan->name.bytes, scan->name.size);
    return names_hold(&entry->names, name) ? ERROR_NONE : refuse_missing(scan, rule, name, verdict);
}

/* INVALID_RECORD and TOO_LARGE have a problem. OUT_OF_MEMORY. PENDING: only the pool can judge. */
static enum error side_judge(struct check_scan *scan, const struct record *record, bool is_key,
                             struct verdict *verdict)
{
    const struct schema_rule *rule = is_key ? &scan->rules.key : &scan->rules.value;
    struct slice bytes = is_key ? record->key : record->value;
    struct schema_datum datum;
    verdict->is_missing = false;
    verdict->use.is_key = is_key;
    if (!rule->checks_id || slice_is_null(bytes))
        return ERROR_NONE;
    if (!schema_envelope_read(record, is_key, &verdict->use.tag, &datum))
        return schema_refuse(&verdict->problem, ERROR_INVALID_RECORD,
                             "it names no schema: it must begin with a zero byte and an id of four "
                             "bytes, or the header __%s_schema_id must hold a GUID",
                             side_name(is_key));
    const struct check_entry *entry = table_find(scan->table, &verdict->use);
    if (entry == NULL)
        return refuse_missing(scan, rule, SLICE_NULL, verdict);
    if (!check_rule_parses(rule)) {
        if (slice_is_null(datum.header_rest) && bytes.data[0] == 0)
            scan->passed[is_key] = (uint32_t)verdict->use.tag.id;
        return ERROR_NONE;
    }
    if (entry->schema == NULL)
        return schema_refuse(&verdict->problem, ERROR_INVALID_RECORD,
                             "its schema cannot be parsed: %s", entry->flaw.bytes);
    enum error error = rule->strategy == SUBJECT_BY_TOPIC
                           ? ERROR_NONE
                           : name_judge(scan, rule, entry, datum, verdict);
    if (error != ERROR_NONE || !rule->checks_payload)
        return error;
    /* JSON Schema can take half a MiB of stack. The inspector leaves such a batch to the pool. */
    if (!scan->is_on_pool && schema_format_of(entry->schema) == SCHEMA_JSON)
        return ERROR_PENDING;
    scan->steps += CHECK_STEPS_PER_BYTE * (int64_t)bytes.size;
    datum.steps = &scan->steps;
    error = schema_validate(entry->schema, datum, &verdict->problem);
    if (scan->steps >= 0 || error == ERROR_OUT_OF_MEMORY)
        return error;
    return schema_refuse(&verdict->problem, ERROR_TOO_LARGE,
                         "checking the batch takes more than %d steps for each of its bytes: "
                         "simplify the schema, or send smaller batches",
                         CHECK_STEPS_PER_SENT_BYTE);
}

/* ---- along with the other checks of Produce ---- */

static __attribute__((noinline)) void inspect_fully(struct check_scan *scan,
                                                    const struct record *record)
{
    struct verdict verdict;
    scan->has_passed = scan->has_passed && side_judge(scan, record, true, &verdict) == ERROR_NONE &&
                       side_judge(scan, record, false, &verdict) == ERROR_NONE;
}

static inline bool repeats(uint64_t passed, struct slice bytes)
{
    return bytes.size >= SCHEMA_PREFIX_BYTES && bytes.data[0] == 0 &&
           load_be32(bytes.data + 1) == passed;
}

/* The names of the headers that hold a schema's GUID begin with two underscores. */
static __attribute__((noinline)) bool headers_may_name_schema(struct slice headers)
{
    struct slice name, value;
    while (headers.size > 0 && record_header_next(&headers, &name, &value)) {
        if (name.size > 2 && name.data[0] == '_' && name.data[1] == '_')
            return true;
    }
    return false;
}

/* Most records repeat the id of the one before. */
static void inspect(struct record_inspector *inspector, const struct record *record)
{
    struct check_scan *scan = container_of(inspector, struct check_scan, inspector);
    if ((record->header_count > 0 && headers_may_name_schema(record->headers)) ||
        (scan->rules.key.checks_id && !repeats(scan->passed[true], record->key)) ||
        (scan->rules.value.checks_id && !repeats(scan->passed[false], record->value)))
        inspect_fully(scan, record);
}

void check_scan_init(struct check_scan *scan, struct check_table *table,
                     const struct schema_rules *rules, const char *topic)
{
    *scan = (struct check_scan){.inspector = {inspect},
                                .table = table,
                                .rules = *rules,
                                .topic = topic,
                                .has_passed = true,
                                .passed = {UINT64_MAX, UINT64_MAX}};
}

void check_scan_done(struct check_scan *scan)
{
    text_done(&scan->name);
}

/* ---- a pass with reasons ---- */

void check_findings_done(struct check_findings *findings)
{
    memory_free(findings->missing);
    text_done(&findings->reasons);
    *findings = (struct check_findings){0};
}

static enum error missing_add(struct check_findings *findings, const struct check_use *use)
{
    if (findings->missing == NULL)
        findings->missing = memory_allocate_array(CHECK_SCHEMAS_MAX, sizeof *use);
    if (findings->missing == NULL)
        return ERROR_OUT_OF_MEMORY;
    uint32_t at =
        lower_bound(i, 0, findings->missing_count, use_compare(&findings->missing[i], use) < 0);
    if (at < findings->missing_count && use_compare(&findings->missing[at], use) == 0)
        return ERROR_NONE;
    findings->has_too_many = findings->missing_count == CHECK_SCHEMAS_MAX;
    if (findings->has_too_many)
        return ERROR_NONE;
    memmove(&findings->missing[at + 1], &findings->missing[at],
            (findings->missing_count++ - at) * sizeof *use);
    findings->missing[at] = *use;
    return ERROR_NONE;
}

/* The reasons lie one behind the other until refusal_finish. */
static void refusal_add(struct check_findings *findings, int32_t index,
                        const struct verdict *verdict)
{
    struct batch_refusal *refusal = &findings->refusal;
    if (refusal->refused_count++ >= BATCH_REFUSED_RECORDS_MAX)
        return;
    refusal->records[refusal->records_count++].index = index;
    text_add(&findings->reasons, "%s: %s", side_name(verdict->use.is_key), verdict->problem.reason);
    text_add_bytes(&findings->reasons, "", 1);
}

/* Many clients show only the batch's message, so it repeats the first reason. */
static enum error refusal_finish(struct check_findings *findings)
{
    struct batch_refusal *refusal = &findings->refusal;
    struct text *reasons = &findings->reasons;
    char first[SCHEMA_REASON_BYTES + 16];
    size_t summary_at = reasons->size;
    if (reasons->failed)
        return ERROR_OUT_OF_MEMORY;
    (void)snprintf(first, sizeof first, "%s", reasons->bytes);
    if (findings->has_too_many) {
        text_add(reasons, "a batch may name at most %d different schemas", CHECK_SCHEMAS_MAX);
        refusal->records_count = 0;
    } else {
        text_add(reasons, "record %d of the batch", refusal->records[0].index);
        if (refusal->refused_count > 1)
            text_add(reasons, " (the first of %u)", refusal->refused_count);
        text_add(reasons, " is refused: %s", first);
    }
    if (reasons->failed)
        return ERROR_OUT_OF_MEMORY;
    refusal->text = reasons->bytes + summary_at;
    const char *next = reasons->bytes;
    for (uint32_t i = 0; i < refusal->records_count; i++, next += strlen(next) + 1)
        refusal->records[i].text = next;
    return ERROR_INVALID_RECORD;
}

/* Both sides are judged, so that one round finds all schemas that are missing. */
static enum error record_judge(struct check_scan *scan, const struct record *record, int32_t index,
                               struct check_findings *findings)
{
    bool is_refused = false;
    for (int side = 0; side < 2 && !findings->has_too_many && scan->steps >= 0; side++) {
        struct verdict verdict;
        enum error error = side_judge(scan, record, side == 0, &verdict);
        if (error == ERROR_NONE)
            continue;
        if (error == ERROR_OUT_OF_MEMORY ||
            (verdict.is_missing && missing_add(findings, &verdict.use) != ERROR_NONE))
            return ERROR_OUT_OF_MEMORY;
        if (!is_refused)
            refusal_add(findings, index, &verdict);
        is_refused = true;
    }
    return ERROR_NONE;
}

enum error check_scan_batch(struct check_scan *scan, const struct write_check *check,
                            size_t decompressed_bytes_max, struct check_findings *findings)
{
    const struct batch_header *header = check->header;
    struct codec_context context;
    struct record_walk walk;
    struct record record;
    check_findings_done(findings);
    scan->is_on_pool = true;
    scan->steps = CHECK_STEPS_PER_REQUEST / ((int64_t)check->sibling_count + 1) +
                  CHECK_STEPS_PER_SENT_BYTE * (int64_t)header->size;
    if (header->record_count == 0) /* Compaction has emptied it. */
        return ERROR_NONE;
    codec_turn_begin();
    codec_context_init(&context);
    enum error error = record_walk_init(&walk, header, &context, decompressed_bytes_max);
    for (int32_t index = 0; error == ERROR_NONE && !findings->has_too_many && scan->steps >= 0 &&
                            record_walk_next(&walk, &record);
         index++)
        error = record_judge(scan, &record, index, findings);
    error = error != ERROR_NONE ? error : walk.error;
    record_walk_done(&walk);
    codec_context_done(&context);
    codec_turn_end();
    if (error == ERROR_NONE && findings->refusal.refused_count > 0)
        return refusal_finish(findings);
    if (error == ERROR_NONE || error == ERROR_OUT_OF_MEMORY)
        return error;
    check_findings_done(findings);
    findings->refusal.text =
        "the records do not decode within topicfs.batch.decompressed.bytes.max";
    return ERROR_INVALID_RECORD;
}
