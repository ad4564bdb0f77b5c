/* SPDX-License-Identifier: Apache-2.0 */
/* The command line of `topicfs set-aside`. */
#include "commands/set_aside/command.h"

#include "base/topic_name.h"
#include "commands/local_node.h"
#include "commands/set_aside/state.h"

#include <errno.h>
#include <getopt.h>
#include <stdio.h>
#include <unistd.h>

#define DOUBT_KINDS "nodes,topics,comparison,damage,records"

enum { EXIT_USAGE = 2, ARENA_BYTES_MAX = 1 << 30, WAIT_SECONDS_MAX = 86400 };

static const char help[] =
    "Usage: topicfs set-aside COMMAND [WHAT...] [OPTION...]\n"
    "Shows and puts back the records that nodes have set aside after a disaster.\n"
    "WHAT is TOPIC, TOPIC/PARTITION, or NODE:PATH as the list shows it.\n\n"
    "  list [WHAT...]       print each fork with its copies, and what its topic lacks\n"
    "  restore WHAT...      append the missing records, once; never aborted ones\n"
    "    --into TOPIC       append them to this topic, which is made if necessary\n"
    "    --include KINDS    also restore these: undecided, newer, uncompared\n"
    "  discard WHAT...      remove it from the nodes\n"
    "  --all                in place of WHAT: everything\n"
    "  --accept KINDS       go on despite such doubts: nodes, topics, comparison,\n"
    "                       damage, records (discard what was not restored)\n"
    "  -v, --verbose        name all newer keys and undecided records, not only 20\n\n"
    "  -b, --bootstrap-server HOST:PORT,...   (the node of this machine)\n"
    "  --command-config FILE    TLS and the login ($TOPICFS_CLIENT_CONFIG)\n"
    "  --timeout SECONDS        wait so long for the cluster (60)\n\n"
    "It needs a login with ALTER on the cluster, or a node with\n"
    "topicfs.trash.anonymous=true.\n"
    "Exit status: 0 done, 1 refused or failed, 2 wrong usage.\n"
    "See AFTER A DISASTER in topicfs-cluster(7).\n";

enum { KEY_OPERAND = 1 };

static const struct option options[] = {{"bootstrap-server", required_argument, NULL, 'b'},
                                        {"command-config", required_argument, NULL, 'c'},
                                        {"timeout", required_argument, NULL, 't'},
                                        {"into", required_argument, NULL, 'i'},
                                        {"include", required_argument, NULL, 'n'},
                                        {"accept", required_argument, NULL, 'a'},
                                        {"all", no_argument, NULL, 'A'},
                                        {"verbose", no_argument, NULL, 'v'},
                                        {"help", no_argument, NULL, 'h'},
                                        {0}};

static const struct verb {
    const char *name;
    int (*run)(struct aside_command *command);
} verbs[] = {{"list", aside_list}, {"restore", aside_restore}, {"discard", aside_discard}};

static noreturn void usage_fail(const char *problem, const char *word)
{
    (void)fprintf(stderr, "topicfs set-aside: %s%s: see topicfs set-aside --help\n", problem, word);
    _exit(EXIT_USAGE);
}

static noreturn void help_print(void)
{
    _exit(fputs(help, stdout) >= 0 && fflush(stdout) == 0 ? EXIT_SUCCESS : EXIT_FAILURE);
}

static void kinds_check(struct tool *tool, const char *option, const char *given, const char *known)
{
    struct slice unknown = doubts_unknown_kind(given, known);
    if (unknown.size > 0)
        usage_fail(option, tool_format(tool, " takes %s, not %.*s", known, SLICE_PRINT(unknown)));
}

static void included_take(struct aside_command *command, const char *kinds)
{
    kinds_check(&command->tool, "--include", kinds, "undecided,newer,uncompared");
    command->included |= (strstr(kinds, "undecided") != NULL ? FATE_UNDECIDED : 0U) |
                         (strstr(kinds, "newer") != NULL ? FATE_NEWER : 0U) |
                         (strstr(kinds, "uncompared") != NULL ? FATE_UNCOMPARED : 0U);
}

static int64_t timeout_ms_of(const char *text)
{
    char *end;
    long seconds = strtol(text, &end, 10);
    if (*end != '\0' || seconds < 1 || seconds > WAIT_SECONDS_MAX)
        usage_fail("--timeout takes whole seconds, from 1 to a day, not ", text);
    return seconds * 1000;
}

