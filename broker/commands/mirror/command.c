/* SPDX-License-Identifier: Apache-2.0 */
/* The command line of `topicfs mirror`. The cluster checks the names and the values. */
#include "commands/mirror/command.h"

#include "base/doubts.h"
#include "commands/mirror/order.h"
#include "mirror/doubt_kinds.h"

#include <errno.h>
#include <getopt.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

enum { EXIT_USAGE = 2, ARENA_BYTES_MAX = 1 << 30, WAIT_MS = 60000, WAIT_SECONDS_MAX = 86400 };

static const char help[] =
    "Usage: topicfs mirror COMMAND [NAME] [OPTION...]\n"
    "Copies another Kafka cluster, the source, into this one with the same offsets.\n\n"
    "  start NAME [SETTING...]  check the source, and begin or resume copying\n"
    "  set NAME [SETTING...]    only change settings; a new mirror is paused\n"
    "  list                     print the names of the mirrors\n"
    "  settings NAME            print the settings\n"
    "  status [NAME]            print the lag and the troubles\n"
    "    --partitions           print a line for each partition of NAME\n"
    "    --check                exit with status 3 if a mirror needs attention\n"
    "  pause NAME               stop copying until the next start\n"
    "  switch NAME              wait until the source is quiet and all is copied,\n"
    "                           then open the topics for producers; this is final\n"
    "    --topics PATTERNS      switch only these topics\n"
    "    --without-source       open them now; records may be missing\n"
    "  rewind NAME --topics PATTERNS\n"
    "                           set aside records that the source lacks, and go on\n"
    "  remove NAME              forget a switched mirror; its topics stay\n\n"
    "start, switch, rewind and remove refuse if they may lose something:\n"
    "  --accept KIND,...        go on in spite of the doubts of these kinds\n\n"
    "Settings stay until they are given again:\n"
    "  -F, --client FILE        the source's address and login: a client file in\n"
    "                           /etc/topicfs/mirrors on each node (NAME.properties)\n"
    "  --topics PATTERNS        such as 'orders,logs-*,!logs-test' (all)\n"
    "  --groups PATTERNS        the groups whose offsets are copied (all)\n"
    "  --schemas, --no-schemas  copy schemas (yes)\n"
    "  --acls, --no-acls        copy access rules (no)\n"
    "  --quotas, --no-quotas    copy quotas (no)\n"
    "  --rate BYTES             each node's limit for a second (0, no limit)\n"
    "  --lag-max-ms MS          .health reports a longer lag (60000)\n\n"
    "For this cluster:\n"
    "  -b, --bootstrap-server HOST:PORT,...   (the node of this machine)\n"
    "  --command-config FILE    TLS and the login ($TOPICFS_CLIENT_CONFIG)\n"
    "  --timeout SECONDS        wait so long for an answer or a switch (60)\n\n"
    "Exit status: 0 done, 1 refused or failed, 2 wrong usage.\n"
    "See topicfs-mirror(7).\n";

enum option_key {
    KEY_OPERAND = 1,
    KEY_SERVER = 'b',
    KEY_LOGIN = 'c',
    KEY_TIMEOUT = 'o',
    KEY_HELP = 'h',
    KEY_CLIENT = 'F',
    KEY_TOPICS = 't',
    KEY_SETTING = 's', /* The option's name is the setting's key. */
    KEY_ACCEPT = 'a',
    KEY_CHECK = 'k',
    KEY_LAG = 'l',
    KEY_PARTITIONS = 'p',
    KEY_WITHOUT_SOURCE = 'w'
};

