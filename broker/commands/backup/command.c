/* SPDX-License-Identifier: Apache-2.0 */
/* The command lines of `topicfs backup`, read by argp(3). */
#include "commands/backup/command.h"

#include "backup/restore.h"
#include "base/calendar.h"
#include "base/doubts.h"
#include "commands/backup/progress.h"
#include "commands/diagnose/diagnose.h"
#include "fs/formats/selector.h"

#include <argp.h>
#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <unistd.h>

enum { ARENA_BYTES_MAX = 1 << 30, EXIT_USAGE = 2, TIMEOUT_SECONDS_MAX = 1000000 };

enum {
    KEY_SERVER = 256,
    KEY_CLIENT_FILE,
    KEY_TIMEOUT,
    KEY_OVERRIDE,
    KEY_TO_OVERRIDE,
    KEY_CHECKPOINT,
    KEY_GENERATION,
    KEY_TOPIC,
    KEY_AS,
    KEY_PARTITION,
    KEY_ACCEPT,
    KEY_CANCEL,
    KEY_KEEP,
    KEY_OFFLINE,
    KEY_SKIP,
    KEY_ALL,
    KEY_QUICK,
    KEY_YES,
    KEY_FORCE
};

/* clang-format off */
#define CLUSTER_ROWS                                                                               \
    {"bootstrap-server", KEY_SERVER, "HOST:PORT,...", 0, "Ask these nodes, not localhost:9092", 1},\
    {"command-config", KEY_CLIENT_FILE, "FILE", 0, "Read TLS and the login from FILE, as Kafka's " \
     "tools do", 1},                                                                               \
    {"timeout", KEY_TIMEOUT, "SECONDS", 0, "Wait so long for a cluster that does not answer, "     \
     "not 60 seconds", 1}
#define BUCKET_ROWS                                                                                \
    {"config", 'c', "FILE", 0, "Read the topicfs.backup keys from a node's FILE", 1},              \
    {"override", KEY_OVERRIDE, "KEY=VALUE", 0, "Set one key, over the file's", 1}
#define CHOICE_ROWS                                                                                \
    {"checkpoint", KEY_CHECKPOINT, "NAME|TIME", 0, "Take this checkpoint, or the newest whole one "\
     "until a time such as 2026-12-26T15:30:00Z or -2h", 0},                                       \
    {"generation", KEY_GENERATION, "ID", 0, "Take the generation whose id begins so", 0}
#define ACCEPT_ROW                                                                                 \
    {"accept", KEY_ACCEPT, "KIND,...", 0, "Go on in spite of the doubts of these kinds", 0}
/* clang-format on */

static const struct argp_option cluster_rows[] = {CLUSTER_ROWS, {0}};
static const struct argp_option restore_rows[] = {
    CHOICE_ROWS,
    {"topic", KEY_TOPIC, "TOPIC", 0, "Restore only this topic", 0},
    {"as", KEY_AS, "NAME", 0, "Give the restored topic this name", 0},
    {"offline", KEY_OFFLINE, NULL, 0, "Restore only the offline partitions, in place", 0},
    {"partition", KEY_PARTITION, "NUMBER", 0, "Restore only this offline partition of --topic", 0},
    {"skip-damaged", KEY_SKIP, NULL, 0, "Leave out the records of damaged objects", 0},
    {"keep-expired", KEY_KEEP, NULL, 0, "Turn retention.ms off where it would delete all records",
     0},
    ACCEPT_ROW,
    {"cancel", KEY_CANCEL, NULL, 0, "End the restore that is under way", 0},
    CLUSTER_ROWS,
    {0}};
static const struct argp_option repair_rows[] = {
    {"give-up", KEY_TOPIC, "TOPIC[/N]|CHECKPOINT", 0,
     "Do without the records that .health names as lost", 0},
    CLUSTER_ROWS,
    {0}};
static const struct argp_option prune_rows[] = {
    {"before", KEY_CHECKPOINT, "TIME", 0, "Also remove the checkpoints before a time such as -2h",
     0},
    CLUSTER_ROWS,
    {0}};