static void option_take(struct aside_command *command, int key, const char *value)
{
    struct tool *tool = &command->tool;
    const char *accepted = command->doubts.accepted;
    if (key == KEY_OPERAND) {
        command->operands[command->operand_count++] = value;
    } else if (key == 'b' || key == 'c') {
        tool->arguments[tool->argument_count++] =
            (struct tool_argument){key == 'b' ? "bootstrap-server" : "command-config", value};
    } else if (key == 'i') {
        if (command->into != NULL || !topic_name_valid(slice_of(value)))
            usage_fail("--into takes the name of one topic, not ", value);
        command->into = value;
    } else if (key == 'n') {
        included_take(command, value);
    } else if (key == 'a') {
        kinds_check(tool, "--accept", value, DOUBT_KINDS);
        command->doubts.accepted =
            accepted == NULL ? value : tool_format(tool, "%s,%s", accepted, value);
    }
}

/* Returns the limit of --timeout, or 0. */
static int64_t words_take(struct aside_command *command, int argc, char **argv)
{
    int64_t timeout_ms = 0;
    optind = 0;
    for (int key, at = 1; (key = getopt_long(argc, argv, "-:b:vh", options, NULL)) >= 0;
         at = optind) {
        if (key == '?' || key == ':')
            usage_fail(key == '?' ? "unknown option " : "no value follows ", argv[at]);
        if (key == 'h')
            help_print();
        if (key == 'A' || key == 'v')
            *(key == 'A' ? &command->names_all : &command->is_verbose) = true;
        else if (optarg == NULL || optarg[0] == '\0')
            usage_fail("an argument is empty", "");
        else if (key == 't')
            timeout_ms = timeout_ms_of(optarg);
        else
            option_take(command, key, optarg);
    }
    while (optind < argc) /* After "--". */
        command->operands[command->operand_count++] = argv[optind++];
    return timeout_ms;
}

static const struct verb *verb_take(struct aside_command *command)
{
    const struct verb *verb = NULL;
    if (command->operand_count == 0)
        usage_fail("no command is given", "");
    for (size_t i = 0; i < sizeof verbs / sizeof verbs[0]; i++)
        verb = strcmp(verbs[i].name, command->operands[0]) == 0 ? &verbs[i] : verb;
    if (strcmp(command->operands[0], "help") == 0)
        help_print();
    if (verb == NULL)
        usage_fail("unknown command ", command->operands[0]);
    command->operands++;
    command->operand_count--;
    if (verb->run != aside_restore && (command->into != NULL || command->included != 0))
        usage_fail("only restore takes --into and --include", "");
    if (command->names_all && command->operand_count > 0)
        usage_fail("--all goes without a name, such as ", command->operands[0]);
    if (!command->names_all && command->operand_count == 0 && verb->run != aside_list)
        usage_fail(verb->name, " needs TOPIC, TOPIC/PARTITION, NODE:PATH or --all");
    command->names_all = command->operand_count == 0;
    return verb;
}

int set_aside_command_run(int argc, char **argv)
{
    struct aside_command command = {.tool.name = "topicfs set-aside"};
    struct tool *tool = &command.tool;
    arena_init(&tool->arena, ARENA_BYTES_MAX);
    tool->arguments = tool_allocate(tool, (size_t)argc, sizeof *tool->arguments);
    command.operands = tool_allocate(tool, (size_t)argc, sizeof *command.operands);
    int64_t timeout_ms = words_take(&command, argc, argv);
    const struct verb *verb = verb_take(&command);
    tool_prepare_process(tool);
    tool->default_brokers = local_node_brokers;
    session_open(&command.session, tool, "topicfs set-aside", timeout_ms);
    aside_gather(&command);
    int status = verb->run(&command);
    if ((fflush(stdout) != 0 || ferror(stdout)) && errno != EPIPE)
        tool_fail(tool, "standard output: %s", strerror(errno));
    for (uint32_t i = 0; i < command.copy_count; i++)
        text_done(&command.copies[i].details);
    doubts_done(&command.doubts);
    admin_close(&command.session.admin);
    arena_done(&tool->arena);
    return status;
}