static const struct option options[] = {{"bootstrap-server", required_argument, NULL, KEY_SERVER},
                                        {"command-config", required_argument, NULL, KEY_LOGIN},
                                        {"timeout", required_argument, NULL, KEY_TIMEOUT},
                                        {"help", no_argument, NULL, KEY_HELP},
                                        {"client", required_argument, NULL, KEY_CLIENT},
                                        {"topics", required_argument, NULL, KEY_TOPICS},
                                        {"groups", required_argument, NULL, KEY_SETTING},
                                        {"rate", required_argument, NULL, KEY_SETTING},
                                        {"schemas", no_argument, NULL, KEY_SETTING},
                                        {"no-schemas", no_argument, NULL, KEY_SETTING},
                                        {"acls", no_argument, NULL, KEY_SETTING},
                                        {"no-acls", no_argument, NULL, KEY_SETTING},
                                        {"quotas", no_argument, NULL, KEY_SETTING},
                                        {"no-quotas", no_argument, NULL, KEY_SETTING},
                                        {"lag-max-ms", required_argument, NULL, KEY_LAG},
                                        {"partitions", no_argument, NULL, KEY_PARTITIONS},
                                        {"check", no_argument, NULL, KEY_CHECK},
                                        {"without-source", no_argument, NULL, KEY_WITHOUT_SOURCE},
                                        {"accept", required_argument, NULL, KEY_ACCEPT},
                                        {0}};

static const struct verb {
    const char *name;
    uint32_t names_min, names_max;
    bool changes;
    char keys[6]; /* Its options, besides those for this cluster. */
} verbs[] = {
    {"start", 1, 1, true, {KEY_CLIENT, KEY_TOPICS, KEY_SETTING, KEY_LAG, KEY_ACCEPT}},
    {"set", 1, 1, true, {KEY_CLIENT, KEY_TOPICS, KEY_SETTING, KEY_LAG}},
    {"list", 0, 0, false, {0}},
    {"settings", 1, 1, false, {0}},
    {"status", 0, 1, false, {KEY_PARTITIONS, KEY_CHECK}},
    {"pause", 1, 1, true, {0}},
    {"switch", 1, 1, true, {KEY_TOPICS, KEY_WITHOUT_SOURCE, KEY_ACCEPT}},
    {"rewind", 1, 1, true, {KEY_TOPICS, KEY_ACCEPT}},
    {"remove", 1, 1, true, {KEY_ACCEPT}},
};

/* Options may stand before the verb, so all words are sorted first. */
struct words {
    const char *values[sizeof options / sizeof options[0]]; /* NULL: not given. */
    const char **operands;
    uint32_t operand_count;
};

static noreturn void usage_fail(const char *problem, const char *word)
{
    (void)fprintf(stderr, "topicfs mirror: %s%s: see topicfs mirror --help\n", problem, word);
    _exit(EXIT_USAGE);
}

static noreturn void help_print(void)
{
    _exit(fputs(help, stdout) >= 0 && fflush(stdout) == 0 ? EXIT_SUCCESS : EXIT_FAILURE);
}

static void words_sort(int argc, char **argv, struct words *words)
{
    optind = 0;
    for (int key, at = 1, row = 0; (key = getopt_long(argc, argv, "-:b:F:h", options, &row)) >= 0;
         at = optind, row = 0) {
        if (key == '?' || key == ':')
            usage_fail(key == '?' ? "unknown option " : "no value follows ", argv[at]);
        if (key == KEY_HELP)
            help_print();
        /* With an unset variable, --topics "$T" would otherwise switch every topic. */
        if (optarg != NULL && optarg[strspn(optarg, " \t\r\n")] == '\0')
            usage_fail("an argument is empty", "");
        if (key == KEY_OPERAND) {
            words->operands[words->operand_count++] = optarg;
            continue;
        }
        while (options[row].val != key) /* A short option sets no row. */
            row++;
        if (words->values[row] != NULL)
            usage_fail("an option is given twice: --", options[row].name);
        words->values[row] = optarg != NULL ? optarg : "true";
    }
    while (optind < argc) /* After "--". */
        words->operands[words->operand_count++] = argv[optind++];
}

static const struct verb *verb_find(const struct words *words)
{
    if (words->operand_count == 0)
        usage_fail("no command is given", "");
    for (size_t i = 0; i < sizeof verbs / sizeof verbs[0]; i++) {
        if (strcmp(verbs[i].name, words->operands[0]) == 0)
            return &verbs[i];
    }
    if (strcmp(words->operands[0], "help") == 0)
        help_print();
    usage_fail("unknown command ", words->operands[0]);
}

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

static void setting_add(struct mirror_request *request, const char *key, const char *value)
{
    for (uint32_t i = 0; i < request->settings_count; i++) {
        if (slice_equals_text(request->settings[i].key, key))
            usage_fail("an option is given with its opposite: --", key);
    }
    request->settings[request->settings_count++] =
        (struct mirror_request_setting){.key = slice_of(key), .value = slice_of(value)};
}

