/* SPDX-License-Identifier: Apache-2.0 */
/* The value that a program is writing to a small file: a setting, a group offset, a command. What
 * it writes between open(2) and close(2) is one value, in however many pieces it comes.
 *
 * Plain data and no I/O; the open file's `writing` lock is held around it. */
#ifndef FS_VALUE_H
#define FS_VALUE_H

#include "base/error.h"
#include "base/slice.h"
#include "base/text.h"
#include "fs/formats/outline.h"

#include <sys/types.h>

enum { VALUE_TEXT_BYTES_MAX = 64 << 10 };

enum value_kind {
    VALUE_SETTING,  /* One line. Blanks around it and comments are dropped. */
    VALUE_ORDER,    /* The same, but a write carries it out, and not the close. */
    VALUE_PASSWORD, /* One line. Blanks and '#' are data. */
    VALUE_DOCUMENT, /* The whole text, without a byte order mark. */
    VALUE_SCHEMA,   /* A document that must not be empty: see value_schema_is_due. */
};

struct value {
    size_t bytes_max; /* 0: VALUE_TEXT_BYTES_MAX. */
    struct text text; /* Written and not taken yet. */
    off_t begin;      /* The file position of its first byte; VALUE_ANYWHERE: the next write's. */
    /* A piece was refused, or its writer was killed: what follows it is not a value of its own. */
    enum error refused;
    bool has_lines; /* Of a document: no piece starts over after a refusal, as it may be line 2. */
    bool is_lost;   /* It was refused by a restart of the node, and .errors does not say so yet. */
    /* The last `failed_size` bytes are those of a write that has failed at `failed_at`: see
     * value_fail. `is_sealed`: only a repetition of that write may follow. */
    size_t failed_size;
    off_t failed_at;
    bool is_sealed;
    size_t unplaced;        /* The bytes of earlier such writes: the file's position lacks them. */
    struct outline outline; /* A schema: that of the first `outlined` bytes. */
    size_t outlined, checked_size;
};
#define VALUE_ANYWHERE ((off_t)-1)

/* Adds a piece. `appends`: the file was opened with O_APPEND, so the position says nothing. A piece
 * at or before the beginning starts over; one inside replaces what stands behind it. The errors
 * leave the value refused: INVALID_REQUEST when something is missing before the piece,
 * MESSAGE_TOO_LARGE, OUT_OF_MEMORY, and what an earlier piece was refused for. */
enum error value_add(struct value *value, off_t position, bool appends, struct slice piece);

/* Whether a piece at this position would be refused for an earlier piece's fault. */
bool value_stays_refused(const struct value *value, off_t position, bool appends);

/* Takes the last piece, of `size` bytes, back: its write(2) was interrupted. Closing now changes
 * nothing; writing the piece again goes on. */
void value_interrupt(struct value *value, size_t size);

/* The write of the last piece, of `size` bytes at `position`, has failed because the text is no
 * value so far. Closing now changes nothing. But a shell goes on after a failure, and the kernel
 * has not moved the position. So the next piece at that position continues the text, unless it has
 * the same bytes and is a repetition. */
void value_fail(struct value *value, enum error error, off_t position, size_t size);

/* Whether the piece would continue one whose write has failed. */
bool value_continues_failure(const struct value *value, off_t position, bool appends,
                             struct slice piece);

/* The `begin` for a value whose text is dropped. After a failed write its rest may come at the
 * position of its beginning, and must not start over. */
off_t value_begin_if_lost(const struct value *value);

/* Forgets what was written and refuses what follows, until somebody starts over or closes. */
void value_refuse(struct value *value, enum error error);

/* Forgets everything: the next write begins a value, wherever it is. */
void value_reset(struct value *value);

static inline bool value_is_empty(const struct value *value)
{
    return value->text.size == 0;
}

/* Whether it ends as `echo` ends one: nobody goes on behind a newline. */
static inline bool value_is_line(const struct value *value)
{
    return value->text.size > 0 && value->text.bytes[value->text.size - 1] == '\n';
}

/* Whether to check a schema now: when it has just ended, or has doubled since the last check. A
 * check for each line would cost the square of its size. */
bool value_schema_is_due(struct value *value);

/* Whether a write of that size looks like a full buffer, or like a part of a larger write. */
bool value_piece_is_full(size_t size);

/* How many bytes to check now that a piece of that size was added. Shells ignore the result of
 * close(2), so the write must refuse all that is known to be wrong. `seems_whole`: the program may
 * write nothing more, so a last line counts without its newline. */
size_t value_due_size(struct value *value, enum value_kind kind, size_t piece_size,
                      bool seems_whole);

/* Finds the value in written text; it is null when the text has only comments. Returns NULL, or why
 * the text is no value. */
const char *value_find(struct slice text, enum value_kind kind, struct slice *ret_value);

void value_done(struct value *value);

#endif
