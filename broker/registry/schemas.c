/* SPDX-License-Identifier: Apache-2.0 */
/* The rules of the requests that bring a schema: register, look up and check. */
#include "catalog/deletions.h"
#include "catalog/survivors.h"
#include "handle/broker.h"
#include "registry/change.h"

#include <stdlib.h>

static struct slice references_of(const struct change *change)
{
    return text_slice(&change->candidate.references);
}

static void version_answer(struct change *change, const struct registry_version *version)
{
    change->request->id = version->schema->id;
    change->request->version = version->number;
    change->request->guid = version->schema->guid;
    change_finish(change);
}

/* ---- the schema of the request ---- */

static int reference_order(const void *one, const void *other)
{
    return slice_compare(((const struct registry_reference *)one)->name,
                         ((const struct registry_reference *)other)->name);
}

/* Version -1 becomes the number of the latest. False: out of memory. */
static bool references_pack(const struct change *change, bool sorts, struct text *packed)
{
    const struct registry_request *request = change->request;
    uint32_t count = request->reference_count;
    if (count == 0)
        return true;
    struct registry_reference *references = memory_allocate_array(count, sizeof *references);
    if (references == NULL)
        return false;
    memcpy(references, request->references, count * sizeof *references);
    if (sorts)
        qsort(references, count, sizeof *references, reference_order);
    for (uint32_t i = 0; i < count; i++) {
        const struct registry_version *version =
            registry_version_find(registry_subject_find(change->registry, references[i].subject),
                                  references[i].version, false);
        if (version != NULL)
            references[i].version = version->number;
        reference_pack(&references[i], packed);
    }
    memory_free(references);
    return !packed->failed;
}

/* Drops the results that changes of the state have outdated. False: out of memory. */
static bool candidate_update(struct change *change, const struct stored_subject *subject,
                             bool normalizes)
{
    struct candidate *candidate = &change->candidate;
    struct text references = {0};
    bool has_memory = references_pack(change, normalizes, &references);
    if (candidate->parsing.upheaval != change->registry->upheaval ||
        candidate->normalizes != normalizes ||
        slice_compare(text_slice(&references), references_of(change)) != 0) {
        candidate_forget(candidate);
        text_done(&candidate->references);
        candidate->references = references;
        candidate->normalizes = normalizes;
    } else {
        text_done(&references);
    }
    uint64_t generation = subject == NULL ? 0 : subject->generation;
    if (candidate->subject_generation != generation || candidate->parsing.schema == NULL) {
        candidate->subject_generation = generation;
        candidate->compared_from = INT64_MAX;
        text_done(&candidate->reasons);
    }
    return has_memory;
}

/* False: the change waits for the pool, or has been refused. */
static bool candidate_is_parsed(struct change *change)
{
    const struct parsing *parsing = &change->candidate.parsing;
    if (parsing->schema != NULL)
        return true;
    change->request->is_cut_off = parsing->problem.is_cut_off;
    if (parsing->error == ERROR_NONE)
        judge_parse(change);
    else
        change_refuse(change, parsing->error == ERROR_TOO_LARGE ? CODE_TOO_LARGE : CODE_BAD_SCHEMA,
                      "%s", parsing->problem.reason);
    return false;
}

static bool has_sent_text(const struct change *change, const struct registry_schema *schema)
{
    return schema_has_content(stored_schema_of(schema), change->request->format,
                              change->request->text, references_of(change));
}

static bool has_identity(const struct change *change, const struct registry_schema *schema)
{
    const struct stored_schema *stored = stored_schema_of(schema);
    return stored->has_identity &&
           memcmp(&stored->identity, &change->candidate.identity, sizeof stored->identity) == 0;
}

static bool is_imported(const struct change *change)
{
    return change->request->action == REGISTRY_REGISTER && change->id > 0;
}

/* The newest version that matches. One that is not deleted comes first. */
static const struct registry_version *
version_match(const struct change *change, const struct registry_subject *subject,
              bool (*matches)(const struct change *, const struct registry_schema *),
              bool with_deleted)
{
    const struct registry_version *deleted = NULL;
    for (uint32_t i = subject == NULL ? 0 : subject->version_count; i-- > 0;) {
        const struct registry_version *version = subject->versions[i];
        if (!matches(change, version->schema) ||
            (is_imported(change) && (version->schema->id != change->id ||
                                     (change->version > 0 && version->number != change->version))))
            continue;
        if (!version->is_deleted)
            return version;
        if (deleted == NULL && with_deleted)
            deleted = version;
    }
    return deleted;
}

/* ---- compatibility ---- */

