/* SPDX-License-Identifier: Apache-2.0 */
/* Numbers with up to 38 digits on each side of the point. A sum is exact, and has as many decimals
 * as the longest of its terms. Pure. */
#ifndef BROKER_PIPE_WORK_DECIMAL_H
#define BROKER_PIPE_WORK_DECIMAL_H

#include "base/text.h"

enum { DECIMAL_DIGITS = 38 };

/* Packed, because it lies among other bytes. */
struct __attribute__((packed)) decimal {
    __int128_t whole;     /* Rounded down. */
    __uint128_t fraction; /* In units of 10^-38. */
    uint8_t scale;        /* The number of decimals to print. */
};

/* It rounds further decimals. False: it is no number, or too large. */
bool decimal_parse(struct slice text, struct decimal *ret_decimal);
/* False: the result is too large. */
bool decimal_add(struct decimal *sum, struct decimal term);
bool decimal_is_less(struct decimal number, struct decimal other);
/* The number times 10^exponent, rounded down, but from 0 to INT64_MAX. The exponent is small. */
int64_t decimal_shift(struct decimal number, int exponent);
double decimal_divide(struct decimal number, int64_t divisor);
void decimal_print(struct text *text, struct decimal number);

#endif
