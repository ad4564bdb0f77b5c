/* SPDX-License-Identifier: Apache-2.0 */
/* A reset plans for all groups before it commits for any, so wrong input changes nothing. */
#include "tools/group_offsets.h"

#include "base/calendar.h"
#include "config/config_group.h"
#include "tools/coordinator.h"
#include "tools/offset_plan.h"
#include "wire/api_offset_commit.h"
#include "wire/api_offset_delete.h"

#include <inttypes.h>
#include <time.h>

#define SCENARIOS                                                                                  \
    "to-earliest to-latest to-current to-offset shift-by to-datetime by-duration from-file"
#define FAILED "\nError: Executing consumer group command failed due to "

enum { TIME_LATEST = -1, TIME_EARLIEST = -2 };

struct reset {
    struct admin *admin;
    struct tool *tool;
    const struct metadata_response *metadata;
    enum { TO_TIME, TO_CURRENT, TO_OFFSET, BY_SHIFT, FROM_FILE } scenario;
    int64_t value; /* It is a time of ListOffsets, an offset or a shift. */
    struct plan file, plan;
    FILE *notes; /* With --export this is standard error, so that the file can be read back. */
};

/* ---- options ---- */

/* Adds the partitions of each --topic NAME and --topic NAME:0,1. */
static void named_partitions_add(struct tool *tool, const struct metadata_response *metadata,
                                 struct slice group, struct plan *plan)
{
    uint32_t position = 0, count;
    for (const char *text; (text = tool_next(tool, "topic", &position)) != NULL;) {
        struct plan_row row = {.group = group, .topic = slice_from(text, strcspn(text, ":"))};
        if (text[row.topic.size] == '\0') {
            const struct metadata_response_topic *topic = admin_topic(metadata, row.topic);
            count = topic == NULL ? 0 : topic->partitions_count;
            for (row.partition = count == 0 ? -1 : 0; row.partition < (int64_t)count;
                 row.partition++)
                plan_add(tool, plan, row);
            continue;
        }
        char **numbers = tool_split(tool, text + row.topic.size + 1, ',', &count);
        if (count == 0)
            tool_fail(tool, "Invalid topic arg '%s', expected topic name and partitions", text);
        for (uint32_t i = 0; i < count; i++) {
            row.partition = (int32_t)tool_parse_number(tool, "a partition", numbers[i], INT32_MAX);
            plan_add(tool, plan, row);
        }
    }
}

/* A time without a zone is UTC, as in Kafka. */
static int64_t datetime_ms(struct tool *tool, const char *text)
{
    int64_t ms = 0;
    if (calendar_parse_typed(slice_of(text), &ms) == CALENDAR_NONE)
        tool_fail(tool, "--to-datetime takes a time such as 2026-08-23T10:00:00.000, not '%s'",
                  text);
    return ms < 0 ? 0 : ms;
}

