/* SPDX-License-Identifier: Apache-2.0 */
/* kafka-consumer-groups: lists, describes and deletes groups. */
#include "tools/commands.h"

#include "wire/api_consumer_group_describe.h"
#include "wire/api_delete_groups.h"
#include "wire/api_describe_groups.h"
#include "wire/api_find_coordinator.h"
#include "wire/api_list_groups.h"
#include "wire/api_offset_fetch.h"
#include "wire/consumer_protocol.h"

#include <inttypes.h>

enum { COLUMN_MIN = 15 };

struct group {
    struct slice name;
    const char *coordinator;
    int32_t coordinator_id;
    const struct describe_groups_response_described_group *description;
    /* The members of a group of the consumer protocol, in the same order. NULL: it is classic. */
    const struct consumer_group_describe_response_member *consumers;
};

/* A line of the table of offsets. */
struct row {
    struct slice topic;
    int32_t partition;
    int64_t committed;
    const struct describe_groups_response_described_group_member *member; /* NULL: none. */
};

static int widen(int width, struct slice text)
{
    return (int)text.size > width ? (int)text.size : width;
}

static void cell(int width, struct slice text)
{
    tool_print("%-*.*s ", width, SLICE_PRINT(text));
}

/* ---- listing ---- */

static int group_compare(const void *a, const void *b)
{
    const struct list_groups_response_listed_group *first = a, *second = b;
    return slice_compare(first->group_id, second->group_id);
}

/* The groups of consumers at all brokers, sorted. `states` may be NULL. */
static struct list_groups_response_listed_group *
groups_list(struct admin *admin, const char *states, uint32_t *ret_count)
{
    struct tool *tool = admin->tool;
    const struct metadata_response *metadata = admin_metadata(admin, false);
    struct list_groups_response_listed_group *all = tool_allocate(tool, 0, sizeof *all);
    struct list_groups_request request = {0};
    char **names =
        tool_split(tool, states == NULL ? "" : states, ',', &request.states_filter_count);
    uint32_t count = 0;
    request.states_filter = tool_allocate(tool, request.states_filter_count, sizeof(struct slice));
    for (uint32_t i = 0; i < request.states_filter_count; i++)
        request.states_filter[i] = slice_of(names[i]);
    for (uint32_t i = 0; i < metadata->brokers_count; i++) {
        const char *address = admin_address(admin, metadata, metadata->brokers[i].node_id);
        const struct list_groups_response *response;
        do
            response = admin_call(admin, address, API_LIST_GROUPS, &request);
        while (admin_retries(admin, response->error_code));
        tool_check(tool, response->error_code, SLICE_NULL);
        all = memcpy(tool_allocate(tool, (size_t)count + response->groups_count, sizeof *all), all,
                     count * sizeof *all);
        for (uint32_t j = 0; j < response->groups_count; j++) {
            struct slice type = response->groups[j].protocol_type;
            if (type.size == 0 || slice_equals_text(type, "consumer"))
                all[count++] = response->groups[j];
        }
    }
    qsort(all, count, sizeof *all, group_compare);
    *ret_count = count;
    return all;
}

static void list_print(struct admin *admin)
{
    uint32_t count;
    const struct list_groups_response_listed_group *all =
        groups_list(admin, tool_value(admin->tool, "state"), &count);
    bool has_states = tool_has(admin->tool, "state");
    int width = COLUMN_MIN;
    for (uint32_t i = 0; i < count; i++)
        width = widen(width, all[i].group_id);
    if (has_states)
        tool_print("%-*s %-20s\n", width + 10, "GROUP", "STATE");
    for (uint32_t i = 0; i < count; i++) {
        if (has_states)
            tool_print("%-*.*s %-20.*s\n", width + 10, SLICE_PRINT(all[i].group_id),
                       SLICE_PRINT(all[i].group_state));
        else
            tool_print("%.*s\n", SLICE_PRINT(all[i].group_id));
    }
}

/* ---- requests to the coordinator ---- */

