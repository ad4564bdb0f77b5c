/* SPDX-License-Identifier: Apache-2.0 */
/* Fetches a schema and all that it refers to into a state of its own. From there it is parsed as a
 * node parses it, with the same limits and the same words for a flaw. */
#include "registry/parsed.h"
#include "registry/remote/job.h"

#include <errno.h>

enum { CONTEXTS_MAX = 100, CONTEXT_BYTES = 260 }; /* Each context costs a request. */

struct closure {
    struct talk *talk;
    struct registry state;
    struct text pending; /* The links whose versions are still to be fetched, as pointers. */
    uint32_t count;
    size_t bytes;
};

/* ---- an id that no subject of the topic has ---- */

/* The named contexts, as ":.team:" with a NUL. NOT_FOUND: they cannot all be asked. */
static enum error contexts_get(struct talk *talk, struct text *contexts)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
    enum error error = talk_get(talk, "/contexts", SLICE_NULL, "%s", "");
    if (error != ERROR_NONE)
        return error;
    if (!talk_succeeded(talk) || jvalue_length(talk->root) > CONTEXTS_MAX)
        return ERROR_NOT_FOUND;
    for (size_t i = 0; i < jvalue_length(talk->root); i++) {
        const char *name = jvalue_text(jvalue_at(talk->root, i));
        if (name == NULL || name[0] != '.' || strlen(name) > CONTEXT_BYTES ||
            name[strspn(name, plain)] != '\0')
            return ERROR_NOT_FOUND;
        if (name[1] != '\0') {
            text_add(contexts, ":%s:", name);
            text_add_bytes(contexts, "", 1);
        }
    }
    return contexts->failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