static int64_t duration_ago_ms(struct tool *tool, const char *text)
{
    int64_t duration_ms;
    struct timespec now;
    if (!config_reset_duration(tool_format(tool, "by_duration:%s", text), &duration_ms))
        tool_fail(tool, "--by-duration takes a duration such as PT15M or P1DT12H, not '%s'", text);
    (void)clock_gettime(CLOCK_REALTIME, &now);
    int64_t now_ms = (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
    return duration_ms > now_ms ? 0 : now_ms - duration_ms;
}

static void scenario_read(struct reset *reset, struct slice only_group)
{
    struct tool *tool = reset->tool;
    const char *option = tool_action(tool, SCENARIOS), *text = tool_value(tool, option);
    reset->scenario = TO_TIME;
    if (tool_has(tool, "from-file")) {
        reset->scenario = FROM_FILE;
        reset->file = plan_read(tool, text, only_group);
    } else if (!tool_has(tool, "topic") && !tool_has(tool, "all-topics")) {
        tool_fail(tool, "One of the reset scopes should be defined: --all-topics, --topic.");
    } else if (tool_has(tool, "to-current")) {
        reset->scenario = TO_CURRENT;
    } else if (tool_has(tool, "to-offset") || tool_has(tool, "shift-by")) {
        reset->scenario = tool_has(tool, "to-offset") ? TO_OFFSET : BY_SHIFT;
        reset->value = tool_parse_signed(tool, option, text);
    } else if (tool_has(tool, "to-datetime")) {
        reset->value = datetime_ms(tool, text);
    } else if (tool_has(tool, "by-duration")) {
        reset->value = duration_ago_ms(tool, text);
    } else {
        reset->value = tool_has(tool, "to-earliest") ? TIME_EARLIEST : TIME_LATEST;
    }
}

/* ---- the new offsets ---- */

static void partition_check(const struct reset *reset, const struct plan_row *row)
{
    const struct metadata_response_topic *topic = admin_topic(reset->metadata, row->topic);
    if (topic == NULL || row->partition < 0)
        tool_fail(reset->tool,
                  "UnknownTopicOrPartitionException: the topic %.*s does not exist, or this login "
                  "may not describe it",
                  SLICE_PRINT(row->topic));
    if ((uint32_t)row->partition >= topic->partitions_count)
        tool_fail(reset->tool, "The partitions \"%.*s-%d\" do not exist", SLICE_PRINT(row->topic),
                  row->partition);
}

/* -1: no record is that new. A missing leader must not look like that, or records are skipped. */
static int64_t offset_at(const struct reset *reset, const struct plan_row *row, int64_t time)
{
    int64_t offset = admin_offset(reset->admin, reset->metadata, row->topic, row->partition, time);
    if (offset == ADMIN_NO_LEADER || (offset < 0 && time < 0))
        tool_fail(reset->tool, "The partitions \"%.*s-%d\" have no leader", SLICE_PRINT(row->topic),
                  row->partition);
    return offset;
}

static int64_t offset_by_time(const struct reset *reset, const struct plan_row *row)
{
    /* The end is read first, so that a record that arrives in between is not skipped. */
    int64_t end = reset->value < 0 ? -1 : offset_at(reset, row, TIME_LATEST);
    int64_t offset = offset_at(reset, row, reset->value);
    if (offset >= 0)
        return offset;
    (void)fprintf(
        reset->notes,
        "\nWarn: Partition %d from topic %.*s is empty. Falling back to latest known offset.\n",
        row->partition, SLICE_PRINT(row->topic));
    return end;
}

static int64_t offset_within_log(const struct reset *reset, const struct plan_row *row,
                                 int64_t wanted)
{
    int64_t start = offset_at(reset, row, TIME_EARLIEST), end = offset_at(reset, row, TIME_LATEST);
    int64_t offset = wanted > end ? end : wanted < start ? start : wanted;
    if (offset != wanted)
        tool_warn(reset->tool, "%.*s-%d has no offset %" PRId64 ", so it gets %" PRId64,
                  SLICE_PRINT(row->topic), row->partition, wanted, offset);
    return offset;
}

/* `current` is NULL if the group has committed nothing for the partition. */
static int64_t offset_choose(const struct reset *reset, const struct plan_row *row,
                             const struct plan_row *current)
{
    int64_t wanted = reset->value;
    switch (reset->scenario) {
    case TO_TIME:
        return offset_by_time(reset, row);
    case TO_CURRENT:
        return current != NULL ? current->offset : offset_at(reset, row, TIME_LATEST);
    case BY_SHIFT:
        if (current == NULL) {
            reset->tool->error_prefix = NULL; /* Kafka treats this as wrong usage. */
            tool_fail(reset->tool,
                      "Cannot shift offset for partition %.*s-%d since there is no current "
                      "committed offset",
                      SLICE_PRINT(row->topic), row->partition);
        }
        if (__builtin_add_overflow(current->offset, reset->value, &wanted))
            wanted = INT64_MAX;
        break;
    case FROM_FILE:
        wanted = row->offset;
        break;
    case TO_OFFSET:
        break;
    }
    return offset_within_log(reset, row, wanted);
}

static struct plan committed_fetch(struct admin *admin, struct group *group)
{
    const struct offset_fetch_response_group *offsets = coordinator_offsets(admin, group);
    struct plan plan = {0};
    for (uint32_t i = 0; i < offsets->topics_count; i++) {
        const struct offset_fetch_response_topics *topic = &offsets->topics[i];
        for (uint32_t k = 0; k < topic->partitions_count; k++) {
            const struct plan_row row = {.group = group->name,
                                         .topic = topic->name,
                                         .partition = topic->partitions[k].partition_index,
                                         .offset = topic->partitions[k].committed_offset};
            tool_check(admin->tool, topic->partitions[k].error_code, SLICE_NULL);
            if (row.offset >= 0)
                plan_add(admin->tool, &plan, row);
        }
    }
    plan_sort(&plan);
    return plan;
}

static bool group_is_inactive(const struct reset *reset, struct group *group)
{
    coordinator_describe(reset->admin, group);
    struct slice state = group->description->group_state;
    if (error_from_kafka(group->description->error_code) == ERROR_GROUP_ID_NOT_FOUND)
        return true;
    tool_check(reset->tool, group->description->error_code, group->description->error_message);
    if (slice_equals_text(state, "Empty") || slice_equals_text(state, "Dead"))
        return true;
    (void)fprintf(reset->notes,
                  "\nError: Assignments can only be reset if the group '%.*s' is inactive, but the "
                  "current state is %.*s.\n",
                  SLICE_PRINT(group->name), SLICE_PRINT(state));
    return false;
}

/* Adds the group's rows to the plan. False: the group is refused. */
static bool group_plan(struct reset *reset, struct slice name)
{
    struct group group = {.name = name};
    if (!group_is_inactive(reset, &group))
        return false;
    struct plan committed = committed_fetch(reset->admin, &group), scope = {0};
    if (reset->scenario == FROM_FILE) {
        for (uint32_t i = 0; i < reset->file.count; i++) {
            if (slice_equals(reset->file.rows[i].group, name))
                plan_add(reset->tool, &scope, reset->file.rows[i]);
        }
        if (scope.count == 0) {
            (void)fprintf(reset->notes, "\nError: No reset plan for group %.*s found.\n",
                          SLICE_PRINT(name));
            return tool_has(reset->tool,
                            "all-groups"); /* An export omits groups without offsets. */
        }
    } else if (tool_has(reset->tool, "all-topics")) {
        scope = committed;
        if (scope.count == 0)
            tool_warn(reset->tool, "the group %.*s has no offsets, so --all-topics names no topic",
                      SLICE_PRINT(name));
    } else {
        named_partitions_add(reset->tool, reset->metadata, name, &scope);
    }
    for (uint32_t i = 0; i < scope.count; i++) {
        struct plan_row row = scope.rows[i];
        partition_check(reset, &row);
        row.offset = offset_choose(reset, &row, plan_find(&committed, &row));
        plan_add(reset->tool, &reset->plan, row);
    }
    return true;
}

/* ---- committing ---- */

static int16_t commit_code(const struct tool *tool, const struct offset_commit_response *response,
                           uint32_t count)
{
    uint32_t answered = 0;
    for (uint32_t i = 0; i < response->topics_count; i++) {
        for (uint32_t k = 0; k < response->topics[i].partitions_count; k++, answered++) {
            if (response->topics[i].partitions[k].error_code != 0)
                return response->topics[i].partitions[k].error_code;
        }
    }
    if (answered != count)
        tool_fail(tool, "the broker gave %u results for %u offsets", answered, count);
    return 0;
}

/* The rows are sorted, and belong to one group. */
static void rows_commit(struct admin *admin, const struct plan_row *rows, uint32_t count)
{
    struct tool *tool = admin->tool;
    struct group group = {.name = rows->group};
    struct offset_commit_request_partition *partitions =
        tool_allocate(tool, count, sizeof *partitions);
    struct offset_commit_request request = {.group_id = group.name,
                                            .generation_id_or_member_epoch = -1,
                                            .member_id = SLICE_EMPTY,
                                            .retention_time_ms = -1,
                                            .topics =
                                                tool_allocate(tool, count, sizeof *request.topics)};
    int16_t code;
    for (uint32_t i = 0; i < count; i++) {
        partitions[i] =
            (struct offset_commit_request_partition){.partition_index = rows[i].partition,
                                                     .committed_offset = rows[i].offset,
                                                     .committed_leader_epoch = -1,
                                                     .committed_metadata = SLICE_EMPTY};
        if (i == 0 || !slice_equals(rows[i].topic, rows[i - 1].topic))
            request.topics[request.topics_count++] = (struct offset_commit_request_topic){
                .name = rows[i].topic, .partitions = &partitions[i]};
        request.topics[request.topics_count - 1].partitions_count++;
    }
    do
        code =
            commit_code(tool, coordinator_call(admin, &group, API_OFFSET_COMMIT, &request), count);
    while (admin_retries(admin, code));
    if (error_from_kafka(code) == ERROR_GROUP_ID_NOT_FOUND) /* A commit makes a missing group. */
        tool_fail(tool,
                  "%.*s is no consumer group. A share group is reset by: topicfs files write "
                  ".groups/GROUP/TOPIC/all start",
                  SLICE_PRINT(group.name));
    if (code != 0)
        tool_fail(tool,
                  "%s (for the group %.*s; only the groups sorted before it are wholly reset)",
                  tool_exception(tool, code, SLICE_NULL), SLICE_PRINT(group.name));
}

static void plan_commit(struct admin *admin, const struct plan *plan)
{
    for (uint32_t first = 0, end = 0; first < plan->count; first = end) {
        while (end < plan->count && slice_equals(plan->rows[end].group, plan->rows[first].group))
            end++;
        rows_commit(admin, &plan->rows[first], end - first);
    }
}

void offsets_reset(struct admin *admin, const struct slice *names, uint32_t count)
{
    struct tool *tool = admin->tool;
    bool exports = tool_has(tool, "export"), is_one = count == 1 && tool_has(tool, "group");
    struct reset reset = {.admin = admin, .tool = tool, .notes = exports ? stderr : stdout};
    uint32_t refused = 0;
    int width = COLUMN_MIN;
    scenario_read(&reset, is_one ? names[0] : SLICE_NULL);
    if (!tool_has(tool, "execute") && !tool_has(tool, "dry-run"))
        tool_warn(tool, "this is a dry run: --execute changes the offsets");
    tool->error_prefix = exports ? NULL : FAILED;
    reset.metadata = admin_metadata(admin, true);
    for (uint32_t i = 0; i < count; i++) {
        refused += !group_plan(&reset, names[i]);
        width = column_widen(width, names[i]);
    }
    plan_sort(&reset.plan);
    if (tool_has(tool, "execute"))
        plan_commit(admin, &reset.plan);
    tool->error_prefix = NULL;
    if (exports)
        plan_print_csv(&reset.plan, !is_one);
    else if (count > 0)
        plan_print_table(&reset.plan, width);
    if (refused > 0)
        tool_fail(tool, "%u of %u groups cannot be reset", refused, count);
}

/* ---- deleting ---- */

/* Sets `*ret_group_code` if the whole group is refused. */
static int16_t row_delete(struct admin *admin, const struct plan_row *row, int16_t *ret_group_code)
{
    struct group group = {.name = row->group};
    struct offset_delete_request_partition partition = {.partition_index = row->partition};
    struct offset_delete_request_topic topic = {
        .name = row->topic, .partitions = &partition, .partitions_count = 1};
    const struct offset_delete_request request = {
        .group_id = row->group, .topics = &topic, .topics_count = 1};
    const struct offset_delete_response *response;
    if (row->partition < 0)
        return error_to_kafka(ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    do
        response = coordinator_call(admin, &group, API_OFFSET_DELETE, &request);
    while (admin_retries(admin, response->error_code));
    if (response->error_code != 0) {
        *ret_group_code = response->error_code;
        return response->error_code;
    }
    const struct offset_delete_response_topic *answer = ADMIN_ONLY(admin, response->topics);
    return ADMIN_ONLY(admin, answer->partitions)->error_code;
}

void offsets_delete(struct admin *admin, struct slice name)
{
    struct tool *tool = admin->tool;
    struct plan plan = {0};
    uint32_t refused = 0;
    int width = COLUMN_MIN;
    (void)tool_action(tool, "topic");
    named_partitions_add(tool, admin_metadata(admin, true), name, &plan);
    plan_sort(&plan);
    int16_t *codes = tool_allocate(tool, plan.count, sizeof *codes), group_code = 0;
    for (uint32_t i = 0; i < plan.count; i++) {
        codes[i] = group_code;
        if (group_code == 0)
            codes[i] = row_delete(admin, &plan.rows[i], &group_code);
        refused += codes[i] != 0;
        width = column_widen(width, plan.rows[i].topic);
    }
    if (group_code != 0)
        tool_print("\nError: %.*s\n", SLICE_PRINT(tool_message(group_code, SLICE_NULL)));
    else if (refused > 0)
        tool_print("\nError: Encountered some partition-level error, see the follow-up details.\n");
    else
        tool_print("Request succeeded for deleting offsets from group %.*s.\n", SLICE_PRINT(name));
    tool_print("\n%-*s PARTITION  %-15s\n", width, "TOPIC", "STATUS");
    for (uint32_t i = 0; i < plan.count; i++) {
        const struct plan_row *row = &plan.rows[i];
        tool_print("%-*.*s %-10s %s%-15s\n", width, SLICE_PRINT(row->topic),
                   row->partition < 0 ? "-" : tool_format(tool, "%d", row->partition),
                   codes[i] == 0 ? "" : "Error: ",
                   codes[i] == 0 ? "Successful" : tool_exception(tool, codes[i], SLICE_NULL));
    }
    if (refused > 0)
        tool_fail(tool, "%u of %u offsets were not deleted", refused, plan.count);
}
