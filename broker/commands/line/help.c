/* SPDX-License-Identifier: Apache-2.0 */
/* Prints a row of the table as --help. */
#include "base/assertion.h"
#include "commands/line/line.h"
#include "config/node/settings.h"
#include "health/reference.h"

enum { COLUMNS = 80, VERB_COLUMNS = 13, OPTION_COLUMNS = 30 };

/* The cursor is at column `indent`. A newline in the text begins a paragraph. */
static void wrapped_print(const char *text, int indent)
{
    for (int column = indent; *text != '\0';) {
        int size = (int)strcspn(text, " \n");
        if (column > indent && column + 1 + size > COLUMNS) {
            tool_print("\n%*s", indent, "");
            column = indent;
        }
        tool_print("%s%.*s", column > indent ? " " : "", size, text);
        column += (column > indent) + size;
        if (text[size] == '\n') {
            tool_print("\n");
            column = COLUMNS;
        }
        text += size + (text[size] != '\0');
    }
    tool_print("\n");
}

static void entry_print(const char *head, int width, const char *text)
{
    if ((int)strlen(head) + 4 > width)
        tool_print("  %s\n%*s", head, width, "");
    else
        tool_print("  %-*s", width - 2, head);
    wrapped_print(text, width);
}

static void option_print(struct tool *tool, const struct command_row *row, enum option_id id)
{
    const struct option_row *option = &option_rows[id];
    bool has_letter = option_has_letter(row, id);
    const char *head = has_letter ? tool_format(tool, "-%c", option->letter) : "  ";
    const char *text = option->help;
    uint32_t count = 0;
    if (text == NULL)
        return;
    if (option->name != NULL)
        head = tool_format(tool, "%s%c --%s", head, has_letter ? ',' : ' ', option->name);
    if (option->value != NULL)
        head = tool_format(tool, option->may_lack_value ? "%s[=%s]" : "%s %s", head, option->value);
    char **kinds = tool_split(tool, option->kinds == NULL ? "" : option->kinds, ',', &count);
    for (uint32_t i = 0; i < count; i++)
        text = tool_format(tool, "%s%c %s", text, i == 0 ? ':' : ',', kinds[i]);
    entry_print(head, OPTION_COLUMNS, text);
}

static void usage_print(const char *name, const struct command_row *row)
{
    const char *label = "Usage:";
    for (const char *form = row->operands; form != NULL; label = "   or:") {
        int size = (int)strcspn(form, "\n");
        tool_print("%s %s [OPTION...]%s%.*s\n", label, name, size > 0 ? " " : "", size, form);
        form = form[size] == '\0' ? NULL : form + size + 1;
    }
    if (row->verbs != NULL)
        tool_print("%s %s COMMAND [OPTION...] [ARGUMENT...]\n", label, name);
}

static void details_print(const struct command_row *row)
{
    if (row->details == NULL)
        return;
    tool_print("\n");
    wrapped_print(row->details, 0);
}

static void examples_print(const struct command_row *row)
{
    for (const struct example_row *at = row->examples; at != NULL && at->line != NULL; at++)
        tool_print("\n  # %s\n  %s\n", at->purpose, at->line);
}

static void options_print(struct tool *tool, const struct command_row *row, const char *title)
{
    const struct group_row *group = row->groups;
    for (const enum option_id *id = row->options; *id != OPTION_NONE; id++) {
        if (group != NULL && group->first == *id)
            tool_print("\n%s:\n", group++->title);
        else if (id == row->options)
            tool_print("\n%s:\n", title);
        option_print(tool, row, *id);
    }
    ASSERT(group == NULL || group->title == NULL); /* The groups are in the order of the options. */
}

static void row_print(struct command_line *line)
{
    struct tool *tool = &line->tool;
    const struct command_row *row = line->verb;
    const struct command_row *shown = row->operands == NULL ? &any_verb_row : row;
    usage_print(tool->name, row);
    wrapped_print(tool_format(tool, "%s.", row->summary), 0);
    examples_print(row);
    if (row->verbs != NULL) {
        tool_print("\nCommands, each with its own --help:\n");
        for (const struct command_row *verb = row->verbs; verb->name != NULL; verb++)
            entry_print(verb->name, VERB_COLUMNS, verb->summary);
    }
    options_print(tool, shown,
                  row == &program_row ? "Options of a node"
                  : shown == row      ? "Options"
                                      : "Options of the commands that ask a cluster");
    details_print(row);
    if (row != line->command)
        details_print(line->command);
}

void line_print_help(struct command_line *line)
{
    const char *subject = line_value(line, OPTION_HELP, NULL);
    if (subject == NULL)
        row_print(line);
    else if (strcmp(subject, "config") == 0)
        settings_print_help();
    else if (strcmp(subject, "reports") == 0)
        reference_print();
    else
        line_fail(line, "--help knows --help=config and --help=reports");
}