static const struct argp_option list_rows[] = {
    CHOICE_ROWS, {"all", KEY_ALL, NULL, 0, "Name every checkpoint", 0}, BUCKET_ROWS, {0}};
static const struct argp_option verify_rows[] = {
    CHOICE_ROWS,
    {"all", KEY_ALL, NULL, 0, "Verify every checkpoint", 0},
    ACCEPT_ROW,
    BUCKET_ROWS,
    {0}};
static const struct argp_option copy_rows[] = {
    {"to-override", KEY_TO_OVERRIDE, "KEY=VALUE", 0, "Set one key for the target only", 0},
    {"quick", KEY_QUICK, NULL, 0, "Do not read the objects that TARGET has in the same size", 0},
    BUCKET_ROWS,
    {0}};
static const struct argp_option forget_rows[] = {
    {"yes", KEY_YES, NULL, 0, "Do not ask for a confirmation", 0},
    {"force", KEY_FORCE, NULL, 0, "Also if it seems alive, or is the only one to restore from", 0},
    ACCEPT_ROW,
    BUCKET_ROWS,
    {0}};

static const struct verb {
    const char *name;
    int (*run)(struct backup_command *command);
    const struct argp_option *rows;
    const char *words; /* NULL: it asks a cluster. */
    const char *help;
} verbs[] = {
    {"status", backup_status_run, cluster_rows, NULL,
     "Shows how current a cluster's backup is.\vExit status 3: a part of the backup fails."},
    {"now", backup_now_run, cluster_rows, NULL,
     "Saves all that is committed, and prints the checkpoint's name."},
    {"restore", backup_restore_run, restore_rows, NULL,
     "Restores an empty cluster, one topic, or offline partitions.\vThe cluster does the work, and "
     "goes on if this "
     "command ends. Run it again to follow. Exit status 3: something was not restored."},
    {"repair", backup_repair_run, repair_rows, NULL,
     "Reads the backup through, and uploads again what is missing or damaged.\vExit status 3: "
     "the bucket lacks records that no disk has."},
    {"prune", backup_prune_run, prune_rows, NULL,
     "Makes room in a bucket that is full.\vThe newest checkpoint always stays."},
    {"list", backup_list_run, list_rows, "[URL]",
     "Lists generations, checkpoints and topics, without a node.\vURL is s3://BUCKET/PREFIX or a "
     "directory; the default is topicfs.backup.url."},
    {"verify", backup_verify_run, verify_rows, "[URL]",
     "Reads a backup through and names what is missing or damaged, without a node.\vExit status "
     "3: the backup is damaged, or may lack records. Exit status 1: it could not be read."},
    {"copy", backup_copy_run, copy_rows, "URL TARGET",
     "Copies the objects that TARGET lacks or has damaged, without a node.\vBoth are "
     "s3://BUCKET/PREFIX or a "
     "directory. Exit status 3: damaged objects were left out."},
    {"forget", backup_forget_run, forget_rows, "GENERATION [URL]",
     "Removes an old generation for good, without a node."},
};

enum { VERB_COUNT = sizeof verbs / sizeof verbs[0] };

struct parsing {
    struct backup_command *command;
    const struct verb *verb;
};

const char *backup_command_checkpoint(struct tool *tool, const char *typed)
{
    struct selector time;
    char text[CALENDAR_TEXT_BYTES];
    /* A number is rather the beginning of a name than milliseconds since 1970. */
    if (strchr(typed, '-') == NULL ||
        !selector_parse(tool_format(tool, "@%s", typed), wall_clock_ms(), &time) || time.value < 0)
        return typed;
    struct calendar_time when = {time.value / 1000, (int32_t)(time.value % 1000) * 1000000};
    return tool_format(tool, "%.*s", (int)calendar_print(when, 3, text), text);
}

const char *backup_command_url(struct tool *tool, const char *typed)
{
    if (strstr(typed, "://") != NULL)
        return typed;
    char *path = tool_allocate(tool, PATH_MAX, 1);
    if (realpath(typed, path) == NULL)
        tool_fail(tool, "%s: %s", typed, strerror(errno));
    return path;
}

