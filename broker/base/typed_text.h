/* SPDX-License-Identifier: Apache-2.0 */
/* The reader of text that people type and editors save: settings, rules, maps, passwords, records.
 * It takes a byte order mark, CR LF, blank lines and a missing last newline, and counts lines for
 * error messages. Pure: it allocates nothing, and every slice points into the text.
 *
 *   struct typed_text reader = typed_text_start(text, TYPED_SETTINGS);
 *   while (typed_text_next(&reader, &line)) ...
 *   if (reader.problem != NULL) ... "line %u: %s", reader.line, reader.problem */
#ifndef BROKER_BASE_TYPED_TEXT_H
#define BROKER_BASE_TYPED_TEXT_H

#include "base/slice.h"
#include "base/text.h"

enum typed_kind {
    TYPED_SETTINGS, /* Lines are trimmed, and a line that begins with '#' is a comment. */
    TYPED_DATA,     /* Blanks and '#' are data. Only empty lines are skipped. */
};

struct typed_text {
    struct slice rest;
    enum typed_kind kind;
    uint32_t line;       /* The number of the line that was read last, from 1. */
    bool has_comment;    /* A comment line was skipped. */
    const char *problem; /* Why reading stopped before the end; NULL if it did not. */
};

struct typed_text typed_text_start(struct slice text, enum typed_kind kind);

/* The next line with content, without its line end. False at the end, or with a problem. */
bool typed_text_next(struct typed_text *reader, struct slice *ret_line);

/* ---- single lines, for callers that cut a stream into lines themselves ---- */

#define TYPED_NUL_PROBLEM "the text has a NUL byte: if it is UTF-16, save it as UTF-8"

#define TYPED_RETURN_PROBLEM "the line has a carriage return inside: end lines with LF or CR LF"

/* True for a carriage return between other text, as in a file whose lines end with CR alone. */
bool typed_has_inner_return(struct slice line);

/* Typed text is UTF-8 and has no NUL. UTF-16 has one in each character of ASCII. */
bool typed_has_nul(struct slice text);

/* Without a UTF-8 byte order mark at the start. */
struct slice typed_without_mark(struct slice line);

/* Without one carriage return at the end. */
struct slice typed_without_return(struct slice line);

/* Without spaces, tabs and line ends at both ends. */
struct slice typed_trim(struct slice text);

/* ---- the parts of a line of settings ---- */

/* Takes the first word off `rest`, and the blanks around it. Empty when no word is left. */
struct slice typed_word(struct slice *rest);

/* The trimmed text before the first '#' that follows a blank. */
struct slice typed_without_comment(struct slice line);

/* The same for a principal at the end of a line. A principal may hold blanks and '#', so only
 * "User:ann # note" has a comment: one word without '=', and blanks around the '#'. Returns NULL,
 * or the problem when another '#' follows a blank. */
const char *typed_principal(struct slice rest, struct slice *ret_principal);

/* NULL, or why a typed principal most likely ends in a comment or a stray terminator:
 * "User:eve // left", "User:eve#left", "User:eve;". The text names the escape. */
const char *typed_principal_doubt(struct slice typed);

/* Adds the bytes with \xNN for quotes, backslashes, control characters, bytes beyond ASCII, blanks
 * at the ends, a '#' after a blank, and the characters of `also`. */
void typed_escape(struct text *text, struct slice bytes, const char *also);

/* The same for a principal, so that typed_principal_doubt finds nothing. `in_quotes`: it will stand
 * between a shell's single quotes. */
void typed_escape_principal(struct text *text, struct slice principal, bool in_quotes);

/* Replaces each \xNN. Other backslashes are data, as in "CN=Doe\, Jo". False: the result is longer
 * than `size`. The result lies in `out`. */
bool typed_unescape(struct slice text, uint8_t *out, size_t size, struct slice *ret_bytes);

#endif
