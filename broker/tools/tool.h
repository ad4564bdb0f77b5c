/* SPDX-License-Identifier: Apache-2.0 */
/* One run of a command: its options, its memory and its errors. A command is short-lived, so an
 * error prints one line and ends the process with status 1, and memory is freed at the end. */
#ifndef BROKER_TOOLS_TOOL_H
#define BROKER_TOOLS_TOOL_H

#include "base/arena.h"
#include "base/error.h"
#include "base/regex.h"

#include <stdnoreturn.h>

struct tool_argument {
    const char *option; /* The first name in the list of options. NULL: a plain word. */
    const char *value;  /* NULL: none. */
};

struct tool {
    const char *name;
    const char *error_prefix; /* If set, errors also go to standard output, behind this text. */
    /* Gives a list of HOST:PORT for a security.protocol. NULL: the user must name the brokers. */
    const char *(*default_brokers)(struct tool *tool, const char *protocol);
    struct tool_argument *arguments;
    uint32_t argument_count;
    struct arena arena;
};

/* `options` lists the names with blanks between them. "a|b" are two names of one option, "a=" needs
 * a value and "a?" may have one. Any other option is refused. Answers --help and --version. */
void tool_parse(struct tool *tool, const char *options, int count, char **words);

/* Overwrites a word of argv, which every user can read with ps(1), and returns a copy. */
char *tool_hide(struct tool *tool, char *word);

/* Prepares the standard streams and the signals for a command that uses sockets. */
void tool_prepare_process(const struct tool *tool);

bool tool_has(const struct tool *tool, const char *option);

/* The value of an option that may be given once; NULL if it is absent. */
const char *tool_value(const struct tool *tool, const char *option);
const char *tool_required(const struct tool *tool, const char *option);
int64_t tool_number(const struct tool *tool, const char *option, int64_t absent, int64_t max);

/* The next value of an option from `*position` on, which begins at 0. NULL at the end. With
 * `option` NULL, the next plain word. */
const char *tool_next(const struct tool *tool, const char *option, uint32_t *position);

/* Returns the one option of the list that is given. Fails unless there is exactly one. */
const char *tool_action(const struct tool *tool, const char *actions);

/* Fails if `option` is given together with an option of the list. */
void tool_exclude(const struct tool *tool, const char *option, const char *others);

/* A number from 0 to `max`. `name` is for the message. */
int64_t tool_parse_number(const struct tool *tool, const char *name, const char *text, int64_t max);

/* Reads a number of either sign. */
int64_t tool_parse_signed(const struct tool *tool, const char *name, const char *text);

/* Splits at each `separator` outside square brackets, and trims the parts. NULL ends the list. */
char **tool_split(struct tool *tool, const char *text, char separator, uint32_t *ret_count);

/* Compiles a pattern of Java. Free the result with pcre2_code_free. */
pcre2_code *tool_pattern(const struct tool *tool, const char *pattern);
bool tool_pattern_matches(const struct tool *tool, const pcre2_code *code, struct slice name);

/* Whether a pattern of Java matches the whole name. A comma means "or", as in Kafka's tools. */
bool tool_matches(const struct tool *tool, const char *pattern, struct slice name);

/* Reads a file or a pipe of at most `mebibytes_max` MiB. A NUL follows the bytes. */
struct slice tool_read_file(struct tool *tool, const char *path, size_t mebibytes_max);

/* Zero-filled. These never return NULL. */
void *tool_allocate(struct tool *tool, size_t count, size_t size);
char *tool_format(struct tool *tool, const char *format, ...) __attribute__((format(printf, 2, 3)));

enum { COLUMN_MIN = 15 };

/* The width of a column that must hold `text` too. */
static inline int column_widen(int width, struct slice text)
{
    return (int)text.size > width ? (int)text.size : width;
}

/* Writes to standard output. main reports a failed write. */
void tool_print(const char *format, ...) __attribute__((format(printf, 1, 2)));
void tool_warn(const struct tool *tool, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
noreturn void tool_fail(const struct tool *tool, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Fails unless a broker's error code is 0. `message` may be null. */
void tool_check(struct tool *tool, int16_t code, struct slice message);

/* The broker's message, or else the words for its error code. */
struct slice tool_message(int16_t code, struct slice message);

/* An error code as Java prints it, since scripts search for the exception's name. */
const char *tool_exception(struct tool *tool, int16_t code, struct slice message);

#endif