static void word_take(const struct parsing *parsing, const char *word, struct argp_state *state)
{
    struct backup_command *command = parsing->command;
    if (parsing->verb->words == NULL)
        argp_error(state, "'%s' belongs to no option; the cluster knows where its backup is", word);
    else if (parsing->verb->run == backup_forget_run && state->arg_num == 0)
        command->generation = word;
    else if (command->url == NULL)
        command->url = word;
    else if (parsing->verb->run != backup_copy_run)
        argp_error(state, "more than one URL");
    else if (command->target == NULL)
        command->target = word;
    else
        argp_error(state, "more than one target");
}

static void words_check(const struct parsing *parsing, struct argp_state *state)
{
    const struct backup_command *command = parsing->command;
    bool chooses = command->checkpoint[0] != '\0';
    if (parsing->verb->run == backup_forget_run && command->generation[0] == '\0')
        argp_error(state, "the generation is missing: topicfs backup list shows the ids");
    if (parsing->verb->run == backup_copy_run && command->target == NULL)
        argp_error(state, "name the backup and the target");
    if (parsing->verb->run == backup_verify_run && command->all && chooses)
        argp_error(state, "both --all and --checkpoint");
    if (command->new_name[0] != '\0' && command->topic[0] == '\0')
        argp_error(state, "--as needs --topic");
    if (command->partition >= 0 && command->topic[0] == '\0')
        argp_error(state, "--partition needs --topic");
    if (command->cancels && (chooses || command->generation[0] || command->topic[0]))
        argp_error(state, "--cancel takes no checkpoint, generation or topic");
}

static void timeout_take(struct backup_command *command, const char *text, struct argp_state *state)
{
    char *end;
    long seconds = strtol(text, &end, 10);
    if (*end != '\0' || seconds < 1 || seconds > TIMEOUT_SECONDS_MAX)
        argp_error(state, "--timeout takes whole seconds, from 1 to %d", TIMEOUT_SECONDS_MAX);
    else
        command->timeout_ms = (int64_t)seconds * 1000;
}

static void partition_take(struct backup_command *command, const char *text,
                           struct argp_state *state)
{
    char *end;
    long number = strtol(text, &end, 10);
    if (*end != '\0' || number < 0 || number >= INT32_MAX)
        argp_error(state, "--partition takes the number of one partition");
    command->partition = (int32_t)number;
    command->is_offline = true;
}

static void accept_take(const struct parsing *parsing, const char *kinds, struct argp_state *state)
{
    const char *known = parsing->verb->run == backup_restore_run ? RESTORE_DOUBT_KINDS : "records";
    struct slice unknown = doubts_unknown_kind(kinds, known);
    if (unknown.size > 0)
        argp_error(state, "--accept takes %s, not %.*s", known, SLICE_PRINT(unknown));
    parsing->command->accept = kinds;
}

static bool flag_take(struct backup_command *command, int key)
{
    command->cancels |= key == KEY_CANCEL;
    command->is_offline |= key == KEY_OFFLINE;
    command->skips_damage |= key == KEY_SKIP;
    command->all |= key == KEY_ALL;
    command->keeps_expired |= key == KEY_KEEP;
    command->is_quick |= key == KEY_QUICK;
    command->is_confirmed |= key == KEY_YES;
    command->is_forced |= key == KEY_FORCE;
    return key >= KEY_CANCEL && key <= KEY_FORCE;
}

