/* SPDX-License-Identifier: Apache-2.0 */
/* Copies the settings of the groups that got offsets and have no local members. */
#include "mirror/state/groups.h"

#include "wire/api_describe_configs.h"

#include <stdio.h>

enum { DESCRIBE_VERSION = 4, KEY_BYTES = 128, VALUE_BYTES = 512 };

typedef struct describe_configs_response_describe_configs_result described_group;
typedef struct describe_configs_response_describe_configs_resource_result described_key;

/* A number outside this cluster's bounds is stored, and the bounds apply when it is read. */
static void key_take(struct pass_run *run, struct slice group_id, const described_key *told)
{
    char key[KEY_BYTES], value[VALUE_BYTES], reason[CONFIG_REASON_BYTES] = "topicfs lacks it";
    (void)snprintf(key, sizeof key, "%.*s", SLICE_PRINT(told->name));
    (void)snprintf(value, sizeof value, "%.*s", SLICE_PRINT(told->value));
    struct catalog_pair pair = {.key = slice_of(key)};
    if (told->config_source == CONFIG_SOURCE_GROUP && !slice_is_null(told->value)) {
        const struct config_row *row = config_find(CONFIG_GROUP, key);
        if (row == NULL || !slice_equals_text(told->value, value) ||
            config_check(row, value, reason) != ERROR_NONE) {
            doubt_add(&run->pass->doubts, "settings",
                      "the setting %s=%s of group %.*s was not copied: %s", key, value,
                      SLICE_PRINT(group_id), reason);
            return;
        }
        pair.value = told->value;
    }
    const struct config_set *present =
        catalog_resource_config(run->local->catalog, CATALOG_RESOURCE_GROUP, group_id);
    if (!slice_equals(slice_of(config_set_get(present, key)), pair.value))
        pass_configure(run, CATALOG_RESOURCE_GROUP, group_id, &pair, 1);
}

static enum error group_take(struct pass_run *run, const struct pass_group *group,
                             const struct describe_configs_response *response)
{
    for (uint32_t i = 0; i < response->results_count; i++) {
        const described_group *result = &response->results[i];
        if (!slice_equals(result->resource_name, group->id))
            continue;
        for (uint32_t k = 0; result->error_code == 0 && k < result->configs_count; k++)
            key_take(run, group->id, &result->configs[k]);
        return error_from_kafka(result->error_code);
    }
    return ERROR_MALFORMED;
}

static bool batch_copy_await(struct pass_run *run)
{
    const struct group_work *work = run->work;
    /* No setting applies to a classic group. But in a chain of mirrors all copies look classic. */
    if (work->batch->type == GROUP_CLASSIC && !client_backend(run->source)->is_topicfs)
        return true;
    struct client_request *request =
        pass_request(run, run->source, API_DESCRIBE_CONFIGS, DESCRIBE_VERSION);
    struct describe_configs_request *body = request->body;
    body->resources = pass_array(run, &request->arena, PASS_BATCH_GROUPS, sizeof *body->resources);
    if (body->resources == NULL)
        return false;
    for (const struct pass_group *group = work->batch; group < work->batch_end; group++) {
        if (!group->takes_settings)
            continue;
        body->resources[body->resources_count].resource_type = CATALOG_RESOURCE_GROUP;
        body->resources[body->resources_count++].resource_name = group->id;
    }
    if (body->resources_count == 0)
        return true;
    pass_send(run, request);
    if (!pass_answers_await(run))
        return false;
    if (request->error != ERROR_NONE) {
        pass_group_fail(run, work->batch, "settings", request->error);
        return false;
    }
    for (const struct pass_group *group = work->batch; group < work->batch_end; group++) {
        enum error error =
            group->takes_settings ? group_take(run, group, request->response) : ERROR_NONE;
        /* INVALID_REQUEST: groups have no settings before Kafka 4.0. */
        if (error != ERROR_NONE && error != ERROR_INVALID_REQUEST && group->type != GROUP_CLASSIC)
            pass_group_fail(run, group, "settings", error);
    }
    return pass_changes_await(run);
}

void pass_settings_copy_await(struct pass_run *run)
{
    while (pass_batch_next(run, PASS_BATCH_GROUPS))
        if (!batch_copy_await(run))
            return;
}
