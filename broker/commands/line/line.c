/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the command, and then reads the other words by its row. The syntax is that of
 * getopt_long(3), but an option may stand before the verb that has it. */
#include "commands/line/line.h"

#include "base/doubts.h"
#include "base/edit_distance.h"
#include "base/typed_text.h"
#include "foreign/brokers.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdarg.h>
#include <unistd.h>

enum { ARENA_BYTES_MAX = 1 << 30 };

/* ---- look-ups in the table ---- */

static bool is_abbreviation(const char *word, const struct option_row *option)
{
    size_t size = strcspn(word + 2, "=");
    return option->name != NULL && size > 0 && strncmp(option->name, word + 2, size) == 0;
}

enum option_id option_find(const struct command_row *row, const char *word)
{
    enum option_id found = OPTION_NONE;
    uint32_t count = 0;
    for (const enum option_id *id = row->options; *id != OPTION_NONE; id++) {
        const struct option_row *option = &option_rows[*id];
        if (word[1] == option->letter)
            return *id;
        if (word[1] != '-' || !is_abbreviation(word, option))
            continue;
        if (strlen(option->name) == strcspn(word + 2, "="))
            return *id;
        found = *id;
        count++;
    }
    return count == 1 ? found : OPTION_NONE;
}

enum option_id option_find_below(const struct command_row *row, const char *word)
{
    enum option_id id = option_find(row, word);
    for (const struct command_row *verb = row->verbs;
         id == OPTION_NONE && verb != NULL && verb->name != NULL; verb++)
        id = option_find(verb, word);
    return id;
}

bool option_has_letter(const struct command_row *row, enum option_id id)
{
    const char word[] = {'-', option_rows[id].letter, '\0'};
    return word[1] != '\0' && option_find(row, word) == id;
}

static const struct command_row *verb_find(const struct command_row *row, const char *word)
{
    for (const struct command_row *verb = row->verbs; verb != NULL && verb->name != NULL; verb++) {
        if (strcmp(verb->name, word) == 0)
            return verb;
    }
    return NULL;
}

/* ---- suggestions ---- */

struct nearest {
    const char *word, *name;
    uint32_t distance;
};

/* A tie goes to a name with the word's letters, since two of them are often swapped. */
static void nearest_offer(struct nearest *nearest, const char *name)
{
    const char *word = nearest->word;
    bool is_near = strncmp(name, word, strlen(word)) == 0 ||
                   (strlen(word) > strlen(name) && slice_ends_with(slice_of(word), name));
    uint32_t edits = is_near ? 1 : edit_distance(word, name);
    uint32_t distance = 2 * edits + (word[strspn(word, name)] != '\0');
    if (nearest->name == NULL || distance < nearest->distance)
        *nearest = (struct nearest){word, name, distance};
}

static const char *option_mistake(struct command_line *line, const char *typed)
{
    struct tool *tool = &line->tool;
    /* The value may be a secret. */
    const char *word = tool_format(tool, "%.*s", (int)strcspn(typed, "="), typed), *fitting = "";
    struct nearest nearest = {.word = word + 2};
    for (const enum option_id *id = line->verb->options; word[1] == '-' && *id != OPTION_NONE;
         id++) {
        const struct option_row *option = &option_rows[*id];
        if (is_abbreviation(word, option))
            fitting = tool_format(tool, "%s or --%s", fitting, option->name);
        if (option->name != NULL && option->help != NULL)
            nearest_offer(&nearest, option->name);
    }
    if (fitting[0] != '\0')
        return tool_format(tool, "%s may mean%s", word, fitting + strlen(" or"));
    if (option_find_below(line->command, word) != OPTION_NONE ||
        option_find_below(&program_row, word) != OPTION_NONE)
        return tool_format(tool, "%s takes no %s",
                           line->verb == &program_row ? "a node" : "this command", word);
    if (nearest.name == NULL || nearest.distance > strlen(nearest.word) + 1)
        return tool_format(tool, "unknown option %s", word);
    return tool_format(tool, "unknown option %s; the nearest is --%s", word, nearest.name);
}

static noreturn void command_refuse(struct command_line *line, const char *word)
{
    struct nearest nearest = {.word = word};
    if (line->verb == &program_row && (strcmp(word, "start") == 0 || strcmp(word, "stop") == 0))
        line_fail(
            line,
            "unknown command '%s': 'topicfs MOUNTPOINT' starts a node, and unmounting stops it",
            word);
    for (const struct command_row *row = line->verb->verbs; row->name != NULL; row++) {
        if (verb_find(row, word) != NULL && (nearest.name == NULL || nearest.distance > 0))
            nearest = (struct nearest){word, tool_format(&line->tool, "%s %s", row->name, word), 0};
        nearest_offer(&nearest, row->name);
    }
    bool may_be_path =
        line->verb == &program_row && line->operand_count == 1 && access(word, F_OK) != 0;
    line_fail(line, "unknown command '%s'%s; the nearest command is '%s'", word,
              may_be_path ? ", and no such directory" : "", nearest.name);
}