static error_t option_parse(int key, char *argument, struct argp_state *state)
{
    const struct parsing *parsing = state->input;
    struct backup_command *command = parsing->command;
    struct tool *tool = &command->tool;
    /* With an unset variable, --topic "$T" would otherwise mean the whole cluster. */
    if (argument != NULL && argument[0] == '\0')
        argp_error(state, "an argument is empty");
    switch (key) {
    case KEY_SERVER:
    case KEY_CLIENT_FILE:
        tool->arguments[tool->argument_count++] = (struct tool_argument){
            key == KEY_SERVER ? "bootstrap-server" : "command-config", argument};
        return 0;
    case KEY_TIMEOUT:
        timeout_take(command, argument, state);
        return 0;
    case 'c':
        command->node.config_file = argument;
        return 0;
    case KEY_OVERRIDE:
        command->node.overrides[command->node.override_count++] = argument;
        return 0;
    case KEY_TO_OVERRIDE:
        command->target_overrides[command->target_override_count++] = argument;
        return 0;
    case KEY_CHECKPOINT:
        command->checkpoint = backup_command_checkpoint(tool, argument);
        return 0;
    case KEY_GENERATION:
        command->generation = argument;
        return 0;
    case KEY_TOPIC:
        command->topic = argument;
        return 0;
    case KEY_PARTITION:
        partition_take(command, argument, state);
        return 0;
    case KEY_ACCEPT:
        accept_take(parsing, argument, state);
        return 0;
    case KEY_AS:
        command->new_name = argument;
        return 0;
    case ARGP_KEY_ARG:
        word_take(parsing, argument, state);
        return 0;
    case ARGP_KEY_END:
        words_check(parsing, state);
        return 0;
    default:
        return flag_take(command, key) ? 0 : ARGP_ERR_UNKNOWN;
    }
}

bool backup_command_is_meant(int argc, char **argv)
{
    if (argc < 3 || strcmp(argv[1], "backup") != 0)
        return false;
    return argv[2][0] != '-' || (argc == 3 && strcmp(argv[2], "--help") == 0);
}

static int verbs_print(const char *word)
{
    bool is_asked = strcmp(word, "help") == 0 || strcmp(word, "--help") == 0;
    if (!is_asked) {
        (void)fprintf(stderr, "topicfs backup: unknown command '%s': see topicfs backup --help\n",
                      word);
        return EXIT_USAGE;
    }
    tool_print("Usage: topicfs backup COMMAND [OPTION...]\n\n");
    for (size_t i = 0; i < VERB_COUNT; i++)
        tool_print("  %-8s %.*s\n", verbs[i].name, (int)strcspn(verbs[i].help, "\v"),
                   verbs[i].help);
    tool_print("\nEach takes --help. topicfs mount URL DIRECTORY shows a backup as files.\n"
               "See topicfs-backup(7).\n");
    return EXIT_SUCCESS;
}

static const char *default_brokers(struct tool *tool, const char *protocol)
{
    (void)tool;
    (void)protocol;
    return "localhost:9092";
}

int backup_command_run(int argc, char **argv)
{
    const struct verb *verb = verbs;
    while (verb < verbs + VERB_COUNT && strcmp(verb->name, argv[2]) != 0)
        verb++;
    if (verb == verbs + VERB_COUNT)
        return verbs_print(argv[2]);
    struct backup_command command = {
        .tool = {.name = "topicfs backup", .default_brokers = default_brokers},
        .checkpoint = "",
        .generation = "",
        .topic = "",
        .partition = -1,
        .accept = "",
        .new_name = ""};
    struct tool *tool = &command.tool;
    arena_init(&tool->arena, ARENA_BYTES_MAX);
    tool->name = argv[2] = tool_format(tool, "topicfs backup %s", verb->name);
    tool->arguments = tool_allocate(tool, (size_t)argc, sizeof *tool->arguments);
    command.node.overrides = tool_allocate(tool, (size_t)argc, sizeof(char *));
    command.target_overrides = tool_allocate(tool, (size_t)argc, sizeof(char *));
    const struct argp parser = {verb->rows, option_parse, verb->words, verb->help,
                                NULL,       NULL,         NULL};
    if (argp_parse(&parser, argc - 2, argv + 2, 0, NULL, &(struct parsing){&command, verb}) != 0)
        tool_fail(tool, "out of memory");
    command.node.container = access("/etc/topicfs/container", F_OK) == 0;
    if (command.url == NULL)
        diagnose_choose_file(&command.node);
    (void)signal(SIGPIPE, SIG_IGN); /* A closed socket is retried. */
    int status = verb->run(&command);
    if ((fflush(stdout) != 0 || ferror(stdout)) && errno != EPIPE)
        tool_fail(tool, "standard output: %s", strerror(errno));
    arena_done(&tool->arena);
    return status;
}
