/* SPDX-License-Identifier: Apache-2.0 */
/* Places in a partition, as people write them: in `P@SEL` names and in group offset files.
 *
 *   1500  start  end  +N  -N  @1763900000000  @2026-08-23T10:00:00Z  @-1h
 *
 * In a file name the '@' of times is left out where it cannot be mistaken: 0@-1h,
 * 0@2026-08-23T10:00:00Z; 0@-100 is a hundred records before the end. Pure; any thread. */
#ifndef FS_SELECTOR_H
#define FS_SELECTOR_H

#include <stdbool.h>
#include <stdint.h>

enum selector_kind {
    SELECTOR_OFFSET,   /* value: an offset. */
    SELECTOR_START,    /* The log start. */
    SELECTOR_END,      /* The high watermark. */
    SELECTOR_FORWARD,  /* value records after the place it is relative to. */
    SELECTOR_BACKWARD, /* value records before it. */
    SELECTOR_TIME      /* value: ms since 1970; the first record not older. */
};

struct selector {
    enum selector_kind kind;
    int64_t value;
    bool is_in_digits;     /* A time that was written as a number, so its unit may be wrong. */
    bool is_ago;           /* A time such as -1h, whose value moves with the clock. */
    bool has_leading_zero; /* As in 09:30 or 0930. Such a number is refused. */
};

/* What a group offset file is told. Times begin with '@'. */
bool selector_parse(const char *text, int64_t now_ms, struct selector *ret_selector);

/* Takes "PARTITION:OFFSET" and the blanks behind it off the front of a list. It refuses
 * leading zeros, because 00:30 is a time of day. */
bool selector_parse_pair(const char **list, int64_t *ret_partition, int64_t *ret_offset);

/* The part of a file name behind "P@": SEL or SEL:SEL. ret_has_end tells which. Forward is not
 * allowed there. */
bool selector_parse_range(const char *text, int64_t now_ms, struct selector *ret_from,
                          struct selector *ret_to, bool *ret_has_end);

/* Whether a range ends before it begins, whatever the records and the clock are. */
bool selector_range_is_reversed(const struct selector *from, const struct selector *to);

/* Returns "seconds", "microseconds", "nanoseconds" or "a date" if a time in digits looks like that,
 * with the time that it would then mean. Otherwise NULL. */
const char *selector_other_unit(const struct selector *selector, int64_t *ret_meant_ms);

/* Whether it is an offset that, in some unit, is a time of the last ten years or of the next. */
bool selector_offset_is_like_time(const struct selector *selector, int64_t now_ms,
                                  int64_t *ret_meant_ms);

#endif
