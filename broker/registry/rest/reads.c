/* SPDX-License-Identifier: Apache-2.0 */
/* The routes of GET. Listings leave out whatever the user may not read. */
#include "registry/rest/call.h"
#include "schema/json_print.h"

#include <stdlib.h>

static void answer_with(struct rest_call *call, const char *json)
{
    json_print_word(&call->response->body, json);
    rest_answer(call);
}

void rest_get_root(struct rest_call *call)
{
    answer_with(call, "{}");
}

void rest_get_types(struct rest_call *call)
{
    answer_with(call, "[\"JSON\",\"PROTOBUF\",\"AVRO\"]");
}

void rest_get_contexts(struct rest_call *call)
{
    answer_with(call, "[\".\"]");
}

void rest_get_associations(struct rest_call *call)
{
    answer_with(call, "[]");
}

void rest_get_cluster(struct rest_call *call)
{
    struct cluster_name id = broker_cluster_id(call->request.broker);
    json_print_word(&call->response->body,
                    "{\"scope\":{\"path\":[],\"clusters\":{\"kafka-cluster\":");
    rest_print_text(&call->response->body, slice_of(id.text));
    answer_with(call, ",\"schema-registry-cluster\":\"schema-registry\"}}}");
}

/* ---- listings ---- */

/* Whether the next element is on the wanted page. If so, its separator is printed. */
static bool element_begins(struct rest_call *call)
{
    struct text *body = &call->response->body;
    if (call->skipped_left-- > 0 || call->shown_left-- <= 0 || body->size > REST_RESPONSE_BYTES_MAX)
        return false;
    json_print_word(body, call->has_element ? "," : "[");
    call->has_element = true;
    return true;
}

static void answer_listing(struct rest_call *call)
{
    if (call->response->body.size > REST_RESPONSE_BYTES_MAX)
        rest_refuse(call, CODE_TOO_LARGE, "The answer exceeds %d MiB: use offset and limit",
                    REST_RESPONSE_BYTES_MAX >> 20);
    else
        answer_with(call, call->has_element ? "]" : "[]");
}

struct listing {
    struct rest_call *call;
    struct slice prefix;
    bool with_live, with_deleted, only_latest;
};

static struct listing listing_of(struct rest_call *call)
{
    struct slice prefix = http_request_parameter(call->http, "subjectPrefix");
    bool only_deleted = rest_flag(call, "deletedOnly");
    /* The prefixes of every context and of the default one. */
    if (prefix.size >= 3 &&
        (memcmp(prefix.data, ":*:", 3) == 0 || memcmp(prefix.data, ":.:", 3) == 0))
        prefix = slice_from(prefix.data + 3, prefix.size - 3);
    return (struct listing){.call = call,
                            .prefix = prefix,
                            .with_live = !only_deleted,
                            .with_deleted = only_deleted || rest_flag(call, "deleted"),
                            .only_latest = rest_flag(call, "latestOnly")};
}

static bool lists_version(const struct listing *listing, const struct registry_version *version)
{
    return version->is_deleted ? listing->with_deleted : listing->with_live;
}

/* The subject's latest version; NULL: the subject is not listed. */
static const struct registry_version *listed_latest(const struct listing *listing,
                                                    const struct registry_subject *subject)
{
    struct slice prefix = listing->prefix, name = subject->name;
    if (prefix.size > name.size ||
        (prefix.size > 0 && memcmp(name.data, prefix.data, prefix.size) != 0) ||
        !registry_allows(&listing->call->user, RIGHT_READ, name))
        return NULL;
    return registry_version_find(subject, -1, listing->with_deleted);
}

static void list_subject(void *context, const struct registry_subject *subject)
{
    const struct listing *listing = context;
    if (listed_latest(listing, subject) != NULL &&
        (listing->with_live || registry_version_find(subject, -1, false) == NULL) &&
        element_begins(listing->call))
        rest_print_text(&listing->call->response->body, subject->name);
}

void rest_get_subjects(struct rest_call *call)
{
    struct listing listing = listing_of(call);
    registry_subject_each(call->registry, list_subject, &listing);
    answer_listing(call);
}

static void list_schemas(void *context, const struct registry_subject *subject)
{
    const struct listing *listing = context;
    const struct registry_version *latest = listed_latest(listing, subject);
    struct text *body = &listing->call->response->body;
    for (uint32_t i = 0; latest != NULL && i < subject->version_count; i++) {
        const struct registry_version *version = subject->versions[i];
        if (!lists_version(listing, version) || (listing->only_latest && version != latest) ||
            !element_begins(listing->call))
            continue;
        rest_print_head(body, version->schema, version);
        rest_print_text(body, version->schema->text);
        json_print_word(body, "}");
    }
}

