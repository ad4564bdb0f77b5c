/* SPDX-License-Identifier: Apache-2.0 */
/* Prepares the login and the runner of the program, and then runs the worker. */
#include "commands/pipe/command.h"

#include "commands/client_process.h"
#include "commands/pipe/options.h"
#include "commands/pipe/pipe.h"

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
    int status = pipe_run(&options, &client);
    if (options.runner != NULL)
        child_runner_close(options.runner);
    client_properties_done(&client);
    command_tool_close(tool);
    return status;
}
