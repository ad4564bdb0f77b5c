/* SPDX-License-Identifier: Apache-2.0 */
/* Checks a reset or a deletion before anything is changed. */
#include "commands/pipes/state.h"

#include "base/topic_name.h"
#include "pipe/worker/topics.h"

#define UNCHANGED ". Nothing was removed"
#define KEEPING_VERB "delete --keep-rest"
#define CAUTION "This command cannot know whether other producers write to these topics"

static const char *verb_of(const struct removal *removal)
{
    return removal->resets ? "reset" : "delete";
}

static bool is_named(const struct command_line *line, struct slice name)
{
    for (uint32_t i = 1; i < line->operand_count; i++) {
        if (slice_equals_text(name, line->operands[i]))
            return true;
    }
    return false;
}

static bool accepts(const struct command_line *line, const char *kind)
{
    for (uint32_t i = 0; i < line->option_count; i++) {
        if (line->options[i].id == OPTION_PIPES_ACCEPT &&
            pipe_list_has(slice_of(line->options[i].value), slice_of(kind)))
            return true;
    }
    return false;
}

static const char *role_text(enum pipe_role role)
{
    return role == PIPE_ROLE_INPUT ? "an input" : role == PIPE_ROLE_TABLE ? "a table" : "an output";
}

/* NULL: it does not exist. A topic that is hidden from the user must not look like that. */
static const struct metadata_response_topic *topic_find(struct pipes_command *command,
                                                        struct slice name)
{
    const struct metadata_response_topic *topic;
    enum error error;
    do {
        topic = pipes_topic_ask(command, NULL, name);
        error = error_from_kafka(topic->error_code);
    } while (error != ERROR_UNKNOWN_TOPIC_OR_PARTITION &&
             admin_retries(command->admin, topic->error_code));
    if (error == ERROR_TOPIC_AUTHORIZATION_FAILED)
        tool_fail(&command->tool, "this user lacks DESCRIBE on the topic %s" UNCHANGED,
                  pipes_word(command, name));
    if (error != ERROR_NONE && error != ERROR_UNKNOWN_TOPIC_OR_PARTITION)
        tool_fail(&command->tool, "cannot find the topic %s: %s" UNCHANGED,
                  pipes_word(command, name), error_text(error));
    return error == ERROR_NONE ? topic : NULL;
}

/* ---- proposed commands ---- */

/* Each of the words and of the options has a blank before it. */
static const char *command_text(struct pipes_command *command, const char *verb, const char *words,
                                const char *options)
{
    const char *cluster = command->cluster_words;
    return strstr(words, " -") == NULL ? tool_format(&command->tool, "topicfs pipes %s%s%s%s", verb,
                                                     words, cluster, options)
                                       : tool_format(&command->tool, "topicfs pipes %s%s%s --%s",
                                                     verb, cluster, options, words);
}

static const char *group_command(struct pipes_command *command, const char *verb,
                                 const struct known_pipe *pipe)
{
    return command_text(command, verb,
                        tool_format(&command->tool, " %s", pipes_word(command, pipe->group.name)),
                        "");
}

static const char *whole_command(struct pipes_command *command, const struct removal *removal,
                                 const char *unnamed, bool keeps_rest)
{
    const struct command_line *line = command->line;
    struct tool *tool = &command->tool;
    const char *words = "";
    for (uint32_t i = 0; i < line->operand_count; i++)
        words = tool_format(tool, "%s %s", words, pipes_word(command, slice_of(line->operands[i])));
    return command_text(command, verb_of(removal), tool_format(tool, "%s%s", words, unnamed),
                        tool_format(tool, "%s%s%s%s", keeps_rest ? " --keep-rest" : "",
                                    pipe_knows_topics(&removal->pipe) ? "" : " --accept unknown",
                                    accepts(line, "shared") ? " --accept shared" : "",
                                    accepts(line, "partial") ? " --accept partial" : ""));
}

/* ---- the topics ---- */

