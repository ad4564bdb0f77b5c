/* SPDX-License-Identifier: Apache-2.0 */
/* The rules of deletions, settings and modes. */
#include "handle/broker.h"
#include "registry/change.h"
#include "registry/settings.h"

/* ---- deleting ---- */

/* The thing to delete is gone. After an append in doubt, this change has deleted it. */
static bool is_done_before(struct change *change)
{
    if (!change->is_in_doubt)
        return false;
    change_finish(change);
    return true;
}

/* Refuses the change and returns true, if the version has to stay. */
static bool refuse_if_needed(struct change *change, const struct registry_version *version,
                             const struct slice *except)
{
    const struct registry *registry = change->registry;
    bool is_permanent = version->is_deleted;
    const struct registry_version *referrer =
        referrer_find(registry, version, is_permanent, except);
    /* The referrer is not named: the user may have no right to read its subject. */
    if (referrer != NULL && referrer->is_deleted)
        change_refuse(
            change, CODE_REFERENCED,
            "a softly deleted version refers to version %d: delete that one first, permanently",
            version->number);
    else if (referrer != NULL)
        change_refuse(change, CODE_REFERENCED,
                      "another version refers to version %d: delete that one first. The route "
                      "/subjects/SUBJECT/versions/%d/referencedby lists the ids",
                      version->number, version->number);
    return referrer != NULL;
}

static void highest_id_add(struct change *change)
{
    const struct schema_record record = {.kind = SCHEMA_RECORD_HIGHEST_ID,
                                         .id = change->registry->highest_id};
    change_add(change, &record, NULL);
}

/* A softly deleted version is deleted permanently. */
static void deletion_add(struct change *change, const struct registry_version *version)
{
    const struct schema_record record = {.kind = SCHEMA_RECORD_VERSION,
                                         .is_tombstone = version->is_deleted,
                                         .subject = version->subject->name,
                                         .version = version->number,
                                         .id = version->schema->id,
                                         .format = version->schema->format,
                                         .is_deleted = true,
                                         .text = version->schema->text,
                                         .references =
                                             stored_schema_of(version->schema)->packed_references};
    change_add(change, &record, stored_version_of(version)->heritage);
}

static void tombstone_add(struct change *change, enum schema_record_kind kind,
                          const struct stored_subject *subject)
{
    const struct schema_record record = {
        .kind = kind, .is_tombstone = true, .subject = subject->shown.name};
    change_add(change, &record,
               kind == SCHEMA_RECORD_CONFIG ? subject->config_heritage
               : kind == SCHEMA_RECORD_MODE ? subject->mode_heritage
                                            : NULL);
}

/* A subject's settings last until its last version is deleted permanently. */
static void settings_drop(struct change *change)
{
    const struct stored_subject *subject =
        stored_subject_find(change->registry, change->request->subject);
    if (subject->has_config)
        tombstone_add(change, SCHEMA_RECORD_CONFIG, subject);
    if (subject->shown.settings.mode != MODE_UNSET)
        tombstone_add(change, SCHEMA_RECORD_MODE, subject);
}

static void subject_refuse(struct change *change, int32_t code, const char *why)
{
    change_refuse(change, code, "Subject '%.*s' %s", SLICE_PRINT(change->request->subject), why);
}

void step_delete_version(struct change *change)
{
    struct registry_request *request = change->request;
    const struct registry_subject *subject =
        registry_subject_find(change->registry, request->subject);
    /* "latest" must not move on to the next version after an append in doubt. */
    int32_t number = change->is_in_doubt ? request->version : change->version;
    const struct registry_version *version =
        registry_version_find(subject, number, number != -1 || request->is_permanent);
    bool is_gone = version == NULL || (version->is_deleted && !request->is_permanent);
    if (is_gone && is_done_before(change))
        return;
    if (registry_version_find(subject, -1, true) == NULL) {
        subject_refuse(change, CODE_NO_SUBJECT, "not found.");
    } else if (version == NULL) {
        change_refuse(change, CODE_NO_VERSION, "Version %d not found.", number);
    } else if (is_gone) {
        change_refuse(
            change, CODE_VERSION_DELETED,
            "Subject '%.*s' Version %d was soft deleted. Set permanent=true to delete permanently",
            SLICE_PRINT(request->subject), version->number);
    } else if (request->is_permanent && !version->is_deleted) {
        change_refuse(
            change, CODE_VERSION_NOT_DELETED,
            "Subject '%.*s' Version %d was not deleted first before being permanently deleted",
            SLICE_PRINT(request->subject), version->number);
    } else if (!change_refuse_if_read_only(change) && !refuse_if_needed(change, version, NULL)) {
        request->version = version->number;
        request->id = version->schema->id;
        if (request->is_permanent)
            highest_id_add(change);
        deletion_add(change, version);
        if (request->is_permanent && subject->version_count == 1)
            settings_drop(change);
        change_write(change);
    }
}

