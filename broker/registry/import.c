/* SPDX-License-Identifier: Apache-2.0 */
/* The registry of a mirror: the changes that it refuses, and the records of an import. */
#include "registry/import.h"

#include "handle/broker.h"
#include "handle/cluster/mirror_service.h"
#include "registry/change.h"
#include "registry/settings.h"

#include <stdio.h>
#include <stdlib.h>

enum { BATCH_BYTES = 512 << 10, MARK_BYTES = MIRROR_NAME_BYTES + 16 };

/* ---- refusals ---- */

static bool importer_next(const struct registry *registry, char name[MIRROR_NAME_BYTES])
{
    const struct broker *broker = registry->broker;
    return broker->mirrors != NULL && broker->mirrors->schema_importer_next != NULL &&
           broker->mirrors->schema_importer_next(broker->catalog, name);
}

static bool still_imports(const struct change *change)
{
    char name[MIRROR_NAME_BYTES] = "";
    while (importer_next(change->registry, name))
        if (strcmp(name, change->import->mirror) == 0)
            return !*change->import->is_cancelled;
    return false;
}

bool change_refuse_if_mirrored(struct change *change)
{
    const struct registry *registry = change->registry;
    const struct catalog *catalog = registry->broker->catalog;
    struct mirrored_topic topic;
    char name[MIRROR_NAME_BYTES] = "";
    bool is_closed = mirrored_is_closed(catalog, &registry->topic_id, 0) &&
                     mirrored_topic_find(catalog, &registry->topic_id, &topic);
    if (is_closed)
        change_refuse(change, CODE_NOT_PERMITTED,
                      "The registry is read-only until the mirror %s has switched the "
                      "topic " REGISTRY_TOPIC ": make the change on the source",
                      topic.mirror);
    else if (change->import == NULL && change->request->action == REGISTRY_REGISTER &&
             importer_next(registry, name))
        change_refuse(change, CODE_NOT_PERMITTED,
                      "The registry takes no new schema until the mirror %s has switched: "
                      "register it on the source",
                      name);
    else
        return false;
    return true;
}

int32_t registry_forced_epoch(const struct registry *registry)
{
    const struct catalog *catalog = registry->broker->catalog;
    struct mirrored_topic topic;
    return mirrored_topic_find(catalog, &registry->topic_id, &topic) && topic.is_forced
               ? mirrored_partition_of(catalog, &registry->topic_id, 0).leader_epoch
               : 0;
}

/* ---- exports ---- */

static const char *mark_of(const char *mirror, char mark[MARK_BYTES])
{
    (void)snprintf(mark, MARK_BYTES, ",\"mirror\":\"%s\"", mirror);
    return mark;
}

bool registry_version_is_imported(const struct registry_version *version, const char *mirror)
{
    const struct heritage *heritage = stored_version_of(version)->heritage;
    char mark[MARK_BYTES];
    return heritage != NULL && slice_ends_with(text_slice(&heritage->extra), mark_of(mirror, mark));
}

static int by_number(const void *key, const void *version)
{
    int32_t a = *(const int32_t *)key, b = ((const struct exported_version *)version)->number;
    return (a > b) - (a < b);
}

struct exported_version *exported_version_find(const struct text *list, int32_t number)
{
    const size_t size = sizeof(struct exported_version);
    return list->size == 0 ? NULL
                           : bsearch(&number, list->bytes, list->size / size, size, by_number);
}

enum error registry_export_start(struct registry *remote, const struct registry *local,
                                 const char *mirror, struct registry_export *export)
{
    const struct registry_subject *subject = registry_subject_find(local, export->subject);
    for (uint32_t i = 0; subject != NULL && i < subject->version_count; i++) {
        const struct registry_version *version = subject->versions[i];
        struct exported_version known = {.number = version->number, .id = version->schema->id};
        if (registry_version_is_imported(version, mirror))
            text_add_bytes(&export->known, &known, sizeof known);
    }
    return export->known.failed ? ERROR_OUT_OF_MEMORY
                                : remote->remote->export_start(remote, export);
}

void registry_export_done(struct registry_export *export)
{
    struct exported_version *versions = (void *)export->versions.bytes;
    for (size_t i = 0; i < export->versions.size / sizeof *versions; i++)
        text_done(&versions[i].line);
    text_done(&export->known);
    text_done(&export->versions);
    text_done(&export->config);
}

/* ---- importing ---- */

static void add_if_room(struct change *change, const struct schema_record *record,
                        const struct heritage *heritage)
{
    if (change->records.record_count == 0 || batch_builder_size(&change->records) < BATCH_BYTES)
        change_add(change, record, heritage);
}

static void deletion_follow(struct change *change, const struct registry_version *version,
                            bool is_deleted)
{
    const struct registry_schema *schema = version->schema;
    const struct schema_record record = {.kind = SCHEMA_RECORD_VERSION,
                                         .subject = version->subject->name,
                                         .version = version->number,
                                         .id = schema->id,
                                         .format = schema->format,
                                         .text = schema->text,
                                         .references = stored_schema_of(schema)->packed_references,
                                         .is_deleted = is_deleted};
    if (version->is_deleted != is_deleted)
        add_if_room(change, &record, stored_version_of(version)->heritage);
}

static void conflict_add(struct change *change, const struct schema_record *record,
                         const struct registry_version *local)
{
    struct text *text = &change->import->conflicts;
    text_add(text,
             "schema id %d (%.*s, version %d) of the source collides with id %d (%.*s, version %d) "
             "here: delete that version permanently, or mirror with --no-schemas",
             record->id, SLICE_PRINT(record->subject), record->version, local->schema->id,
             SLICE_PRINT(local->subject->name), local->number);
    text_add_bytes(text, "", 1);
}

