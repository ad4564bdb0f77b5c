/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the client file, and lays -X over it. */
#include "commands/client_file.h"

#include "foreign/brokers.h"
#include "group/pipe_metadata.h"

static bool address_is_among(const struct foreign_address *address, const struct brokers *brokers)
{
    for (uint32_t i = 0; i < brokers->count; i++) {
        if (brokers->each[i].port == address->port &&
            strcmp(brokers->each[i].host, address->host) == 0)
            return true;
    }
    return false;
}

const char *client_file_protocol(const struct login *login)
{
    const char *protocol = login_value(login, "security.protocol");
    return protocol != NULL ? protocol : "plaintext";
}

/* The login in the environment's file is not sent to another cluster. */
static bool file_names_brokers(struct tool *tool, const char *file, const char *list)
{
    struct brokers *given = tool_allocate(tool, 2, sizeof *given), *known = given + 1;
    struct failure failure = {0};
    struct login *login = login_new();
    if (login == NULL)
        tool_fail(tool, "out of memory");
    const char *servers = login_read(login, file, &failure) == ERROR_NONE
                              ? login_value(login, "bootstrap.servers")
                              : NULL;
    bool names =
        servers != NULL &&
        brokers_parse(servers, client_file_protocol(login), known, &failure) == ERROR_NONE &&
        brokers_parse(list, client_file_protocol(login), given, &failure) == ERROR_NONE;
    for (uint32_t i = 0; names && i < given->count; i++)
        names = address_is_among(&given->each[i], known);
    login_free(login);
    return names;
}

enum error client_file_read(struct command_line *line, struct login *login, struct failure *failure)
{
    const char *file = line_value(line, OPTION_CLIENT_FILE, NULL);
    const char *list = line_value(line, OPTION_BROKERS, NULL);
    const char *usual = getenv("TOPICFS_CLIENT_CONFIG");
    size_t count;
    char **pairs = line_values(line, OPTION_PROPERTY, &count);
    /* -b with -X is a whole login, which must not be mixed with the file's. */
    if (file == NULL && usual != NULL && usual[0] != '\0' &&
        (list == NULL || (count == 0 && file_names_brokers(&line->tool, usual, list))))
        file = usual;
    enum error error = file == NULL ? ERROR_NONE : login_read(login, file, failure);
    for (size_t i = 0; error == ERROR_NONE && i < count; i++)
        error = login_set(login, pairs[i], failure);
    return error;
}

const char *client_file_words(struct command_line *line)
{
    const char *words = "";
    char room[PIPE_WORD_BYTES];
    for (uint32_t i = 0; i < line->option_count; i++) {
        enum option_id id = line->options[i].id;
        if (id == OPTION_BROKERS || id == OPTION_CLIENT_FILE)
            words = tool_format(&line->tool, "%s -%c %s", words, option_rows[id].letter,
                                pipe_shell_word(slice_of(line->options[i].value), room));
    }
    return line_has(line, OPTION_PROPERTY) ? tool_format(&line->tool, "%s -X ...", words) : words;
}
