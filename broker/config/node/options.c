/* SPDX-License-Identifier: Apache-2.0 */
/* The command line, read by argp(3). */
#include "config/node/options.h"

#include "base/memory.h"

#include <argp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* A command line that makes no sense; argp finds it by name. */
error_t argp_err_exit_status = 2;

enum {
    KEY_OVERRIDE = 256,
    KEY_NO_MOUNT,
    KEY_CONTAINER,
    KEY_HELP,
    KEY_VERSION,
    KEY_DIAGNOSE,
    KEY_CONFIRM
};

static const struct argp_option rows[] = {
    {"foreground", 'f', NULL, 0, "Stay in the foreground and report to standard error", 0},
    {"config", 'c', "FILE", 0, "Read server.properties from FILE", 0},
    {"override", KEY_OVERRIDE, "KEY=VALUE", 0, "Set one configuration key, over the file's", 0},
    {"options", 'o', "OPTION[,OPTION]", 0, "Options of the mount", 0},
    {"no-mount", KEY_NO_MOUNT, NULL, 0, "Serve the Kafka port only", 0},
    {"container", KEY_CONTAINER, NULL, 0,
     "Run in a container: read KAFKA_ variables, stay in the foreground, mount at /mnt/kafka", 0},
    {"diagnose", KEY_DIAGNOSE, "FILE", 0,
     "Write what a bug report needs into FILE, a tar archive, and start nothing", 0},
    {"confirm", KEY_CONFIRM, "CODE", 0, "With recover: carry out the plan that printed CODE", 0},
    {"help", KEY_HELP, "config|reports", OPTION_ARG_OPTIONAL,
     "Print this help, every configuration key with its default, or the meaning of every health "
     "line and warning",
     -1},
    {"version", KEY_VERSION, NULL, 0, "Print the version", -1},
    {0},
};

static const char documentation[] =
    "A Kafka-compatible node whose topics are a filesystem.\v"
    "Mounts the cluster's topics at MOUNTPOINT and serves the Kafka protocol, by default on "
    "127.0.0.1:9092. Records are kept in log.dirs, by default /var/lib/topicfs for root and "
    "~/.local/share/topicfs otherwise.\n\n"
    "Without -f the command returns when the mount and the port answer. The node then reports to "
    "topicfs.report and writes its process id to topicfs.pid, both in the data directory. SIGTERM "
    "or umount stops it, SIGUSR2 does so for a new program that takes the mount over; SIGHUP opens "
    "the report file anew.\n\n"
    "topicfs mount BROKERS DIRECTORY mounts any Kafka cluster, without a node: see "
    "topicfs-mount(1).\n\n"
    "topicfs files COMMAND reads and writes a node's files without a mount, as to drain a node:\n"
    "see topicfs files --help.\n\n"
    "topicfs mirror COMMAND copies another Kafka cluster with its offsets, and switches over: "
    "see topicfs mirror --help.\n\n"
    "topicfs set-aside COMMAND puts back records that nodes have set aside after a disaster:\n"
    "see topicfs set-aside --help.\n\n"
    "topicfs recover [OPTION...] makes the surviving nodes the cluster when its majority is lost "
    "for "
    "good. It prints a plan, and changes nothing without --confirm: see topicfs-cluster(7).\n\n"
    "topicfs backup COMMAND looks after the backup, and topicfs "
    "mount URL DIRECTORY shows it as files: see topicfs backup --help and topicfs-backup(7).";

static bool append(char ***list, size_t *count, char *value)
{
    char **longer = memory_resize(*list, (*count + 1) * sizeof **list);
    if (longer == NULL)
        return false;
    longer[(*count)++] = value;
    *list = longer;
    return true;
}

