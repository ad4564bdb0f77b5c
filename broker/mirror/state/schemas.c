/* SPDX-License-Identifier: Apache-2.0 */
/* The pass over a registry behind a URL. A note of the cluster first keeps the local registry from
 * giving ids. */
#include "mirror/state/run.h"

#include "registry/import.h"
#include "registry/question.h"

#include <stdio.h>
#include <stdlib.h>

enum { SUBJECTS_AT_ONCE = 32, WRITES_MAX = 200 };

struct subject_name {
    struct slice name;
    bool is_guess; /* As in struct registry_export. */
};

struct schema_work {
    struct pass_run *run;
    atomic_bool is_cancelled;
    struct registry_question question;
    struct text names; /* struct subject_name */
    struct registry_export exports[SUBJECTS_AT_ONCE];
    uint32_t export_count, unknown_modes;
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

static void work_cancel(void *work)
{
    ((struct schema_work *)work)->is_cancelled = true;
}

static void batch_report(struct pass_run *run)
{
    struct schema_work *work = run->work;
    const struct text *conflicts = &work->import.conflicts;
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
}

static void imported(struct registry_request *request)
{
    procedure_resume(
        &container_of(request, struct schema_work, import.request)->run->pass->procedure);
}

/* Imports the exports until nothing differs. */
static bool batch_import_await(struct pass_run *run, uint32_t *ret_writes)
{
    struct schema_work *work = run->work;
    struct registry_request *request = &work->import.request;
    for (*ret_writes = 0; *ret_writes < WRITES_MAX; ++*ret_writes) {
        if (work->is_cancelled) {
            if (run->pass->error == ERROR_NONE)
                pass_abort(run, ERROR_CLOSING);
            return false;
        }
        text_done(&work->import.conflicts);
        work->import = (struct registry_import){.request.done = imported,
                                                .mirror = run->pass->definition->name,
                                                .exports = work->exports,
                                                .export_count = work->export_count,
                                                .is_cancelled = &work->is_cancelled};
        registry_import_start(run->local->registry, &work->import);
        enum error error = operation_await(&run->pass->procedure, work_cancel, work);
        if (error == ERROR_NONE && (error = request->error) != ERROR_NONE)
            fail_with(run, error, request->message.bytes);
        registry_request_done(request);
        if (error != ERROR_NONE || !work->import.has_changes)
            return error == ERROR_NONE;
    }
    fail_with(run, ERROR_DUPLICATE_RESOURCE, "another writer keeps changing them here");
    return false;
}

static void exported(struct registry_export *export)
{
    procedure_resume(export->context);
}

static enum error export_await(struct procedure *self, void *context, size_t index)
{
    struct pass_run *run = context;
    struct schema_work *work = run->work;
    struct registry_export *export = &work->exports[index];
    export->context = self;
    enum error error = registry_export_start(run->source->registry, run->local->registry,
                                             run->pass->definition->name, export);
    if (error == ERROR_NONE)
        error = operation_await(self, work_cancel, work);
    /* The registry is away, and each further subject would wait as long. */
    if (error == ERROR_NONE && error_is_retriable(export->error) && !work->is_cancelled) {
        work->is_cancelled = true;
        fail_with(run, export->error, export->problem.reason);
    }
    return error;
}

static void exports_free(struct schema_work *work)
{
    while (work->export_count > 0)
        registry_export_done(&work->exports[--work->export_count]);
}

/* Exports the first few of these subjects. */
static bool batch_export_await(struct pass_run *run, const struct subject_name *names, size_t count)
{
    struct schema_work *work = run->work;
    exports_free(work);
    for (size_t i = 0; i < count && i < SUBJECTS_AT_ONCE; i++)
        work->exports[work->export_count++] =
            (struct registry_export){.subject = names[i].name,
                                     .is_guess = names[i].is_guess,
                                     .is_cancelled = &work->is_cancelled,
                                     .is_paced = !run->pass->is_urgent,
                                     .done = exported};
    return pass_check(run, each_await(&run->pass->procedure, work->export_count, SUBJECTS_AT_ONCE,
                                      export_await, run));
}

static void subjects_copy_await(struct pass_run *run)
{
    struct schema_work *work = run->work;
    const struct subject_name *names = (void *)work->names.bytes;
    for (size_t first = 0, count = work->names.size / sizeof *names; first < count;) {
        uint32_t writes;
        bool has_more = false;
        if (!batch_export_await(run, names + first, count - first) ||
            !batch_import_await(run, &writes))
            return;
        for (uint32_t i = 0; i < work->export_count; i++)
            has_more |= work->exports[i].has_more;
        if (has_more && writes > 0) /* The next export brings further versions. */
            continue;
        batch_report(run);
        first += work->export_count;
    }
    if (work->unknown_modes > 0)
        pass_tell(run, PASS_REMARK, "the source's registry does not tell the modes of %u subjects",
                  work->unknown_modes);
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
static void guesses_add(struct schema_work *work, const struct catalog_topic *topic)
{
    struct mirrored_topic note;
    if (!mirrored_topic_find(work->run->local->catalog, &topic->id, &note) || note.is_switched ||
        strcmp(note.mirror, work->run->pass->definition->name) != 0)
        return;
    for (int side = 0; side < 2; side++) {
        char name[TOPIC_NAME_BYTES_MAX + sizeof "-value"];
        (void)snprintf(name, sizeof name, "%s-%s", topic->name, side == 0 ? "key" : "value");
        struct subject_name guess = {pass_copy(work->run, slice_of(name)), true};
        text_add_bytes(&work->names, &guess, sizeof guess);
    }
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
    name_add(work, SLICE_NULL);
    registry_subject_each(run->local->registry, local_subject_add, work);
    catalog_for_topics(topic, run->local->catalog)
        guesses_add(work, topic);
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
}

static void subjects_listed(struct registry_question *question, enum error error,
                            const char *reason)
{
    struct pass_run *run = container_of(question, struct schema_work, question)->run;
    if (error != ERROR_NONE)
        fail_with(run, error, reason);
    procedure_resume(&run->pass->procedure);
}

static bool subjects_list_await(struct pass_run *run)
{
    struct schema_work *work = run->work;
    struct procedure *self = &run->pass->procedure;
    work->question = (struct registry_question){.kind = QUESTION_SUBJECTS,
                                                .with_deleted = true,
                                                .is_paced = !run->pass->is_urgent,
                                                .is_cancelled = &work->is_cancelled,
                                                .each = far_subject_add,
                                                .done = subjects_listed};
    enum error error = registry_refresh_await(self, run->local->registry);
    if (pass_is_over(run))
        return false;
    if (error != ERROR_NONE)
        fail_with(run, error, registry_silence(run->local->registry));
    registry_ask(run->source->registry, &work->question);
    if (operation_await(self, work_cancel, work) != ERROR_NONE || run->pass->error != ERROR_NONE)
        return false;
    subjects_sort(run);
    return !pass_is_over(run);
}

static bool mirrors_topic(const struct catalog *catalog, const char *mirror)
{
    const struct catalog_topic *topic = catalog_topic_find(catalog, slice_of(REGISTRY_TOPIC));
    struct mirrored_topic note;
    return topic != NULL && mirrored_topic_find(catalog, &topic->id, &note) && !note.is_switched &&
           strcmp(note.mirror, mirror) == 0;
}

void pass_schemas_await(struct pass_run *run)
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
    pass_note(run, mirror_note(NOTE_SCHEMAS, definition->name, kind), definition->cluster_id);
    if (!pass_changes_await(run))
        return;
    struct schema_work *work = run->work = pass_array(run, &run->arena, 1, sizeof *work);
    if (work == NULL)
        return;
    work->run = run;
    if (subjects_list_await(run))
        subjects_copy_await(run);
    exports_free(work);
    text_done(&work->names);
    text_done(&work->import.conflicts);
}