static enum error context_id_get(struct talk *talk, const char *context, int32_t id,
                                 struct answer_version *ret_version)
{
    enum error error = talk_get(talk, "/schemas/ids", SLICE_NULL, "/%d?subject=%s", id, context);
    if (error == ERROR_NONE)
        error = talk_version_read(talk, ret_version);
    if (error != ERROR_NONE)
        return error;
    ret_version->schema.context = arena_copy(&talk->arena, slice_of(context));
    return slice_is_null(ret_version->schema.context) ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

/* NOT_FOUND unless exactly one named context has the id. */
static enum error sole_id_get(struct talk *talk, int32_t id, struct answer_version *ret_version)
{
    struct text contexts = {0};
    const char *found = NULL;
    enum error error = contexts_get(talk, &contexts);
    for (size_t at = 0; error == ERROR_NONE && at < contexts.size;
         at += strlen(contexts.bytes + at) + 1) {
        enum error answer = context_id_get(talk, contexts.bytes + at, id, ret_version);
        if (answer == ERROR_NONE && found == NULL)
            found = contexts.bytes + at;
        else if (answer != ERROR_NOT_FOUND)
            error = answer == ERROR_NONE ? ERROR_NOT_FOUND : answer;
    }
    if (error == ERROR_NONE) /* An answer holds only until the next request. */
        error = found == NULL ? ERROR_NOT_FOUND : context_id_get(talk, found, id, ret_version);
    text_done(&contexts);
    /* A registry that hides its contexts, or has none, has said that the id is unknown. */
    if (error != ERROR_UNKNOWN_SERVER && error_to_errno(error) != EACCES)
        return error;
    talk->reason[0] = '\0';
    return ERROR_NOT_FOUND;
}

/* ---- one schema ---- */

static enum error id_get(struct talk *talk, const struct remote_wish *wish,
                         struct answer_version *ret_version)
{
    int32_t id = wish->key.tag.id;
    bool has_topic = wish->key.topic[0] != '\0';
    enum error error = ERROR_NONE;
    if (has_topic) /* Its name has no character to escape. */
        error = talk_get(talk, "/schemas/ids", SLICE_NULL, "/%d?subject=%s-%s", id, wish->key.topic,
                         wish->is_key ? "key" : "value");
    /* Within a context Confluent's registry looks only in that subject. */
    if (!has_topic || (error == ERROR_NONE && talk_is_absent(talk)))
        error = talk_get(talk, "/schemas/ids", SLICE_NULL, "/%d", id);
    if (error == ERROR_NONE)
        error = talk_version_read(talk, ret_version);
    if (error == ERROR_NOT_FOUND && has_topic)
        error = sole_id_get(talk, id, ret_version);
    ret_version->schema.id = id;
    return error;
}

static enum error guid_send(struct talk *talk, const struct uuid *guid, const char *end)
{
    char text[2 * UUID_BYTES + 5];
    for (int i = 0, at = 0; i < UUID_BYTES; i++)
        at += snprintf(text + at, sizeof text - (size_t)at, "%s%02x",
                       i >= 4 && i <= 10 && i % 2 == 0 ? "-" : "", guid->bytes[i]);
    return talk_get(talk, "/schemas/guids", SLICE_NULL, "/%s%s", text, end);
}

static enum error guid_get(struct talk *talk, const struct uuid *guid,
                           struct answer_version *ret_version)
{
    enum error error = guid_send(talk, guid, "/ids");
    if (error != ERROR_NONE || talk_is_absent(talk))
        return error != ERROR_NONE ? error : ERROR_NOT_FOUND;
    if (talk->status == 404) {
        /* Many registries have no GUIDs. An id tells them from a server that is no registry. */
        error = id_get(talk, &(struct remote_wish){.key.tag.id = INT32_MAX}, ret_version);
        return error != ERROR_NONE ? error : ERROR_NOT_FOUND;
    }
    if (!talk_succeeded(talk) || !jvalue_is(talk->root, JVALUE_ARRAY))
        return talk_unexpected(talk);
    if (jvalue_length(talk->root) == 0)
        return ERROR_NOT_FOUND;
    int32_t id = answer_id_of_guid(talk->root);
    error = id == 0 ? talk_unexpected(talk) : guid_send(talk, guid, "");
    if (error == ERROR_NONE)
        error = talk_version_read(talk, ret_version);
    ret_version->schema.id = id;
    return error;
}

enum error remote_schema_get(struct talk *talk, const struct remote_wish *wish,
                             struct answer_version *ret_version)
{
    *ret_version = (struct answer_version){0};
    return wish->key.tag.id != 0 ? id_get(talk, wish, ret_version)
                                 : guid_get(talk, &wish->key.tag.guid, ret_version);
}

/* ---- its references ---- */

/* NULL: out of memory. */
static struct stored_schema *version_enter(struct closure *closure, struct slice subject,
                                           const struct answer_version *version)
{
    const struct registry_schema *schema = &version->schema;
    struct text references = {0};
    for (uint32_t i = 0; i < schema->reference_count; i++)
        reference_pack(&schema->references[i], &references);
    const struct schema_record record = {.kind = SCHEMA_RECORD_VERSION,
                                         .subject = subject,
                                         .version = version->number,
                                         .id = schema->id,
                                         .format = schema->format,
                                         .has_unknown_format = version->has_unknown_format,
                                         .text = schema->text,
                                         .references = text_slice(&references)};
    bool is_entered = !references.failed && state_apply(&closure->state, &record);
    closure->bytes += schema->text.size + references.size;
    text_done(&references);
    if (!is_entered)
        return NULL;
    struct stored_schema *stored =
        stored_schema_of(registry_version_find(registry_subject_find(&closure->state, subject),
                                               version->number, true)
                             ->schema);
    for (uint32_t i = 0; i < schema->reference_count; i++) {
        const struct stored_reference *link = &stored->links[i];
        text_add_bytes(&closure->pending, (const void *)&link, sizeof(struct stored_reference *));
    }
    return closure->pending.failed ? NULL : stored;
}

/* A version that does not exist is left out. The parser then names it. */
static enum error references_fetch(struct closure *closure)
{
    while (closure->pending.size > 0) {
        const struct stored_reference *link;
        struct answer_version version;
        closure->pending.size -= sizeof(struct stored_reference *);
        memcpy((void *)&link, closure->pending.bytes + closure->pending.size,
               sizeof(struct stored_reference *));
        if (registry_version_find(registry_subject_find(&closure->state, link->subject),
                                  link->version, true) != NULL)
            continue;
        if (++closure->count > SCHEMA_REFERENCES_MAX || closure->bytes > SCHEMA_CLOSURE_BYTES_MAX) {
            (void)snprintf(closure->talk->reason, SCHEMA_REASON_BYTES,
                           "the schema refers to more than %d others, or to more than %d MiB",
                           SCHEMA_REFERENCES_MAX, SCHEMA_CLOSURE_BYTES_MAX >> 20);
            return ERROR_TOO_LARGE;
        }
        enum error error =
            talk_version_get(closure->talk, link->subject, link->version, true, &version);
        if (error == ERROR_NONE && version_enter(closure, link->subject, &version) == NULL)
            error = ERROR_OUT_OF_MEMORY;
        if (error != ERROR_NONE && error != ERROR_NOT_FOUND)
            return error;
    }
    return ERROR_NONE;
}

enum error remote_schema_parse(struct talk *talk, const struct remote_wish *wish,
                               struct remote_parsed *ret_parsed)
{
    struct closure closure = {.talk = talk};
    struct answer_version version;
    enum error error = remote_schema_get(talk, wish, &version);
    if (error != ERROR_NONE)
        return error;
    state_init(&closure.state);
    ret_parsed->id = version.schema.id;
    contract_write_rule(version.schema.contract, ret_parsed->write_rule);
    version.number = 1;
    /* No reference can name a context alone. */
    struct stored_schema *stored = version_enter(&closure, version.schema.context, &version);
    error = stored == NULL ? ERROR_OUT_OF_MEMORY : references_fetch(&closure);
    if (error == ERROR_NONE) {
        struct parsing parsing;
        parsing_init_stored(&parsing, &closure.state, stored);
        parsing_run(&parsing);
        error = parsing.error;
        memcpy(talk->reason, parsing.problem.reason, SCHEMA_REASON_BYTES);
        ret_parsed->schema = parsing.schema == NULL ? NULL : schema_hold(parsing.schema);
        ret_parsed->lacks_reference = parsing.lacks_reference;
        parsing_done(&parsing);
    }
    text_done(&closure.pending);
    state_done(&closure.state);
    return error;
}
