/* SPDX-License-Identifier: Apache-2.0 */
/* The rules of the requests that bring a schema: register, look up and check. */
#include "handle/broker.h"
#include "registry/change.h"
#include "registry/settings.h"

#include <stdlib.h>

static struct slice references_of(const struct change *change)
{
    return text_slice(&change->candidate.references);
}

static bool is_imported(const struct change *change)
{
    return change->request->action == REGISTRY_REGISTER && change->id > 0;
}

/* 0: there is none left. */
static int32_t number_next(const struct registry_subject *subject)
{
    const struct registry_version *last = registry_version_find(subject, -1, true);
    return last == NULL ? 1 : last->number == INT32_MAX ? 0 : last->number + 1;
}

static struct registry_settings settings_of(const struct change *change)
{
    return registry_settings_in_force(change->registry, change->request->subject);
}

/* A registration that names its version gets the property confluent:version. */
static bool names_version(const struct change *change)
{
    return change->request->action == REGISTRY_REGISTER && !is_imported(change) &&
           change->version != 0;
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
        const struct registry_version *version = registry_version_find(
            registry_subject_from(change->registry, request->subject, references[i].subject),
            references[i].version, false);
        if (version != NULL)
            references[i].version = version->number;
        reference_pack(&references[i], packed);
    }
    memory_free(references);
    return !packed->failed;
}

/* Each part is the default, then the sent one or else the latest version's, then the override. */
static void contract_make(const struct change *change, const struct registry_subject *subject,
                          struct text *contract)
{
    const struct registry_version *latest = registry_version_find(subject, -1, false);
    struct registry_settings settings = settings_of(change);
    if (is_imported(change)) {
        contract_merge(contract, change->request->contract);
        return;
    }
    for (enum contract_part part = CONTRACT_METADATA; part <= CONTRACT_RULES; part++) {
        struct slice own = contract_part(change->request->contract, part);
        if (own.size == 0 && latest != NULL)
            own = contract_part(latest->schema->contract, part);
        const struct slice layers[] = {settings.defaults[part], own, settings.overrides[part]};
        for (size_t i = 0; i < sizeof layers / sizeof *layers; i++) {
            if (!contract_is_blank(layers[i])) /* Some clients send their unset parts so. */
                contract_merge(contract, layers[i]);
        }
    }
    if (names_version(change) || contract_version(text_slice(contract)) >= 0)
        contract_set_version(contract, number_next(subject));
}

/* Takes `fresh` over if it differs, and frees the other text. */
static bool text_renew(struct text *text, struct text *fresh)
{
    bool differs = slice_compare(text_slice(text), text_slice(fresh)) != 0;
    text_done(differs ? text : fresh);
    if (differs)
        *text = *fresh;
    return differs;
}

/* Drops the results that changes of the state have outdated. False: out of memory. */
static bool candidate_update(struct change *change, const struct stored_subject *subject)
{
    const struct registry_request *request = change->request;
    const struct registry_subject *shown = subject == NULL ? NULL : &subject->shown;
    const struct registry_version *latest = registry_version_find(shown, -1, false);
    struct candidate *candidate = &change->candidate;
    struct text references = {0}, contract = {0};
    struct stored_schema *base = request->text.size == 0 && request->contract.size > 0 &&
                                         latest != NULL && !is_imported(change)
                                     ? stored_schema_hold(stored_schema_of(latest->schema))
                                     : NULL;
    bool normalizes =
        request->normalize ||
        (!is_imported(change) && slice_equals_text(settings_of(change).normalize, "true"));
    if (base != NULL)
        text_add_bytes(&references, base->packed_references.data, base->packed_references.size);
    bool has_memory = base != NULL || references_pack(change, normalizes, &references);
    contract_make(change, shown, &contract);
    has_memory = has_memory && !references.failed && !contract.failed;
    bool differs = text_renew(&candidate->references, &references);
    differs |= text_renew(&candidate->contract, &contract);
    if (differs || candidate->base != base || candidate->normalizes != normalizes ||
        candidate->parsing.upheaval != change->registry->upheaval)
        candidate_forget(candidate);
    stored_schema_release(candidate->base);
    candidate->base = base;
    candidate->normalizes = normalizes;
    candidate->format = base == NULL ? request->format : base->shown.format;
    candidate->text = base == NULL ? request->text : base->shown.text;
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
    if (parsing->error == ERROR_NONE)
        judge_parse(change);
    else
        change_refuse(change, parsing->error == ERROR_TOO_LARGE ? CODE_TOO_LARGE : CODE_BAD_SCHEMA,
                      "%s", parsing->problem.reason);
    return false;
}

