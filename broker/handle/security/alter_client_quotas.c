/* SPDX-License-Identifier: Apache-2.0 */
/* AlterClientQuotas: each entity's changes are proposed together. Kafka's
 * ClientQuotaControlManager, but that an address has to be written as an address. */
#include "handle/cluster/memory_room.h"
#include "handle/handlers.h"
#include "handle/proposal.h"
#include "handle/records/duplicates.h"
#include "handle/security/access.h"
#include "handle/security/quota_entity.h"
#include "wire/api_alter_client_quotas.h"

#include <math.h>

typedef struct alter_client_quotas_request_entry_data asked_entry;
typedef struct alter_client_quotas_request_op_data asked_key;

struct quota_change {
    struct proposal proposal;
    struct request *request;
    const asked_entry *asked;
    struct alter_client_quotas_response_entry_data *result;
    struct slice entity; /* As the catalog names it. */
    struct catalog_pair *pairs;
};

static void refuse(const struct quota_change *change, enum error error, struct slice message)
{
    change->result->error_code = error_to_kafka(error);
    change->result->error_message = slice_is_null(message) ? slice_of(error_text(error)) : message;
}

#define REFUSE_WITH(change_, ...)                                                                  \
    refuse(change_, ERROR_INVALID_REQUEST, arena_format(&(change_)->request->arena, __VA_ARGS__))

static void change_done(struct proposal *proposal)
{
    struct quota_change *change = container_of(proposal, struct quota_change, proposal);
    if (proposal->outcome.error != ERROR_NONE)
        refuse(change, proposal->outcome.error,
               slice_of(room_error_text(change->request->broker, &change->request->arena,
                                        ACCOUNT_METADATA, proposal->outcome.error)));
    request_release(change->request);
}

/* ---- whose quota ---- */

/* As addresses print: whoever comes from one is looked up by it. */
static bool is_address(struct slice name)
{
    int colons = 0;
    int dots = 0;
    for (size_t i = 0; i < name.size; i++) {
        if (strchr("0123456789abcdef:.", name.data[i]) == NULL)
            return false;
        colons += name.data[i] == ':';
        dots += name.data[i] == '.';
    }
    return colons >= 2 || dots == 3;
}

/* False: refused. */
static bool part_take(const struct quota_change *change, struct slice type, struct slice name,
                      struct quota_entity *entity)
{
    enum quota_part part = quota_part_find(type);
    if (part == QUOTA_PARTS)
        REFUSE_WITH(change, "Unhandled client quota entity type: %.*s", SLICE_PRINT(type));
    else if (entity->has[part])
        REFUSE_WITH(change, "Invalid client quota entity, duplicate entity entry %.*s",
                    SLICE_PRINT(type));
    else if (!slice_is_null(name) && name.size == 0)
        REFUSE_WITH(change, "Empty %.*s not supported", SLICE_PRINT(type));
    else if (!slice_is_null(name) && !quota_name_is_valid(name))
        REFUSE_WITH(change, "A %.*s with a quota has at most %d bytes, and no line end in it",
                    SLICE_PRINT(type), QUOTA_NAME_BYTES_MAX);
    else if (part == QUOTA_IP && !slice_is_null(name) && !is_address(name))
        REFUSE_WITH(change, "%.*s is not a valid IP: write it as 10.0.0.7 or 2001:db8::7",
                    SLICE_PRINT(name));
    else {
        entity->has[part] = true;
        entity->names[part] = name;
        return true;
    }
    return false;
}

static bool entity_take(struct quota_change *change, struct quota_entity *entity)
{
    for (uint32_t i = 0; i < change->asked->entity_count; i++)
        if (!part_take(change, change->asked->entity[i].entity_type,
                       change->asked->entity[i].entity_name, entity))
            return false;
    if (change->asked->entity_count == 0)
        REFUSE_WITH(change, "Invalid empty client quota entity");
    else if (entity->has[QUOTA_IP] && change->asked->entity_count > 1)
        REFUSE_WITH(change, "Invalid quota entity combination, IP entity should not be combined "
                            "with User or ClientId");
    else
        return true;
    return false;
}

/* ---- what is set ---- */

/* False: refused. */
static bool key_check(const struct quota_change *change, const asked_key *asked, bool of_address)
{
    enum quota_key key = quota_key_find(asked->key);
    if (key == QUOTA_KEYS || quota_keys[key].of_address != of_address) {
        REFUSE_WITH(change, "Invalid configuration key %.*s", SLICE_PRINT(asked->key));
        return false;
    }
    const struct quota_key_row *row = &quota_keys[key];
    if (asked->remove)
        return true;
    if (!(asked->value > 0) || isinf(asked->value))
        REFUSE_WITH(change, "Quota %s must be greater than 0", row->name);
    else if (row->most > 0 && asked->value > row->most)
        REFUSE_WITH(change, "Proposed value for %s is too large", row->name);
    else if (asked->value < row->most && (double)(int64_t)asked->value != asked->value)
        REFUSE_WITH(change, "%s cannot be a fractional value.", row->name);
    else
        return true;
    return false;
}