/* Fails if the topic must not be removed, because others have written it or still use it. */
static void sharing_check(struct pipes_command *command, const struct removal *removal,
                          struct slice name)
{
    const struct known_pipe *pipe = &removal->pipe;
    const char *strangers = pipes_strangers_text(command, pipe, name);
    if (strangers != NULL && !(accepts(command->line, "shared") && is_named(command->line, name)))
        tool_fail(&command->tool,
                  "%s, so nothing was removed. Only if all its records may be lost, name it and "
                  "add --accept shared. To remove the pipe and keep its topics, run: %s",
                  strangers, group_command(command, KEEPING_VERB, pipe));
    const struct known_pipe *other =
        pipes_user_find(command, pipe, name, PIPE_ROLE_INPUT, PIPE_ROLE_DEAD);
    if (other == NULL)
        return;
    enum pipe_role role = pipes_role_of(other, name);
    const char *remedy = "Reset or delete that pipe first", *verb = verb_of(removal);
    if (role > PIPE_ROLE_TABLE) {
        remedy = "Only if the records of that pipe may be lost too, first run";
        verb = KEEPING_VERB;
    } else if (pipes_feeds(command, other, pipe)) {
        remedy = "That pipe feeds this one, so first delete it without its topics";
        verb = KEEPING_VERB;
    }
    tool_fail(&command->tool, "%.*s is %s of the pipe %s, so nothing was removed. %s: %s",
              SLICE_PRINT(name), role_text(role), pipes_word(command, other->group.name), remedy,
              group_command(command, verb, other));
}

static void name_check(struct pipes_command *command, const struct removal *removal,
                       const char *name)
{
    const struct known_pipe *pipe = &removal->pipe;
    enum pipe_role role = pipes_role_of(pipe, slice_of(name));
    for (uint32_t i = 0; i < pipe->offsets->topics_count; i++) {
        if (role == PIPE_ROLE_COUNT && slice_equals_text(pipe->offsets->topics[i].name, name))
            role = PIPE_ROLE_INPUT;
    }
    if (!topic_name_valid(slice_of(name)))
        line_fail(command->line, "%s is not a topic's name; put blanks between the topics",
                  pipes_word(command, slice_of(name)));
    if (role <= PIPE_ROLE_TABLE)
        tool_fail(&command->tool, "%s is %s of this pipe, and stays" UNCHANGED, name,
                  role_text(role));
    if (topic_name_internal(slice_of(name)) || strcmp(name, PIPE_MARKS_TOPIC) == 0 ||
        (role == PIPE_ROLE_COUNT && pipe_knows_topics(pipe) &&
         topic_find(command, slice_of(name)) != NULL))
        tool_fail(&command->tool, "this pipe did not write %s when it last ran" UNCHANGED, name);
    sharing_check(command, removal, slice_of(name));
}

/* NULL: the command may propose to remove the topic. */
static const char *spared_text(struct pipes_command *command, const struct known_pipe *pipe,
                               struct slice name, enum pipe_role role)
{
    const char *strangers = pipes_strangers_text(command, pipe, name);
    const struct known_pipe *other = pipes_user_find(
        command, pipe, name, role == PIPE_ROLE_DEAD ? PIPE_ROLE_INPUT : PIPE_ROLE_OUTPUT,
        PIPE_ROLE_DEAD);
    if (strangers != NULL || other == NULL)
        return strangers;
    return tool_format(&command->tool, "%.*s is %s of the pipe %s", SLICE_PRINT(name),
                       role_text(pipes_role_of(other, name)),
                       pipes_word(command, other->group.name));
}

/* `spared` says why a topic with results is not among the proposed ones. A reset spares none. */
static void rest_refuse(struct pipes_command *command, const struct removal *removal,
                        bool keeps_rest, const char *proposed, const char *spared)
{
    const struct command_line *line = command->line;
    struct tool *tool = &command->tool;
    const char *whole = whole_command(command, removal, proposed,
                                      spared != NULL || line_has(line, OPTION_KEEP_REST));
    bool lacks_names = removal->keeps_results && !keeps_rest;
    if (lacks_names && spared != NULL && proposed[0] == '\0')
        tool_fail(tool, "%s, so nothing was removed. To keep it, run: %s", spared, whole);
    const char *note = spared == NULL ? "" : tool_format(tool, "%s, and stays. ", spared);
    if (!pipe_knows_topics(&removal->pipe) && !accepts(line, "unknown") &&
        !(keeps_rest && line->operand_count == 1))
        tool_fail(
            tool,
            "this pipe has not stored the names of its topics, so nothing was removed. %s" CAUTION
            ". Check that, and that this names each output and state, and no table: %s",
            note, whole);
    if (lacks_names && removal->resets)
        tool_fail(tool,
                  "the pipe would write its results twice, so nothing was removed. " CAUTION
                  ". To empty them, run: %s",
                  whole);
    if (lacks_names)
        tool_fail(tool,
                  "the pipe has topics with results, so nothing was removed. To keep them, add "
                  "--keep-rest. %s" CAUTION ". To delete them, run: %s",
                  note, whole);
}

/* The next run writes its dead letters again, and a user would then process each one twice. But
 * several pipes often share their topic, which then has to stay. */
