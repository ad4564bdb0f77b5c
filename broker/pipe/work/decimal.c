/* SPDX-License-Identifier: Apache-2.0 */
/* The point is fixed, so a tiny term takes no digits from a large sum, and the order of the terms
 * makes no difference. */
#include "pipe/work/decimal.h"

#include "schema/number.h"

#include <sys/param.h>

/* 10^38: the end of both parts. */
#define PART_END ((__uint128_t)UINT64_C(10000000000000000000) * UINT64_C(10000000000000000000))

static __uint128_t power_of_ten(int64_t exponent)
{
    __uint128_t power = 1;
    for (__uint128_t base = 10; exponent > 0; exponent /= 2, base *= base)
        power *= exponent % 2 == 0 ? 1 : base;
    return power;
}

static struct decimal negated(struct decimal number)
{
    bool has_fraction = number.fraction != 0;
    return (struct decimal){-number.whole - has_fraction,
                            has_fraction ? PART_END - number.fraction : 0, number.scale};
}

/* The digits from `first` to before `end`, as an integer. Zeros surround the number's own. */
static __uint128_t digits_read(const struct number *number, int64_t first, int64_t end)
{
    __uint128_t value = 0;
    int64_t at = MAX(first, 0);
    for (; at < end && at < (int64_t)number->count; at++)
        value = value * 10 + number_digit(number, (size_t)at);
    return value == 0 ? 0 : value * power_of_ten(end - at);
}

bool decimal_parse(struct slice text, struct decimal *ret_decimal)
{
    struct number number;
    if (!number_parse(text, &number))
        return false;
    int64_t point = (int64_t)number.count + number.exponent, end = point + DECIMAL_DIGITS;
    int64_t scale = MAX(number.scale, 0);
    if (point > DECIMAL_DIGITS)
        return false;
    struct decimal size = {(__int128_t)digits_read(&number, 0, point),
                           digits_read(&number, point, end), (uint8_t)MIN(scale, DECIMAL_DIGITS)};
    if (digits_read(&number, end, end + 1) >= 5 &&
        !decimal_add(&size, (struct decimal){.fraction = 1}))
        return false;
    *ret_decimal = number.is_negative ? negated(size) : size;
    return true;
}

bool decimal_add(struct decimal *sum, struct decimal term)
{
    __int128_t whole;
    __uint128_t fraction = sum->fraction + term.fraction;
    bool carries = fraction >= PART_END;
    if (__builtin_add_overflow(sum->whole, term.whole + carries, &whole))
        return false;
    *sum = (struct decimal){whole, carries ? fraction - PART_END : fraction,
                            MAX(sum->scale, term.scale)};
    return whole < (__int128_t)PART_END && whole > -(__int128_t)PART_END;
}

bool decimal_is_less(struct decimal number, struct decimal other)
{
    return number.whole == other.whole ? number.fraction < other.fraction
                                       : number.whole < other.whole;
}

/* The first `count` decimals, as an integer. */
static __uint128_t decimals_of(struct decimal number, int count)
{
    return number.fraction == 0 ? 0 : number.fraction / power_of_ten(DECIMAL_DIGITS - count);
}

int64_t decimal_shift(struct decimal number, int exponent)
{
    if (number.whole < 0 || number.whole > INT64_MAX)
        return number.whole < 0 ? 0 : INT64_MAX;
    __uint128_t whole = (__uint128_t)number.whole;
    whole = exponent < 0 ? whole / power_of_ten(-exponent)
                         : whole * power_of_ten(exponent) + decimals_of(number, exponent);
    return (int64_t)MIN(whole, INT64_MAX);
}

/* For a sum of up to 15 digits, only the last division rounds. */
double decimal_divide(struct decimal number, int64_t divisor)
{
    const struct decimal size = number.whole < 0 ? negated(number) : number;
    double factor = (double)power_of_ten(size.scale);
    double units = (double)size.whole * factor + (double)decimals_of(size, size.scale);
    return (number.whole < 0 ? -units : units) / (factor * (double)divisor);
}

/* Writes at least `count` digits in front of `at`. */
static char *digits_write(char *at, __uint128_t value, int count)
{
    for (; value > 0 || count > 0; value /= 10, count--)
        *--at = (char)('0' + (int)(value % 10));
    return at;
}

void decimal_print(struct text *text, struct decimal number)
{
    const struct decimal size = number.whole < 0 ? negated(number) : number;
    char room[2 * (DECIMAL_DIGITS + 1)];
    char *at = digits_write(room + sizeof room, decimals_of(size, size.scale), size.scale);
    if (size.scale > 0)
        *--at = '.';
    at = digits_write(at, (__uint128_t)size.whole, 1);
    if (number.whole < 0)
        *--at = '-';
    text_add_bytes(text, at, (size_t)(room + sizeof room - at));
}
