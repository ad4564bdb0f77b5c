/* SPDX-License-Identifier: Apache-2.0 */
/* topicfs: a Kafka-compatible node whose topics are a filesystem. */
#include "daemon/node.h"

#include "base/assertion.h"
#include "commands/backup/command.h"
#include "commands/backup/files.h"
#include "commands/diagnose/diagnose.h"
#include "commands/files/command.h"
#include "commands/mirror/command.h"
#include "commands/mount/run.h"
#include "commands/reaper.h"
#include "commands/recover/recover_command.h"
#include "commands/set_aside/command.h"
#include "config/node/settings_file.h"
#include "daemon/http_port.h"
#include "daemon/mount_point.h"
#include "daemon/notify.h"
#include "daemon/registry_port.h"
#include "health/reference.h"
#include "s3/open.h"

#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static bool are_operands(char **words)
{
    return words[0][0] != '-' && words[1][0] != '-';
}

enum mount_source { MOUNT_OF_NODE, MOUNT_OF_CLUSTER, MOUNT_OF_BACKUP };

/* The address of a broker never looks like a path. */
static bool is_backup(const char *source)
{
    return source[0] == '/' || source[0] == '.' || strncmp(source, "s3://", strlen("s3://")) == 0;
}

enum { OPERAND = 1 };

static const struct option long_options[] = {
    {"config", required_argument, NULL, 'c'},   {"confirm", required_argument, NULL, 'c'},
    {"diagnose", required_argument, NULL, 'c'}, {"override", required_argument, NULL, 'c'},
    {"options", required_argument, NULL, 'o'},  {"property", required_argument, NULL, 'X'},
    {"help", no_argument, NULL, 'h'},           {0}};

/* A node's mount point may be called "files" or "mirror": then only options of a node follow. */
static bool command_is_meant(const char *word, int argc, char **argv)
{
    if (argc < 3 || strcmp(argv[1], word) != 0)
        return false;
    for (int key;
         (key = getopt_long(argc - 1, argv + 1, "-:c:o:b:F:X:h", long_options, NULL)) >= 0;) {
        if (key == OPERAND || strchr("bFXh", key) != NULL)
            return true;
    }
    return optind + 1 < argc; /* An operand follows "--". */
}

/* `topicfs mount ...` starts no node. But a node's mount point may be called "mount": then only
 * options of a node follow. The value of an option is no operand, whatever it looks like. */
static enum mount_source mount_source_find(int argc, char **argv)
{
    const char *first = NULL;
    int count = 0;
    bool is_command = false;
    if (argc < 2 || strcmp(argv[1], "mount") != 0)
        return MOUNT_OF_NODE;
    for (int key; (key = getopt_long(argc - 1, argv + 1, "-:c:o:F:X:", long_options, NULL)) >= 0;) {
        if (key == OPERAND && count++ == 0)
            first = optarg;
        is_command = is_command || key == 'F' || key == 'X' || key == 'h';
    }
    for (int i = optind + 1; i < argc; i++) { /* After "--". */
        if (count++ == 0)
            first = argv[i];
    }
    if (first == NULL)
        return is_command ? MOUNT_OF_CLUSTER : MOUNT_OF_NODE;
    /* A path alone is the mount point. */
    bool is_source = count > 1 || strstr(first, "://") != NULL;
    return is_source && is_backup(first) ? MOUNT_OF_BACKUP : MOUNT_OF_CLUSTER;
}

/* mount.fuse3(8) runs `topicfs BROKERS DIRECTORY -o OPTIONS` for the type fuse.topicfs. */
static bool is_fuse_helper_call(int argc, char **argv)
{
    return argc == 5 && are_operands(argv + 1) && strchr("/.", argv[1][0]) == NULL &&
           argv[2][0] == '/' && strcmp(argv[3], "-o") == 0 && strcmp(argv[1], "recover") != 0;
}

/* The probes get a port of their own while host names do not resolve: the node forks and confines
 * itself later, and must have no thread then. */
struct early_port {
    struct name_waiter waiter;
    struct http_port http;
};