static bool must_lose_letters(struct pipes_command *command, const struct removal *removal,
                              struct slice name)
{
    const struct known_pipe *pipe = &removal->pipe;
    if (!removal->resets || pipe->summary.totals.dead == 0)
        return false;
    if (pipes_strangers_text(command, pipe, name) == NULL &&
        pipes_user_find(command, pipe, name, PIPE_ROLE_OUTPUT, PIPE_ROLE_DEAD) == NULL)
        return true;
    tool_warn(&command->tool,
              "%.*s keeps the dead letters of this pipe, which its next run may write again. "
              "Process each record only once",
              SLICE_PRINT(name));
    return false;
}

static void rest_check(struct pipes_command *command, struct removal *removal)
{
    const struct command_line *line = command->line;
    const struct known_pipe *pipe = &removal->pipe;
    struct tool *tool = &command->tool;
    const char *proposed = "", *spared = NULL;
    /* A line that has failed at its start may name topics that it has never written. */
    bool has_run = pipe_has_run(pipe) || removal->resets;
    bool keeps_rest = line_has(line, OPTION_KEEP_REST) || !has_run;
    for (enum pipe_role role = PIPE_ROLE_OUTPUT; role <= PIPE_ROLE_DEAD; role++) {
        for (struct slice rest = pipe->lists[role], name; pipe_list_next(&rest, &name);) {
            if (is_named(line, name) || (!keeps_rest && topic_find(command, name) == NULL) ||
                (keeps_rest && admin_topic(command->metadata, name) == NULL))
                continue;
            removal->kept = tool_format(tool, "%s %.*s", removal->kept, SLICE_PRINT(name));
            bool has_results = role != PIPE_ROLE_DEAD || must_lose_letters(command, removal, name);
            removal->keeps_results |= has_run && has_results;
            if (removal->resets && has_results)
                sharing_check(command, removal, name);
            if (keeps_rest || pipes_role_of(pipe, name) != role)
                continue;
            const char *reason = spared_text(command, pipe, name, role);
            if (reason == NULL)
                proposed = tool_format(tool, "%s %.*s", proposed, SLICE_PRINT(name));
            else if (role != PIPE_ROLE_DEAD)
                spared = reason;
        }
    }
    rest_refuse(command, removal, keeps_rest, proposed, spared);
}

/* ---- rights ---- */

static void right_check(struct pipes_command *command, int32_t operations,
                        enum acl_operation operation, const char *kind, struct slice name)
{
    if (!rights_have(operations, operation))
        tool_fail(&command->tool, "this user lacks %s on the %s %s" UNCHANGED,
                  operation == ACL_DELETE  ? "DELETE"
                  : operation == ACL_READ  ? "READ"
                  : operation == ACL_WRITE ? "WRITE"
                                           : "DESCRIBE_CONFIGS",
                  kind, pipes_word(command, name));
}

static void anew_plan(struct pipes_command *command, struct doomed_topic *doomed)
{
    const struct metadata_response_topic *topic = doomed->topic;
    right_check(command, topic->topic_authorized_operations, ACL_DESCRIBE_CONFIGS, "topic",
                topic->name);
    const struct describe_configs_response_describe_configs_result *settings =
        admin_configs(command->admin, NULL, RESOURCE_TOPIC, topic->name);
    tool_check(&command->tool, settings->error_code, settings->error_message);
    struct create_topics_request_creatable_topic *anew = &doomed->anew;
    *anew = (struct create_topics_request_creatable_topic){
        .name = topic->name,
        .num_partitions = (int32_t)topic->partitions_count,
        .replication_factor = INT16_MAX,
        .assignments = WIRE_EMPTY,
        .configs = tool_allocate(&command->tool, settings->configs_count, sizeof *anew->configs)};
    /* A partition has more replicas while it moves. */
    for (uint32_t i = 0; i < topic->partitions_count; i++) {
        if (topic->partitions[i].replica_nodes_count < (uint32_t)anew->replication_factor)
            anew->replication_factor = (int16_t)topic->partitions[i].replica_nodes_count;
    }
    for (uint32_t i = 0; i < settings->configs_count; i++) {
        if (settings->configs[i].config_source == SOURCE_TOPIC &&
            !slice_is_null(settings->configs[i].value))
            anew->configs[anew->configs_count++] =
                (struct create_topics_request_creatable_topic_config){settings->configs[i].name,
                                                                      settings->configs[i].value};
    }
    const struct create_topics_response_creatable_topic_result *result =
        pipes_topic_create(command, doomed, true);
    enum error error = error_from_kafka(result->error_code);
    if (error == ERROR_TOPIC_AUTHORIZATION_FAILED || error == ERROR_CLUSTER_AUTHORIZATION_FAILED)
        tool_fail(&command->tool, "this user lacks CREATE on the topic %.*s" UNCHANGED,
                  SLICE_PRINT(topic->name));
}

