/* SPDX-License-Identifier: Apache-2.0 */
/* The command line of `topicfs mirror`. The cluster checks the names and the values. */
#include "commands/mirror/command.h"

#include "commands/mirror/order.h"

#include <errno.h>
#include <limits.h>

enum { WAIT_SECONDS = 60 };

static const struct setting {
    enum option_id option;
    const char *key, *value; /* NULL: the option has the value. */
} settings[] = {
    {OPTION_SOURCE_FILE, "client", NULL}, {OPTION_TOPICS, "topics", NULL},
    {OPTION_GROUPS, "groups", NULL},      {OPTION_RATE, "rate", NULL},
    {OPTION_SCHEMAS, "schemas", "true"},  {OPTION_NO_SCHEMAS, "schemas", "false"},
    {OPTION_ACLS, "acls", "true"},        {OPTION_NO_ACLS, "acls", "false"},
    {OPTION_QUOTAS, "quotas", "true"},    {OPTION_NO_QUOTAS, "quotas", "false"},
    {OPTION_LAG_MAX, "lag.max.ms", NULL},
};

enum { SETTING_COUNT = sizeof settings / sizeof settings[0] };

/* Resolves only the directory of a relative path: the files of a Kubernetes Secret are links. */
static const char *client_path(struct tool *tool, const char *typed)
{
    const char *name = strrchr(typed, '/');
    char directory[PATH_MAX];
    if (name == NULL || typed[0] == '/')
        return typed;
    if (realpath(tool_format(tool, "%.*s", (int)(name - typed), typed), directory) == NULL)
        tool_fail(tool, "%s: %s", typed, strerror(errno));
    return tool_format(tool, "%s%s", directory, name);
}

static void setting_add(struct mirror_command *command, const struct setting *setting)
{
    struct mirror_request *request = &command->request;
    const char *value = line_value(command->line, setting->option, setting->value);
    for (uint32_t i = 0; i < request->settings_count; i++) {
        if (slice_equals_text(request->settings[i].key, setting->key))
            line_fail(command->line, "an option is given with its opposite: --%s", setting->key);
    }
    if (setting->option == OPTION_SOURCE_FILE)
        value = client_path(&command->tool, value);
    request->settings[request->settings_count++] =
        (struct mirror_request_setting){.key = slice_of(setting->key), .value = slice_of(value)};
}

int mirror_command_run(struct command_line *line)
{
    struct mirror_request_setting given[SETTING_COUNT];
    bool lists_partitions = line_has(line, OPTION_PARTITIONS);
    struct mirror_command command = {
        .line = line,
        .request = {.verb = slice_of(lists_partitions ? "partitions" : line->verb->name),
                    .name = slice_of(line->operand_count == 0 ? "" : line->operands[0]),
                    .settings = given,
                    .topics = slice_of(line_value(line, OPTION_ONLY_TOPICS, "")),
                    .is_without_source = line_has(line, OPTION_WITHOUT_SOURCE),
                    .wants_reports = line_has(line, OPTION_JSON),
                    .timeout_ms = (int32_t)line_number(line, OPTION_TIMEOUT, WAIT_SECONDS) * 1000,
                    .accept = slice_of(line_value(line, OPTION_MIRROR_ACCEPT, ""))}};
    if (lists_partitions && line->operand_count == 0)
        line_fail(line, "the mirror's name is missing");
    if (strcmp(line->verb->name, "rewind") == 0 && command.request.topics.size == 0)
        line_fail(line, "it needs --topics");
    command_tool_open(&command.tool, "topicfs mirror");
    for (size_t i = 0; i < SETTING_COUNT; i++) {
        if (line_has(line, settings[i].option))
            setting_add(&command, &settings[i]);
    }
    int status = mirror_command_send(&command);
    command_tool_close(&command.tool);
    return status;
}
