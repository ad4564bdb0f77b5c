/* SPDX-License-Identifier: Apache-2.0 */
/* Levels of compatibility, and what they ask of a new version. */
#include "fs/kinds/schemas/judge.h"

#include "base/memory.h"

#include <stdio.h>

static const struct level levels[] = {
    {"NONE", false, false, false},
    {"BACKWARD", true, false, false},
    {"BACKWARD_TRANSITIVE", true, false, true},
    {"FORWARD", false, true, false},
    {"FORWARD_TRANSITIVE", false, true, true},
    {"FULL", true, true, false},
    {"FULL_TRANSITIVE", true, true, true},
};

const struct level *level_find(struct slice name)
{
    for (size_t i = 0; i < sizeof levels / sizeof levels[0]; i++) {
        if (slice_equals_text(name, levels[i].name))
            return &levels[i];
    }
    return NULL;
}

enum error judgement_init(struct judgement *judgement, const struct registry *registry,
                          const struct schema_subject *subject, struct slice text)
{
    const char *level = registry_level(registry, subject);
    uint32_t count = subject == NULL ? 0 : subject->count;
    *judgement = (struct judgement){
        .text = memory_copy_text(text.data, text.size),
        .level = level_find(slice_of(level)),
        .others = memory_allocate_array(count, sizeof *judgement->others),
    };
    bool has_memory = judgement->text != NULL && judgement->others != NULL;
    for (uint32_t i = count; has_memory && i-- > 0;) {
        const struct schema_version *version = &subject->versions[i];
        if (version->is_deleted || strcmp(version->type, "AVRO") != 0)
            continue;
        char *copy = memory_copy_text(version->text, strlen(version->text));
        has_memory = copy != NULL;
        judgement->others[judgement->other_count] = copy;
        judgement->other_count += has_memory;
    }
    if (has_memory)
        return ERROR_NONE;
    judgement_done(judgement);
    return ERROR_OUT_OF_MEMORY;
}

void judgement_done(struct judgement *judgement)
{
    for (uint32_t i = 0; i < judgement->other_count; i++)
        memory_free(judgement->others[i]);
    memory_free(judgement->others);
    memory_free(judgement->text);
    memory_free(judgement->canonical);
    *judgement = (struct judgement){0};
}

static enum error compare(struct judgement *judgement, const struct schema *schema,
                          const char *other)
{
    const struct level *level = judgement->level;
    struct schema_problem problem;
    struct text reasons = {0};
    struct schema *old = NULL;
    const char *which = "it cannot read what was written before";
    enum error error = schema_parse(SCHEMA_AVRO, slice_of(other), NULL, 0, &old, &problem);
    if (error == ERROR_MALFORMED)
        return ERROR_NONE;
    if (error == ERROR_NONE && level->reads_old)
        error = schema_reads(schema, old, 0, &reasons);
    if (error == ERROR_NONE && level->is_read_by_old) {
        which = "what it writes cannot be read by programs that have the last one";
        error = schema_reads(old, schema, 0, &reasons);
    }
    schema_release(old);
    if (reasons.size > 0)
        (void)snprintf(judgement->reason, sizeof judgement->reason, "%s: %.*s", which,
                       (int)strcspn(reasons.bytes, "\n"), reasons.bytes);
    text_done(&reasons);
    return error;
}

void judgement_run(struct work *work)
{
    struct judgement *judgement = container_of(work, struct judgement, work);
    struct schema *schema = NULL;
    struct schema_problem problem;
    struct text canonical = {0};
    enum error error =
        schema_parse(SCHEMA_AVRO, slice_of(judgement->text), NULL, 0, &schema, &problem);
    if (error == ERROR_NONE && schema->flaw != NULL)
        error = schema_refuse(&problem, ERROR_MALFORMED, "%s", schema->flaw);
    if (error == ERROR_MALFORMED) {
        (void)snprintf(judgement->reason, sizeof judgement->reason, "%s", problem.reason);
        judgement->is_cut_off = problem.is_cut_off;
        error = ERROR_INVALID_RECORD;
    }
    if (error == ERROR_NONE)
        error = schema_print(schema, SCHEMA_FORM_STORED, &canonical);
    judgement->canonical = canonical.bytes;
    /* A level that is not known here asks for nothing. */
    uint32_t count = judgement->level == NULL || judgement->level->heeds_all
                         ? judgement->other_count
                         : judgement->other_count > 0;
    for (uint32_t i = 0; error == ERROR_NONE && judgement->level != NULL && i < count; i++)
        error = compare(judgement, schema, judgement->others[i]);
    schema_release(schema);
    judgement->error = error;
}