static void timeout_take(struct mirror_command *command, const char *text)
{
    char *end;
    long seconds = strtol(text, &end, 10);
    if (*end != '\0' || seconds < 1 || seconds > WAIT_SECONDS_MAX)
        usage_fail("--timeout takes whole seconds, from 1 to a day, not ", text);
    command->timeout_ms = command->request.timeout_ms = (int32_t)seconds * 1000;
}

static void accept_take(struct mirror_command *command, const char *kinds)
{
    struct slice unknown = doubts_unknown_kind(kinds, MIRROR_DOUBT_KINDS);
    if (unknown.size > 0)
        usage_fail("--accept takes " MIRROR_DOUBT_KINDS ", not ",
                   tool_format(&command->tool, "%.*s", SLICE_PRINT(unknown)));
    command->request.accept = slice_of(kinds);
}

static void option_take(struct mirror_command *command, const struct verb *verb,
                        const struct option *option, const char *value)
{
    struct tool *tool = &command->tool;
    struct mirror_request *request = &command->request;
    int key = option->val;
    if (key == KEY_SERVER || key == KEY_LOGIN)
        tool->arguments[tool->argument_count++] = (struct tool_argument){option->name, value};
    else if (key == KEY_TIMEOUT)
        timeout_take(command, value);
    else if (strchr(verb->keys, key) == NULL)
        usage_fail(verb->name, key == KEY_CLIENT
                                   ? " takes no -F; --command-config has this cluster's login"
                                   : tool_format(tool, " takes no --%s", option->name));
    else if (key == KEY_PARTITIONS)
        request->verb = slice_of("partitions");
    else if (key == KEY_ACCEPT)
        accept_take(command, value);
    else if (key == KEY_CHECK)
        command->checks = true;
    else if (key == KEY_WITHOUT_SOURCE)
        request->is_without_source = true;
    else if (key == KEY_TOPICS && strchr(verb->keys, KEY_SETTING) == NULL)
        request->topics = slice_of(value);
    else if (key == KEY_CLIENT)
        setting_add(request, option->name, client_path(tool, value));
    else if (strncmp(option->name, "no-", strlen("no-")) == 0)
        setting_add(request, option->name + strlen("no-"), "false");
    else
        setting_add(request, key == KEY_LAG ? "lag.max.ms" : option->name, value);
}

static void request_build(struct mirror_command *command, const struct words *words)
{
    struct mirror_request *request = &command->request;
    const struct verb *verb = verb_find(words);
    uint32_t name_count = words->operand_count - 1;
    if (name_count > verb->names_max)
        usage_fail("a word too many: ", words->operands[verb->names_max + 1]);
    command->changes = verb->changes;
    request->verb = slice_of(verb->name);
    request->name = slice_of(name_count == 0 ? "" : words->operands[1]);
    for (size_t i = 0; options[i].name != NULL; i++) {
        if (words->values[i] != NULL)
            option_take(command, verb, &options[i], words->values[i]);
    }
    if (name_count == 0 && (verb->names_min > 0 || slice_equals_text(request->verb, "partitions")))
        usage_fail("the mirror's name is missing", "");
    if (strcmp(verb->name, "rewind") == 0 && request->topics.size == 0)
        usage_fail("rewind needs --topics", "");
}

int mirror_command_run(int argc, char **argv)
{
    struct mirror_command command = {
        .tool.name = "topicfs mirror",
        .request = {.topics = SLICE_EMPTY, .timeout_ms = WAIT_MS, .accept = SLICE_EMPTY}};
    struct tool *tool = &command.tool;
    arena_init(&tool->arena, ARENA_BYTES_MAX);
    tool->arguments = tool_allocate(tool, (size_t)argc, sizeof *tool->arguments);
    command.request.settings = tool_allocate(tool, (size_t)argc, sizeof *command.request.settings);
    struct words words = {.operands = tool_allocate(tool, (size_t)argc, sizeof *words.operands)};
    words_sort(argc, argv, &words);
    request_build(&command, &words);
    tool_prepare_process(tool);
    int status = mirror_command_send(&command);
    arena_done(&tool->arena);
    return status;
}
