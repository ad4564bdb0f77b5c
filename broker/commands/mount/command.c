/* SPDX-License-Identifier: Apache-2.0 */
/* An option of -o is this program's own, or libfuse's, or one that a node's mount has too. */
#include "commands/mount/command.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ANSWER_WAIT_MS = 10000, RECORDS_WAIT_MS = 60000 };

/* Each list ends with NULL. A name that ends with '=' takes a value. */
static const char *const libfuse_names[] = {"allow_root", "auto_unmount", "default_permissions",
                                            "debug",      "max_read=",    "context=",
                                            "fscontext=", "defcontext=",  "rootcontext=",
                                            "dev",        "suid",         "noexec",
                                            "sync",       "dirsync",      "noatime",
                                            NULL};
static const char *const without_effect[] = {"fsname=", "subtype=", "user=", "fg", NULL};
static const char *const only_for_nodes[] = {"root_squash", NULL};

struct parsing {
    struct command *command;
    bool writes, says_ro, says_rw;
};

static bool is_among(const char *option, const char *const *names)
{
    for (; *names != NULL; names++) {
        size_t size = strlen(*names);
        if (strncmp(option, *names, size) == 0 && (option[size] == '\0' || option[size - 1] == '='))
            return true;
    }
    return false;
}

static bool own_option_take(struct parsing *parsing, char *option)
{
    struct command *command = parsing->command;
    const struct {
        const char *name;
        bool *flag;
    } flags[] = {{"write", &parsing->writes},  {"ro", &parsing->says_ro},
                 {"rw", &parsing->says_rw},    {"sizes", &command->options.counts_sizes},
                 {"compat", &command->compat}, {"bg", &command->waits_for_cluster}};
    for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++) {
        if (strcmp(option, flags[i].name) == 0) {
            *flags[i].flag = true;
            return true;
        }
    }
    if (mount_option_value(option, "config") != NULL)
        command->properties_file = mount_option_value(option, "config");
    else if (mount_option_value(option, "registry") != NULL)
        command->registry = mount_option_value(option, "registry");
    else if (mount_option_value(option, "cache_dir") != NULL)
        command->options.cache_directory = mount_option_value(option, "cache_dir");
    else
        return is_among(option, without_effect);
    return true;
}

static void option_take(struct parsing *parsing, char *option, const struct command_line *line)
{
    struct command *command = parsing->command;
    struct failure failure = {0};
    const char *cache = mount_option_value(option, "cache_dir");
    if (cache != NULL && cache[0] != '/')
        line_fail(line, "%s: cache_dir takes an absolute path", option);
    if (own_option_take(parsing, option))
        return;
    if (is_among(option, only_for_nodes))
        tool_fail(&line->tool, "only the mount of a node has the option %s", option);
    command->options.syncs_writes |= strcmp(option, "sync") == 0;
    if (is_among(option, libfuse_names)) {
        size_t used = strlen(command->fuse_options), room = sizeof command->fuse_options - used;
        if ((size_t)snprintf(command->fuse_options + used, room, ",%s", option) >= room)
            line_fail(line, "the options for FUSE are too long; the limit is %zu bytes",
                      sizeof command->fuse_options - 1);
        return;
    }
    command->names_isolation |= mount_option_value(option, "isolation") != NULL;
    if (mount_options_parse(option, &command->options, &failure) == ERROR_NONE)
        return;
    if (mount_option_value(option, "timeo") != NULL)
        line_fail(line, "%s: timeo takes whole seconds, from 1 to 86400", option);
    tool_fail(&line->tool, "%s", failure.where);
}

/* The URLs of a registry have commas between them, as the options have. */
static char *option_next(char **list)
{
    char *option = strsep(list, ",");
    while (*list != NULL && mount_option_value(option, "registry") != NULL &&
           (strncmp(*list, "http://", 7) == 0 || strncmp(*list, "https://", 8) == 0))
        strsep(list, ",")[-1] = ',';
    return option;
}

static void options_take(struct parsing *parsing, const struct command_line *line)
{
    struct command *command = parsing->command;
    for (uint32_t i = 0; i < line->option_count; i++) {
        enum option_id id = line->options[i].id;
        char *value = line->options[i].value;
        if (id == OPTION_MOUNT_FILE)
            command->properties_file = value;
        while (id == OPTION_MOUNT && value != NULL)
            option_take(parsing, option_next(&value), line);
    }
}

static void operands_take(struct command *command, const struct command_line *line)
{
    const char *usual = getenv("TOPICFS_CLIENT_CONFIG");
    bool has_both = line->operand_count == 2;
    if (has_both && line_has(line, OPTION_MOUNT_BROKERS))
        line_fail(line, "both -b and %s name the cluster", line->operands[0]);
    command->directory = line->operands[has_both];
    command->brokers = has_both ? line->operands[0] : line_value(line, OPTION_MOUNT_BROKERS, "");
    if (has_both || line_has(line, OPTION_MOUNT_BROKERS) || command->properties_file != NULL ||
        command->property_count > 0)
        return;
    if (usual == NULL || usual[0] == '\0')
        line_fail(line, "%s", line->verb->missing);
    command->properties_file = usual;
}

void command_parse(struct command_line *line, struct command *ret_command)
{
    struct parsing parsing = {.command = ret_command};
    *ret_command = (struct command){.options = mount_options_default(false)};
    struct mount_options *options = &ret_command->options;
    options->answer_timeout_ms = ANSWER_WAIT_MS;
    options->write_timeout_ms = RECORDS_WAIT_MS;
    options->removes_empty_only = true;
    ret_command->foreground = line_has(line, OPTION_FOREGROUND) || line->is_reaped;
    ret_command->is_from_fstab = line_has(line, OPTION_FSTAB);
    ret_command->properties = line_values(line, OPTION_PROPERTY, &ret_command->property_count);
    options_take(&parsing, line);
    operands_take(ret_command, line);
    /* mount(8) passes rw by itself, so it cannot mean that the user wants to write. */
    options->read_only = options->only_looks = !parsing.writes || parsing.says_ro;
    if (parsing.says_rw && !parsing.writes && !ret_command->is_from_fstab)
        (void)fprintf(stderr, "topicfs: rw leaves the mount read-only: -o write lets it write\n");
}

void command_hide_secrets(const struct command *command)
{
    char *user_end = command->registry == NULL ? NULL : strrchr(command->registry, '@');
    if (user_end != NULL)
        memset(command->registry, '*', (size_t)(user_end - command->registry));
}
