/* SPDX-License-Identifier: Apache-2.0 */
/* The routes of GET for subjects and settings. Listings leave out whatever the user may not read.
 */
#include "base/search.h"
#include "registry/rest/call.h"
#include "registry/settings.h"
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

void rest_get_release(struct rest_call *call)
{
    answer_with(call, "{\"version\":\"" TOPICFS_VERSION "\",\"commitId\":\"topicfs\"}");
}

void rest_get_deployment(struct rest_call *call)
{
    answer_with(call, "{\"attributes\":[]}");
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

bool rest_element_begins(struct rest_call *call)
{
    struct text *body = &call->response->body;
    if (call->skipped_left-- > 0 || call->shown_left-- <= 0 || body->size > REST_RESPONSE_BYTES_MAX)
        return false;
    json_print_word(body, call->has_element ? "," : "[");
    call->has_element = true;
    return true;
}

void rest_answer_listing(struct rest_call *call)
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
    struct slice context; /* Not null: only this one is listed. */
    struct text aliases;  /* struct alias, sorted. */
    struct text names;    /* struct slice: the contexts. */
    bool in_any_context, with_live, with_deleted, only_latest;
};

static struct listing listing_of(struct rest_call *call)
{
    bool only_deleted = rest_flag(call, "deletedOnly");
    return (struct listing){.call = call,

                            .with_live = !only_deleted,
                            .with_deleted = only_deleted || rest_flag(call, "deleted"),
                            .only_latest = rest_flag(call, "latestOnly")};
}

/* A prefix that names no context selects from the default one. False: the call was refused. */
static bool prefix_read(struct listing *listing, const char *if_absent)
{
    struct rest_call *call = listing->call;
    struct slice prefix = http_request_parameter(call->http, "subjectPrefix");
    if (slice_is_null(prefix))
        prefix = slice_of(slice_is_null(call->context) ? if_absent : "");
    listing->in_any_context = name_begins(prefix, slice_of(":*:"));
    listing->prefix =
        listing->in_any_context ? slice_from(prefix.data + 3, prefix.size - 3) : prefix;
    if (listing->in_any_context)
        return true;
    if (!rest_qualify(call, &listing->prefix))
        return false;
    if (!name_begins(listing->prefix, slice_of(":.")))
        listing->context = SLICE_EMPTY;
    return true;
}

static bool has_prefix(const struct listing *listing, struct slice name)
{
    return (slice_is_null(listing->context) || slice_equals(listing->context, context_of(name))) &&
           name_begins(listing->in_any_context ? without_context(name) : name, listing->prefix);
}

static void context_add(struct listing *listing, struct slice context)
{
    listing->context = context;
    struct slice name = context_name(context);
    if (name_begins(name, listing->prefix))
        text_add_bytes(&listing->names, &name, sizeof name);
}

static void list_context(void *argument, const struct registry_subject *subject)
{
    struct listing *listing = argument;
    struct slice context = context_of(subject->name);
    if (context.size > 0 && !slice_equals(context, listing->context) &&
        (subject->is_context || subject->version_count > 0) &&
        registry_allows(&listing->call->user, RIGHT_READ, subject->name))
        context_add(listing, context);
}

void rest_get_contexts(struct rest_call *call)
{
    struct listing listing = {.call = call,
                              .prefix = http_request_parameter(call->http, "contextPrefix")};
    context_add(&listing, SLICE_EMPTY);
    registry_subject_each(call->registry, list_context, &listing);
    /* Among the subjects, :.a-b: comes before :.a:. */
    struct slice *names = (void *)listing.names.bytes;
    size_t count = listing.names.size / sizeof *names;
    if (count > 0)
        qsort(names, count, sizeof *names, slice_order);
    for (size_t i = 0; i < count; i++) {
        if (rest_element_begins(call))
            rest_print_text(&call->response->body, names[i]);
    }
    call->response->body.failed |= listing.names.failed;
    text_done(&listing.names);
    rest_answer_listing(call);
}

static bool lists_version(const struct listing *listing, const struct registry_version *version)
{
    return version->is_deleted ? listing->with_deleted : listing->with_live;
}

/* The subject's latest version; NULL: the subject is not listed. */
static const struct registry_version *listed_latest(const struct listing *listing,
                                                    const struct registry_subject *subject)
{
    if (!registry_allows(&listing->call->user, RIGHT_READ, subject->name))
        return NULL;
    return registry_version_find(subject, -1, listing->with_deleted);
}