static void *coordinator_call(struct admin *admin, struct group *group, enum api_key key,
                              const void *request)
{
    const struct find_coordinator_request search = {.coordinator_keys = &group->name,
                                                    .coordinator_keys_count = 1};
    const struct find_coordinator_response_coordinator *found;
    int64_t outer_deadline_ms = admin->retry_deadline_ms; /* The caller may be retrying too. */
    do {
        const struct find_coordinator_response *response =
            admin_call(admin, NULL, API_FIND_COORDINATOR, &search);
        found = ADMIN_ONLY(admin, response->coordinators);
    } while (admin_retries(admin, found->error_code));
    admin->retry_deadline_ms = outer_deadline_ms;
    tool_check(admin->tool, found->error_code, found->error_message);
    group->coordinator = admin_join_address(admin, found->host, found->port);
    group->coordinator_id = found->node_id;
    return admin_call(admin, group->coordinator, key, request);
}

static struct consumer_protocol_assignment
assignment_convert(struct tool *tool, const struct consumer_group_describe_response_member *member)
{
    const struct consumer_group_describe_response_topic_partitions *from =
        member->assignment.topic_partitions;
    uint32_t count = member->assignment.topic_partitions_count;
    struct consumer_protocol_assignment_topic_partition *topics =
        tool_allocate(tool, count, sizeof *topics);
    for (uint32_t i = 0; i < count; i++)
        topics[i] = (struct consumer_protocol_assignment_topic_partition){
            .topic = from[i].topic_name,
            .partitions = from[i].partitions,
            .partitions_count = from[i].partitions_count};
    return (struct consumer_protocol_assignment){.assigned_partitions = topics,
                                                 .assigned_partitions_count = count};
}

static struct consumer_protocol_assignment
assignment_of(struct tool *tool, const struct group *group,
              const struct describe_groups_response_described_group_member *member)
{
    struct consumer_protocol_assignment assignment = {0};
    struct reader reader;
    if (group->consumers != NULL)
        return assignment_convert(tool, &group->consumers[member - group->description->members]);
    if (member->member_assignment.size < 2 ||
        !slice_equals_text(group->description->protocol_type, "consumer"))
        return assignment;
    /* Skips the version: every version begins as version 0 does. */
    reader_init(&reader,
                slice_from(member->member_assignment.data + 2, member->member_assignment.size - 2));
    if (consumer_protocol_assignment_decode(&reader, 0, &tool->arena, &assignment) != ERROR_NONE)
        tool_fail(tool, "the assignment of %.*s cannot be read", SLICE_PRINT(member->member_id));
    return assignment;
}

static uint32_t partition_count_of(struct consumer_protocol_assignment assignment)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < assignment.assigned_partitions_count; i++)
        count += assignment.assigned_partitions[i].partitions_count;
    return count;
}

/* ---- offsets ---- */

static int row_compare(const void *a, const void *b)
{
    const struct row *first = a, *second = b;
    int order = slice_compare(first->topic, second->topic);
    return order != 0
               ? order
               : (first->partition > second->partition) - (first->partition < second->partition);
}

