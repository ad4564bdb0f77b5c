/* SPDX-License-Identifier: Apache-2.0 */
/* The command line of `topicfs files`, and its login. */
#include "commands/files/command.h"

#include "commands/files/verbs.h"
#include "commands/local_node.h"

#include <getopt.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { EXIT_USAGE = 2, ARENA_BYTES_MAX = 1 << 30 };

static const char help[] =
    "Usage: topicfs files [-b BROKERS] [-F CLIENT_FILE] [-X KEY=VALUE] COMMAND\n"
    "Reads and writes the files of a node, without a mount.\n\n"
    "  ls [-l] [PATH]          list a directory; -l adds your rights, size and time\n"
    "  cat [-n LINES] PATH...  print files, or their first lines\n"
    "  write PATH [TEXT]       echo TEXT > PATH; without TEXT, copy standard input\n"
    "  append PATH [TEXT]      the same with >>\n"
    "  mkdir [-p] PATH...      make a topic or a group; with -p it may exist\n"
    "  rm [-r] PATH...         remove a file; with -r also a directory\n"
    "  rmdir PATH...           remove a topic, a group or a user\n"
    "  mv FROM TO              bring a topic back from .trash\n"
    "  stat PATH...            print the line of ls -l\n\n"
    "Without -b and -F it uses the client file $TOPICFS_CLIENT_CONFIG, or else the\n"
    "node of this machine. See topicfs files cat .help, and topicfs-files(7).\n";

struct verb {
    const char *name;
    bool (*run)(struct files_run *run, const char *path);
    const char *flag; /* As getopt takes it. */
    int operands_min;
    int operands_max; /* INT_MAX: the verb runs for each. */
    bool changes;
};

static const struct verb verbs[] = {
    {"ls", files_list, "l", 0, 1, false},
    {"cat", files_cat, "n:", 1, INT_MAX, false},
    {"write", files_write, "", 1, 2, true},
    {"append", files_append, "", 1, 2, true},
    {"mkdir", files_make_directory, "p", 1, INT_MAX, true},
    {"rm", files_remove, "r", 1, INT_MAX, true},
    {"rmdir", files_remove_directory, "", 1, INT_MAX, true},
    {"mv", files_move, "", 2, 2, true},
    {"stat", files_stat, "", 1, INT_MAX, false},
};

struct command {
    struct tool tool;
    struct files_run run;
    const char *brokers, *client_file;
    char **pairs;
    int pair_count;
    char **words; /* The words that are not read yet. */
    int word_count;
};

static noreturn void usage_fail(const char *problem, const char *word)
{
    (void)fprintf(stderr, "topicfs files: %s%s: see topicfs files --help\n", problem, word);
    _exit(EXIT_USAGE);
}

static noreturn void help_print(void)
{
    _exit(fputs(help, stdout) >= 0 && fflush(stdout) == 0 ? EXIT_SUCCESS : EXIT_FAILURE);
}

/* Reads the options behind the first word. They end at an operand, so that TEXT may be "-5". */
static void options_read(struct command *command, const char *flag)
{
    static const struct option long_options[] = {{"bootstrap-server", required_argument, NULL, 'b'},
                                                 {"command-config", required_argument, NULL, 'F'},
                                                 {"help", no_argument, NULL, 'h'},
                                                 {0}};
    const char *letters = tool_format(&command->tool, "+:b:F:X:h%s", flag);
    optind = 0;
    for (int key, at = 1;
         (key = getopt_long(command->word_count, command->words, letters, long_options, NULL)) >= 0;
         at = optind) {
        if (key == '?' || key == ':')
            usage_fail(key == '?' ? "unknown option " : "no value follows ", command->words[at]);
        if (key == 'h')
            help_print();
        if (key == 'b')
            command->brokers = optarg;
        else if (key == 'F')
            command->client_file = optarg;
        else if (key == 'X')
            command->pairs[command->pair_count++] = optarg;
        else
            command->run.has_flag = true;
        if (key == 'n')
            command->run.lines = tool_parse_number(&command->tool, "-n", optarg, INT64_MAX);
    }
    command->words += optind;
    command->word_count -= optind;
}

