/* SPDX-License-Identifier: Apache-2.0 */
/* The command's requests, and the logs that it reads through them. */
#include "base/clock.h"
#include "commands/set_aside/state.h"

static const void *attempt(struct session *session, const void *request, const char **ret_problem)
{
    const struct set_aside_response *response =
        admin_try(&session->admin, NULL, API_SET_ASIDE, request, ret_problem);
    if (response == NULL || error_from_kafka(response->error_code) != ERROR_NOT_CONTROLLER)
        return response;
    *ret_problem = tool_format(session->tool, "%.*s", SLICE_PRINT(response->error_message));
    return NULL;
}

enum error aside_ask(struct aside_command *command, struct set_aside_request request,
                     const struct set_aside_response **ret_response)
{
    request.name = slice_is_null(request.name) ? SLICE_EMPTY : request.name;
    request.bytes = slice_is_null(request.bytes) ? SLICE_EMPTY : request.bytes;
    const struct set_aside_response *response = session_ask(&command->session, attempt, &request);
    enum error error = error_from_kafka(response->error_code);
    *ret_response = response;
    if (error == ERROR_NONE)
        return error;
    command->problem =
        tool_format(&command->tool, "%.*s",
                    SLICE_PRINT(tool_message(response->error_code, response->error_message)));
    if (error == ERROR_CLUSTER_AUTHORIZATION_FAILED)
        tool_fail(&command->tool, "%s; --command-config FILE gives the login", command->problem);
    return error;
}

const char *aside_problem(struct aside_command *command, enum error error)
{
    const char *problem = command->problem == NULL ? error_text(error) : command->problem;
    command->problem = NULL;
    return problem;
}

enum error aside_ask_about(struct aside_command *command, const struct aside_part *part,
                           struct set_aside_request request)
{
    const struct set_aside_response *response;
    request.node_id = part->node_id;
    request.name = part->entry->name;
    return aside_ask(command, request, &response);
}

const aside_topic *aside_topic_find(struct aside_command *command, struct uuid id, const char *name)
{
    const struct set_aside_response *response;
    enum error error =
        aside_ask(command,
                  (struct set_aside_request){
                      .action = SET_ASIDE_TOPIC, .topic_id = id, .name = slice_of(name)},
                  &response);
    const char *problem = aside_problem(command, error);
    if (error != ERROR_NONE && error != ERROR_UNKNOWN_TOPIC_ID)
        tool_fail(&command->tool, "%s", problem);
    return error == ERROR_NONE ? &response->topic : NULL;
}

/* ---- a copy ---- */

static enum error copy_read(struct aside_log *log, uint32_t segment, int64_t at, struct text *bytes)
{
    struct aside_copy *copy = container_of(log, struct aside_copy, log);
    struct aside_command *command = copy->command;
    const struct aside_part *part = copy->parts;
    const struct set_aside_response *response;
    for (; segment >= part->entry->segments_count; part++)
        segment -= part->entry->segments_count;
    const struct set_aside_request request = {.action = SET_ASIDE_READ,
                                              .node_id = part->node_id,
                                              .name = part->entry->name,
                                              .offset = part->entry->segments[segment],
                                              .position = at};
    enum error error = aside_ask(command, request, &response);
    if (error != ERROR_NONE)
        command->problem = tool_format(&command->tool, "%s: %s", part->name, command->problem);
    else if (response->bytes.size > 0)
        text_add_bytes(bytes, response->bytes.data, response->bytes.size);
    admin_release_last(&command->session.admin);
    return error;
}

void aside_copy_open(struct aside_copy *copy)
{
    size_t count = 0;
    for (uint32_t i = 0; i < copy->part_count; i++)
        count += copy->parts[i].entry->segments_count;
    int64_t *segments = tool_allocate(&copy->command->tool, count + 1, sizeof *segments);
    copy->log = (struct aside_log){.segments = segments, .read = copy_read};
    for (uint32_t i = 0; i < copy->part_count; i++) {
        const struct set_aside_response_entry *entry = copy->parts[i].entry;
        for (uint32_t j = 0; j < entry->segments_count; j++)
            segments[copy->log.segment_count++] = entry->segments[j];
    }
}

/* ---- a live partition ---- */

static enum error partition_ask(struct aside_partition *partition, struct set_aside_request request,
                                const struct set_aside_response **ret_response)
{
    struct aside_command *command = partition->command;
    request.topic_id = partition->topic->id;
    request.partition = partition->index;
    enum error error = aside_ask(command, request, ret_response);
    if (error != ERROR_NONE)
        command->problem =
            tool_format(&command->tool, "%.*s/%d: %s", SLICE_PRINT(partition->topic->name),
                        partition->index, command->problem);
    return error;
}

/* An answer without records below the end is not the end: they may be on their way from the
 * bucket. */
static enum error live_read(struct aside_log *log, uint32_t segment, int64_t at, struct text *bytes)
{
    struct aside_partition *partition = container_of(log, struct aside_partition, log);
    struct admin *admin = &partition->command->session.admin;
    const struct set_aside_request request = {.action = SET_ASIDE_FETCH, .offset = at};
    (void)segment;
    for (int64_t deadline_ms = admin_now_ms(admin) + admin->timeout_ms;; admin_pause()) {
        const struct set_aside_response *response;
        enum error error = partition_ask(partition, request, &response);
        size_t size = error == ERROR_NONE ? response->bytes.size : 0;
        if (size > 0)
            text_add_bytes(bytes, response->bytes.data, size);
        admin_release_last(admin);
        if (error != ERROR_NONE || size > 0)
            return error;
        if (admin_now_ms(admin) >= deadline_ms)
            return ERROR_REQUEST_TIMED_OUT;
    }
}

enum error aside_partition_open(struct aside_command *command, const aside_topic *topic,
                                int32_t index, struct aside_partition *ret_partition)
{
    const struct set_aside_response *response;
    *ret_partition = (struct aside_partition){.command = command, .topic = topic, .index = index};
    enum error error = partition_ask(
        ret_partition, (struct set_aside_request){.action = SET_ASIDE_FETCH, .offset = -1},
        &response);
    ret_partition->log = (struct aside_log){.start_offset = response->start_offset,
                                            .stable_offset = response->stable_offset,
                                            .end_offset = response->end_offset,
                                            .read = live_read};
    admin_release_last(&command->session.admin);
    return error;
}

enum error aside_partition_append(struct aside_partition *partition, struct slice batch,
                                  int64_t *ret_offset)
{
    const struct set_aside_response *response;
    enum error error = partition_ask(
        partition, (struct set_aside_request){.action = SET_ASIDE_APPEND, .bytes = batch},
        &response);
    *ret_offset = response->offset;
    admin_release_last(&partition->command->session.admin);
    return error;
}
