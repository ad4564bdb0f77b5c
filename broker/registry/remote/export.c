/* SPDX-License-Identifier: Apache-2.0 */
/* Reads one subject for an import (registry/import.h): its settings, the numbers of its versions,
 * and the versions that are new. */
#include "registry/import.h"
#include "registry/remote/job.h"
#include "schema/json_print.h"
#include "schema/jvalue_print.h"

#include <stdlib.h>

enum { NEW_BYTES_MAX = 1 << 20, VERSIONS_MAX = 100000 };

struct exporting {
    struct remote_job job;
    struct registry_export *export;
    size_t deleted_count;
};

/* A subject may have any number of versions, so each request has the whole time. */
static struct talk *renewed(const struct exporting *exporting, struct talk *talk)
{
    remote_talk_renew(&exporting->job, talk);
    if (exporting->job.remote->is_stopped)
        *exporting->export->is_cancelled = true;
    return talk;
}

/* The line is what a reader of `_schemas` will make of the record. Frees `value`. */
static enum error line_make(struct talk *talk, const struct schema_record *record,
                            struct text *value, struct text *line)
{
    struct text key = {0};
    schema_record_key(record, &key);
    bool has_memory = !key.failed && !value->failed;
    if (has_memory)
        schema_record_parse(text_slice(&key), text_slice(value), line);
    text_done(&key);
    text_done(value);
    if (!has_memory || line->failed)
        return ERROR_OUT_OF_MEMORY;
    return line->size > 0 ? ERROR_NONE : talk_unexpected(talk);
}

static enum error config_get(struct registry_export *export, struct talk *talk)
{
    const struct schema_record record = {.kind = SCHEMA_RECORD_CONFIG, .subject = export->subject};
    struct text value = {0};
    enum error error = talk_get(talk, "/config", export->subject, "%s", "");
    if (error != ERROR_NONE || talk_is_absent(talk))
        return error;
    if (!talk_succeeded(talk) || !jvalue_is(talk->root, JVALUE_OBJECT))
        return talk_unexpected(talk);
    jvalue_print(&value, talk->root, JVALUE_SHORT, false);
    return line_make(talk, &record, &value, &export->config);
}

static int by_number(const void *a, const void *b)
{
    return ((const struct exported_version *)a)->number -
           ((const struct exported_version *)b)->number;
}