static const struct offset_fetch_response_group *offsets_fetch(struct admin *admin,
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

/* One row for each partition that has an offset or a member, sorted. */
static struct row *rows_make(struct admin *admin, struct group *group, size_t *ret_count)
{
    struct tool *tool = admin->tool;
    const struct offset_fetch_response_group *offsets = offsets_fetch(admin, group);
    const struct describe_groups_response_described_group *description = group->description;
    size_t room = 0, count = 0;
    for (uint32_t i = 0; i < offsets->topics_count; i++)
        room += offsets->topics[i].partitions_count;
    for (uint32_t i = 0; i < description->members_count; i++)
        room += partition_count_of(assignment_of(tool, group, &description->members[i]));
    struct row *rows = tool_allocate(tool, room, sizeof *rows);
    for (uint32_t i = 0; i < offsets->topics_count; i++) {
        const struct offset_fetch_response_topics *topic = &offsets->topics[i];
        for (uint32_t j = 0; j < topic->partitions_count; j++)
            rows[count++] = (struct row){topic->name, topic->partitions[j].partition_index,
                                         topic->partitions[j].committed_offset, NULL};
    }
    size_t committed_count = count;
    qsort(rows, count, sizeof *rows, row_compare);
    for (uint32_t i = 0; i < description->members_count; i++) {
        struct consumer_protocol_assignment all =
            assignment_of(tool, group, &description->members[i]);
        for (uint32_t j = 0; j < all.assigned_partitions_count; j++) {
            const struct consumer_protocol_assignment_topic_partition *topic =
                &all.assigned_partitions[j];
            for (uint32_t k = 0; k < topic->partitions_count; k++) {
                struct row row = {topic->topic, topic->partitions[k], -1, &description->members[i]};
                struct row *found = bsearch(&row, rows, committed_count, sizeof row, row_compare);
                if (found != NULL)
                    found->member = row.member;
                else
                    rows[count++] = row;
            }
        }
    }
    qsort(rows, count, sizeof *rows, row_compare);
    *ret_count = count;
    return rows;
}

static void number_cell(bool is_known, int64_t number)
{
    if (is_known)
        tool_print("%-*" PRId64 " ", COLUMN_MIN, number);
    else
        cell(COLUMN_MIN, slice_of("-"));
}

static void offsets_print(struct admin *admin, struct group *group)
{
    const struct describe_groups_response_described_group_member nobody = {
        .member_id = slice_of("-"), .client_host = slice_of("-"), .client_id = slice_of("-")};
    size_t count;
    struct row *rows = rows_make(admin, group, &count);
    const struct metadata_response *metadata = admin_metadata(admin, true);
    int name = widen(COLUMN_MIN, group->name), topic = COLUMN_MIN, id = COLUMN_MIN,
        host = COLUMN_MIN;
    for (size_t i = 0; i < count; i++) {
        rows[i].member = rows[i].member == NULL ? &nobody : rows[i].member;
        topic = widen(topic, rows[i].topic);
        id = widen(id, rows[i].member->member_id);
        host = widen(host, rows[i].member->client_host);
    }
    if (count > 0)
        tool_print(
            "\n%-*s %-*s PARTITION  CURRENT-OFFSET  LOG-END-OFFSET  LAG             %-*s %-*s "
            "CLIENT-ID\n",
            name, "GROUP", topic, "TOPIC", id, "CONSUMER-ID", host, "HOST");
    for (const struct row *row = rows; row < rows + count; row++) {
        int64_t end = admin_offset(admin, metadata, row->topic, row->partition, -1);
        cell(name, group->name);
        cell(topic, row->topic);
        tool_print("%-10d ", row->partition);
        number_cell(row->committed >= 0, row->committed);
        number_cell(end >= 0, end);
        number_cell(row->committed >= 0 && end >= 0,
                    row->committed >= 0 ? end - row->committed : 0);
        cell(id, row->member->member_id);
        cell(host, row->member->client_host);
        tool_print("%.*s\n", SLICE_PRINT(row->member->client_id));
    }
}

/* ---- members and state ---- */

static void members_print(struct tool *tool, const struct group *group)
{
    const struct describe_groups_response_described_group_member *all = group->description->members;
    int name = widen(COLUMN_MIN, group->name), id = COLUMN_MIN, host = COLUMN_MIN;
    int client = COLUMN_MIN, instance = 0;
    for (uint32_t i = 0; i < group->description->members_count; i++) {
        id = widen(id, all[i].member_id);
        host = widen(host, all[i].client_host);
        client = widen(client, all[i].client_id);
        if (all[i].group_instance_id.size > 0)
            instance =
                widen(widen(instance, slice_of("GROUP-INSTANCE-ID")), all[i].group_instance_id);
    }
    tool_print("\n%-*s %-*s ", name, "GROUP", id, "CONSUMER-ID");
    if (instance > 0)
        cell(instance, slice_of("GROUP-INSTANCE-ID"));
    tool_print("%-*s %-*s #PARTITIONS     \n", host, "HOST", client, "CLIENT-ID");
    for (uint32_t i = 0; i < group->description->members_count; i++) {
        cell(name, group->name);
        cell(id, all[i].member_id);
        if (instance > 0)
            cell(instance, all[i].group_instance_id);
        cell(host, all[i].client_host);
        cell(client, all[i].client_id);
        number_cell(true, partition_count_of(assignment_of(tool, group, &all[i])));
        tool_print("\n");
    }
}

static void state_print(struct tool *tool, const struct group *group)
{
    const struct describe_groups_response_described_group *description = group->description;
    struct slice coordinator =
        slice_of(tool_format(tool, "%s  (%d)", group->coordinator, group->coordinator_id));
    int name = widen(COLUMN_MIN, group->name), place = widen(25, coordinator);
    tool_print("\n%-*s %-*s ASSIGNMENT-STRATEGY  STATE                #MEMBERS\n", name, "GROUP",
               place, "COORDINATOR (ID)");
    cell(name, group->name);
    cell(place, coordinator);
    cell(20, description->protocol_data.size > 0 ? description->protocol_data : slice_of("-"));
    cell(20, description->group_state);
    tool_print("%u\n", description->members_count);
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
}

static void group_describe(struct admin *admin, struct slice name)
{
    struct tool *tool = admin->tool;
    struct group group = {.name = name};
    const struct describe_groups_request request = {.groups = &name, .groups_count = 1};
    do {
        const struct describe_groups_response *response =
            coordinator_call(admin, &group, API_DESCRIBE_GROUPS, &request);
        group.description = ADMIN_ONLY(admin, response->groups);
    } while (admin_retries(admin, group.description->error_code));
    if (error_from_kafka(group.description->error_code) == ERROR_GROUP_ID_NOT_FOUND)
        consumers_describe(admin, &group);
    int16_t code = group.description->error_code;
    if (error_from_kafka(code) == ERROR_GROUP_ID_NOT_FOUND) { /* Kafka's tool ends with 0. */
        tool_print("\nError: Executing consumer group command failed due to %s\n",
                   tool_exception(tool, code, group.description->error_message));
        return;
    }
    tool_check(tool, code, group.description->error_message);
    if (group.description->members_count == 0)
        (void)fprintf(stderr, "\nConsumer group '%.*s' has no active members.\n",
                      SLICE_PRINT(name));
    else if (!slice_equals_text(group.description->group_state, "Stable"))
        (void)fprintf(stderr, "\nWarning: Consumer group '%.*s' is rebalancing.\n",
                      SLICE_PRINT(name));
    if (tool_has(tool, "members"))
        members_print(tool, &group);
    else if (tool_has(tool, "state"))
        state_print(tool, &group);
    else
        offsets_print(admin, &group);
}

/* Kafka's tool ends with 0 also when a group stays. */
static void groups_delete(struct admin *admin, struct slice *names, uint32_t count)
{
    struct tool *tool = admin->tool;
    const char *deleted = "", *refused = "";
    for (uint32_t i = 0; i < count; i++) {
        struct group group = {.name = names[i]};
        const struct delete_groups_request request = {&names[i], 1};
        int16_t code;
        do {
            const struct delete_groups_response *response =
                coordinator_call(admin, &group, API_DELETE_GROUPS, &request);
            code = ADMIN_ONLY(admin, response->results)->error_code;
        } while (admin_retries(admin, code));
        if (code == 0)
            deleted = tool_format(tool, "%s%s'%.*s'", deleted, deleted[0] != '\0' ? ", " : "",
                                  SLICE_PRINT(names[i]));
        else
            refused =
                tool_format(tool, "%s* Group '%.*s' could not be deleted due to: %s\n", refused,
                            SLICE_PRINT(names[i]), tool_exception(tool, code, SLICE_NULL));
    }
    if (refused[0] == '\0')
        tool_print("Deletion of requested consumer groups (%s) was successful.\n", deleted);
    else
        tool_print("\nError: Deletion of some consumer groups failed:\n%s", refused);
    if (refused[0] != '\0' && deleted[0] != '\0')
        tool_print("\nThese consumer groups were deleted successfully: %s\n", deleted);
}

void groups_run(struct admin *admin)
{
    struct tool *tool = admin->tool;
    uint32_t count = 0, position = 0;
    (void)tool_action(tool, "list describe delete");
    tool_exclude(tool, "list", "group members offsets");
    tool_exclude(tool, "delete", "state members offsets");
    tool_exclude(tool, "members", "state offsets");
    tool_exclude(tool, "state", "offsets");
    admin->timeout_ms = tool_number(tool, "timeout", admin->timeout_ms, INT32_MAX);
    if (tool_has(tool, "list")) {
        list_print(admin);
        return;
    }
    if (tool_value(tool, "state") != NULL)
        tool_fail(tool, "Option [describe] does not take a value for [state]");
    struct slice *names = tool_allocate(tool, tool->argument_count, sizeof *names);
    if (strcmp(tool_action(tool, "group all-groups"), "all-groups") == 0) {
        const struct list_groups_response_listed_group *all = groups_list(admin, NULL, &count);
        names = tool_allocate(tool, count, sizeof *names);
        for (uint32_t i = 0; i < count; i++)
            names[i] = all[i].group_id;
    }
    for (const char *name; (name = tool_next(tool, "group", &position)) != NULL;)
        names[count++] = slice_of(name);
    if (tool_has(tool, "delete"))
        groups_delete(admin, names, count);
    for (uint32_t i = 0; tool_has(tool, "describe") && i < count; i++)
        group_describe(admin, names[i]);
}