/* ---- reading ---- */

static bool is_option(const char *word)
{
    return word[0] == '-' && word[1] != '\0';
}

static void problem_note(struct command_line *line, const char *problem)
{
    if (line->problem == NULL)
        line->problem = problem;
}

static void option_add(struct command_line *line, enum option_id id, char *value)
{
    enum option_id same = option_rows[id].same_as;
    line->options[line->option_count].id = same != OPTION_NONE ? same : id;
    line->options[line->option_count++].value = value;
}

/* Before the verb is known, an option of any verb may have to be skipped with its value. */
static enum option_id option_read(struct command_line *line, const char *word)
{
    enum option_id id = option_find(line->verb, word);
    if (id != OPTION_NONE)
        return id;
    const char *mistake = option_mistake(line, word);
    problem_note(line, mistake);
    line->has_own_mistake |= word[1] == '-' && line->operand_count <= line->verb->operands_max &&
                             line->problem == mistake;
    id = option_find_below(line->verb, word);
    if (id == OPTION_NONE && line->operand_count == 0)
        line->early_problem = mistake;
    return id;
}

static void long_option_read(struct command_line *line, char *word)
{
    enum option_id id = option_read(line, word);
    const struct option_row *option = &option_rows[id];
    char *sign = strchr(word, '=');
    if (id == OPTION_NONE)
        return;
    if (sign == NULL && option->value != NULL && !option->may_lack_value)
        line->unfilled = id;
    else if (sign != NULL && option->value == NULL && id != OPTION_HELP)
        problem_note(line, tool_format(&line->tool, "--%s takes no value", option->name));
    else
        option_add(line, id, sign == NULL ? NULL : sign + 1);
}

static void letters_read(struct command_line *line, char *letters)
{
    for (char *at = letters; *at != '\0'; at++) {
        enum option_id id = option_read(line, (const char[]){'-', *at, '\0'});
        if (id == OPTION_NONE)
            return;
        if (option_rows[id].value == NULL) {
            option_add(line, id, NULL);
        } else if (at[1] == '\0') {
            line->unfilled = id;
        } else {
            option_add(line, id, at + 1);
            return;
        }
    }
}

/* Reads all words by the row line->verb. The first `names` operands have led to that row. */
static void words_read(struct command_line *line, int count, char **words, uint32_t names)
{
    line->option_count = line->operand_count = line->program_count = 0;
    line->problem = line->early_problem = NULL;
    line->unfilled = OPTION_NONE;
    line->has_ended_options = line->has_own_mistake = false;
    for (int i = 0; i < count; i++) {
        char *word = words[i];
        bool is_operand = !is_option(word) || line->has_ended_options ||
                          (line->verb->takes_text && line->operand_count == 1);
        if (line->unfilled != OPTION_NONE) {
            option_add(line, line->unfilled, word);
            line->unfilled = OPTION_NONE;
        } else if (is_operand && names > 0) {
            names--;
            if (strcmp(word, "help") == 0 || strcmp(word, "version") == 0)
                option_add(line, word[0] == 'h' ? OPTION_HELP : OPTION_VERSION, NULL);
            /* In `files -- ls -l` the verb has options of its own. */
            line->has_ended_options &= strcmp(line->command->name, "files") != 0;
        } else if (line->has_ended_options && line->verb->takes_program) {
            line->program = words + i;
            line->program_count = (uint32_t)(count - i);
            return;
        } else if (is_operand) {
            line->operands[line->operand_count++] = word;
        } else if (strcmp(word, "--") == 0) {
            line->has_ended_options = true;
        } else if (word[1] == '-') {
            long_option_read(line, word);
        } else {
            letters_read(line, word + 1);
        }
    }
}

/* stat(2) would wait at a mount that is kept for the next node, and fail at a dead one. */
static bool is_directory(const char *path)
{
    int descriptor = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (descriptor < 0)
        return errno == ENOTCONN;
    (void)close(descriptor);
    return true;
}

/* A container's node makes its mount point, and --diagnose needs none. */
static bool may_be_mount_point(const struct command_line *line, const char *word)
{
    return strchr(word, '/') != NULL || line_has(line, OPTION_CONTAINER) ||
           line_has(line, OPTION_DIAGNOSE) || is_directory(word);
}