/* False: the change waits for the pool, or has been refused. */
static bool candidate_is_compared(struct change *change, const struct registry_subject *subject,
                                  const struct registry_version *only)
{
    struct slice name = registry_settings_in_force(change->registry, subject).compatibility;
    const struct level *level = level_find(name);
    if (level != NULL)
        return !judge_compare(change, subject, only, level);
    change_refuse(change, CODE_BAD_LEVEL,
                  "the stored compatibility \"%.*s\" is unknown: set another", SLICE_PRINT(name));
    return false;
}

static void reasons_hand_over(struct change *change)
{
    text_done(&change->request->message);
    change->request->message = change->candidate.reasons;
    change->candidate.reasons = (struct text){0};
}

static void step_check(struct change *change, const struct registry_subject *subject)
{
    const struct registry_version *only =
        change->version == 0 ? NULL : registry_version_find(subject, change->version, false);
    if (change->version > 0 && only == NULL) {
        change_refuse(change, CODE_NO_VERSION, "Version %d not found.", change->version);
    } else if (candidate_is_parsed(change) && candidate_is_compared(change, subject, only)) {
        reasons_hand_over(change);
        change_finish(change);
    }
}

/* ---- a new version ---- */

static bool refuse_deleted_reference(struct change *change)
{
    struct slice references = references_of(change);
    for (struct registry_reference one; reference_unpack(&references, &one);) {
        if (registry_version_find(registry_subject_find(change->registry, one.subject), one.version,
                                  false) != NULL)
            continue;
        change_refuse(
            change, CODE_BAD_SCHEMA,
            "the reference \"%.*s\" names version %d of subject \"%.*s\", which is deleted",
            SLICE_PRINT(one.name), one.version, SLICE_PRINT(one.subject));
        return true;
    }
    return false;
}

/* `known` is the schema whose id the version gets, or NULL. */
static void version_write(struct change *change, const struct registry_schema *known, int32_t id,
                          int32_t number)
{
    struct registry_request *request = change->request;
    const struct candidate *candidate = &change->candidate;
    /* An older node that deletes the version would write it again without its references. */
    if (request->reference_count > 0 &&
        catalog_level(change->registry->broker->catalog) < CATALOG_LEVEL_GROUP_TYPES) {
        change_refuse(change, CODE_NOT_PERMITTED,
                      "a schema with references cannot be registered until every node is upgraded");
        return;
    }
    /* An import keeps the text, and with it the GUID that records carry. */
    bool keeps_text = is_imported(change) && !candidate->normalizes && text_is_utf8(request->text);
    struct schema_record record = {.kind = SCHEMA_RECORD_VERSION,
                                   .subject = request->subject,
                                   .version = number,
                                   .id = id,
                                   .guid = keeps_text ? candidate->sent_guid : candidate->guid,
                                   .format = request->format,
                                   .text =
                                       keeps_text ? request->text : text_slice(&candidate->stored),
                                   .references = references_of(change)};
    if (known != NULL) {
        record.guid = known->guid;
        record.text = known->text;
        record.references = stored_schema_of(known)->packed_references;
    }
    request->id = id;
    request->version = number;
    request->guid = record.guid;
    change_add(change, &record, NULL);
    change_write(change);
}

/* 0: there is none left. */
static int32_t number_next(const struct registry_subject *subject)
{
    const struct registry_version *last = registry_version_find(subject, -1, true);
    return last == NULL ? 1 : last->number == INT32_MAX ? 0 : last->number + 1;
}

static void step_import(struct change *change, const struct registry_subject *subject,
                        const struct registry_schema *known)
{
    int32_t number = change->version > 0 ? change->version : number_next(subject);
    const struct registry_version *there = registry_version_find(subject, number, true);
    if (known != NULL && !has_sent_text(change, known) && !has_identity(change, known)) {
        change_refuse(change, CODE_NOT_PERMITTED, "the id %d belongs to another schema",
                      change->id);
    } else if (number == 0) {
        change_refuse(change, CODE_NOT_PERMITTED, "the subject has no version number left");
    } else if (there != NULL && there->schema != known) {
        bool is_same = has_sent_text(change, there->schema) || has_identity(change, there->schema);
        change_refuse(change, is_same ? CODE_OTHER_ID : CODE_NOT_PERMITTED,
                      "version %d exists with the id %d: delete it permanently first", number,
                      there->schema->id);
    } else {
        version_write(change, known, change->id, number);
    }
}

