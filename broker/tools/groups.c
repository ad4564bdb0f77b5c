/* SPDX-License-Identifier: Apache-2.0 */
/* kafka-consumer-groups: lists, describes and deletes groups. */
#include "tools/commands.h"

#include "base/pattern.h"
#include "base/text.h"
#include "tools/coordinator.h"
#include "tools/group_offsets.h"
#include "wire/api_delete_groups.h"
#include "wire/api_list_groups.h"
#include "wire/consumer_protocol.h"
#include "wire/load_metadata.h"

#include <ctype.h>
#include <inttypes.h>

/* A line of the table of offsets. */
struct row {
    struct slice topic;
    int32_t partition;
    int64_t committed;
    const struct describe_groups_response_described_group_member *member; /* NULL: none. */
    int32_t leader_epoch;
};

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

static struct slice *filter_read(struct tool *tool, const char *option, uint32_t *ret_count)
{
    const char *list = tool_value(tool, option);
    char **names = tool_split(tool, list == NULL ? "" : list, ',', ret_count);
    struct slice *filter = tool_allocate(tool, *ret_count, sizeof *filter);
    for (uint32_t i = 0; i < *ret_count; i++)
        filter[i] = slice_of(names[i]);
    return filter;
}

/* The groups of consumers at all brokers that --state and --type allow, sorted. */
static struct list_groups_response_listed_group *groups_list(struct admin *admin,
                                                             uint32_t *ret_count)
{
    struct tool *tool = admin->tool;
    const struct metadata_response *metadata = admin_metadata(admin, false);
    struct list_groups_response_listed_group *all = tool_allocate(tool, 0, sizeof *all);
    struct list_groups_request request = {0};
    uint32_t count = 0;
    request.states_filter = filter_read(tool, "state", &request.states_filter_count);
    request.types_filter = filter_read(tool, "type", &request.types_filter_count);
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

static void listed_print(struct tool *tool, int width,
                         const struct list_groups_response_listed_group *group)
{
    struct slice type = group->group_type.size > 0 ? group->group_type : slice_of("unknown");
    tool_print("%-*.*s", width + 10, SLICE_PRINT(group->group_id));
    if (tool_has(tool, "type"))
        tool_print(" %c%-19.*s", toupper(type.data[0]), (int)type.size - 1,
                   (const char *)type.data + 1);
    if (tool_has(tool, "state"))
        tool_print(" %-20.*s", SLICE_PRINT(group->group_state));
    tool_print("\n");
}

static void list_print(struct admin *admin)
{
    uint32_t count;
    const struct list_groups_response_listed_group *all = groups_list(admin, &count);
    const struct list_groups_response_listed_group heading = {.group_id = slice_of("GROUP"),
                                                              .group_type = slice_of("TYPE"),
                                                              .group_state = slice_of("STATE")};
    bool has_columns = tool_has(admin->tool, "state") || tool_has(admin->tool, "type");
    int width = COLUMN_MIN;
    for (uint32_t i = 0; i < count; i++)
        width = column_widen(width, all[i].group_id);
    if (has_columns)
        listed_print(admin->tool, width, &heading);
    for (uint32_t i = 0; i < count; i++) {
        if (has_columns)
            listed_print(admin->tool, width, &all[i]);
        else
            tool_print("%.*s\n", SLICE_PRINT(all[i].group_id));
    }
}

/* ---- assignments ---- */

static struct consumer_protocol_assignment
assignment_convert(struct tool *tool,
                   const struct consumer_group_describe_response_assignment *assignment)
{
    const struct consumer_group_describe_response_topic_partitions *from =
        assignment->topic_partitions;
    uint32_t count = assignment->topic_partitions_count;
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
        return assignment_convert(
            tool, &group->consumers[member - group->description->members].assignment);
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

/* One row for each partition that has an offset or a member, sorted. */
static struct row *rows_make(struct admin *admin, struct group *group, size_t *ret_count)
{
    struct tool *tool = admin->tool;
    const struct offset_fetch_response_group *offsets = coordinator_offsets(admin, group);
    const struct describe_groups_response_described_group *description = group->description;
    size_t room = 0, count = 0;
    for (uint32_t i = 0; i < offsets->topics_count; i++)
        room += offsets->topics[i].partitions_count;
    for (uint32_t i = 0; i < description->members_count; i++)
        room += partition_count_of(assignment_of(tool, group, &description->members[i]));
    struct row *rows = tool_allocate(tool, room, sizeof *rows);
    for (uint32_t i = 0; i < offsets->topics_count; i++) {
        const struct offset_fetch_response_topics *topic = &offsets->topics[i];
        for (uint32_t j = 0; j < topic->partitions_count; j++) {
            const struct offset_fetch_response_partitions *one = &topic->partitions[j];
            rows[count++] =
                (struct row){topic->name, one->partition_index,
                             load_metadata_marks(one->metadata) ? -1 : one->committed_offset, NULL,
                             one->committed_leader_epoch};
        }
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
                struct row row = {topic->topic, topic->partitions[k], -1, &description->members[i],
                                  -1};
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
    bool is_verbose = tool_has(admin->tool, "verbose");
    size_t count;
    struct row *rows = rows_make(admin, group, &count);
    const struct metadata_response *metadata = admin_metadata(admin, true);
    int name = column_widen(COLUMN_MIN, group->name), topic = COLUMN_MIN, id = COLUMN_MIN,
        host = COLUMN_MIN;
    for (size_t i = 0; i < count; i++) {
        rows[i].member = rows[i].member == NULL ? &nobody : rows[i].member;
        topic = column_widen(topic, rows[i].topic);
        id = column_widen(id, rows[i].member->member_id);
        host = column_widen(host, rows[i].member->client_host);
    }
    if (count > 0)
        tool_print(
            "\n%-*s %-*s PARTITION  %sCURRENT-OFFSET  LOG-END-OFFSET  LAG             %-*s %-*s "
            "CLIENT-ID\n",
            name, "GROUP", topic, "TOPIC", is_verbose ? "LEADER-EPOCH    " : "", id, "CONSUMER-ID",
            host, "HOST");
    for (const struct row *row = rows; row < rows + count; row++) {
        int64_t end = admin_offset(admin, metadata, row->topic, row->partition, -1);
        cell(name, group->name);
        cell(topic, row->topic);
        tool_print("%-10d ", row->partition);
        if (is_verbose)
            number_cell(row->leader_epoch >= 0, row->leader_epoch);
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

/* Returns "orders:0,1;returns:0", or a dash. */
static struct slice assignment_text(struct tool *tool, struct consumer_protocol_assignment all)
{
    struct row *rows = tool_allocate(tool, partition_count_of(all), sizeof *rows);
    struct text text = {0};
    size_t count = 0;
    for (uint32_t i = 0; i < all.assigned_partitions_count; i++) {
        for (uint32_t k = 0; k < all.assigned_partitions[i].partitions_count; k++)
            rows[count++] = (struct row){.topic = all.assigned_partitions[i].topic,
                                         .partition = all.assigned_partitions[i].partitions[k]};
    }
    qsort(rows, count, sizeof *rows, row_compare);
    for (size_t i = 0; i < count; i++) {
        if (i > 0 && slice_equals(rows[i].topic, rows[i - 1].topic))
            text_add(&text, ",%d", rows[i].partition);
        else
            text_add(&text, "%s%.*s:%d", i > 0 ? ";" : "", SLICE_PRINT(rows[i].topic),
                     rows[i].partition);
    }
    if (text.failed)
        tool_fail(tool, "out of memory");
    const char *copy = count == 0 ? "-" : tool_format(tool, "%s", text.bytes);
    text_done(&text);
    return slice_of(copy);
}

/* Returns the columns of --verbose: their heading, and then a line for each member. */
static const char **member_details(struct tool *tool, const struct group *group)
{
    uint32_t count = group->description->members_count;
    const struct consumer_group_describe_response_member *consumers = group->consumers;
    const char **lines = tool_allocate(tool, (size_t)count + 1, sizeof *lines);
    struct slice *held = tool_allocate(tool, count, sizeof *held),
                 *targets = tool_allocate(tool, count, sizeof *targets);
    int held_width = 20, target_width = 20;
    bool is_mixed = false;
    for (uint32_t i = 0; i < count; i++) {
        held[i] =
            assignment_text(tool, assignment_of(tool, group, &group->description->members[i]));
        targets[i] =
            consumers == NULL
                ? slice_of("-")
                : assignment_text(tool, assignment_convert(tool, &consumers[i].target_assignment));
        held_width = column_widen(held_width, held[i]);
        target_width = column_widen(target_width, targets[i]);
        is_mixed =
            is_mixed || (consumers != NULL && consumers[i].member_type != consumers[0].member_type);
    }
    lines[0] = tool_format(tool, "CURRENT-EPOCH   %-*s TARGET-EPOCH    %-*s%s", held_width,
                           "CURRENT-ASSIGNMENT", target_width, "TARGET-ASSIGNMENT",
                           is_mixed ? " UPGRADED" : "");
    for (uint32_t i = 0; i < count; i++) {
        const char *epoch = "-", *target_epoch = "-", *upgraded = "";
        if (consumers != NULL) {
            epoch = tool_format(tool, "%d", consumers[i].member_epoch);
            target_epoch = tool_format(tool, "%d", group->assignment_epoch);
            upgraded = consumers[i].member_type > 0 ? " true" : " false";
        }
        lines[i + 1] = tool_format(tool, "%-15s %-*.*s %-15s %-*.*s%s", epoch, held_width,
                                   SLICE_PRINT(held[i]), target_epoch, target_width,
                                   SLICE_PRINT(targets[i]), is_mixed ? upgraded : "");
    }
    return lines;
}

static void members_print(struct tool *tool, const struct group *group)
{
    const struct describe_groups_response_described_group_member *all = group->description->members;
    int name = column_widen(COLUMN_MIN, group->name), id = COLUMN_MIN, host = COLUMN_MIN;
    int client = COLUMN_MIN, instance = 0;
    const char **details = tool_has(tool, "verbose") ? member_details(tool, group) : NULL;
    for (uint32_t i = 0; i < group->description->members_count; i++) {
        id = column_widen(id, all[i].member_id);
        host = column_widen(host, all[i].client_host);
        client = column_widen(client, all[i].client_id);
        if (all[i].group_instance_id.size > 0)
            instance = column_widen(column_widen(instance, slice_of("GROUP-INSTANCE-ID")),
                                    all[i].group_instance_id);
    }
    tool_print("\n%-*s %-*s ", name, "GROUP", id, "CONSUMER-ID");
    if (instance > 0)
        cell(instance, slice_of("GROUP-INSTANCE-ID"));
    tool_print("%-*s %-*s #PARTITIONS     %s\n", host, "HOST", client, "CLIENT-ID",
               details == NULL ? "" : details[0]);
    for (uint32_t i = 0; i < group->description->members_count; i++) {
        cell(name, group->name);
        cell(id, all[i].member_id);
        if (instance > 0)
            cell(instance, all[i].group_instance_id);
        cell(host, all[i].client_host);
        cell(client, all[i].client_id);
        number_cell(true, partition_count_of(assignment_of(tool, group, &all[i])));
        tool_print("%s\n", details == NULL ? "" : details[i + 1]);
    }
}

static void state_print(struct tool *tool, const struct group *group)
{
    const struct describe_groups_response_described_group *description = group->description;
    struct slice coordinator =
        slice_of(tool_format(tool, "%s  (%d)", group->coordinator, group->coordinator_id));
    int name = column_widen(COLUMN_MIN, group->name), place = column_widen(25, coordinator);
    tool_print("\n%-*s %-*s ASSIGNMENT-STRATEGY  STATE                %s#MEMBERS\n", name, "GROUP",
               place, "COORDINATOR (ID)",
               tool_has(tool, "verbose") ? "GROUP-EPOCH     TARGET-ASSIGNMENT-EPOCH   " : "");
    cell(name, group->name);
    cell(place, coordinator);
    cell(20, description->protocol_data.size > 0 ? description->protocol_data : slice_of("-"));
    cell(20, description->group_state);
    if (tool_has(tool, "verbose") && group->consumers != NULL)
        tool_print("%-15d %-25d ", group->epoch, group->assignment_epoch);
    else if (tool_has(tool, "verbose"))
        tool_print("%-15s %-25s ", "-", "-");
    tool_print("%u\n", description->members_count);
}

static void group_describe(struct admin *admin, struct slice name)
{
    struct tool *tool = admin->tool;
    struct group group = {.name = name};
    coordinator_describe(admin, &group);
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

static void action_run(struct admin *admin)
{
    struct tool *tool = admin->tool;
    uint32_t count = 0, position = 0;
    tool_exclude(tool, "list", "group members offsets");
    tool_exclude(tool, "delete", "state members offsets topic");
    tool_exclude(tool, "delete-offsets", "all-groups");
    tool_exclude(tool, "dry-run", "execute delete delete-offsets");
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
        const struct list_groups_response_listed_group *all = groups_list(admin, &count);
        names = tool_allocate(tool, count, sizeof *names);
        for (uint32_t i = 0; i < count; i++)
            names[i] = all[i].group_id;
    }
    for (const char *name; (name = tool_next(tool, "group", &position)) != NULL;)
        names[count++] = slice_of(name);
    if (tool_has(tool, "delete"))
        groups_delete(admin, names, count);
    if (tool_has(tool, "reset-offsets"))
        offsets_reset(admin, names, count);
    if (tool_has(tool, "delete-offsets"))
        offsets_delete(admin, slice_of(tool_value(tool, "group")));
    for (uint32_t i = 0; tool_has(tool, "describe") && i < count; i++)
        group_describe(admin, names[i]);
}

/* The verdict is that of a node's coordinator. */
static void regex_validate(const struct tool *tool, const char *text)
{
    struct pattern *pattern = NULL;
    enum error error = pattern_new(slice_of(text), &pattern);
    if (error == ERROR_OUT_OF_MEMORY)
        tool_fail(tool, "out of memory");
    tool_print("The regular expression `%s` is %s.\n", text,
               error == ERROR_NONE ? "valid" : "invalid: topicfs cannot compile it");
    pattern_free(pattern);
}

void groups_run(struct tool *tool)
{
    struct admin admin;
    (void)tool_action(tool, "list describe delete reset-offsets delete-offsets validate-regex");
    if (tool_has(tool, "validate-regex")) {
        regex_validate(tool, tool_value(tool, "validate-regex"));
        return;
    }
    admin_open(&admin, tool);
    action_run(&admin);
    admin_close(&admin);
}
