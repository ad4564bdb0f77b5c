/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the other readers and writers of a pipe's topics. A record does not name its writer, so
 * this goes by the groups. */
#include "commands/pipes/state.h"

enum pipe_role pipes_role_of(const struct known_pipe *pipe, struct slice name)
{
    enum pipe_role role = 0;
    while (role < PIPE_ROLE_COUNT && !pipe_list_has(pipe->lists[role], name))
        role++;
    return role;
}

static bool is_same(const struct known_pipe *one, const struct known_pipe *other)
{
    return slice_equals(one->group.name, other->group.name);
}

const struct known_pipe *pipes_user_find(const struct pipes_command *command,
                                         const struct known_pipe *own, struct slice name,
                                         enum pipe_role first, enum pipe_role last)
{
    for (uint32_t i = 0; i < command->pipe_count; i++) {
        const struct known_pipe *other = &command->pipes[i];
        enum pipe_role role = pipes_role_of(other, name);
        if (!is_same(other, own) && role >= first && role <= last)
            return other;
    }
    return NULL;
}

static bool feeds_directly(const struct known_pipe *from, const struct known_pipe *to)
{
    for (enum pipe_role role = PIPE_ROLE_OUTPUT; role <= PIPE_ROLE_DEAD; role++) {
        for (struct slice rest = from->lists[role], name; pipe_list_next(&rest, &name);) {
            if (pipes_role_of(to, name) <= PIPE_ROLE_TABLE)
                return true;
        }
    }
    return false;
}

bool pipes_feeds(struct pipes_command *command, const struct known_pipe *from,
                 const struct known_pipe *to)
{
    uint32_t *queue = tool_allocate(&command->tool, command->pipe_count, sizeof *queue);
    bool *is_queued = tool_allocate(&command->tool, command->pipe_count, sizeof *is_queued);
    for (uint32_t count = 0, next = 0; !feeds_directly(from, to);) {
        for (uint32_t i = 0; i < command->pipe_count; i++) {
            if (!is_queued[i] && feeds_directly(from, &command->pipes[i])) {
                is_queued[i] = true;
                queue[count++] = i;
            }
        }
        if (next == count)
            return false;
        from = &command->pipes[queue[next++]];
    }
    return true;
}

/* The pipe copies the dead letters of another one back into this topic. */
static bool copies_back(const struct pipes_command *command, const struct known_pipe *pipe,
                        struct slice name)
{
    for (uint32_t i = 0; i < command->pipe_count; i++) {
        const struct slice *lists = command->pipes[i].lists;
        if (pipe_list_has(lists[PIPE_ROLE_INPUT], name) &&
            pipe_list_has(pipe->lists[PIPE_ROLE_INPUT], lists[PIPE_ROLE_DEAD]))
            return true;
    }
    return false;
}

static bool has_records(struct pipes_command *command, struct slice name)
{
    const struct metadata_response_topic *topic = admin_topic(command->metadata, name);
    for (int32_t i = 0; topic != NULL && i < (int32_t)topic->partitions_count; i++) {
        if (admin_offset(command->admin, command->metadata, name, i, OFFSET_LATEST) > 0)
            return true;
    }
    return false;
}

const char *pipes_strangers_text(struct pipes_command *command, const struct known_pipe *pipe,
                                 struct slice name)
{
    const char *reason = NULL;
    if (copies_back(command, pipe, name))
        reason = "is the source into which this pipe copies dead letters back";
    else if (pipe_list_has(slice_of(command->loaded), name))
        reason = "has rows of topicfs load";
    else if (pipe_list_has(pipe->lists[PIPE_ROLE_PRIOR], name) ||
             (!pipe_has_run(pipe) && has_records(command, name)))
        reason = "had records before this pipe began to write it";
    return reason == NULL ? NULL
                          : tool_format(&command->tool, "%.*s %s", SLICE_PRINT(name), reason);
}
