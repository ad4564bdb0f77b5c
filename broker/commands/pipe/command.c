/* SPDX-License-Identifier: Apache-2.0 */
/* Prepares the login and the runner of the program, and runs the worker until a signal stops it. */
#include "commands/pipe/command.h"

#include "commands/client_process.h"
#include "commands/pipe/options.h"
#include "commands/pipe/progress.h"
#include "handle/broker.h"
#include "pipe/worker/messages.h"

#include <stdlib.h>

/* ---- the process ---- */

enum { SPARE_THREADS = 2 };

struct process {
    struct pipe_worker worker;
    struct pipe_progress progress;
    struct client_process client;
};

static struct pipe_worker *worker_of(struct client_process *client)
{
    struct pipe_worker *worker = &container_of(client, struct process, client)->worker;
    worker->broker = client->broker;
    return worker;
}

static void stop_asked(struct client_process *client)
{
    struct pipe_worker *worker = worker_of(client);
    pipe_worker_stop(worker);
    if (!procedure_is_running(&worker->procedure))
        client_process_end(client);
}

static void worker_ended(struct procedure *self)
{
    client_process_end(&container_of(self, struct process, worker.procedure)->client);
}

static void cluster_started(struct client_process *client, const char *problem)
{
    struct pipe_worker *worker = worker_of(client);
    if (problem != NULL)
        (void)pipe_fail(worker, "%s", problem);
    if (worker->is_stopping)
        client_process_end(client);
    else
        pipe_worker_start(worker, worker->broker->executor, worker_ended);
}

static void cluster_throttled(struct client_process *client, const char *line)
{
    pipe_say(worker_of(client), "%s", line);
}

static void program_finish(struct client_process *client)
{
    struct pipe_worker *worker = worker_of(client);
    struct child_run last = {0};
    if (worker->options->runner != NULL)
        child_runner_finish(worker->options->runner, &last);
    if (last.outcome != CHILD_OK)
        (void)pipe_fail(worker, "%s", last.cause);
}

/* Connects, and works until a signal, a failure or the end. Returns the exit status. */
static int process_run(const struct pipe_options *options, const struct client_properties *client)
{
    struct failure failure = {0};
    struct process process = {.worker = {.options = options, .screen = &process.progress.screen},
                              .progress.screen = pipe_terminal,
                              .client = {.properties = client,
                                         .id = "topicfs-pipe",
                                         .work_threads = (int)options->jobs + SPARE_THREADS,
                                         .uses_registry = true,
                                         .started = cluster_started,
                                         .stop = stop_asked,
                                         .throttled = cluster_throttled,
                                         .closed = program_finish}};
    struct pipe_worker *worker = &process.worker;
    if (options->view == PIPE_VIEW_DECODED && client->registry == NULL) {
        pipe_say(worker, "--view decoded needs a registry: add -X schema.registry.url=URL");
        return EXIT_FAILURE;
    }
    enum error error = client_process_run(&process.client, &failure);
    if (error != ERROR_NONE)
        (void)pipe_fail(worker, "%s",
                        failure.code == ERROR_NONE ? error_text(error) : failure.where);
    if (options->until_end && !worker->has_caught_up)
        (void)pipe_fail(worker, "stopped before the end of %s", options->input);
    return worker->has_failed ? EXIT_FAILURE : EXIT_SUCCESS;
}

/* ---- the command ---- */

/* With -X sasl.password="$PASSWORD", the secret is in the environment too. */
static const char *const *secrets_list(struct tool *tool, const struct login *login)
{
    static const char *const keys[] = {"sasl.password",
                                       "sasl.jaas.config",
                                       "sasl.oauthbearer.client.secret",
                                       "jaas.oauth.access.token",
                                       "jaas.oauth.refresh.token",
                                       "jaas.oauth.password.grant.password",
                                       "ssl.key.password",
                                       "ssl.key.pem",
                                       "ssl.keystore.key",
                                       "ssl.keystore.password",
                                       "ssl.truststore.password",
                                       "basic.auth.user.info",
                                       "bearer.auth.token"};
    const size_t key_count = sizeof keys / sizeof keys[0];
    const char **secrets = tool_allocate(tool, key_count + 2, sizeof *secrets), **end = secrets;
    const char *user = login_value(login, "basic.auth.user.info");
    const char *colon = user == NULL ? NULL : strchr(user, ':');
    if (colon != NULL && colon[1] != '\0')
        *end++ = colon + 1;
    for (size_t i = 0; i < key_count; i++) {
        *end = login_value(login, keys[i]);
        end += *end != NULL;
    }
    return secrets;
}

int pipe_command_run(struct command_line *line)
{
    struct tool *tool = &line->tool;
    struct pipe_options options;
    struct client_properties client = {0};
    struct failure failure = {0};
    tool_prepare_process(tool);
    pipe_options_parse(line, &options);
    client_process_properties(line, &client);
    if (!codec_from_name(client_property(&client, "compression.type", "none"), &options.codec))
        options.codec = CODEC_NONE;
    options.program.secrets = secrets_list(tool, client.login);
    if (options.program.arguments[0] != NULL &&
        child_runner_open(&options.program, &options.runner, &failure) != ERROR_NONE)
        tool_fail(tool, "%s", failure.where);
    int status = process_run(&options, &client);
    if (options.runner != NULL)
        child_runner_close(options.runner);
    client_properties_done(&client);
    command_tool_close(tool);
    return status;
}
