/* SPDX-License-Identifier: Apache-2.0 */
/* Cuts CSV into rows and fields, by RFC 4180 with any separator and line end. A quote inside a
 * field that does not begin with one is data. */
#ifndef BROKER_COMMANDS_LOAD_CSV_H
#define BROKER_COMMANDS_LOAD_CSV_H

#include "commands/load/input.h"

enum { CSV_COLUMNS_MAX = 100000 };

struct csv_field {
    struct slice text; /* Without its outer quotes. Inner ones are still doubled. */
    bool is_quoted;
    bool is_plain; /* A string of JSON needs no escape for it. */
};

struct csv_reader {
    struct load_input *input;
    uint8_t separator;
    bool keeps_blank_lines; /* In a single column, a line of spaces is a value. */

    /* The last row. It is valid until the next call. */
    struct csv_field *fields;
    uint32_t count;
    int64_t line;
    const char *line_end; /* "LF", "CR LF" or "CR". NULL: it has none. */

    int64_t empty_rows; /* So many were left out. */
    uint8_t classes[256];
};

/* Call csv_close in any case. */
bool csv_open(struct csv_reader *reader, struct load_input *input);
void csv_close(struct csv_reader *reader);

/* Begins again, behind `skip` lines. */
bool csv_start(struct csv_reader *reader, uint8_t separator, int64_t skip);

/* Reads the next row that has a value. False: the end, or a problem. */
bool csv_next(struct csv_reader *reader);

/* The part of the field from `*position`, up to and with its next quote. Empty at the end. */
struct slice csv_field_part(const struct csv_field *field, size_t *position);

#endif