static void version_import(struct change *change, const struct registry_subject *subject,
                           const struct exported_version *exported)
{
    struct schema_record record;
    schema_record_of_line((const uint8_t *)exported->line.bytes, &record);
    const struct registry_version *there = registry_version_find(subject, record.version, true);
    const struct registry_schema *of_id =
        schema_find_id(change->registry, context_of(record.subject), record.id);
    bool is_ours = there != NULL && registry_version_is_imported(there, change->import->mirror);
    if (of_id != NULL && !schema_is_of_record(of_id, &record)) {
        conflict_add(change, &record,
                     container_of(of_id->versions.next, struct registry_version, of_schema));
    } else if (there != NULL && there->schema->id != record.id && !is_ours) {
        conflict_add(change, &record, there);
    } else if (is_ours && there->schema->id == record.id) {
        deletion_follow(change, there, record.is_deleted);
    } else {
        struct heritage heritage = {0};
        char mark[MARK_BYTES];
        if (there != NULL && stored_version_of(there)->heritage != NULL)
            heritage.keys = stored_version_of(there)->heritage->keys;
        text_add(&heritage.extra, "%.*s%s", SLICE_PRINT(record.extra),
                 mark_of(change->import->mirror, mark));
        if (heritage.extra.failed)
            change->records_error = ERROR_OUT_OF_MEMORY;
        add_if_room(change, &record, &heritage);
        text_done(&heritage.extra);
    }
}

static void config_import(struct change *change, const struct registry_export *export)
{
    const struct stored_subject *subject = stored_subject_find(change->registry, export->subject);
    const struct registry_settings *own = registry_own_settings(change->registry, export->subject);
    struct schema_record record = {
        .kind = SCHEMA_RECORD_CONFIG, .subject = export->subject, .is_tombstone = true};
    if (export->config.size > 0)
        schema_record_of_line((const uint8_t *)export->config.bytes, &record);
    if (export->is_unreadable ||
        (export->is_guess && record.settings.alias.size == 0 && own->alias.size == 0))
        return;
    for (size_t row = 0; row < SETTING_COUNT; row++) {
        if (slice_compare(setting_of(own, row), setting_of(&record.settings, row)) != 0) {
            add_if_room(change, &record, subject == NULL ? NULL : subject->config_heritage);
            return;
        }
    }
}

static void mode_import(struct change *change, const struct registry_export *export)
{
    const struct stored_subject *subject = stored_subject_find(change->registry, export->subject);
    const struct schema_record record = {.kind = SCHEMA_RECORD_MODE,
                                         .subject = export->subject,
                                         .is_tombstone = export->mode == MODE_UNSET,
                                         .settings.mode = export->mode};
    if (export->has_mode &&
        registry_own_settings(change->registry, export->subject)->mode != export->mode)
        add_if_room(change, &record, subject == NULL ? NULL : subject->mode_heritage);
}

static void subject_import(struct change *change, const struct registry_export *export)
{
    const struct registry_subject *subject =
        registry_subject_find(change->registry, export->subject);
    const struct exported_version *versions = (void *)export->versions.bytes;
    size_t conflicts = change->import->conflicts.size;
    for (size_t i = 0; i < export->versions.size / sizeof *versions; i++)
        if (versions[i].line.size > 0)
            version_import(change, subject, &versions[i]);
    /* A version that the source has deleted for good keeps its id here, for the mirrored records.
     */
    for (uint32_t i = 0; subject != NULL && i < subject->version_count; i++) {
        const struct exported_version *far =
            exported_version_find(&export->versions, subject->versions[i]->number);
        if ((far == NULL || far->line.size == 0) &&
            registry_version_is_imported(subject->versions[i], change->import->mirror))
            deletion_follow(change, subject->versions[i], far == NULL || far->is_deleted);
    }
    if (conflicts == change->import->conflicts.size) {
        config_import(change, export);
        mode_import(change, export);
    }
}

void step_import_subjects(struct change *change)
{
    struct registry_import *import = change->import;
    if (!still_imports(change)) {
        change_refuse(change, CODE_NOT_PERMITTED, "the mirror imports no schemas any more");
        return;
    }
    text_done(&import->conflicts);
    /* The source may have ids that it does not list, and may give more after the last import. */
    if (!change->registry->owes_gap)
        change_add(change, &(struct schema_record){.kind = SCHEMA_RECORD_ID_GAP, .version = -1},
                   NULL);
    for (uint32_t i = 0; i < import->export_count; i++)
        if (import->exports[i].error == ERROR_NONE)
            subject_import(change, &import->exports[i]);
    import->has_changes |= change->records.record_count > 0;
    if (import->conflicts.failed || change->records_error != ERROR_NONE)
        change_fail(change, ERROR_OUT_OF_MEMORY);
    else if (change->records.record_count > 0)
        change_write(change);
    else
        change_finish(change);
}

/* It never replaces a version, or gives an id another meaning. */
void step_import_lost(struct change *change)
{
    const struct schema_record *record = change->import->lost;
    const struct registry_version *there = registry_version_find(
        registry_subject_find(change->registry, record->subject), record->version, true);
    const struct registry_schema *of_id =
        schema_find_id(change->registry, context_of(record->subject), record->id);
    if (of_id != NULL && !schema_is_of_record(of_id, record)) {
        change_refuse(change, CODE_OTHER_ID, "the id %d means another schema by now", record->id);
    } else if (there != NULL && there->schema != of_id) {
        change_refuse(change, CODE_OTHER_ID, "the subject has got a version %d meanwhile",
                      record->version);
    } else if (there != NULL) {
        change_finish(change);
    } else {
        change_add(change, record, NULL);
        change_write(change);
    }
}
