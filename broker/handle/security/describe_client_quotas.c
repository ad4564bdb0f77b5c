/* SPDX-License-Identifier: Apache-2.0 */
/* DescribeClientQuotas: the quotas of the entities that a filter matches. Kafka's
 * ClientQuotasImage.describe. */
#include "handle/handlers.h"
#include "handle/security/quota_entity.h"
#include "wire/api_describe_client_quotas.h"

#include <stdlib.h>

typedef struct describe_client_quotas_response_entry_data entry;

enum match { MATCH_EXACT, MATCH_DEFAULT, MATCH_SPECIFIED, MATCHES };

struct filter {
    bool asks[QUOTA_PARTS];
    enum match match[QUOTA_PARTS];
    struct slice names[QUOTA_PARTS]; /* EXACT. */
    bool strict;                     /* Only entities with just the parts that are asked for. */
};

struct listing {
    struct request *request;
    struct describe_client_quotas_response *response;
    struct filter filter;
    uint32_t count;
    bool failed;
};

/* ---- the filter ---- */

static const char *match_problem(int8_t match, bool has_name)
{
    if (match == MATCH_EXACT && !has_name)
        return "Request specified MATCH_TYPE_EXACT, but set match string to null.";
    if (match == MATCH_DEFAULT && has_name)
        return "Request specified MATCH_TYPE_DEFAULT, but also specified a match string.";
    if (match == MATCH_SPECIFIED && has_name)
        return "Request specified MATCH_TYPE_SPECIFIED, but also specified a match string.";
    return match < 0 || match >= MATCHES ? "Unknown match type" : NULL;
}

/* NONE, or the error with *ret_message. */
static enum error filter_make(const struct request *request, struct filter *filter,
                              const char **ret_message)
{
    const struct describe_client_quotas_request *body = request->body;
    filter->strict = body->strict;
    for (uint32_t i = 0; i < body->components_count; i++) {
        const struct describe_client_quotas_request_component_data *asked = &body->components[i];
        enum quota_part part = quota_part_find(asked->entity_type);
        *ret_message = match_problem(asked->match_type, !slice_is_null(asked->match));
        if (asked->entity_type.size == 0) {
            *ret_message = "Invalid empty entity type.";
        } else if (part == QUOTA_PARTS) {
            *ret_message = "Unsupported entity type";
            return ERROR_UNSUPPORTED_VERSION;
        } else if (filter->asks[part]) {
            *ret_message = "An entity type cannot appear more than once in the filter.";
        }
        if (*ret_message != NULL)
            return ERROR_INVALID_REQUEST;
        filter->asks[part] = true;
        filter->match[part] = (enum match)asked->match_type;
        filter->names[part] = asked->match;
    }
    if (filter->asks[QUOTA_IP] && body->components_count > 1) {
        *ret_message = "Invalid entity filter component combination. IP filter component should "
                       "not be used with user or clientId filter component.";
        return ERROR_INVALID_REQUEST;
    }
    return ERROR_NONE;
}

static bool filter_matches(const struct filter *filter, const struct quota_entity *entity)
{
    for (int i = 0; i < QUOTA_PARTS; i++) {
        if (!filter->asks[i]) {
            if (filter->strict && entity->has[i])
                return false;
            continue;
        }
        if (!entity->has[i] || (filter->match[i] != MATCH_SPECIFIED &&
                                !slice_equals(entity->names[i], filter->names[i])))
            return false;
    }
    return true;
}

/* ---- the answer ---- */

static bool entity_fill(struct arena *arena, const struct quota_entity *entity, entry *result)
{
    result->entity = arena_allocate_array(arena, QUOTA_PARTS, sizeof *result->entity);
    for (int i = 0; result->entity != NULL && i < QUOTA_PARTS; i++) {
        if (!entity->has[i])
            continue;
        struct slice name = entity->names[i];
        if (!slice_is_null(name)) {
            name = arena_copy(arena, name);
            if (slice_is_null(name))
                return false;
        }
        result->entity[result->entity_count].entity_type =
            slice_of(quota_part_name((enum quota_part)i));
        result->entity[result->entity_count++].entity_name = name;
    }
    return result->entity != NULL;
}

static bool values_fill(struct arena *arena, const struct config_set *kept, entry *result)
{
    result->values = arena_allocate_array(arena, QUOTA_KEYS, sizeof *result->values);
    for (int i = 0; result->values != NULL && i < QUOTA_KEYS; i++) {
        const char *value = config_set_get(kept, quota_keys[i].name);
        if (value == NULL)
            continue;
        result->values[result->values_count].key = slice_of(quota_keys[i].name);
        result->values[result->values_count++].value = strtod(value, NULL);
    }
    return result->values != NULL;
}

static void count_entity(void *context, struct slice name, const struct config_set *kept)
{
    (void)name;
    (void)kept;
    ((struct listing *)context)->count++;
}

static void add_entity(void *context, struct slice name, const struct config_set *kept)
{
    struct listing *listing = context;
    struct quota_entity entity;
    if (listing->failed || !quota_entity_parse(name, &entity) ||
        !filter_matches(&listing->filter, &entity))
        return;
    struct arena *arena = &listing->request->arena;
    entry *result = &listing->response->entries[listing->response->entries_count++];
    listing->failed = !entity_fill(arena, &entity, result) || !values_fill(arena, kept, result);
    if (result->values_count == 0) { /* Only the marks of a mirror are left. */
        *result = (entry){0};
        listing->response->entries_count--;
    }
}

void handle_describe_client_quotas(struct request *request)
{
    struct describe_client_quotas_response *response = request_response(request);
    struct listing listing = {.request = request, .response = response};
    const struct catalog *catalog = request->broker->catalog;
    const char *message = NULL;
    enum error error = filter_make(request, &listing.filter, &message);
    response->error_code = error_to_kafka(error);
    response->error_message = slice_of(message);
    response->entries = NULL;
    if (error == ERROR_NONE) {
        catalog_resource_each(catalog, CATALOG_RESOURCE_QUOTA, count_entity, &listing);
        response->entries =
            arena_allocate_array(&request->arena, listing.count, sizeof *response->entries);
        listing.failed = response->entries == NULL;
        catalog_resource_each(catalog, CATALOG_RESOURCE_QUOTA, add_entity, &listing);
    }
    request_end(request, !listing.failed);
}
