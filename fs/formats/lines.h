/* SPDX-License-Identifier: Apache-2.0 */
/* Cutting what is written to an open file into lines.
 *
 *   write 1        write 2           write 3
 *   | aaa\nbb      | bbbb            | bb\ncc   |      lines: "aaa", "bbbbbbbb"; kept: "cc"
 *
 * A request's edge is no line's edge: the bytes behind the last '\n' are kept until their line ends
 * (the kernel cuts a write at 1 MiB and at page edges). A line larger than the limit is
 * refused whole, nothing of it is ever given out. One thread at a time.
 *
 * Records that say themselves how long they are (`measure` in fs/formats/format.h) are cut in the
 * same way, and are called lines here. One that is too large is refused as soon as it says so. */
#ifndef FS_LINES_H
#define FS_LINES_H

#include "base/error.h"
#include "base/slice.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct record_format;
struct record_input;

/* A zero-filled one is empty. */
struct lines {
    uint8_t *kept; /* The line begun and not ended. */
    size_t kept_size;
    size_t kept_capacity;
    uint32_t turn;       /* Another one whenever what is kept is not what it was, or longer. */
    enum error refusing; /* A line whose beginning was accepted is refused, for being too large say:
                            its rest is refused too, up to and with its '\n'. Else NONE. */
};

/* Frees what is kept; empty afterwards. */
void lines_done(struct lines *lines);

/* One request's bytes, being cut. */
struct lines_cut {
    struct lines *lines;
    struct slice rest;     /* Not given out yet. */
    size_t line_bytes_max; /* Without the '\n'. */
    /* How long a line is, by its first bytes; NULL: it ends with '\n'. Set behind lines_cut_start.
     */
    uint64_t (*measure)(struct slice bytes);
    size_t taken;                       /* Bytes of this request in lines given out. */
    bool joins;                         /* The next line begins with the kept bytes. */
    bool joined;                        /* A line that began with the kept bytes was given out. */
    const struct record_format *format; /* These two are set by lines_cut_check. */
    struct record_input *input;
    bool is_rest_wrong; /* The line that has not ended was refused. */
};

/* `bytes` are borrowed until the cut is over. */
void lines_cut_start(struct lines_cut *cut, struct lines *lines, struct slice bytes,
                     size_t line_bytes_max);

/* Cuts as the format says; it may be NULL. A line that begins in this request and does not end in
 * it is then refused at once if it is certain to be wrong: MALFORMED, with the reason in `input`.
 * Otherwise only close(2) could tell, and shells ignore that. */
void lines_cut_check(struct lines_cut *cut, const struct record_format *format,
                     struct record_input *input);

/* The next whole line, without its '\n'; it lies in the request or in lines->kept and is valid
 * until lines_cut_finish or the next change of `lines`. NOT_FOUND: no whole line is left.
 * MESSAGE_TOO_LARGE: the next line is too large already, or goes on with one that was (or what that
 * was refused for); OUT_OF_MEMORY. On error nothing changed. */
enum error lines_cut_next(struct lines_cut *cut, struct slice *ret_line);

/* After NOT_FOUND: gives the unended rest out as a line. It must not be empty. */
enum error lines_cut_rest(struct lines_cut *cut, struct slice *ret_line);

/* The line given out last counts as not given out: it is refused. `taken_before` is what `taken`
 * was before it. */
void lines_cut_back(struct lines_cut *cut, size_t taken_before);

/* The cut is over: with `keep_rest` (after NOT_FOUND) the unended rest is kept, else the request
 * counts only as far as lines were given out. The state before the request goes to *ret_previous,
 * for lines_restore when the lines could not be stored, else for lines_done. On error nothing
 * changed. */
enum error lines_cut_finish(struct lines_cut *cut, bool keep_rest, struct lines *ret_previous);

/* The request failed: as if it had not come. */
void lines_restore(struct lines *lines, struct lines *previous);

/* The request's first line is refused with `error`: drops what was kept of it, and remembers to
 * refuse what follows of it when bytes of it were accepted before. */
void lines_cut_refuse(struct lines_cut *cut, enum error error);

/* The line begun; empty when none. */
static inline struct slice lines_kept(const struct lines *lines)
{
    return slice_from(lines->kept, lines->kept_size);
}

/* Forgets the line begun. */
void lines_drop_kept(struct lines *lines);

/* Puts bytes into the line begun, from `at` on: over those that are there, and with zeros before
 * them where it was shorter. On error nothing changed. */
enum error lines_put_at(struct lines *lines, size_t at, struct slice bytes);

#endif