/* A flaw counts only for a new version. */
static bool refuse_if_flawed(struct change *change)
{
    const char *flaw = change->candidate.parsing.schema->flaw;
    if (flaw == NULL || slice_equals_text(settings_of(change).validate_new, "false"))
        return false;
    change_refuse(change, CODE_BAD_SCHEMA, "%s", flaw);
    return true;
}

/* ---- the version that has this schema ---- */

typedef bool schema_test(const struct change *change, const struct registry_schema *schema);

static bool has_sent_text(const struct change *change, const struct registry_schema *schema)
{
    return schema_has_content(stored_schema_of(schema), change->candidate.format,
                              change->candidate.text, references_of(change));
}

static bool has_stored_text(const struct change *change, const struct registry_schema *schema)
{
    return schema_has_content(stored_schema_of(schema), change->candidate.format,
                              text_slice(&change->candidate.stored), references_of(change));
}

/* A generated class has the referenced types in its own text, and sends no references. */
static bool identity_matches(const struct change *change, const struct registry_schema *schema,
                             const struct identity *identity)
{
    const struct stored_schema *stored = stored_schema_of(schema);
    return stored->has_identity &&
           memcmp(&stored->identity.meaning, &identity->meaning, sizeof identity->meaning) == 0 &&
           (references_of(change).size == 0 ||
            memcmp(&stored->identity.references, &identity->references,
                   sizeof identity->references) == 0);
}

static bool has_identity(const struct change *change, const struct registry_schema *schema)
{
    return identity_matches(change, schema, &change->candidate.identity);
}

/* A version that was stored without normalizing is still found, unless its messages have other
 * positions than the client counts in the normal text. */
static bool has_sent_identity(const struct change *change, const struct registry_schema *schema)
{
    return !change->candidate.parsing.schema->normal_moves_messages &&
           identity_matches(change, schema, &change->candidate.sent_identity);
}

static bool has_wanted_number(const struct change *change, const struct registry_version *version)
{
    const struct registry_request *request = change->request;
    if (is_imported(change))
        return version->schema->id == change->id &&
               (change->version <= 0 || version->number == change->version);
    if (change->is_in_doubt && version->number == request->version)
        return true; /* This change has written it. */
    if (names_version(change) &&
        (change->version > 0 || version != registry_version_find(version->subject, -1, false)))
        return false;
    int32_t wanted = contract_version(request->contract);
    int32_t own = contract_version(version->schema->contract);
    return wanted <= 0 || wanted == (own > 0 ? own : version->number);
}

/* The newest version that matches. One that also agrees in confluent:version is preferred. */
static const struct registry_version *version_match(const struct change *change,
                                                    const struct registry_subject *subject,
                                                    schema_test *matches, struct slice contract,
                                                    bool is_deleted)
{
    const struct registry_version *newest = NULL;
    for (uint32_t i = subject == NULL ? 0 : subject->version_count; i-- > 0;) {
        const struct registry_version *version = subject->versions[i];
        if (version->is_deleted != is_deleted || !matches(change, version->schema) ||
            !contract_equals(contract, version->schema->contract) ||
            !has_wanted_number(change, version))
            continue;
        if (contract_version(contract) == contract_version(version->schema->contract))
            return version;
        if (newest == NULL)
            newest = version;
    }
    return newest;
}

/* The contract as it was sent is tried first, unless that would get round a default or an override,
 * or it only amends the latest version. */
static struct slice first_contract(const struct change *change)
{
    struct registry_settings settings = settings_of(change);
    return change->candidate.base != NULL || (change->request->action == REGISTRY_REGISTER &&
                                              settings_has_contract(&settings))
               ? text_slice(&change->candidate.contract)
               : change->request->contract;
}