static const struct verb *verb_find(const char *word)
{
    for (size_t i = 0; i < sizeof verbs / sizeof verbs[0]; i++) {
        if (strcmp(verbs[i].name, word) == 0)
            return &verbs[i];
    }
    if (strcmp(word, "help") == 0)
        help_print();
    usage_fail("unknown command ", word);
}

static const struct verb *words_read(struct command *command)
{
    options_read(command, "");
    if (command->word_count == 0)
        usage_fail("no command is given", "");
    const struct verb *verb = verb_find(command->words[0]);
    options_read(command, verb->flag);
    if (command->word_count < verb->operands_min)
        usage_fail("too few operands for ", verb->name);
    if (command->word_count > verb->operands_max)
        usage_fail("too many operands for ", verb->name);
    if (verb->operands_max == 2 && command->word_count == 2)
        command->run.second = command->words[--command->word_count];
    /* Otherwise `rm -r orders -b other:9092` would delete the topic of this machine's node. */
    for (int i = 1; i < command->word_count; i++) {
        if (command->words[i][0] == '-')
            usage_fail("options come before the paths: ", command->words[i]);
    }
    return verb;
}

static enum error login_load(struct command *command, struct login *login, struct failure *failure)
{
    const char *file = command->client_file, *usual = getenv("TOPICFS_CLIENT_CONFIG");
    if (file == NULL && command->brokers == NULL && usual != NULL && usual[0] != '\0')
        file = usual;
    enum error error = file == NULL ? ERROR_NONE : login_read(login, file, failure);
    for (int i = 0; error == ERROR_NONE && i < command->pair_count; i++) {
        error = login_set(login, command->pairs[i], failure);
        memset(command->pairs[i], '*', strlen(command->pairs[i])); /* ps(1) shows no password. */
    }
    return error == ERROR_NONE ? login_finish(login, failure) : error;
}

static void node_connect(struct command *command)
{
    struct failure failure = {0};
    struct brokers *brokers = tool_allocate(&command->tool, 1, sizeof *brokers);
    struct login *login = command->run.connection.login = login_new();
    if (login == NULL || login_load(command, login, &failure) != ERROR_NONE)
        tool_fail(&command->tool, "%s",
                  failure.code == ERROR_NONE ? "out of memory" : failure.where);
    const char *protocol = login_value(login, "security.protocol");
    const char *list =
        command->brokers != NULL ? command->brokers : login_value(login, "bootstrap.servers");
    protocol = protocol != NULL ? protocol : "plaintext";
    if (list == NULL)
        local_node_find(protocol, brokers);
    else if (brokers_parse(list, protocol, brokers, &failure) != ERROR_NONE)
        tool_fail(&command->tool, "%s", failure.where);
    files_connect(&command->run.connection, brokers);
}

int files_command_run(int argc, char **argv)
{
    struct command command = {.tool.name = "topicfs files", .words = argv, .word_count = argc};
    arena_init(&command.tool.arena, ARENA_BYTES_MAX);
    command.pairs = tool_allocate(&command.tool, (size_t)argc, sizeof *command.pairs);
    const struct verb *verb = words_read(&command);
    command.run.connection.tool = &command.tool;
    command.run.connection.changes = verb->changes;
    tool_prepare_process(&command.tool);
    node_connect(&command);
    bool is_done = verb->run(&command.run, command.word_count == 0 ? "." : command.words[0]);
    for (int i = 1; i < command.word_count; i++)
        is_done = verb->run(&command.run, command.words[i]) && is_done;
    files_disconnect(&command.run.connection);
    login_free(command.run.connection.login);
    arena_done(&command.tool.arena);
    return is_done ? EXIT_SUCCESS : EXIT_FAILURE;
}
