/* SPDX-License-Identifier: Apache-2.0 */
/* The pass over a registry behind a URL. A note of the cluster first keeps the local registry from
 * giving ids.
 *
 *   note -> list the subjects -> for each few of them: export, import until nothing differs */
#include "mirror/state/run.h"

#include "registry/import.h"
#include "registry/question.h"

#include <stdio.h>
#include <stdlib.h>

#define NOTE_SCHEMAS "schemas." /* Its value is the source's cluster id. */

enum { SUBJECTS_AT_ONCE = 32, WRITES_MAX = 200 };

struct subject_name {
    struct slice name;
    bool is_guess; /* As in struct registry_export. */
};

struct schema_work {
    struct pass_run *run;
    atomic_bool is_cancelled;
    struct registry_wait wait;
    struct registry_question question;
    struct text names; /* struct subject_name */
    size_t first;      /* The index of the name of the first export. */
    struct registry_export exports[SUBJECTS_AT_ONCE];
    uint32_t export_count, writes, unknown_modes;
    struct registry_import import;
};

bool mirror_imports_schemas(const struct catalog *catalog,
                            const struct mirror_definition *definition)
{
    char kind[MIRROR_KIND_BYTES];
    const char *note =
        catalog_note_find(catalog, mirror_note(NOTE_SCHEMAS, definition->name, kind));
    return note != NULL && strcmp(note, definition->cluster_id) == 0 &&
           definition->copies_schemas && !definition->is_switched;
}

bool mirror_schema_importer_next(const struct catalog *catalog, char name[MIRROR_NAME_BYTES])
{
    struct mirror_definition definition;
    while (mirror_definition_next(catalog, name, &definition)) {
        memcpy(name, definition.name, MIRROR_NAME_BYTES);
        if (mirror_imports_schemas(catalog, &definition))
            return true;
    }
    return false;
}

static void fail_with(struct pass_run *run, enum error error, const char *reason)
{
    pass_fail(run, error, "schemas were not copied: %s",
              reason != NULL && reason[0] != '\0' ? reason : error_text(error));
}

/* ---- importing ---- */

static void exports_start(struct pass_run *run);
static void import_start(struct pass_run *run);

static void exports_end(struct pass_run *run)
{
    struct schema_work *work = run->work;
    const struct text *conflicts = &work->import.conflicts;
    run->next = exports_start;
    for (uint32_t i = 0; i < work->export_count; i++)
        if (work->exports[i].has_more && work->writes > 0)
            return;
    run->pass->has_collisions |= conflicts->size > 0;
    for (size_t at = 0; at < conflicts->size; at += strlen(conflicts->bytes + at) + 1)
        pass_fail(run, ERROR_DUPLICATE_RESOURCE, "%s", conflicts->bytes + at);
    for (uint32_t i = 0; i < work->export_count; i++) {
        const struct registry_export *export = &work->exports[i];
        if (export->error != ERROR_NONE)
            fail_with(run, export->error, export->problem.reason);
        else if (export->has_more)
            pass_fail(run, ERROR_DUPLICATE_RESOURCE, "some versions of %.*s were not copied",
                      SLICE_PRINT(export->subject));
        else
            run->pass->count += (uint32_t)(export->versions.size / sizeof(struct exported_version));
        work->unknown_modes += export->versions.size > 0 && !export->has_mode;
    }
    work->first += work->export_count;
    if (work->first == work->names.size / sizeof(struct subject_name) && work->unknown_modes > 0)
        pass_tell(run, PASS_REMARK, "the source's registry does not tell the modes of %u subjects",
                  work->unknown_modes);
}

static void imported(struct registry_request *request)
{
    struct schema_work *work = container_of(request, struct schema_work, import.request);
    if (request->error != ERROR_NONE)
        fail_with(work->run, request->error, request->message.bytes);
    else if (!work->import.has_changes)
        work->run->next = exports_end;
    else if (++work->writes < WRITES_MAX)
        work->run->next = import_start;
    else
        fail_with(work->run, ERROR_DUPLICATE_RESOURCE, "another writer keeps changing them here");
    registry_request_done(request);
    pass_release(work->run);
}