static void topics_plan(struct pipes_command *command, struct removal *removal)
{
    const struct command_line *line = command->line;
    removal->topics = tool_allocate(&command->tool, line->operand_count, sizeof *removal->topics);
    for (uint32_t i = 1; i < line->operand_count; i++) {
        struct doomed_topic *doomed = &removal->topics[removal->topic_count];
        const struct slice name = slice_of(line->operands[i]);
        for (uint32_t k = 1; k < i; k++) {
            if (slice_equals_text(name, line->operands[k]))
                line_fail(line, "%s is named twice", line->operands[i]);
        }
        doomed->topic = topic_find(command, name);
        if (doomed->topic == NULL) {
            removal->missing =
                tool_format(&command->tool, "%s %s", removal->missing, line->operands[i]);
            continue;
        }
        right_check(command, doomed->topic->topic_authorized_operations, ACL_DELETE, "topic", name);
        if (removal->resets)
            anew_plan(command, doomed);
        removal->topic_count++;
    }
}

static void rights_check(struct pipes_command *command, const struct removal *removal)
{
    const struct known_pipe *pipe = &removal->pipe;
    const struct describe_groups_response_described_group *description = pipe->group.description;
    const struct slice marks = slice_of(PIPE_MARKS_TOPIC);
    int32_t operations =
        description->error_code == 0 ? description->authorized_operations : INT32_MIN;
    right_check(command, operations, ACL_DELETE, "group", pipe->group.name);
    if (admin_topic(command->metadata, marks) != NULL) {
        int32_t own = pipes_topic_ask(command, NULL, marks)->topic_authorized_operations;
        if (pipe->mark != NULL)
            right_check(command, own, ACL_WRITE, "topic", marks);
        if (!rights_have(own, ACL_READ))
            tool_warn(&command->tool, "this user lacks READ on the topic " PIPE_MARKS_TOPIC
                                      ", so the pipe's mark stays if it has one");
    }
    if (removal->topic_count == 0)
        return;
    right_check(command, operations, ACL_READ, "group", pipe->group.name);
    for (struct slice rest = pipe->lists[PIPE_ROLE_INPUT], name; pipe_list_next(&rest, &name);) {
        const struct metadata_response_topic *input = topic_find(command, name);
        if (input != NULL)
            right_check(command, input->topic_authorized_operations, ACL_READ, "topic", name);
    }
}

/* A reset must not remove results that cannot be made again. */
static void inputs_check(struct pipes_command *command, const struct removal *removal)
{
    const struct known_pipe *pipe = &removal->pipe;
    for (struct slice rest = pipe->lists[PIPE_ROLE_INPUT], name; pipe_list_next(&rest, &name);) {
        const struct metadata_response_topic *input = admin_topic(command->metadata, name);
        bool is_whole = true;
        for (int32_t i = 0; input != NULL && is_whole && i < (int32_t)input->partitions_count; i++)
            is_whole =
                admin_offset(command->admin, command->metadata, name, i, OFFSET_EARLIEST) <= 0;
        if (!is_whole && removal->topic_count > 0 && !accepts(command->line, "partial"))
            tool_fail(
                &command->tool,
                "the first records of %s are deleted, so the new results would lack them. "
                "Nothing was removed. If the old results may be lost, run: %s --accept partial",
                pipes_word(command, name), whole_command(command, removal, "", false));
        if (!is_whole)
            tool_warn(&command->tool,
                      "the first records of %s are deleted, so the results after a reset lack them",
                      pipes_word(command, name));
    }
}

void pipes_plan(struct pipes_command *command, struct removal *removal)
{
    const struct command_line *line = command->line;
    struct known_pipe *pipe = &removal->pipe;
    removal->kept = removal->missing = "";
    *pipe = pipes_survey_one(command, line->operands[0]);
    uint32_t workers = pipe->group.description->members_count;
    if (workers > 0)
        tool_fail(&command->tool,
                  "the pipe %s is running, so nothing was removed. Stop its %s first. A killed "
                  "worker counts for ten seconds more",
                  pipes_word(command, pipe->group.name), workers == 1 ? "worker" : "workers");
    pipes_settle(command, pipe);
    pipes_survey(command);
    for (uint32_t i = 1; i < line->operand_count; i++)
        name_check(command, removal, line->operands[i]);
    rest_check(command, removal);
    topics_plan(command, removal);
    rights_check(command, removal);
    if (removal->resets)
        inputs_check(command, removal);
}
