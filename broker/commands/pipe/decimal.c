/* SPDX-License-Identifier: Apache-2.0 */
/* The units stay below 10^38, so whatever is printed can be parsed again. */
#include "commands/pipe/decimal.h"

#include "schema/number.h"

#define UNITS_END ((__int128_t)UINT64_C(10000000000000000000) * UINT64_C(10000000000000000000))

bool decimal_parse(struct slice text, struct decimal *ret_decimal)
{
    struct number number;
    __int128_t units = 0;
    if (!number_parse(text, &number))
        return false;
    int64_t scale = number.scale < 0 ? 0 : number.scale;
    int64_t digits = (int64_t)number.count + number.exponent + scale;
    if (scale > DECIMAL_DIGITS || digits > DECIMAL_DIGITS)
        return false;
    for (size_t i = 0; i < (size_t)digits; i++)
        units = units * 10 + (i < number.count ? number_digit(&number, i) : 0);
    *ret_decimal = (struct decimal){number.is_negative ? -units : units, (uint8_t)scale};
    return true;
}

/* False: it would have too many digits. */
static bool scale_raise(struct decimal *number, uint8_t scale)
{
    for (; number->scale < scale; number->scale++) {
        if (number->units >= UNITS_END / 10 || number->units <= -UNITS_END / 10)
            return false;
        number->units *= 10;
    }
    return true;
}

bool decimal_add(struct decimal *sum, struct decimal term)
{
    __int128_t units;
    if (!scale_raise(sum, term.scale) || !scale_raise(&term, sum->scale) ||
        __builtin_add_overflow(sum->units, term.units, &units))
        return false;
    sum->units = units;
    return units < UNITS_END && units > -UNITS_END;
}

bool decimal_is_less(struct decimal number, struct decimal other)
{
    if (!scale_raise(&number, other.scale))
        return number.units < 0;
    return scale_raise(&other, number.scale) ? number.units < other.units : other.units > 0;
}

double decimal_divide(struct decimal number, int64_t divisor)
{
    double scaled = (double)divisor;
    for (uint8_t i = 0; i < number.scale; i++)
        scaled *= 10;
    return (double)number.units / scaled;
}

void decimal_print(struct text *text, struct decimal number)
{
    char room[DECIMAL_DIGITS + sizeof "-0."], *at = room + sizeof room;
    __uint128_t rest = (__uint128_t)(number.units < 0 ? -number.units : number.units);
    for (uint32_t digits = 0; rest > 0 || digits <= number.scale; digits++, rest /= 10) {
        if (digits == number.scale && digits > 0)
            *--at = '.';
        *--at = (char)('0' + (int)(rest % 10));
    }
    if (number.units < 0)
        *--at = '-';
    text_add_bytes(text, at, (size_t)(room + sizeof room - at));
}
