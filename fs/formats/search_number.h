/* SPDX-License-Identifier: Apache-2.0 */
/* Compares decimal numbers of any length and spelling, without rounding them. Pure.
 *
 *   25000000 = 2.5E7 = 25000000.00 */
#ifndef FS_SEARCH_NUMBER_H
#define FS_SEARCH_NUMBER_H

#include "base/slice.h"

/* The value is sign * 0.DIGITS * 10^power. */
struct numeral {
    int sign;
    int64_t power;
    struct slice digits; /* They have no zero at either end, but may have the point among them. */
    bool is_plain;       /* It has no exponent, plus sign or leading zero, as ids often have. */
};

/* False: the text is no number. The result points into the text. */
bool numeral_parse(struct slice text, struct numeral *ret_numeral);

/* Returns -1, 0 or 1. */
int numeral_compare(const struct numeral *a, const struct numeral *b);

/* Whether the number stands anywhere in a JSON text. This is much quicker than following a path. */
bool numeral_is_in(const struct numeral *numeral, struct slice json);

#endif