static void subject_delete(struct change *change, const struct stored_subject *stored)
{
    struct registry_request *request = change->request;
    const struct registry_subject *subject = &stored->shown;
    for (uint32_t i = 0; i < subject->version_count; i++) {
        if (subject->versions[i]->is_deleted == request->is_permanent &&
            refuse_if_needed(change, subject->versions[i], &subject->name))
            return;
    }
    registry_request_done(request);
    request->versions = memory_allocate_array(subject->version_count, sizeof *request->versions);
    if (request->versions == NULL) {
        change_fail(change, ERROR_OUT_OF_MEMORY);
        return;
    }
    const struct schema_record record = {.kind = SCHEMA_RECORD_DELETE_SUBJECT,
                                         .subject = subject->name,
                                         .version =
                                             subject->versions[subject->version_count - 1]->number};
    if (request->is_permanent)
        highest_id_add(change);
    else
        change_add(change, &record, NULL);
    for (uint32_t i = 0; i < subject->version_count; i++) {
        if (subject->versions[i]->is_deleted == request->is_permanent)
            request->versions[request->version_count++] = subject->versions[i]->number;
        if (request->is_permanent)
            deletion_add(change, subject->versions[i]);
    }
    if (request->is_permanent)
        settings_drop(change);
    change_write(change);
}

void step_delete_subject(struct change *change)
{
    const struct registry_request *request = change->request;
    const struct registry_subject *subject =
        registry_subject_find(change->registry, request->subject);
    bool has_any = registry_version_find(subject, -1, true) != NULL;
    bool has_live = registry_version_find(subject, -1, false) != NULL;
    if (!(request->is_permanent ? has_any : has_live) && is_done_before(change))
        return;
    if (!has_any)
        subject_refuse(change, CODE_NO_SUBJECT, "not found.");
    else if (!request->is_permanent && !has_live)
        subject_refuse(change, CODE_SUBJECT_DELETED,
                       "was soft deleted. Set permanent=true to delete permanently");
    else if (request->is_permanent && has_live)
        subject_refuse(change, CODE_SUBJECT_NOT_DELETED,
                       "was not deleted first before being permanently deleted");
    else if (!change_refuse_if_read_only(change))
        subject_delete(change, stored_subject_find(change->registry, request->subject));
}

/* The next subject in the request's scope. `after` may be NULL. */
static const struct stored_subject *scope_next(const struct change *change,
                                               const struct stored_subject *after)
{
    struct slice scope = change->request->subject;
    if (without_context(scope).size > 0)
        return after == NULL ? stored_subject_find(change->registry, scope) : NULL;
    const struct stored_subject *at = after == NULL ? change->registry->subjects : after->hh.next;
    while (at != NULL && !scope_has(scope, at->shown.name))
        at = at->hh.next;
    return at;
}

static bool scope_has_version(const struct change *change, bool with_deleted)
{
    for (const struct stored_subject *at = NULL; (at = scope_next(change, at)) != NULL;) {
        if (registry_version_find(&at->shown, -1, with_deleted) != NULL)
            return true;
    }
    return false;
}

void step_delete_context(struct change *change)
{
    const struct stored_subject *context =
        stored_subject_find(change->registry, change->request->subject);
    if (scope_has_version(change, true)) {
        change_refuse(change, CODE_CONTEXT_NOT_EMPTY,
                      "The context is not empty: delete its subjects permanently first");
    } else if (context == NULL || !context->shown.is_context) {
        change_finish(change);
    } else if (!change_refuse_if_read_only(change)) {
        tombstone_add(change, SCHEMA_RECORD_CONTEXT, context);
        change_write(change);
    }
}

