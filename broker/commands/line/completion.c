/* SPDX-License-Identifier: Apache-2.0 */
/* Answers `topicfs --complete WORD...` for the scripts in examples/debian.
 *
 * The first line has "files", "directories" or "words": the shell completes paths itself. Behind a
 * blank follows the size of the last word's head that stays, such as "--config=". Each other line
 * has a word that may follow that head, a tab, and a description. */
#include "commands/line/line.h"
#include "config/config.h"

static void head_print(enum offer offer, ptrdiff_t size)
{
    tool_print("%s %td\n",
               offer == OFFER_FILES         ? "files"
               : offer == OFFER_DIRECTORIES ? "directories"
                                            : "words",
               size);
}

static void word_offer(const char *typed, const char *word, const char *description)
{
    if (strncmp(word, typed, strlen(typed)) == 0)
        tool_print("%s\t%s\n", word, description);
}

static void list_offer(struct tool *tool, const char *typed, const char *list)
{
    uint32_t count;
    char **words = tool_split(tool, list, ',', &count);
    for (uint32_t i = 0; i < count; i++)
        word_offer(typed, words[i], "");
}

/* `value` points into `word`. */
static void values_offer(struct tool *tool, enum option_id id, const char *word, const char *value)
{
    const struct option_row *option = &option_rows[id];
    const char *list = option->kinds != NULL ? option->kinds : option->hints;
    const char *comma = strrchr(value, ',');
    if (list != NULL && comma != NULL)
        value = comma + 1;
    head_print(option->offer, value - word);
    if (list != NULL)
        list_offer(tool, value, list);
    for (uint32_t i = 0; option->offer == OFFER_KEYS && i < config_row_count; i++) {
        if (config_rows[i].scope == CONFIG_NODE)
            word_offer(value, tool_format(tool, "%s=", config_rows[i].key), "");
    }
}

static void options_offer(struct tool *tool, const struct command_row *row, const char *word)
{
    head_print(OFFER_NOTHING, 0);
    for (const enum option_id *id = row->options; *id != OPTION_NONE; id++) {
        const struct option_row *option = &option_rows[*id];
        if (option->help != NULL && option->name != NULL)
            word_offer(word, tool_format(tool, "--%s", option->name), option->help);
        if (option->help != NULL && option_has_letter(row, *id))
            word_offer(word, tool_format(tool, "-%c", option->letter), option->help);
    }
}

static void operands_offer(struct command_line *line, const char *word)
{
    const struct command_row *row = line->verb;
    bool is_help = line_has(line, OPTION_HELP);
    head_print(line->operand_count < row->operands_max && !is_help ? row->offer : OFFER_NOTHING, 0);
    if (row->verbs == NULL || line->operand_count > 0)
        return;
    if (row == &program_row && is_help)
        list_offer(&line->tool, word, option_rows[OPTION_HELP].hints);
    else if (row == &program_row && line->option_count > 0 && line->problem == NULL)
        return; /* A mount point follows the options of a node. */
    for (const struct command_row *verb = row->verbs; verb->name != NULL; verb++)
        word_offer(word, verb->name, verb->summary);
}

void line_print_completions(struct command_line *line, const char *word)
{
    const struct command_row *row = line->verb;
    const char *sign = strchr(word, '=');
    if (line->unfilled != OPTION_NONE)
        values_offer(&line->tool, line->unfilled, word, word);
    else if (row->takes_program && line->has_ended_options)
        head_print(OFFER_FILES, 0);
    else if (word[0] != '-' || line->has_ended_options ||
             (row->takes_text && line->operand_count == 1))
        operands_offer(line, word);
    else if (word[1] == '-' && sign != NULL)
        values_offer(&line->tool, option_find_below(row, word), word, sign + 1);
    else
        options_offer(&line->tool, row->operands == NULL ? &any_verb_row : row, word);
}
