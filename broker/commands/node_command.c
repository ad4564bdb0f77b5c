/* SPDX-License-Identifier: Apache-2.0 */
/* Loads the settings, and hands them to the node, the diagnosis or the recovery. */
#include "commands/node_command.h"

#include "base/assertion.h"
#include "commands/diagnose/diagnose.h"
#include "commands/local_node.h"
#include "commands/recover/recover_command.h"
#include "config/node/settings_file.h"
#include "daemon/http_port.h"
#include "daemon/mount_point.h"
#include "daemon/node.h"
#include "daemon/notify.h"
#include "daemon/registry_port.h"
#include "daemon/web_port.h"
#include "s3/open.h"

#include <unistd.h>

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

/* Root's default data directory is the service's. Without its file the node would lose keys that
 * guard the records, such as topicfs.admit, the sources of groups and the backup. */
static bool forgets_service_file(const struct options *options, const struct settings *settings)
{
    return options->config_file == NULL && !options->container && geteuid() == 0 &&
           config_node_value(settings->config, "log.dirs", NULL) == NULL &&
           access(SERVICE_FILE, F_OK) == 0;
}

/* The node's exit status, unless it is refused before it begins. */
static enum error run(const struct options *options, const struct settings *settings,
                      int *ret_status, struct failure *failure)
{
    struct background background = {.descriptor = -1};
    if (forgets_service_file(options, settings))
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "this machine's node has a configuration file: add -c " SERVICE_FILE
                               ", or set log.dirs for another node");
    /* Outside a container this is only a warning, because running nodes may have such settings. */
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
        error = web_port_check(settings, failure);
    if (error == ERROR_NONE)
        error = background_begin(&background, options->foreground, failure);
    if (error == ERROR_NONE)
        *ret_status = node_run(options, settings, &background);
    return error;
}

static struct options options_of(struct command_line *line)
{
    struct options options = {.no_mount = line_has(line, OPTION_NO_MOUNT),
                              .container = line_has(line, OPTION_CONTAINER),
                              .recovers = line->command != &program_row,
                              .confirmation = line_value(line, OPTION_CONFIRM, NULL),
                              .diagnosis_file = line_value(line, OPTION_DIAGNOSE, NULL),
                              .config_file = line_value(line, OPTION_CONFIG, NULL),
                              .mount_point = line->operand_count > 0 ? line->operands[0] : NULL};
    bool starts = !options.recovers && options.diagnosis_file == NULL;
    options.foreground = line_has(line, OPTION_FOREGROUND) || options.container || line->is_reaped;
    options.mount_options = line_values(line, OPTION_NODE_MOUNT, &options.mount_option_count);
    options.overrides = line_values(line, OPTION_OVERRIDE, &options.override_count);
    /* In the image, recover and --diagnose need the node's settings, with or without the flag. */
    if (!starts && access("/etc/topicfs/container", F_OK) == 0)
        options.container = true;
    if (options.container && options.mount_point == NULL && !options.no_mount && !options.recovers)
        options.mount_point = "/mnt/kafka";
    if (starts && options.mount_point == NULL && !options.no_mount)
        line_fail(line, "give a command, a mount point or --no-mount");
    if (starts && options.mount_point != NULL && options.no_mount)
        line_fail(line, "both a mount point and --no-mount");
    if (starts && options.mount_option_count > 0 && options.no_mount)
        line_fail(line, "both options of a mount and --no-mount");
    return options;
}

int node_command_run(struct command_line *line)
{
    struct options options = options_of(line);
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
    return status;
}