/* Two stored versions may have one identity. Each is then found by its own text. */
static const struct registry_version *
version_search(const struct change *change, const struct registry_subject *subject, bool is_deleted)
{
    schema_test *const tests[] = {change->candidate.normalizes ? has_stored_text : has_sent_text,
                                  has_stored_text, has_identity, has_sent_identity};
    const struct slice contracts[] = {first_contract(change),
                                      text_slice(&change->candidate.contract)};
    const struct registry_version *found = NULL;
    for (size_t i = 0; i < sizeof contracts / sizeof *contracts; i++) {
        for (size_t k = 0; k < sizeof tests / sizeof *tests && found == NULL; k++)
            found = version_match(change, subject, tests[k], contracts[i], is_deleted);
    }
    return found;
}

/* ---- compatibility ---- */

/* False: the change waits for the pool, or has been refused. */
static bool candidate_is_compared(struct change *change, const struct registry_subject *subject,
                                  const struct registry_version *only)
{
    struct slice name = settings_of(change).compatibility;
    const struct level *level = level_find(name);
    if (level == NULL) {
        change_refuse(change, CODE_BAD_LEVEL,
                      "the stored compatibility \"%.*s\" is unknown: set another",
                      SLICE_PRINT(name));
        return false;
    }
    if (judge_compare(change, subject, only, level))
        return false;
    /* A check that names a version by its number asks about that version. */
    if ((only != NULL && change->version > 0) || !proposals_need_search(change, subject))
        return proposals_explain(change, subject);
    change->need = CHANGE_NEEDS_SEARCH;
    return false;
}

/* With reasons, the request's version becomes the one that they begin with. */
static void reasons_hand_over(struct change *change)
{
    if (change->candidate.reasons.size > 0)
        change->request->version = change->candidate.first_misfit;
    text_done(&change->request->message);
    change->request->message = change->candidate.reasons;
    change->candidate.reasons = (struct text){0};
}

static void step_check(struct change *change, const struct registry_subject *subject)
{
    const struct registry_version *only =
        change->version == 0 ? NULL : registry_version_find(subject, change->version, false);
    if (only != NULL && proposal_is_unused(change, only))
        only = NULL;
    if (change->version > 0 && only == NULL) {
        change_refuse(change, CODE_NO_VERSION, "Version %d not found.", change->version);
    } else if (candidate_is_parsed(change) && !refuse_if_flawed(change) &&
               candidate_is_compared(change, subject, only)) {
        reasons_hand_over(change);
        change_finish(change);
    }
}

/* ---- a new version ---- */

static bool refuse_deleted_reference(struct change *change)
{
    struct slice references = references_of(change);
    for (struct registry_reference one; reference_unpack(&references, &one);) {
        if (registry_version_find(
                registry_subject_from(change->registry, change->request->subject, one.subject),
                one.version, false) != NULL)
            continue;
        change_refuse(
            change, CODE_BAD_SCHEMA,
            "the reference \"%.*s\" names version %d of subject \"%.*s\", which is deleted",
            SLICE_PRINT(one.name), one.version, SLICE_PRINT(one.subject));
        return true;
    }
    return false;
}

static struct schema_record record_of(const struct change *change, bool keeps_text)
{
    const struct candidate *candidate = &change->candidate;
    return (struct schema_record){.kind = SCHEMA_RECORD_VERSION,
                                  .subject = change->request->subject,
                                  .guid = keeps_text ? candidate->sent_guid : candidate->guid,
                                  .format = candidate->format,
                                  .text =
                                      keeps_text ? candidate->text : text_slice(&candidate->stored),
                                  .references = references_of(change),
                                  .contract = text_slice(&candidate->contract)};
}

static void context_add(struct change *change)
{
    const struct schema_record record = {.kind = SCHEMA_RECORD_CONTEXT,
                                         .subject = context_of(change->request->subject)};
    const struct registry_subject *known = registry_subject_find(change->registry, record.subject);
    if (record.subject.size > 0 && (known == NULL || !known->is_context))
        change_add(change, &record, NULL);
}