static void import_start(struct pass_run *run)
{
    struct schema_work *work = run->work;
    if (work->is_cancelled) {
        if (run->pass->error == ERROR_NONE)
            pass_abort(run, ERROR_CLOSING);
        return;
    }
    text_done(&work->import.conflicts);
    work->import = (struct registry_import){.request.done = imported,
                                            .mirror = run->pass->definition->name,
                                            .exports = work->exports,
                                            .export_count = work->export_count,
                                            .is_cancelled = &work->is_cancelled};
    pass_hold(run);
    registry_import_start(run->local->registry, &work->import);
}

static void exported(struct registry_export *export)
{
    struct schema_work *work = export->context;
    /* The registry is away, and each further subject would wait as long. */
    if (error_is_retriable(export->error) && !work->is_cancelled) {
        work->is_cancelled = true;
        fail_with(work->run, export->error, export->problem.reason);
    }
    pass_release(work->run);
}

static void exports_free(struct schema_work *work)
{
    while (work->export_count > 0)
        registry_export_done(&work->exports[--work->export_count]);
}

static void exports_start(struct pass_run *run)
{
    struct schema_work *work = run->work;
    const struct subject_name *names = (void *)work->names.bytes;
    exports_free(work);
    work->writes = 0;
    for (size_t i = work->first;
         i < work->names.size / sizeof *names && work->export_count < SUBJECTS_AT_ONCE; i++) {
        struct registry_export *export = &work->exports[work->export_count++];
        *export = (struct registry_export){.subject = names[i].name,
                                           .is_guess = names[i].is_guess,
                                           .is_cancelled = &work->is_cancelled,
                                           .is_paced = !run->pass->is_urgent,
                                           .done = exported,
                                           .context = work};
        enum error error = registry_export_start(run->source->registry, run->local->registry,
                                                 run->pass->definition->name, export);
        if (error == ERROR_NONE)
            pass_hold(run);
        else
            pass_abort(run, error);
        run->next = import_start;
    }
}

/* ---- the subjects ---- */

/* A subject in a context also has the settings of that context, and those of all contexts. */
static void name_add(struct schema_work *work, struct slice name)
{
    struct slice kept = pass_copy(work->run, name);
    struct subject_name names[] = {
        {.name = kept}, {.name = context_of(kept)}, {.name = slice_of(CONTEXT_GLOBAL)}};
    text_add_bytes(&work->names, names, names[1].name.size > 0 ? sizeof names : sizeof *names);
}

static void far_subject_add(struct registry_question *question, const struct registry_item *item)
{
    name_add(container_of(question, struct schema_work, question), item->word);
}

/* The source no longer lists a subject that it has deleted for good. */
static void local_subject_add(void *context, const struct registry_subject *subject)
{
    struct schema_work *work = context;
    const struct registry_version *latest = registry_version_find(subject, -1, false);
    if (latest != NULL && registry_version_is_imported(latest, work->run->pass->definition->name))
        name_add(work, subject->name);
}

/* No listing shows an alias, so those of the mirror's topics are asked for by name. */
static bool guesses_add(void *context, const struct catalog_topic *topic)
{
    struct schema_work *work = context;
    struct mirrored_topic note;
    if (!mirrored_topic_find(work->run->local->catalog, &topic->id, &note) || note.is_switched ||
        strcmp(note.mirror, work->run->pass->definition->name) != 0)
        return true;
    for (int side = 0; side < 2; side++) {
        char name[TOPIC_NAME_BYTES_MAX + sizeof "-value"];
        (void)snprintf(name, sizeof name, "%s-%s", topic->name, side == 0 ? "key" : "value");
        struct subject_name guess = {pass_copy(work->run, slice_of(name)), true};
        text_add_bytes(&work->names, &guess, sizeof guess);
    }
    return true;
}

static int by_name(const void *left, const void *right)
{
    const struct subject_name *a = left, *b = right;
    int order = slice_compare(a->name, b->name);
    return order != 0 ? order : a->is_guess - b->is_guess;
}