/* The schema with the same content under any subject, or a deleted one of this subject. */
static const struct registry_schema *schema_shared(const struct change *change,
                                                   const struct registry_subject *subject)
{
    const struct candidate *candidate = &change->candidate;
    enum schema_format format = change->request->format;
    const struct stored_schema *known =
        schema_find_content(change->registry, format, text_slice(&candidate->stored),
                            references_of(change), candidate->guid);
    if (known == NULL)
        known = schema_find_content(change->registry, format, change->request->text,
                                    references_of(change), candidate->sent_guid);
    if (known != NULL)
        return &known->shown;
    const struct registry_version *deleted = version_match(change, subject, has_identity, true);
    if (deleted == NULL || stored_schema_of(deleted->schema)->has_rules)
        return NULL;
    const struct schema_tag tag = {.id = deleted->schema->id};
    return registry_schema_find(change->registry, &tag) == deleted->schema ? deleted->schema : NULL;
}

/* After a setback, clients and stored records may have ids that the topic has lost. */
static int32_t id_take(struct change *change)
{
    const struct registry *registry = change->registry;
    const struct broker *broker = registry->broker;
    bool was_deleted = registry->highest_id == 0 &&
                       deletion_is_open(broker->catalog, broker->config, REGISTRY_TOPIC);
    if (registry->gap_epoch >= registry->setback_epoch && !was_deleted)
        return registry->highest_id + 1;
    const struct schema_record gap = {
        .kind = SCHEMA_RECORD_ID_GAP,
        .id = survivors_schema_id_gap(executor_wall_clock_ms(registry->broker->executor)),
        .version = registry->setback_epoch};
    change_add(change, &gap, NULL);
    return state_id_after_gap(registry, gap.id) + 1;
}

static void step_add(struct change *change, const struct registry_subject *subject)
{
    struct registry_request *request = change->request;
    const char *flaw = change->candidate.parsing.schema->flaw;
    int32_t highest_id = change->registry->highest_id;
    int32_t number = number_next(subject);
    if (flaw != NULL) {
        change_refuse(change, CODE_BAD_SCHEMA, "%s", flaw);
        return;
    }
    if (refuse_deleted_reference(change) || !candidate_is_compared(change, subject, NULL))
        return;
    const struct registry_schema *known = schema_shared(change, subject);
    if (change->candidate.reasons.size > 0) {
        reasons_hand_over(change);
        request->message.bytes[--request->message.size] = '\0'; /* The last newline. */
        change_refuse(change, CODE_INCOMPATIBLE, "%s", "");
    } else if (number == 0 || (known == NULL && highest_id == INT32_MAX)) {
        change_refuse(change, CODE_NOT_PERMITTED, "no id or version number is left");
    } else if (change->version > 0 && change->version != number) {
        change_refuse(change, CODE_BAD_SCHEMA, "the next version is %d, not %d", number,
                      change->version);
    } else {
        version_write(change, known, known != NULL ? known->id : id_take(change), number);
    }
}

static void step_register(struct change *change, const struct registry_subject *subject,
                          const struct registry_schema *of_id)
{
    struct slice name = change->request->subject;
    bool imports = registry_settings_in_force(change->registry, subject).mode == MODE_IMPORT;
    if (change_refuse_if_read_only(change))
        return;
    if (imports != is_imported(change))
        change_refuse(change, CODE_NOT_PERMITTED, "Subject %.*s is not in %s mode",
                      SLICE_PRINT(name), imports ? "read-write" : "import");
    else if (imports)
        step_import(change, subject, of_id);
    else
        step_add(change, subject);
}

void step_with_schema(struct change *change)
{
    struct registry *registry = change->registry;
    const struct registry_request *request = change->request;
    const struct registry_subject *subject = registry_subject_find(registry, request->subject);
    bool looks_up = request->action == REGISTRY_LOOK_UP;
    bool with_deleted = looks_up && request->with_deleted;
    bool normalizes = request->normalize || registry_settings_in_force(registry, subject).normalize;
    if (!candidate_update(change, stored_subject_find(registry, request->subject), normalizes)) {
        change_fail(change, ERROR_OUT_OF_MEMORY);
        return;
    }
    if (request->action == REGISTRY_CHECK) {
        step_check(change, subject);
        return;
    }
    if (looks_up && registry_version_find(subject, -1, with_deleted) == NULL) {
        change_refuse(change, CODE_NO_SUBJECT, "Subject '%.*s' not found.",
                      SLICE_PRINT(request->subject));
        return;
    }
    const struct schema_tag tag = {.id = change->id};
    const struct registry_schema *of_id =
        is_imported(change) ? registry_schema_find(registry, &tag) : NULL;
    const struct registry_version *found = version_match(change, subject, has_sent_text, false);
    if (found == NULL && (!candidate_is_parsed(change) || judge_identify(change, subject, of_id)))
        return;
    if (found == NULL)
        found = version_match(change, subject, has_identity, with_deleted);
    if (found != NULL)
        version_answer(change, found);
    else if (looks_up)
        change_refuse(change, CODE_NO_SCHEMA, "Schema not found");
    else
        step_register(change, subject, of_id);
}