void rest_get_schemas(struct rest_call *call)
{
    struct listing listing = listing_of(call);
    registry_subject_each(call->registry, list_schemas, &listing);
    answer_listing(call);
}

/* ---- subjects ---- */

/* NULL: the subject has no version to show. */
static const struct registry_subject *subject_find(const struct rest_call *call, bool with_deleted)
{
    const struct registry_subject *subject = registry_subject_find(call->registry, call->subject);
    return registry_version_find(subject, -1, with_deleted) != NULL ? subject : NULL;
}

static void refuse_subject(struct rest_call *call)
{
    rest_refuse(call, CODE_NO_SUBJECT, "Subject '%.*s' not found.", SLICE_PRINT(call->subject));
}

void rest_get_versions(struct rest_call *call)
{
    struct listing listing = listing_of(call);
    const struct registry_subject *subject = subject_find(call, listing.with_deleted);
    if (!rest_demand(call, RIGHT_READ, call->subject))
        return;
    if (subject == NULL) {
        refuse_subject(call);
        return;
    }
    for (uint32_t i = 0; i < subject->version_count; i++) {
        if (lists_version(&listing, subject->versions[i]) && element_begins(call))
            text_add_number(&call->response->body, subject->versions[i]->number);
    }
    answer_listing(call);
}

/* NULL: the call was refused. */
static const struct registry_version *version_of(struct rest_call *call, bool with_deleted)
{
    int32_t number;
    if (!rest_version_read(call, &number))
        return NULL;
    const struct registry_subject *subject = subject_find(call, with_deleted);
    const struct registry_version *version = registry_version_find(subject, number, with_deleted);
    if (version != NULL && registry_shows_version(call->registry, &call->user, version))
        return version;
    if (!rest_demand(call, RIGHT_READ, call->subject))
        return NULL;
    if (subject == NULL)
        refuse_subject(call);
    else
        rest_refuse(call, CODE_NO_VERSION, "Version %d not found.", number);
    return NULL;
}

void rest_get_version(struct rest_call *call)
{
    const struct registry_version *version = version_of(call, rest_flag(call, "deleted"));
    if (version != NULL)
        rest_answer_schema(call, version->schema, version);
}

void rest_get_version_text(struct rest_call *call)
{
    call->is_bare = true;
    rest_get_version(call);
}

struct referrers {
    const struct rest_call *call;
    struct text ids; /* int32_t */
};

static void referrer_add(void *context, const struct registry_version *referrer)
{
    struct referrers *referrers = context;
    if (registry_allows(&referrers->call->user, RIGHT_READ, referrer->subject->name))
        text_add_bytes(&referrers->ids, &referrer->schema->id, sizeof referrer->schema->id);
}

static int id_compare(const void *first, const void *second)
{
    int32_t a = *(const int32_t *)first, b = *(const int32_t *)second;
    return (a > b) - (a < b);
}

void rest_get_referrers(struct rest_call *call)
{
    struct referrers referrers = {.call = call};
    const struct registry_version *version = version_of(call, true);
    if (version == NULL)
        return;
    registry_referrer_each(call->registry, version, referrer_add, &referrers);
    int32_t *ids = (void *)referrers.ids.bytes;
    size_t count = referrers.ids.size / sizeof *ids;
    if (count > 0)
        qsort(ids, count, sizeof *ids, id_compare);
    call->response->body.failed = referrers.ids.failed;
    for (size_t i = 0; i < count; i++) {
        if ((i == 0 || ids[i] != ids[i - 1]) && element_begins(call))
            text_add_number(&call->response->body, ids[i]);
    }
    text_done(&referrers.ids);
    answer_listing(call);
}

/* ---- ids and GUIDs ---- */

/* NULL: the call was refused, or waits for a refresh. Another node may just have registered the
 * schema, or given it a subject that this user may read. */
