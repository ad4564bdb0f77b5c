/* SPDX-License-Identifier: Apache-2.0 */
/* Numbers in decimal text, of any size: compared and converted without a detour through a double.
 * Pure. */
#ifndef BROKER_SCHEMA_NUMBER_H
#define BROKER_SCHEMA_NUMBER_H

#include "schema/path.h"

/* The value is DIGITS times ten to the `exponent`. It points into its text. */
struct number {
    const uint8_t *digits; /* Neither the first nor the last is 0. */
    size_t count;          /* 0 for zero. */
    size_t point;          /* A point stands in front of the digit with this index, if any. */
    int64_t exponent;
    int64_t scale; /* The decimals as written, less the written exponent: 2 for 1.50. */
    bool is_negative;
    bool is_plain; /* It was written without a point and without an exponent. */
};

/* Takes JSON's numbers, and also "+1", "01", "1." and ".5". Exponents count up to 10^17.
 * False: it is no number, and the result is zero. Accepts a null slice. */
bool number_parse(struct slice text, struct number *ret_number);

static inline unsigned number_digit(const struct number *number, size_t index)
{
    return number->digits[index + (index >= number->point)] - (unsigned)'0';
}

/* -1, 0 or 1. */
int number_compare(const struct number *a, const struct number *b);

enum { NUMBER_FACTOR_DIGITS_MAX = 1000 };

/* `factor` is not zero. Each operation on a digit costs one of the `steps`. If they end below 0,
 * there is no verdict; a factor with more than NUMBER_FACTOR_DIGITS_MAX digits has that effect. */
bool number_is_multiple(const struct number *value, const struct number *factor, int64_t *steps);

/* 12, 12.0 and 1.2e1 are whole. False: it is no number, not whole, or has more than 38 digits. */
bool number_to_integer(struct slice text, __int128_t *ret_integer);

enum number_fit {
    NUMBER_INVALID, /* It is no number. */
    NUMBER_CHANGED, /* The nearest value differs in a written digit, or is infinite. */
    NUMBER_KEPT,
};

/* Gives the nearest double or float. It keeps 0.1, and a float also keeps 0.100000001, but not
 * 0.100000002 or 16777217. Takes "NaN", "Infinity" and "-Infinity". A NUL must follow the text. */
enum number_fit number_to_real(struct slice text, bool is_float, double *ret_real);

/* Says why number_to_real did not keep the text, and what to write. Returns INVALID_RECORD. */
enum error number_refuse_real(struct slice text, bool is_float, const struct schema_path *path,
                              struct schema_problem *problem);

#endif