/* A mount point may have the name of a command, if all other words are options of a node. */
static bool starts_node(const struct command_line *line, const char *first_word)
{
    if (line->operand_count != 1 || line->problem != NULL || line_has(line, OPTION_HELP))
        return false;
    const char *word = line->operands[0];
    if (strcmp(word, "recover") == 0 && (word == first_word || line_has(line, OPTION_CONTAINER)))
        return false;
    return may_be_mount_point(line, word);
}

static void verb_enter(struct command_line *line, const struct command_row *verb)
{
    line->verb = verb;
    if (line->command == &program_row)
        line->command = verb;
    line->tool.name = tool_format(&line->tool, "%s %s", line->tool.name, verb->name);
}

/* Returns false unless the first operand names a verb, or asks for the help or the version. */
static bool name_take(struct command_line *line)
{
    const struct command_row *row = line->verb;
    const char *word = line->operands[0];
    if (strcmp(word, "help") == 0 || strcmp(word, "version") == 0)
        return row->verbs != NULL || row->operands_max == 0 ||
               (row == line->command &&
                line->operand_count + line->option_count + line->program_count == 1);
    const struct command_row *verb = verb_find(row, word);
    if (verb != NULL)
        verb_enter(line, verb);
    return verb != NULL;
}

static void line_begin(struct command_line *line, int count, char **words)
{
    size_t letters = 0;
    *line = (struct command_line){
        .tool.name = program_row.name, .command = &program_row, .verb = &program_row};
    arena_init(&line->tool.arena, ARENA_BYTES_MAX);
    for (int i = 0; i < count; i++)
        letters += is_option(words[i]) ? strlen(words[i]) : 1;
    line->options = tool_allocate(&line->tool, letters, sizeof *line->options);
    line->operands = tool_allocate(&line->tool, (size_t)count, sizeof *line->operands);
    words_read(line, count, words, 0);
}

static void names_read(struct command_line *line, int count, char **words)
{
    for (uint32_t names = 1; line->operand_count > 0 && name_take(line); names++)
        words_read(line, count, words, names);
}

void line_read(struct command_line *line, int count, char **words)
{
    line_begin(line, count, words);
    if (count > 0 && !starts_node(line, words[0]))
        names_read(line, count, words);
    else if (count == 1 && verb_find(&program_row, words[0]) != NULL)
        tool_warn(&line->tool,
                  "./%s is a directory, so this starts a node on it; run the command from another "
                  "directory",
                  words[0]);
}

void line_read_unfinished(struct command_line *line, int count, char **words)
{
    line_begin(line, count, words);
    names_read(line, count, words);
}

/* ---- checking ---- */

void line_fail(const struct command_line *line, const char *format, ...)
{
    char message[1024];
    va_list values;
    va_start(values, format);
    (void)vsnprintf(message, sizeof message, format, values);
    va_end(values);
    tool_warn(&line->tool, "%s: see %s --help", message, line->tool.name);
    _exit(EXIT_USAGE);
}

static const char *option_text(struct command_line *line, enum option_id id)
{
    const struct option_row *option = &option_rows[id];
    return option->name != NULL ? tool_format(&line->tool, "--%s", option->name)
                                : tool_format(&line->tool, "-%c", option->letter);
}

static void empty_check(const struct command_line *line, const char *word)
{
    if (line->command->refuses_empty && typed_trim(slice_of(word)).size == 0)
        line_fail(line, "an argument is empty");
}

/* An empty list leaves the brokers to the client file. Some commands allow line ends in it. */
static void brokers_check(struct command_line *line, const char *list)
{
    struct failure failure = {0};
    struct brokers *brokers = tool_allocate(&line->tool, 1, sizeof *brokers);
    if (strpbrk(list, "\r\n") == NULL &&
        brokers_parse(list, NULL, brokers, &failure) != ERROR_NONE && brokers->count > 0)
        line_fail(line, "%s", failure.where);
}

static void value_check(struct command_line *line, enum option_id id, const char *value)
{
    const struct option_row *option = &option_rows[id];
    char *end;
    empty_check(line, value);
    /* A mount's source may also be the path of a backup. */
    if (id == OPTION_BROKERS || (id == OPTION_MOUNT_BROKERS && strchr(value, '/') == NULL))
        brokers_check(line, value);
    struct slice unknown =
        option->kinds == NULL ? SLICE_EMPTY : doubts_unknown_kind(value, option->kinds);
    if (unknown.size > 0)
        line_fail(line, "--%s takes %s, not %.*s", option->name, option->kinds,
                  SLICE_PRINT(unknown));
    errno = 0;
    int64_t number = strtoll(value, &end, 10);
    if (option->max > 0 && (errno != 0 || end == value || *end != '\0' || number < option->min ||
                            number > option->max))
        line_fail(line, "%s takes a whole number from %" PRId64 " to %" PRId64 ", not '%s'",
                  option_text(line, id), option->min, option->max, value);
}