static const struct registry_schema *schema_of(struct rest_call *call)
{
    struct schema_tag tag = {0};
    bool is_tag = slice_equals_text(call->http->segments[1], "guids")
                      ? rest_guid_parse(call->word, &tag.guid)
                      : rest_number_parse(call->word, &tag.id);
    const struct registry_schema *schema =
        is_tag ? registry_schema_find(call->registry, &tag) : NULL;
    if (schema != NULL && registry_shows_schema(call->registry, &call->user, schema))
        return schema;
    if (is_tag && !call->is_refreshed)
        rest_refresh(call);
    else if (schema != NULL)
        rest_deny(call, RIGHT_READ, SLICE_NULL);
    else
        rest_refuse(call, CODE_NO_SCHEMA, "Schema %.*s not found", SLICE_PRINT(call->word));
    return NULL;
}

void rest_get_schema(struct rest_call *call)
{
    const struct registry_schema *schema = schema_of(call);
    if (schema != NULL)
        rest_answer_schema(call, schema, NULL);
}

void rest_get_schema_text(struct rest_call *call)
{
    call->is_bare = true;
    rest_get_schema(call);
}

void rest_get_schema_ids(struct rest_call *call)
{
    const struct registry_schema *schema = schema_of(call);
    if (schema == NULL)
        return;
    text_add(&call->response->body, "[{\"context\":\".\",\"id\":%d}]", schema->id);
    rest_answer(call);
}

/* A subject has a schema twice when it was deleted and registered again. */
static bool is_last_in_subject(const struct listing *listing,
                               const struct registry_version *version)
{
    const struct registry_subject *subject = version->subject;
    for (uint32_t i = subject->version_count - 1; subject->versions[i] != version; i--) {
        if (subject->versions[i]->schema == version->schema &&
            lists_version(listing, subject->versions[i]))
            return false;
    }
    return true;
}

static void list_uses(struct rest_call *call, bool with_numbers)
{
    struct listing listing = listing_of(call);
    struct text *body = &call->response->body;
    const struct registry_schema *schema = schema_of(call);
    if (schema == NULL)
        return;
    list_for_each(link, &schema->versions)
    {
        const struct registry_version *version =
            container_of(link, struct registry_version, of_schema);
        if (!lists_version(&listing, version) ||
            !registry_allows(&call->user, RIGHT_READ, version->subject->name) ||
            (!with_numbers && !is_last_in_subject(&listing, version)) || !element_begins(call))
            continue;
        json_print_word(body, with_numbers ? "{\"subject\":" : "");
        rest_print_text(body, version->subject->name);
        if (with_numbers)
            text_add(body, ",\"version\":%d}", version->number);
    }
    answer_listing(call);
}

void rest_get_schema_subjects(struct rest_call *call)
{
    list_uses(call, false);
}

void rest_get_schema_versions(struct rest_call *call)
{
    list_uses(call, true);
}

/* ---- settings ---- */

static const struct registry_subject *subject_if_named(const struct rest_call *call)
{
    return slice_is_null(call->subject) ? NULL
                                        : registry_subject_find(call->registry, call->subject);
}

static bool wants_own(const struct rest_call *call)
{
    return !slice_is_null(call->subject) && !rest_flag(call, "defaultToGlobal");
}

void rest_get_config(struct rest_call *call)
{
    const struct registry_subject *subject = subject_if_named(call);
    struct registry_settings shown = {.normalize = -1};
    if (!rest_demand(call, RIGHT_READ, call->subject))
        return;
    if (subject != NULL)
        shown = subject->settings;
    if (slice_is_null(shown.compatibility) && slice_is_null(shown.policy) &&
        slice_is_null(shown.alias) && shown.normalize < 0) {
        if (wants_own(call)) {
            rest_refuse(call, CODE_NO_LEVEL, "Subject '%.*s' has no compatibility of its own",
                        SLICE_PRINT(call->subject));
            return;
        }
        shown = *registry_own_settings(call->registry);
    }
    shown.compatibility = registry_settings_in_force(call->registry, subject).compatibility;
    rest_print_settings(&call->response->body, "compatibilityLevel", &shown);
    rest_answer(call);
}

void rest_get_mode(struct rest_call *call)
{
    const struct registry_subject *subject = subject_if_named(call);
    if (!rest_demand(call, RIGHT_READ, call->subject))
        return;
    if (wants_own(call) && (subject == NULL || subject->settings.mode == MODE_UNSET)) {
        rest_refuse(call, CODE_NO_MODE, "Subject '%.*s' has no mode of its own",
                    SLICE_PRINT(call->subject));
        return;
    }
    text_add(&call->response->body, "{\"mode\":\"%s\"}",
             registry_mode_name(registry_settings_in_force(call->registry, subject).mode));
    rest_answer(call);
}