/* In the image, recover and --diagnose need the node's settings, with or without the flag. */
static void complete_for_container(struct options *options)
{
    if ((options->recovers || options->diagnosis_file != NULL) &&
        access("/etc/topicfs/container", F_OK) == 0)
        options->container = true;
    if (options->container && options->mount_point == NULL && !options->no_mount &&
        !options->recovers)
        options->mount_point = "/mnt/kafka";
}

static void check_target(const struct options *options, struct argp_state *state)
{
    if (options->confirmation != NULL && !options->recovers)
        argp_error(state, "--confirm belongs to topicfs recover");
    if (options->recovers && options->diagnosis_file != NULL)
        argp_error(state, "both recover and --diagnose");
    if (options->help_config || options->help_reports || options->diagnosis_file != NULL ||
        options->recovers)
        return;
    if (options->mount_point == NULL && !options->no_mount)
        argp_error(state, "a mount point is missing, or --no-mount");
    if (options->mount_point != NULL && options->no_mount)
        argp_error(state, "both a mount point and --no-mount");
    if (options->mount_option_count > 0 && options->no_mount)
        argp_error(state, "both options of a mount and --no-mount");
}

static error_t help(struct options *options, char *topic, struct argp_state *state)
{
    if (topic == NULL) {
        argp_state_help(state, stdout, ARGP_HELP_STD_HELP);
        return 0;
    }
    options->help_config = strcmp(topic, "config") == 0;
    options->help_reports = strcmp(topic, "reports") == 0;
    if (!options->help_config && !options->help_reports)
        argp_error(state, "--help knows --help=config and --help=reports");
    return 0;
}

static error_t option_parse(int key, char *argument, struct argp_state *state)
{
    struct options *options = state->input;
    switch (key) {
    case 'f':
        options->foreground = true;
        return 0;
    case 'c':
        options->config_file = argument;
        return 0;
    case 'o':
        return append(&options->mount_options, &options->mount_option_count, argument) ? 0 : ENOMEM;
    case KEY_OVERRIDE:
        return append(&options->overrides, &options->override_count, argument) ? 0 : ENOMEM;
    case KEY_NO_MOUNT:
        options->no_mount = true;
        return 0;
    case KEY_CONTAINER:
        options->container = options->foreground = true;
        return 0;
    case KEY_DIAGNOSE:
        options->diagnosis_file = argument;
        return 0;
    case KEY_CONFIRM:
        options->confirmation = argument;
        return 0;
    case KEY_HELP:
        return help(options, argument, state);
    case KEY_VERSION:
        printf("topicfs %s\n", TOPICFS_VERSION);
        exit(EXIT_SUCCESS);
    case ARGP_KEY_ARG:
        options->recovers |=
            options->container && state->arg_num == 0 && strcmp(argument, "recover") == 0;
        if (options->recovers) {
            if (state->arg_num > 0)
                argp_error(state, "recover takes no mount point");
            return 0;
        }
        if (options->mount_point != NULL && strcmp(options->mount_point, "backup") == 0)
            argp_error(state, "more than one mount point; in topicfs backup COMMAND the options "
                              "follow the command");
        if (options->mount_point != NULL)
            argp_error(state, "more than one mount point");
        options->mount_point = argument;
        return 0;
    case ARGP_KEY_END:
        complete_for_container(options);
        check_target(options, state);
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

enum error options_parse(int argc, char **argv, struct options *ret_options)
{
    static const struct argp parser = {
        rows, option_parse, "MOUNTPOINT\n--no-mount\n--container", documentation, NULL, NULL, NULL};
    struct options options = {.recovers = argc > 1 && strcmp(argv[1], "recover") == 0};
    if (argp_parse(&parser, argc, argv, ARGP_NO_HELP, NULL, &options) != 0) {
        options_done(&options);
        return ERROR_OUT_OF_MEMORY;
    }
    *ret_options = options;
    return ERROR_NONE;
}

void options_done(struct options *options)
{
    memory_free(options->mount_options);
    memory_free(options->overrides);
    *options = (struct options){0};
}