/* ---- settings ---- */

static void config_set(struct change *change, const struct stored_subject *subject)
{
    const struct registry_settings *wanted = &change->request->settings;
    struct schema_record record = {.kind = SCHEMA_RECORD_CONFIG,
                                   .subject = change->request->subject};
    if (!slice_is_null(wanted->compatibility) && level_find(wanted->compatibility) == NULL) {
        change_refuse(change, CODE_BAD_LEVEL,
                      "NONE, BACKWARD, FORWARD or FULL, the last three also with _TRANSITIVE");
        return;
    }
    if (!slice_is_null(wanted->policy) && !slice_equals_text(wanted->policy, "STRICT") &&
        !slice_equals_text(wanted->policy, "LENIENT")) {
        change_refuse(change, CODE_BAD_LEVEL, "compatibilityPolicy is STRICT or LENIENT");
        return;
    }
    if (subject != NULL)
        record.settings = subject->shown.settings;
    if (!settings_update(&record.settings, change->request)) {
        change_finish(change);
    } else if (!change_refuse_if_read_only(change)) {
        change_add(change, &record, subject == NULL ? NULL : subject->config_heritage);
        change_write(change);
    }
}

static void mode_set(struct change *change, const struct stored_subject *subject)
{
    const struct registry_request *request = change->request;
    const struct registry *registry = change->registry;
    const struct schema_record record = {
        .kind = SCHEMA_RECORD_MODE, .subject = request->subject, .settings = request->settings};
    enum registry_mode mode = request->settings.mode;
    enum registry_mode in_force = registry_settings_in_force(registry, request->subject).mode;
    if (mode == MODE_UNSET) {
        change_refuse(change, CODE_BAD_MODE, "READWRITE, READONLY, READONLY_OVERRIDE or IMPORT");
    } else if (subject != NULL && subject->shown.settings.mode == mode) {
        change_finish(change);
    } else if (mode == MODE_IMPORT && in_force != MODE_IMPORT && !request->is_forced &&
               scope_has_version(change, false)) {
        change_refuse(
            change, CODE_NOT_PERMITTED,
            "Cannot import since found existing subjects: delete them, or set force=true");
    } else {
        change_add(change, &record, subject == NULL ? NULL : subject->mode_heritage);
        change_write(change);
    }
}

static void settings_delete(struct change *change, const struct stored_subject *subject,
                            bool is_mode)
{
    bool is_set = subject != NULL &&
                  (is_mode ? subject->shown.settings.mode != MODE_UNSET : subject->has_config);
    if (!is_set && (subject == change->registry->own || change->is_in_doubt)) {
        change_finish(change);
    } else if (!is_set) {
        subject_refuse(change, CODE_NO_SUBJECT, "not found.");
    } else if (is_mode || !change_refuse_if_read_only(change)) {
        tombstone_add(change, is_mode ? SCHEMA_RECORD_MODE : SCHEMA_RECORD_CONFIG, subject);
        change_write(change);
    }
}

static void modes_delete(struct change *change)
{
    const struct stored_subject *own = change->registry->own;
    bool has_any =
        slice_is_null(change->request->subject) && own->shown.settings.mode != MODE_UNSET;
    if (has_any)
        tombstone_add(change, SCHEMA_RECORD_MODE, own);
    for (const struct stored_subject *at = NULL; (at = scope_next(change, at)) != NULL;) {
        if (at->shown.settings.mode == MODE_UNSET)
            continue;
        tombstone_add(change, SCHEMA_RECORD_MODE, at);
        has_any = true;
    }
    if (has_any)
        change_write(change);
    else
        change_finish(change);
}

void step_settings(struct change *change)
{
    enum registry_action action = change->request->action;
    const struct stored_subject *subject =
        stored_subject_find(change->registry, change->request->subject);
    if (action == REGISTRY_SET_CONFIG)
        config_set(change, subject);
    else if (action == REGISTRY_SET_MODE)
        mode_set(change, subject);
    else if (action == REGISTRY_DELETE_MODE && change->request->is_recursive)
        modes_delete(change);
    else
        settings_delete(change, subject, action == REGISTRY_DELETE_MODE);
}