static void list_subject(void *context, const struct registry_subject *subject)
{
    const struct listing *listing = context;
    if (has_prefix(listing, subject->name) && listed_latest(listing, subject) != NULL &&
        (listing->with_live || registry_version_find(subject, -1, false) == NULL) &&
        rest_element_begins(listing->call))
        rest_print_text(&listing->call->response->body, subject->name);
}

void rest_get_subjects(struct rest_call *call)
{
    struct listing listing = listing_of(call);
    if (!prefix_read(&listing, ":*:"))
        return;
    registry_subject_each(call->registry, list_subject, &listing);
    rest_answer_listing(call);
}

struct alias {
    struct slice of, name;
};

static void alias_collect(void *context, const struct registry_subject *subject)
{
    struct listing *listing = context;
    const struct registry_subject *target =
        subject->settings.alias.size == 0
            ? NULL
            : registry_subject_from(listing->call->registry, subject->name,
                                    subject->settings.alias);
    if (target != NULL && registry_allows(&listing->call->user, RIGHT_READ, subject->name))
        text_add_bytes(&listing->aliases, &(struct alias){target->name, subject->name},
                       sizeof(struct alias));
}

/* Descending, so that the listing takes them off the end. */
static int alias_order(const void *first, const void *second)
{
    const struct alias *a = first, *b = second;
    return slice_equals(a->of, b->of) ? slice_compare(b->name, a->name)
                                      : slice_compare(b->of, a->of);
}

/* Prints the subject's member "aliases". True: one of them has the prefix. */
static bool aliases_take(struct listing *listing, struct slice subject, struct text *member)
{
    const struct alias *all = (void *)listing->aliases.bytes;
    bool is_wanted = false;
    for (size_t i = listing->aliases.size / sizeof *all; i-- > 0;) {
        if (!slice_equals(all[i].of, subject))
            break;
        json_print_word(member, member->size == 0 ? ",\"aliases\":[" : ",");
        rest_print_text(member, all[i].name);
        is_wanted |= has_prefix(listing, all[i].name);
        listing->aliases.size -= sizeof *all;
    }
    if (member->size > 0)
        json_print_word(member, "]");
    return is_wanted;
}

static void list_schemas(void *context, const struct registry_subject *subject)
{
    struct listing *listing = context;
    struct text *body = &listing->call->response->body;
    struct text aliases = {0};
    struct slice type = http_request_parameter(listing->call->http, "ruleType");
    bool is_wanted =
        aliases_take(listing, subject->name, &aliases) || has_prefix(listing, subject->name);
    const struct registry_version *latest = is_wanted ? listed_latest(listing, subject) : NULL;
    for (uint32_t i = 0; latest != NULL && i < subject->version_count; i++) {
        const struct registry_version *version = subject->versions[i];
        if (!lists_version(listing, version) || (listing->only_latest && version != latest) ||
            (type.size > 0 && !contract_has_rule_type(version->schema->contract, type)) ||
            !rest_element_begins(listing->call))
            continue;
        rest_print_head(listing->call, version->schema, version);
        rest_print_text(body, version->schema->text);
        text_add(body, "%s}", aliases.size > 0 ? aliases.bytes : "");
    }
    body->failed |= aliases.failed;
    text_done(&aliases);
}

void rest_get_schemas(struct rest_call *call)
{
    struct listing listing = listing_of(call);
    if (!prefix_read(&listing, ""))
        return;
    if (rest_flag(call, "aliases"))
        registry_subject_each(call->registry, alias_collect, &listing);
    if (listing.aliases.size > 0)
        qsort(listing.aliases.bytes, listing.aliases.size / sizeof(struct alias),
              sizeof(struct alias), alias_order);
    registry_subject_each(call->registry, list_schemas, &listing);
    call->response->body.failed |= listing.aliases.failed;
    text_done(&listing.aliases);
    rest_answer_listing(call);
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
    bool negates = rest_flag(call, "deletedAsNegative");
    if (!rest_demand(call, RIGHT_READ, call->subject))
        return;
    if (subject == NULL) {
        refuse_subject(call);
        return;
    }
    for (uint32_t i = 0; i < subject->version_count; i++) {
        const struct registry_version *version = subject->versions[i];
        if ((negates || lists_version(&listing, version)) && rest_element_begins(call))
            text_add_number(&call->response->body,
                            negates && version->is_deleted ? -version->number : version->number);
    }
    rest_answer_listing(call);
}

