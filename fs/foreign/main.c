/* SPDX-License-Identifier: Apache-2.0 */
/* topicfs-mount: another Kafka cluster's topics as read-only files. */
#include "fs/foreign/operations.h"

#include "fs/tree/options.h"

#include <argp.h>
#include <stdlib.h>
#include <syslog.h>

/* A command line that makes no sense; argp finds it by name. */
error_t argp_err_exit_status = 2;

struct command {
    const char *brokers;
    const char *directory;
    const char *properties_file;
    const char *properties[64];
    size_t property_count;
    struct fuse_args fuse;
    struct cluster_timeouts timeouts;
    bool counts_sizes;
    bool foreground;
};

static const struct argp_option rows[] = {
    {"foreground", 'f', NULL, 0, "Stay in the foreground", 0},
    {"options", 'o', "OPTION[,OPTION]", 0,
     "Options of the mount: ro, sizes, timeo=SECONDS, allow_other", 0},
    {"config", 'F', "FILE", 0, "Read client properties from FILE, as kcat does", 0},
    {"property", 'X', "KEY=VALUE", 0, "Set one client property, over the file's", 0},
    {0},
};

/* A list of brokers has commas, which end an option. */
static char *source_option(const char *brokers)
{
    size_t first = strcspn(brokers, ",");
    char *option = NULL;
    return asprintf(&option, "-osubtype=topicfs,fsname=%.*s", (int)first, brokers) < 0 ? NULL
                                                                                       : option;
}

static void timeout_take(const char *option, struct argp_state *state)
{
    struct command *command = state->input;
    struct mount_options options = mount_options_default(false);
    struct failure failure = {0};
    if (mount_options_parse(option, &options, &failure) != ERROR_NONE)
        argp_error(state, "%s: timeo takes whole seconds, from 1 to 86400", option);
    command->timeouts.answer_ms = command->timeouts.records_ms = (int)options.write_timeout_ms;
}

/* libfuse gets what is not ours. */
static error_t options_take(char *options, struct argp_state *state)
{
    struct command *command = state->input;
    char *rest;
    for (char *option = strtok_r(options, ",", &rest); option != NULL;
         option = strtok_r(NULL, ",", &rest)) {
        if (strcmp(option, "rw") == 0)
            argp_error(state, "another cluster is mounted read-only");
        else if (strcmp(option, "sizes") == 0)
            command->counts_sizes = true;
        else if (strncmp(option, "timeo=", strlen("timeo=")) == 0)
            timeout_take(option, state);
        else if (fuse_opt_add_arg(&command->fuse, "-o") != 0 ||
                 fuse_opt_add_arg(&command->fuse, option) != 0)
            return ENOMEM;
    }
    return 0;
}

static error_t option_parse(int key, char *argument, struct argp_state *state)
{
    struct command *command = state->input;
    switch (key) {
    case 'f':
        command->foreground = true;
        return 0;
    case 'o':
        return options_take(argument, state);
    case 'F':
        command->properties_file = argument;
        return 0;
    case 'X':
        if (command->property_count == sizeof command->properties / sizeof command->properties[0])
            argp_error(state, "so many properties belong into a file");
        command->properties[command->property_count++] = argument;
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
        if (command->directory == NULL)
            argp_error(state, "the cluster's address and a mount point are needed");
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static int refuse(const char *what, const char *reason)
{
    (void)fprintf(stderr, "topicfs-mount: %s: %s\n", what, reason);
    return EXIT_FAILURE;
}

static struct cluster_properties *properties_load(const struct command *command)
{
    char reason[CLUSTER_REASON_BYTES];
    struct cluster_properties *properties = cluster_properties_new();
    bool is_loaded = properties != NULL;
    if (!is_loaded)
        (void)refuse("client properties", "out of memory");
    if (is_loaded && command->properties_file != NULL) {
        is_loaded = cluster_properties_read(properties, command->properties_file, reason);
        if (!is_loaded)
            (void)refuse("client properties", reason);
    }
    for (size_t i = 0; is_loaded && i < command->property_count; i++) {
        is_loaded = cluster_property_set(properties, command->properties[i], reason);
        if (!is_loaded)
            (void)refuse(command->properties[i], reason);
    }
    if (is_loaded && !cluster_properties_finish(properties, command->brokers, reason)) {
        is_loaded = false;
        (void)refuse(command->brokers, reason);
    }
    if (is_loaded)
        return properties;
    cluster_properties_free(properties);
    return NULL;
}

/* The mount is there; nothing has threads yet. */
static int serve(struct fuse_session *session, const struct command *command,
                 const struct cluster_properties *properties)
{
    char reason[CLUSTER_REASON_BYTES];
    struct fuse_loop_config *loop = fuse_loop_cfg_create();
    if (loop == NULL || fuse_daemonize(command->foreground) != 0 ||
        fuse_set_signal_handlers(session) != 0)
        return refuse(command->directory, "out of memory or processes");
    struct cluster *cluster =
        cluster_open(properties, command->timeouts, command->foreground, reason);
    if (cluster == NULL) {
        syslog(LOG_ERR, "%s: %s", command->brokers, reason);
        return refuse(command->brokers, reason);
    }
    operations_begin(cluster, session, command->counts_sizes);
    fuse_loop_cfg_set_max_threads(loop, 1024); /* Each reader that waits has one. */
    int status = fuse_session_loop_mt(session, loop);
    fuse_loop_cfg_destroy(loop);
    fuse_remove_signal_handlers(session);
    operations_end();
    cluster_close(cluster);
    return status < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}

int main(int argc, char **argv)
{
    static const struct argp parser = {
        rows,
        option_parse,
        "BROKERS MOUNTPOINT",
        "Mounts the topics of a Kafka cluster that is not topicfs, read-only.",
        NULL,
        NULL,
        NULL};
    char reason[CLUSTER_REASON_BYTES];
    struct command command = {.fuse = FUSE_ARGS_INIT(0, NULL),
                              .timeouts = {.answer_ms = 10000, .records_ms = 60000}};
    if (fuse_opt_add_arg(&command.fuse, "topicfs-mount") != 0 ||
        argp_parse(&parser, argc, argv, 0, NULL, &command) != 0)
        return refuse("command line", "out of memory");
    struct cluster_properties *properties = properties_load(&command);
    if (properties == NULL)
        return EXIT_FAILURE;
    if (!cluster_answers(properties, command.timeouts.answer_ms, reason)) {
        cluster_properties_free(properties);
        return refuse(command.brokers, reason);
    }
    char *source = source_option(command.brokers);
    int status = EXIT_FAILURE;
    if (source != NULL && fuse_opt_add_arg(&command.fuse, "-oro") == 0 &&
        fuse_opt_add_arg(&command.fuse, source) == 0) {
        struct fuse_session *session =
            fuse_session_new(&command.fuse, &foreign_operations, sizeof foreign_operations, NULL);
        if (session != NULL && fuse_session_mount(session, command.directory) == 0) {
            status = serve(session, &command, properties);
            fuse_session_unmount(session);
        }
        if (session != NULL)
            fuse_session_destroy(session);
    }
    free(source);
    fuse_opt_free_args(&command.fuse);
    cluster_properties_free(properties);
    return status;
}