static enum error all_numbers_take(void *context, struct talk *talk, bool *ret_goes_on)
{
    struct exporting *exporting = context;
    struct text *list = &exporting->export->versions;
    const size_t size = sizeof(struct exported_version), before = list->size;
    if (before / size + jvalue_length(talk->root) > VERSIONS_MAX)
        return talk_unexpected(talk);
    for (size_t i = 0; i < jvalue_length(talk->root); i++) {
        struct exported_version added = {.number = answer_number(jvalue_at(talk->root, i)),
                                         .is_deleted = true};
        const struct text sorted = {.bytes = list->bytes, .size = before};
        if (added.number == 0)
            return talk_unexpected(talk);
        if (exported_version_find(&sorted, added.number) == NULL)
            text_add_bytes(list, &added, size);
    }
    struct exported_version *versions = (void *)list->bytes;
    if (list->size > 0)
        qsort(versions, list->size / size, size, by_number);
    for (size_t i = 1; i < list->size / size; i++)
        if (versions[i].number == versions[i - 1].number)
            return talk_unexpected(talk);
    *ret_goes_on = list->size > before;
    exporting->deleted_count = list->size / size;
    (void)renewed(exporting, talk);
    return list->failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

/* Older registries do not say in a version whether it is deleted, so both listings are read. */
static enum error live_numbers_take(void *context, struct talk *talk, bool *ret_goes_on)
{
    struct exporting *exporting = context;
    size_t before = exporting->deleted_count;
    for (size_t i = 0; i < jvalue_length(talk->root); i++) {
        int32_t number = answer_number(jvalue_at(talk->root, i));
        struct exported_version *live = exported_version_find(&exporting->export->versions, number);
        if (number == 0)
            return talk_unexpected(talk);
        if (live != NULL && live->is_deleted) {
            live->is_deleted = false;
            exporting->deleted_count--;
        }
    }
    *ret_goes_on = exporting->deleted_count > 0 && exporting->deleted_count < before;
    (void)renewed(exporting, talk);
    return ERROR_NONE;
}

/* Not every registry has modes, and not every login may read them. Some registries give READWRITE
 * for a subject that has no mode of its own. */
static enum error mode_get(struct registry_export *export, struct talk *talk)
{
    enum error error = talk_get(talk, "/mode", export->subject, "%s", "");
    if (error == ERROR_CLUSTER_AUTHORIZATION_FAILED || error == ERROR_UNKNOWN_SERVER)
        return ERROR_NONE;
    if (error != ERROR_NONE)
        return error;
    enum registry_mode mode = talk_succeeded(talk)
                                  ? registry_mode_find(answer_word(jvalue_get(talk->root, "mode")))
                                  : MODE_UNSET;
    export->has_mode = mode != MODE_UNSET || talk_is_absent(talk);
    export->mode = mode == MODE_READWRITE ? MODE_UNSET : mode;
    return ERROR_NONE;
}

static void member_keep(const struct talk *talk, const char *name, struct text *extra)
{
    text_add(extra, ",\"%s\":", name);
    json_print_string(extra, jvalue_string(jvalue_get(talk->root, name)));
}

static enum error version_get(const struct registry_export *export, struct talk *talk,
                              struct exported_version *version)
{
    struct answer_version answer;
    enum error error = talk_version_get(talk, export->subject, version->number, true, &answer);
    if (error != ERROR_NONE)
        return error == ERROR_NOT_FOUND ? talk_refused(talk, error) : error;
    struct text references = {0}, extra = {0}, value = {0};
    for (uint32_t i = 0; i < answer.schema.reference_count; i++)
        reference_pack(&answer.schema.references[i], &references);
    contract_print(answer.schema.contract, &extra);
    if (answer.has_unknown_format)
        member_keep(talk, "schemaType", &extra);
    if (!uuid_is_zero(&answer.schema.guid))
        member_keep(talk, "guid", &extra);
    const struct schema_record record = {.kind = SCHEMA_RECORD_VERSION,
                                         .subject = export->subject,
                                         .version = version->number,
                                         .id = answer.schema.id,
                                         .format = answer.schema.format,
                                         .is_deleted = version->is_deleted,
                                         .text = answer.schema.text,
                                         .references = text_slice(&references),
                                         .extra = text_slice(&extra)};
    version->id = record.id;
    value.failed = references.failed || extra.failed;
    if (!value.failed)
        schema_record_value(&record, &value);
    text_done(&references);
    text_done(&extra);
    return line_make(talk, &record, &value, &version->line);
}

/* After a permanent deletion the source gives the numbers again. So the highest known version is
 * fetched too, and all others if its id has changed. */
static enum error versions_get(const struct exporting *exporting, struct talk *talk)
{
    struct registry_export *export = exporting->export;
    struct exported_version *versions = (void *)export->versions.bytes, *probe = NULL;
    size_t count = export->versions.size / sizeof *versions, bytes = 0;
    for (size_t i = count; probe == NULL && i-- > 0;)
        if (exported_version_find(&export->known, versions[i].number) != NULL)
            probe = &versions[i];
    enum error error =
        probe == NULL ? ERROR_NONE : version_get(export, renewed(exporting, talk), probe);
    bool is_anew =
        probe != NULL && probe->id != exported_version_find(&export->known, probe->number)->id;
    if (is_anew) /* It is imported last, so that it still differs if this export is cut short. */
        text_done(&probe->line);
    for (size_t i = 0; i < count && error == ERROR_NONE; i++) {
        const struct exported_version *known =
            exported_version_find(&export->known, versions[i].number);
        if (known != NULL && !is_anew)
            continue;
        export->has_more = bytes > NEW_BYTES_MAX;
        if (export->has_more)
            break;
        error = version_get(export, renewed(exporting, talk), &versions[i]);
        if (known != NULL && known->id == versions[i].id)
            text_done(&versions[i].line);
        bytes += versions[i].line.size;
    }
    return error;
}

static enum error export_run(struct remote_job *job, struct talk *talk)
{
    struct exporting *exporting = container_of(job, struct exporting, job);
    struct registry_export *export = exporting->export;
    bool is_subject = without_context(export->subject).size > 0;
    talk->channel.is_stopped = export->is_cancelled;
    talk->is_paced = export->is_paced;
    enum error error = config_get(export, renewed(exporting, talk));
    if (export->is_guess) {
        export->is_unreadable =
            error == ERROR_CLUSTER_AUTHORIZATION_FAILED || error == ERROR_UNKNOWN_SERVER;
        return export->is_unreadable ? ERROR_NONE : error;
    }
    if (error == ERROR_NONE && is_subject)
        error = mode_get(export, renewed(exporting, talk));
    if (error == ERROR_NONE && is_subject)
        error =
            talk_list(renewed(exporting, talk), export->subject, true, all_numbers_take, exporting);
    if (error == ERROR_NONE && export->versions.size > 0)
        error = talk_list(renewed(exporting, talk), export->subject, false, live_numbers_take,
                          exporting);
    return error == ERROR_NONE ? versions_get(exporting, talk) : error;
}

static void exported(struct remote_job *job)
{
    struct exporting *exporting = container_of(job, struct exporting, job);
    struct registry_export *export = exporting->export;
    export->error = job->error;
    export->problem = job->problem;
    memory_free(exporting);
    export->done(export);
}

enum error remote_export_start(struct registry *registry, struct registry_export *export)
{
    struct exporting *exporting = memory_new(sizeof *exporting);
    *exporting = (struct exporting){.job = {.run = export_run, .done = exported}, .export = export};
    remote_job_start(remote_of(registry), &exporting->job);
    return ERROR_NONE;
}
