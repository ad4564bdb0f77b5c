/* SPDX-License-Identifier: Apache-2.0 */
/* An option of -o is this program's own, or libfuse's, or one that a node's mount has too. */
#include "commands/mount/command.h"

#include <argp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { KEY_FSTAB = 256, ANSWER_WAIT_MS = 10000, RECORDS_WAIT_MS = 60000, STATUS_USAGE = 2 };

static const struct argp_option rows[] = {
    {"foreground", 'f', NULL, 0, "Stay in the foreground and report to standard error", 0},
    {"options", 'o', "OPTION[,OPTION]", 0,
     "Options of the mount: write, sizes, timeo=SECONDS, registry=URL, allow_other and others", 0},
    {"config", 'F', "FILE", 0, "Read client properties from FILE, librdkafka's or Java's", 0},
    {"property", 'X', "KEY=VALUE", 0, "Set one client property, over the file's", 0},
    {"fstab", KEY_FSTAB, NULL, OPTION_HIDDEN, "mount(8) calls", 0},
    {0},
};

/* Each list ends with NULL. A name that ends with '=' takes a value. */
static const char *const libfuse_names[] = {"allow_root", "auto_unmount", "default_permissions",
                                            "debug",      "max_read=",    "context=",
                                            "fscontext=", "defcontext=",  "rootcontext=",
                                            "dev",        "suid",         "noexec",
                                            "sync",       "dirsync",      "noatime",
                                            NULL};
static const char *const without_effect[] = {"fsname=", "subtype=", "user=", "fg", NULL};
static const char *const only_for_nodes[] = {"root_squash", "inotify=on", NULL};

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

static void option_take(struct parsing *parsing, char *option, struct argp_state *state)
{
    struct command *command = parsing->command;
    struct failure failure = {0};
    const char *cache = mount_option_value(option, "cache_dir");
    if (cache != NULL && cache[0] != '/')
        argp_error(state, "%s: cache_dir takes an absolute path", option);
    if (own_option_take(parsing, option))
        return;
    if (is_among(option, only_for_nodes))
        argp_failure(state, EXIT_FAILURE, 0, "only the mount of a node has the option %s", option);
    if (is_among(option, libfuse_names)) {
        size_t used = strlen(command->fuse_options), room = sizeof command->fuse_options - used;
        if ((size_t)snprintf(command->fuse_options + used, room, ",%s", option) >= room)
            argp_error(state, "the options for FUSE are too long");
        return;
    }
    command->names_isolation |= mount_option_value(option, "isolation") != NULL;
    if (mount_options_parse(option, &command->options, &failure) == ERROR_NONE)
        return;
    if (mount_option_value(option, "timeo") != NULL)
        argp_error(state, "%s: timeo takes whole seconds, from 1 to 86400", option);
    argp_failure(state, EXIT_FAILURE, 0, "%s", failure.where);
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

static error_t option_parse(int key, char *argument, struct argp_state *state)
{
    struct parsing *parsing = state->input;
    struct command *command = parsing->command;
    switch (key) {
    case 'f':
        command->foreground = true;
        return 0;
    case 'o':
        for (char *option; (option = option_next(&argument)) != NULL;)
            option_take(parsing, option, state);
        return 0;
    case 'F':
        command->properties_file = argument;
        return 0;
    case 'X':
        if (command->property_count == COMMAND_PROPERTIES_MAX)
            argp_error(state, "so many properties belong into a file");
        else
            command->properties[command->property_count++] = argument;
        return 0;
    case KEY_FSTAB:
        command->is_from_fstab = true;
        return 0;
    case ARGP_KEY_ARG:
        if (command->brokers == NULL)
            command->brokers = argument;
        else if (command->directory == NULL)
            command->directory = argument;
        else
            argp_error(state, "more than one mount point");
        return 0;
    case ARGP_KEY_END:
        if (command->directory != NULL)
            return 0;
        if (command->brokers == NULL ||
            (command->properties_file == NULL && command->property_count == 0))
            argp_error(state, "the cluster's address and a mount point are needed");
        command->directory = command->brokers;
        command->brokers = "";
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

void command_parse(int argc, char **argv, struct command *ret_command)
{
    static const struct argp parser = {
        .options = rows,
        .parser = option_parse,
        .args_doc = "BROKERS MOUNTPOINT\n-F FILE MOUNTPOINT",
        .doc = "Mounts the topics of any Kafka cluster: read-only, or with -o write to append too."
               "\vSee topicfs-mount(1), and .help in the mount."};
    struct parsing parsing = {.command = ret_command};
    *ret_command = (struct command){.options = mount_options_default(false)};
    struct mount_options *options = &ret_command->options;
    options->answer_timeout_ms = ANSWER_WAIT_MS;
    options->write_timeout_ms = RECORDS_WAIT_MS;
    options->removes_empty_only = true;
    argp_err_exit_status = STATUS_USAGE;
    if (argp_parse(&parser, argc, argv, 0, NULL, &parsing) != 0) {
        (void)fprintf(stderr, "topicfs: out of memory\n");
        exit(EXIT_FAILURE);
    }
    /* mount(8) passes rw by itself, so it cannot mean that the user wants to write. */
    options->read_only = options->only_looks = !parsing.writes || parsing.says_ro;
    if (parsing.says_rw && !parsing.writes && !ret_command->is_from_fstab)
        (void)fprintf(stderr, "topicfs: rw leaves the mount read-only: -o write lets it write\n");
}

void command_hide_secrets(const struct command *command)
{
    for (size_t i = 0; i < command->property_count; i++) {
        char *sign = strchr(command->properties[i], '=');
        if (sign != NULL)
            memset(sign + 1, '*', strlen(sign + 1));
    }
    char *user_end = command->registry == NULL ? NULL : strrchr(command->registry, '@');
    if (user_end != NULL)
        memset(command->registry, '*', (size_t)(user_end - command->registry));
}