/* `known` is the schema whose id the version gets, or NULL. */
static void version_write(struct change *change, const struct registry_schema *known, int32_t id,
                          int32_t number)
{
    struct registry_request *request = change->request;
    const struct candidate *candidate = &change->candidate;
    /* An import keeps the text, and with it the GUID that records carry. */
    struct schema_record record = record_of(change, is_imported(change) && !candidate->normalizes &&
                                                        text_is_utf8(request->text));
    struct text members = {0};
    if (known != NULL) {
        record.guid = known->guid;
        record.text = known->text;
        record.contract = known->contract;
        record.references = stored_schema_of(known)->packed_references;
    }
    request->id = record.id = id;
    request->version = record.version = number;
    request->guid = record.guid;
    contract_print(record.contract, &members);
    record.extra = text_slice(&members);
    if (members.failed)
        change->records_error = ERROR_OUT_OF_MEMORY;
    context_add(change);
    change_add(change, &record, NULL);
    text_done(&members);
    change_write(change);
}

static bool is_same_schema(const struct change *change, const struct registry_schema *schema)
{
    return (has_sent_text(change, schema) || has_identity(change, schema)) &&
           contract_equals(text_slice(&change->candidate.contract), schema->contract);
}

static void step_import(struct change *change, const struct registry_subject *subject,
                        const struct registry_schema *known)
{
    int32_t number = change->version > 0 ? change->version : number_next(subject);
    const struct registry_version *there = registry_version_find(subject, number, true);
    if (known != NULL && !is_same_schema(change, known)) {
        change_refuse(
            change, CODE_NOT_PERMITTED,
            "Overwrite new schema with id %d is not permitted: the id belongs to another schema",
            change->id);
    } else if (number == 0) {
        change_refuse(change, CODE_NOT_PERMITTED, "the subject has no version number left");
    } else if (there != NULL && there->schema != known) {
        bool is_same = is_same_schema(change, there->schema);
        change_refuse(change, is_same ? CODE_OTHER_ID : CODE_NOT_PERMITTED,
                      "version %d exists with the id %d: delete it permanently first", number,
                      there->schema->id);
    } else {
        version_write(change, known, change->id, number);
    }
}

/* The schema with the same content in this context, or a deleted one of this subject. */
static const struct registry_schema *schema_shared(const struct change *change,
                                                   const struct registry_subject *subject)
{
    const struct schema_record stored = record_of(change, false), sent = record_of(change, true);
    const struct registry_schema *known = schema_find_content(change->registry, &stored);
    if (known == NULL && !change->candidate.normalizes)
        known = schema_find_content(change->registry, &sent);
    if (known != NULL)
        return known;
    const struct registry_version *deleted =
        version_match(change, subject, has_identity, stored.contract, true);
    /* Its references, if the request has none, may be deleted too. */
    if (deleted == NULL || slice_compare(deleted->schema->contract, stored.contract) != 0 ||
        (deleted->schema->reference_count > 0 && stored.references.size == 0))
        return NULL;
    known = deleted->schema;
    return schema_find_id(change->registry, known->context, known->id) == known ? known : NULL;
}

static void step_add(struct change *change, const struct registry_subject *subject)
{
    struct registry_request *request = change->request;
    int32_t highest_id = change->registry->highest_id;
    int32_t number = number_next(subject);
    if (refuse_if_flawed(change) || refuse_deleted_reference(change) ||
        (!request->is_forced && !candidate_is_compared(change, subject, NULL)))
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
    } else if (known != NULL || !ids_defer_to_backup(change)) {
        version_write(change, known, known != NULL ? known->id : ids_take(change), number);
    }
}

static void step_register(struct change *change, const struct registry_subject *subject,
                          const struct registry_schema *of_id)
{
    struct slice name = change->request->subject;
    bool imports = settings_of(change).mode == MODE_IMPORT;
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
    if (!candidate_update(change, stored_subject_find(registry, request->subject))) {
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
    const struct registry_schema *of_id =
        is_imported(change) ? schema_find_id(registry, context_of(request->subject), change->id)
                            : NULL;
    const struct registry_version *found =
        change->candidate.normalizes
            ? NULL
            : version_match(change, subject, has_sent_text, first_contract(change), false);
    if (found == NULL && (!candidate_is_parsed(change) || judge_identify(change, subject, of_id)))
        return;
    if (found == NULL)
        found = version_search(change, subject, false);
    if (found == NULL && with_deleted)
        found = version_search(change, subject, true);
    if (found != NULL)
        version_answer(change, found);
    else if (looks_up)
        change_refuse(change, CODE_NO_SCHEMA, "Schema not found");
    else
        step_register(change, subject, of_id);
}
