/* SPDX-License-Identifier: Apache-2.0 */
/* The coordinator is looked up for each request, so a retry follows it to another broker. */
#include "tools/coordinator.h"

#include "wire/api_find_coordinator.h"

enum { FIND_MANY_VERSION = 4 };

int16_t coordinator_locate(struct admin *admin, struct group *group)
{
    const struct find_coordinator_request search = {
        .key = group->name, .coordinator_keys = &group->name, .coordinator_keys_count = 1};
    struct find_coordinator_response_coordinator found;
    int64_t outer_deadline_ms = admin->retry_deadline_ms; /* The caller may be retrying too. */
    do {
        const struct find_coordinator_response *response =
            admin_call(admin, NULL, API_FIND_COORDINATOR, &search);
        if (admin_version(admin, API_FIND_COORDINATOR) >= FIND_MANY_VERSION)
            found = *ADMIN_ONLY(admin, response->coordinators);
        else
            found = (struct find_coordinator_response_coordinator){
                .node_id = response->node_id,
                .host = response->host,
                .port = response->port,
                .error_code = response->error_code,
                .error_message = response->error_message};
    } while (admin_retries(admin, found.error_code));
    admin->retry_deadline_ms = outer_deadline_ms;
    group->coordinator = admin_join_address(admin, found.host, found.port);
    group->coordinator_id = found.node_id;
    group->refusal = found.error_message;
    return found.error_code;
}

void *coordinator_call(struct admin *admin, struct group *group, enum api_key key,
                       const void *request)
{
    int16_t code = coordinator_locate(admin, group);
    tool_check(admin->tool, code, group->refusal);
    return admin_call(admin, group->coordinator, key, request);
}

const struct offset_fetch_response_group *coordinator_offsets(struct admin *admin,
                                                              struct group *group)
{
    struct offset_fetch_request_group asked = {.group_id = group->name, .member_epoch = -1};
    const struct offset_fetch_request request = {.groups = &asked, .groups_count = 1};
    const struct offset_fetch_response_group *offsets;
    do {
        const struct offset_fetch_response *response =
            coordinator_call(admin, group, API_OFFSET_FETCH, &request);
        offsets = ADMIN_ONLY(admin, response->groups);
    } while (admin_retries(admin, offsets->error_code));
    tool_check(admin->tool, offsets->error_code, SLICE_NULL);
    return offsets;
}

/* Replaces the description if the group uses the consumer protocol. */
static void consumers_describe(struct admin *admin, struct group *group)
{
    const struct consumer_group_describe_request request = {.group_ids = &group->name,
                                                            .group_ids_count = 1};
    const struct consumer_group_describe_response_described_group *told;
    if (admin_version(admin, API_CONSUMER_GROUP_DESCRIBE) < 0)
        return;
    do {
        const struct consumer_group_describe_response *response =
            coordinator_call(admin, group, API_CONSUMER_GROUP_DESCRIBE, &request);
        told = ADMIN_ONLY(admin, response->groups);
    } while (admin_retries(admin, told->error_code));
    enum error error = error_from_kafka(told->error_code);
    if (error == ERROR_GROUP_ID_NOT_FOUND || error == ERROR_UNSUPPORTED_VERSION)
        return;
    tool_check(admin->tool, told->error_code, told->error_message);
    struct describe_groups_response_described_group *description =
        tool_allocate(admin->tool, 1, sizeof *description);
    *description = (struct describe_groups_response_described_group){
        .group_state = told->group_state,
        .protocol_data = told->assignor_name,
        .members = tool_allocate(admin->tool, told->members_count, sizeof *description->members),
        .members_count = told->members_count};
    for (uint32_t i = 0; i < told->members_count; i++)
        description->members[i] = (struct describe_groups_response_described_group_member){
            .member_id = told->members[i].member_id,
            .group_instance_id = told->members[i].instance_id,
            .client_id = told->members[i].client_id,
            .client_host = told->members[i].client_host};
    group->description = description;
    group->consumers = told->members;
    group->epoch = told->group_epoch;
    group->assignment_epoch = told->assignment_epoch;
}

void coordinator_describe(struct admin *admin, struct group *group)
{
    const struct describe_groups_request request = {.groups = &group->name,
                                                    .groups_count = 1,
                                                    .include_authorized_operations =
                                                        group->wants_rights};
    do {
        const struct describe_groups_response *response =
            coordinator_call(admin, group, API_DESCRIBE_GROUPS, &request);
        group->description = ADMIN_ONLY(admin, response->groups);
    } while (admin_retries(admin, group->description->error_code));
    if (error_from_kafka(group->description->error_code) == ERROR_GROUP_ID_NOT_FOUND)
        consumers_describe(admin, group);
}