static void early_port_tell(struct name_waiter *waiter, const struct settings *settings,
                            const char *why)
{
    struct http_port *http = &container_of(waiter, struct early_port, waiter)->http;
    if (why == NULL) {
        http_port_close(http);
        return;
    }
    if (http->settings == NULL)
        http_port_open(http, settings);
    probes_beat(&http->probes, false);
    probes_set_unready(&http->probes, "waiting to %s", why);
}

/* The node's exit status, unless it is refused before it begins. */
static enum error run(const struct options *options, const struct settings *settings,
                      int *ret_status, struct failure *failure)
{
    struct background background = {.descriptor = -1};
    /* Outside a container the same settings have started earlier releases: they get a warning. */
    if (settings->container && settings->budgets.blames_setting)
        return failure_because(failure, ERROR_INVALID_CONFIG, "%s", settings->budgets.shortfall);
    enum error error = bucket_check(settings->config, failure);
    if (error == ERROR_NONE)
        error = mount_point_await_last_node(settings, failure);
    if (error == ERROR_NONE)
        error = mount_point_check_backup(settings, failure);
    if (error == ERROR_NONE)
        error = mount_point_check(settings, failure);
    if (error == ERROR_NONE)
        error = http_port_check(settings, failure);
    if (error == ERROR_NONE)
        error = registry_port_check(settings, failure);
    if (error == ERROR_NONE)
        error = background_begin(&background, options->foreground, failure);
    if (error == ERROR_NONE)
        *ret_status = node_run(options, settings, &background);
    return error;
}

int main(int argc, char **argv)
{
    struct options options;
    char foreground[] = "-f";
    /* These three run without the reaper, which would turn a SIGTERM into status 0. */
    if (command_is_meant("files", argc, argv))
        return files_command_run(argc - 1, argv + 1);
    if (command_is_meant("mirror", argc, argv))
        return mirror_command_run(argc - 1, argv + 1);
    if (command_is_meant("set-aside", argc, argv))
        return set_aside_command_run(argc - 1, argv + 1);
    bool is_reaped = reaper_start(argc, argv);
    if (argc > 0 && strcmp(argv[0], REMOTE_COMMAND) == 0)
        return remote_run(argc, argv);
    if (backup_command_is_meant(argc, argv))
        return backup_command_run(argc, argv);
    enum mount_source source = mount_source_find(argc, argv);
    if (source == MOUNT_OF_BACKUP)
        return backup_files_run(argc, argv, is_reaped);
    if (source == MOUNT_OF_CLUSTER) {
        argv[1] = foreground; /* A container ends with its first process. */
        return is_reaped ? remote_run(argc, argv) : remote_run(argc - 1, argv + 1);
    }
    if (is_fuse_helper_call(argc, argv))
        return remote_run(
            6, (char *[]){NULL, (char[]){"--fstab"}, argv[3], argv[4], argv[1], argv[2], NULL});
    if (options_parse(argc, argv, &options) != ERROR_NONE) {
        (void)fprintf(stderr, "topicfs: out of memory\n");
        return EXIT_FAILURE;
    }
    /* A container ends with its first process, so that one cannot go into the background. */
    options.foreground = options.foreground || is_reaped;
    if (options.help_config || options.help_reports) {
        if (options.help_config)
            settings_print_help();
        else
            reference_print();
        options_done(&options);
        return EXIT_SUCCESS;
    }
    if (options.diagnosis_file != NULL)
        diagnose_choose_file(&options);
    struct failure failure = {0};
    struct settings settings = {0};
    struct early_port early = {.waiter.waits = early_port_tell};
    options.name_waiter = &early.waiter;
    int status = EXIT_SUCCESS;
    enum error error = settings_load(&options, &settings, &failure);
    settings_hide_secrets(&options);
    if (error == ERROR_NONE && options.recovers)
        error = recover_command(&settings, options.confirmation, &failure);
    else if (error == ERROR_NONE)
        error = options.diagnosis_file != NULL ? diagnose(&options, &settings, &failure)
                                               : run(&options, &settings, &status, &failure);
    if (error != ERROR_NONE) {
        settings_file_name_line(&options, &failure);
        notify_refusal(failure.code == ERROR_NONE ? error_text(error) : failure.where);
        status = error == ERROR_CLOSING ? EXIT_SUCCESS : EXIT_FAILURE;
    }
    settings_done(&settings);
    options_done(&options);
    return status;
}