/* NULL: the call was refused. */
static const struct registry_version *version_of(struct rest_call *call, bool with_deleted)
{
    int32_t number;
    if (!rest_version_read(call, &number))
        return NULL;
    const struct registry_subject *subject = subject_find(call, with_deleted);
    /* The latest version is a deleted one only if there is no other. */
    const struct registry_version *version = registry_version_find(subject, number, false);
    if (version == NULL)
        version = registry_version_anywhere(call->registry, call->subject, number, with_deleted);
    if (version != NULL && registry_shows_version(call->registry, &call->user, version)) {
        const struct registry_user user = rest_rehearsed(call);
        if (user.is_rehearsed && !registry_shows_version(call->registry, &user, version))
            rest_rehearse(call, RIGHT_READ, call->subject);
        return version;
    }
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

/* The parameters key and value form pairs in their order. */
static bool has_properties(const struct http_request *http, struct slice contract)
{
    const struct http_parameter *value = http->parameters, *end = value + http->parameter_count;
    for (const struct http_parameter *key = http->parameters; key < end; key++) {
        if (!slice_equals_text(key->name, "key"))
            continue;
        while (value < end && !slice_equals_text(value->name, "value"))
            value++;
        if (value == end || !slice_equals(contract_property(contract, key->value), value->value))
            return false;
        value++;
    }
    return contract_part(contract, CONTRACT_METADATA).size > 0;
}

void rest_get_by_metadata(struct rest_call *call)
{
    struct listing listing = listing_of(call);
    const struct registry_subject *subject = subject_find(call, listing.with_deleted);
    const struct registry_version *found = NULL;
    if (!rest_demand(call, RIGHT_READ, call->subject))
        return;
    for (uint32_t i = subject == NULL ? 0 : subject->version_count; found == NULL && i-- > 0;) {
        if (lists_version(&listing, subject->versions[i]) &&
            has_properties(call->http, subject->versions[i]->schema->contract))
            found = subject->versions[i];
    }
    if (call->http->parameter_count == HTTP_PARAMETERS_MAX) /* Further ones were dropped. */
        rest_refuse(call, CODE_BAD_REQUEST, "At most %d parameters are read",
                    HTTP_PARAMETERS_MAX - 1);
    else if (found != NULL)
        rest_answer_schema(call, found->schema, found);
    else if (subject == NULL)
        refuse_subject(call);
    else
        rest_refuse(call, CODE_NO_SCHEMA, "Schema not found");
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

void rest_get_referrers(struct rest_call *call)
{
    struct referrers referrers = {.call = call};
    const struct registry_version *version = version_of(call, true);
    if (version == NULL)
        return;
    registry_referrer_each(call->registry, version, rest_flag(call, "deleted"), referrer_add,
                           &referrers);
    int32_t *ids = (void *)referrers.ids.bytes;
    size_t count = referrers.ids.size / sizeof *ids;
    if (count > 0)
        qsort(ids, count, sizeof *ids, int32_order);
    call->response->body.failed = referrers.ids.failed;
    for (size_t i = 0; i < count; i++) {
        if ((i == 0 || ids[i] != ids[i - 1]) && rest_element_begins(call))
            text_add_number(&call->response->body, ids[i]);
    }
    text_done(&referrers.ids);
    rest_answer_listing(call);
}

/* ---- settings ---- */

static bool wants_own(const struct rest_call *call)
{
    return !slice_is_null(call->subject) && !slice_equals_text(call->subject, CONTEXT_GLOBAL) &&
           !rest_flag(call, "defaultToGlobal");
}

void rest_get_config(struct rest_call *call)
{
    const struct registry_settings *own = registry_own_settings(call->registry, call->subject);
    struct registry_settings in_force = registry_settings_in_force(call->registry, call->subject);
    struct registry_settings shown = settings_has_config(own) ? *own : in_force;
    if (!rest_demand(call, RIGHT_READ, call->subject))
        return;
    if (wants_own(call) && !settings_has_config(own)) {
        rest_refuse(call, CODE_NO_LEVEL,
                    "Subject '%.*s' does not have subject-level compatibility configured",
                    SLICE_PRINT(call->subject));
        return;
    }
    shown.compatibility = in_force.compatibility;
    rest_print_settings(&call->response->body, "compatibilityLevel", &shown);
    rest_answer(call);
}

void rest_get_mode(struct rest_call *call)
{
    if (!rest_demand(call, RIGHT_READ, call->subject))
        return;
    if (wants_own(call) &&
        registry_own_settings(call->registry, call->subject)->mode == MODE_UNSET) {
        rest_refuse(call, CODE_NO_MODE,
                    "Subject '%.*s' does not have subject-level mode configured",
                    SLICE_PRINT(call->subject));
        return;
    }
    text_add(&call->response->body, "{\"mode\":\"%s\"}",
             registry_mode_name(registry_settings_in_force(call->registry, call->subject).mode));
    rest_answer(call);
}
