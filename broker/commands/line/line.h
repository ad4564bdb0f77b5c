/* SPDX-License-Identifier: Apache-2.0 */
/* A command line that was read by the table. */
#ifndef BROKER_COMMANDS_LINE_LINE_H
#define BROKER_COMMANDS_LINE_LINE_H

#include "commands/line/table.h"
#include "tools/tool.h"

enum {
    EXIT_USAGE = 2,
    EXIT_UNSOUND = 3 /* The command did its work, and found damage or trouble. */
};

struct given_option {
    enum option_id id;
    char *value; /* It points into argv, so that a secret can be overwritten. NULL: a flag. */
};

struct command_line {
    struct tool tool; /* Has the memory, and a name such as "topicfs backup restore". */
    const struct command_row *command; /* For a node it is program_row. */
    const struct command_row *verb;    /* Without a verb it is `command`. */
    struct given_option *options;
    char **operands;
    char **program; /* See takes_program. */
    uint32_t option_count, operand_count, program_count;
    const char *problem;       /* The first mistake in the options. */
    const char *early_problem; /* An unknown option, whose value may be the first operand. */
    enum option_id unfilled;   /* The last word is this option, and lacks its value. */
    bool has_own_mistake;      /* The problem is a long option that stands before any program. */
    bool has_ended_options;    /* By "--". */
    bool is_reaped;            /* A container ends with this process, so it cannot detach. */
};

/* Reads the words behind the program's name. It refuses nothing. */
void line_read(struct command_line *line, int count, char **words);
/* The same while more words may follow, so a command goes before a directory of its name. */
void line_read_unfinished(struct command_line *line, int count, char **words);
/* Ends the process unless the table allows the line. */
void line_check(struct command_line *line);
/* Overwrites the words of argv that may hold a secret. The line keeps copies. */
void line_hide_secrets(struct command_line *line);

/* Prints the mistake, and exits with EXIT_USAGE. */
noreturn void line_fail(const struct command_line *line, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

bool line_has(const struct command_line *line, enum option_id id);
/* These two give an option's last value, or else `absent`. */
const char *line_value(const struct command_line *line, enum option_id id, const char *absent);
int64_t line_number(const struct command_line *line, enum option_id id, int64_t absent);
/* The array has room for all options of the line. */
char **line_values(struct command_line *line, enum option_id id, size_t *ret_count);

/* Finds "--name" or its unambiguous abbreviation, with or without "=VALUE", or "-x". */
enum option_id option_find(const struct command_row *row, const char *word);
/* The same, but it also looks among the options of the row's verbs. */
enum option_id option_find_below(const struct command_row *row, const char *word);
bool option_has_letter(const struct command_row *row, enum option_id id);

/* Gives a command that is no daemon its memory, and prepares the process. */
void command_tool_open(struct tool *tool, const char *name);
/* Frees the memory. Fails if the output could not be written. */
void command_tool_close(struct tool *tool);

/* help.c */
void line_print_help(struct command_line *line);
/* completion.c: prints the ways to complete `word`, which follows the line. */
void line_print_completions(struct command_line *line, const char *word);

#endif