static void subjects_sort(struct pass_run *run)
{
    struct schema_work *work = run->work;
    if (run->pass->error != ERROR_NONE)
        return;
    name_add(work, SLICE_NULL);
    registry_subject_each(run->local->registry, local_subject_add, work);
    catalog_topic_each(run->local->catalog, guesses_add, work);
    if (work->names.failed) {
        pass_abort(run, ERROR_OUT_OF_MEMORY);
        return;
    }
    struct subject_name *names = (void *)work->names.bytes;
    size_t count = work->names.size / sizeof *names, kept = 1;
    qsort(names, count, sizeof *names, by_name);
    for (size_t i = 1; i < count; i++)
        if (!slice_equals(names[i].name, names[kept - 1].name))
            names[kept++] = names[i];
    work->names.size = kept * sizeof *names;
    /* A paced pass takes long, so the subjects that are missing here come first. */
    for (size_t i = 0, front = 0; i < kept; i++) {
        struct subject_name name = names[i];
        if (name.is_guess || registry_subject_find(run->local->registry, name.name) != NULL)
            continue;
        names[i] = names[front];
        names[front++] = name;
    }
    run->next = exports_start;
}

static void subjects_listed(struct registry_question *question, enum error error,
                            const char *reason)
{
    struct pass_run *run = container_of(question, struct schema_work, question)->run;
    if (error != ERROR_NONE)
        fail_with(run, error, reason);
    pass_release(run);
}

static void local_refreshed(struct registry_wait *wait, enum error error)
{
    struct pass_run *run = container_of(wait, struct schema_work, wait)->run;
    if (error != ERROR_NONE)
        fail_with(run, error, registry_silence(run->local->registry));
    pass_release(run);
}

static void work_cancel(struct pass_run *run)
{
    ((struct schema_work *)run->work)->is_cancelled = true;
}

static void work_clean(struct pass_run *run)
{
    struct schema_work *work = run->work;
    exports_free(work);
    text_done(&work->names);
    text_done(&work->import.conflicts);
}

static void subjects_ask(struct pass_run *run)
{
    struct schema_work *work = run->work = pass_array(run, &run->arena, 1, sizeof *work);
    if (work == NULL)
        return;
    work->run = run;
    work->wait.done = local_refreshed;
    work->question = (struct registry_question){.kind = QUESTION_SUBJECTS,
                                                .with_deleted = true,
                                                .is_paced = !run->pass->is_urgent,
                                                .is_cancelled = &work->is_cancelled,
                                                .each = far_subject_add,
                                                .done = subjects_listed};
    run->cancel = work_cancel;
    run->clean = work_clean;
    run->next = subjects_sort;
    pass_hold(run);
    registry_refresh(run->local->registry, &work->wait);
    pass_hold(run);
    registry_ask(run->source->registry, &work->question);
}

static bool mirrors_topic(const struct catalog *catalog, const char *mirror)
{
    const struct catalog_topic *topic = catalog_topic_find(catalog, slice_of(REGISTRY_TOPIC));
    struct mirrored_topic note;
    return topic != NULL && mirrored_topic_find(catalog, &topic->id, &note) && !note.is_switched &&
           strcmp(note.mirror, mirror) == 0;
}

void pass_schemas_begin(struct pass_run *run)
{
    const struct mirror_definition *definition = run->pass->definition;
    const struct catalog *catalog = run->local->catalog;
    char kind[MIRROR_KIND_BYTES];
    if (!definition->copies_schemas || mirrors_topic(catalog, definition->name))
        return;
    if (run->source->registry == NULL || run->local->registry == NULL) {
        if (mirror_imports_schemas(catalog, definition))
            fail_with(run, ERROR_INVALID_CONFIG,
                      "the client file has no schema.registry.url any more: add it, or mirror with "
                      "--no-schemas");
        return;
    }
    run->next = subjects_ask;
    if (mirror_imports_schemas(catalog, definition))
        return;
    struct catalog_note note = mirror_note(NOTE_SCHEMAS, definition->name, kind);
    struct catalog_command command =
        catalog_note_command(note, -1, catalog_note_find(catalog, note), definition->cluster_id);
    pass_propose(run, &command);
}