static bool keys_take(struct quota_change *change, bool of_address)
{
    const asked_entry *asked = change->asked;
    struct arena *arena = &change->request->arena;
    const bool *duplicates = duplicates_mark(arena, asked->ops, asked->ops_count,
                                             sizeof *asked->ops, offsetof(asked_key, key));
    change->pairs = arena_allocate_array(arena, asked->ops_count, sizeof *change->pairs);
    bool has_memory = duplicates != NULL && change->pairs != NULL;
    for (uint32_t i = 0; has_memory && i < asked->ops_count; i++) {
        const asked_key *one = &asked->ops[i];
        char text[QUOTA_VALUE_BYTES];
        if (duplicates[i]) {
            REFUSE_WITH(change, "Duplicate quota key %.*s", SLICE_PRINT(one->key));
            return false;
        }
        if (!key_check(change, one, of_address))
            return false;
        change->pairs[i] = (struct catalog_pair){one->key, SLICE_NULL};
        if (one->remove)
            continue;
        quota_value_format(one->value, text);
        change->pairs[i].value = arena_copy(arena, slice_of(text));
        has_memory = !slice_is_null(change->pairs[i].value);
    }
    if (!has_memory)
        refuse(change, ERROR_OUT_OF_MEMORY, SLICE_NULL);
    return has_memory;
}

/* False: refused, and said why. */
static bool change_check(struct quota_change *change)
{
    struct request *request = change->request;
    struct quota_entity entity = {.has = {false}};
    char text[QUOTA_ENTITY_BYTES];
    if (!access_allowed(request, ACL_CLUSTER, SLICE_NULL)) {
        refuse(change, ERROR_CLUSTER_AUTHORIZATION_FAILED, SLICE_NULL);
        return false;
    }
    if (!entity_take(change, &entity) || !keys_take(change, entity.has[QUOTA_IP]))
        return false;
    change->entity = arena_copy(&request->arena, quota_entity_format(&entity, text));
    if (slice_is_null(change->entity))
        refuse(change, ERROR_OUT_OF_MEMORY, SLICE_NULL);
    return !slice_is_null(change->entity);
}

static void change_start(struct quota_change *change)
{
    struct catalog_command command = {
        .kind = CATALOG_CONFIG_SET,
        .resource = CATALOG_RESOURCE_QUOTA,
        .resource_name = change->entity,
        .pairs = change->pairs,
        .pair_count = change->asked->ops_count,
    };
    change->proposal.done = change_done;
    request_hold(change->request);
    proposal_start(change->request->broker, &command, PROPOSAL_DEFAULT_MS, &change->proposal);
}

/* Answers are in the order of the request, with the entity as it was named. False without memory.
 */
static bool result_fill(struct quota_change *change)
{
    const asked_entry *asked = change->asked;
    change->result->error_message = SLICE_NULL;
    change->result->entity = arena_allocate_array(&change->request->arena, asked->entity_count,
                                                  sizeof *change->result->entity);
    if (change->result->entity == NULL)
        return false;
    change->result->entity_count = asked->entity_count;
    for (uint32_t i = 0; i < asked->entity_count; i++) {
        change->result->entity[i].entity_type = asked->entity[i].entity_type;
        change->result->entity[i].entity_name = asked->entity[i].entity_name;
    }
    return true;
}

/* All are checked before the first is proposed; NULL without memory. */
static struct quota_change *changes_make(struct request *request,
                                         struct alter_client_quotas_response *response)
{
    const struct alter_client_quotas_request *body = request->body;
    struct quota_change *changes =
        arena_allocate_array(&request->arena, body->entries_count, sizeof *changes);
    response->entries =
        arena_allocate_array(&request->arena, body->entries_count, sizeof *response->entries);
    if (changes == NULL || response->entries == NULL)
        return NULL;
    response->entries_count = body->entries_count;
    for (uint32_t i = 0; i < body->entries_count; i++) {
        struct quota_change *change = &changes[i];
        *change = (struct quota_change){.request = request,
                                        .asked = &body->entries[i],
                                        .result = &response->entries[i],
                                        .entity = SLICE_EMPTY};
        if (!result_fill(change))
            return NULL;
        if (!change_check(change))
            change->entity = SLICE_EMPTY;
    }
    return changes;
}

void handle_alter_client_quotas(struct request *request)
{
    const struct alter_client_quotas_request *body = request->body;
    struct alter_client_quotas_response *response = request_response(request);
    struct quota_change *changes = changes_make(request, response);
    const bool *duplicates =
        changes == NULL ? NULL
                        : duplicates_mark(&request->arena, changes, body->entries_count,
                                          sizeof *changes, offsetof(struct quota_change, entity));
    if (duplicates == NULL) {
        request_fail(request);
        return;
    }
    request_hold(request);
    for (uint32_t i = 0; i < body->entries_count; i++) {
        if (changes[i].entity.size == 0)
            continue;
        if (duplicates[i])
            refuse(&changes[i], ERROR_INVALID_REQUEST, slice_of("Ignoring duplicate entity"));
        else if (!body->validate_only && changes[i].asked->ops_count > 0)
            change_start(&changes[i]);
    }
    request_release(request);
}