static void options_check(struct command_line *line)
{
    bool is_seen[OPTION_COUNT] = {false};
    if (line->problem != NULL)
        line_fail(line, "%s", line->problem);
    if (line->unfilled != OPTION_NONE)
        line_fail(line, "no value follows %s", option_text(line, line->unfilled));
    for (uint32_t i = 0; i < line->option_count; i++) {
        const struct given_option *given = &line->options[i];
        if (is_seen[given->id] && line->command->refuses_repeats && given->id != OPTION_PROPERTY &&
            !option_rows[given->id].may_repeat)
            line_fail(line, "%s is given twice", option_text(line, given->id));
        is_seen[given->id] = true;
        if (given->value != NULL)
            value_check(line, given->id, given->value);
    }
}

/* The first operand stands where a command or a verb is expected. */
static void name_check(struct command_line *line)
{
    char *word = line->operands[0];
    if (line->early_problem != NULL)
        line_fail(line, "%s", line->early_problem);
    if (line->verb != &program_row)
        command_refuse(line, word);
    if (line_has(line, OPTION_HELP) &&
        (strcmp(word, "config") == 0 || strcmp(word, "reports") == 0))
        option_add(line, OPTION_HELP, word);
    else if (!may_be_mount_point(line, word))
        command_refuse(line, word);
}

void line_check(struct command_line *line)
{
    const struct command_row *verb = line->verb;
    if (verb->verbs != NULL && line->operand_count > 0)
        name_check(line);
    if (line_has(line, OPTION_HELP) || line_has(line, OPTION_VERSION))
        return;
    if (verb->verbs != NULL && verb->operands == NULL) {
        const char *names = "";
        for (const struct command_row *row = verb->verbs; row->name != NULL; row++)
            names = tool_format(&line->tool, "%s, %s", names, row->name);
        line_fail(line, "no command is given; there are%s", names + 1);
    }
    /* Without "--", the program's own options would be called unknown. */
    if (verb->takes_program && !line->has_ended_options && !line->has_own_mistake &&
        line->operand_count > verb->operands_max)
        line_fail(line, "put -- before the program");
    options_check(line);
    if (line->operand_count < verb->operands_min)
        line_fail(line, "%s", verb->missing);
    if (line->operand_count > verb->operands_max)
        line_fail(line, "a word too many: %s", line->operands[verb->operands_max]);
    for (uint32_t i = 0; i < line->operand_count; i++)
        empty_check(line, line->operands[i]);
}

void line_hide_secrets(struct command_line *line)
{
    for (uint32_t i = 0; i < line->option_count; i++) {
        struct given_option *given = &line->options[i];
        if (given->id == OPTION_PROPERTY)
            given->value = tool_hide(&line->tool, given->value);
    }
    if (line->verb->takes_text && line->operand_count == 2) /* It may be a user's password. */
        line->operands[1] = tool_hide(&line->tool, line->operands[1]);
}

/* ---- for the commands ---- */

static const struct given_option *last_of(const struct command_line *line, enum option_id id)
{
    for (uint32_t i = line->option_count; i > 0; i--) {
        if (line->options[i - 1].id == id)
            return &line->options[i - 1];
    }
    return NULL;
}

bool line_has(const struct command_line *line, enum option_id id)
{
    return last_of(line, id) != NULL;
}

const char *line_value(const struct command_line *line, enum option_id id, const char *absent)
{
    const struct given_option *given = last_of(line, id);
    return given == NULL || given->value == NULL ? absent : given->value;
}

int64_t line_number(const struct command_line *line, enum option_id id, int64_t absent)
{
    const char *value = line_value(line, id, NULL);
    return value == NULL ? absent : strtoll(value, NULL, 10);
}

char **line_values(struct command_line *line, enum option_id id, size_t *ret_count)
{
    char **values = tool_allocate(&line->tool, line->option_count, sizeof *values);
    *ret_count = 0;
    for (uint32_t i = 0; i < line->option_count; i++) {
        if (line->options[i].id == id)
            values[(*ret_count)++] = line->options[i].value;
    }
    return values;
}

void command_tool_open(struct tool *tool, const char *name)
{
    *tool = (struct tool){.name = name};
    arena_init(&tool->arena, ARENA_BYTES_MAX);
    tool_prepare_process(tool);
}

void command_tool_close(struct tool *tool)
{
    if ((fflush(stdout) != 0 || ferror(stdout)) && errno != EPIPE)
        tool_fail(tool, "standard output: %s", strerror(errno));
    arena_done(&tool->arena);
}
