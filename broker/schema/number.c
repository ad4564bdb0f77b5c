/* SPDX-License-Identifier: Apache-2.0 */
/* Arithmetic on the digits of a number's text. */
#include "schema/number.h"

#include "base/assertion.h"

#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#define EXPONENT_MAX INT64_C(100000000000000000)

enum {
    INTEGER_DIGITS_MAX = 38,
    REAL_DIGITS_MAX = 767, /* The longest exact expansion of a double. */
    REAL_TEXT_BYTES = REAL_DIGITS_MAX + 16,
};

static const uint8_t *digits_end(const uint8_t *at, const uint8_t *end)
{
    while (at < end && *at >= '0' && *at <= '9')
        at++;
    return at;
}

static bool exponent_parse(const uint8_t *at, const uint8_t *end, int64_t *ret_exponent)
{
    *ret_exponent = 0;
    if (at == end)
        return true;
    if ((*at | 0x20) != 'e' || end - at < 2)
        return false;
    at++;
    bool is_negative = *at == '-';
    at += is_negative || *at == '+';
    if (at == end || digits_end(at, end) != end)
        return false;
    for (; at < end && *ret_exponent < EXPONENT_MAX; at++)
        *ret_exponent = *ret_exponent * 10 + (*at - '0');
    *ret_exponent *= is_negative ? -1 : 1;
    return true;
}

bool number_parse(struct slice text, struct number *ret_number)
{
    int64_t exponent;
    *ret_number = (struct number){0};
    if (text.size == 0)
        return false;
    const uint8_t *end = text.data + text.size;
    const uint8_t *first = text.data + (text.data[0] == '-' || text.data[0] == '+');
    const uint8_t *point = digits_end(first, end);
    bool has_point = point < end && *point == '.';
    const uint8_t *last = has_point ? digits_end(point + 1, end) : point;
    if (last - first == has_point || !exponent_parse(last, end, &exponent))
        return false;
    ret_number->is_negative = text.data[0] == '-';
    ret_number->is_plain = point == end;
    ret_number->scale = last - point - has_point - exponent;
    while (first < last && (*first == '0' || *first == '.'))
        first++;
    while (first < last && (last[-1] == '0' || last[-1] == '.'))
        last--;
    bool is_split = first < point && point < last;
    ret_number->digits = first;
    ret_number->count = (size_t)(last - first) - is_split;
    ret_number->point = is_split ? (size_t)(point - first) : SIZE_MAX;
    ret_number->exponent = first == last ? 0 : exponent + (point - last) + (last > point);
    return true;
}

static int sign_of(const struct number *number)
{
    return number->count == 0 ? 0 : number->is_negative ? -1 : 1;
}

int number_compare(const struct number *a, const struct number *b)
{
    if (sign_of(a) != sign_of(b))
        return sign_of(a) < sign_of(b) ? -1 : 1;
    int64_t order = (a->exponent + (int64_t)a->count) - (b->exponent + (int64_t)b->count);
    for (size_t i = 0; order == 0 && i < a->count && i < b->count; i++)
        order = (int64_t)number_digit(a, i) - number_digit(b, i);
    if (order == 0)
        order = (int64_t)a->count - (int64_t)b->count;
    return sign_of(a) * ((order > 0) - (order < 0));
}

/* Both have `size` digits, the highest first. */
static void subtract(uint8_t *rest, const uint8_t *divisor, size_t size)
{
    for (int borrow = 0; size-- > 0;) {
        int digit = rest[size] - divisor[size] - borrow;
        borrow = digit < 0;
        rest[size] = (uint8_t)(digit + 10 * borrow);
    }
}

/* A long division. */
bool number_is_multiple(const struct number *value, const struct number *factor, int64_t *steps)
{
    uint8_t rest[NUMBER_FACTOR_DIGITS_MAX + 1], divisor[NUMBER_FACTOR_DIGITS_MAX + 1];
    ASSERT(factor->count > 0);
    if (value->count == 0 || value->exponent < factor->exponent)
        return value->count == 0;
    /* Zeros add the prime factors 2 and 5, of which the divisor has under four for each digit. */
    size_t zeros = (size_t)(value->exponent - factor->exponent);
    size_t length = value->count + (zeros < 4 * factor->count ? zeros : 4 * factor->count);
    size_t size = factor->count + 1;
    *steps = size > sizeof rest ? -1 : *steps - (int64_t)(length * factor->count);
    if (*steps < 0)
        return false;
    memset(rest, 0, size);
    for (size_t i = 0; i < size; i++)
        divisor[i] = i == 0 ? 0 : (uint8_t)number_digit(factor, i - 1);
    for (size_t i = 0; i < length; i++) {
        memmove(rest, rest + 1, size - 1);
        rest[size - 1] = i < value->count ? (uint8_t)number_digit(value, i) : 0;
        while (memcmp(rest, divisor, size) >= 0)
            subtract(rest, divisor, size);
    }
    while (size > 0 && rest[size - 1] == 0)
        size--;
    return size == 0;
}

bool number_to_integer(struct slice text, __int128_t *ret_integer)
{
    struct number number;
    *ret_integer = 0;
    if (!number_parse(text, &number) || number.exponent < 0 ||
        number.exponent + (int64_t)number.count > INTEGER_DIGITS_MAX)
        return false;
    for (size_t i = 0; i < number.count + (size_t)number.exponent; i++)
        *ret_integer = *ret_integer * 10 + (i < number.count ? number_digit(&number, i) : 0);
    *ret_integer *= number.is_negative ? -1 : 1;
    return true;
}

static double nearest(const char *text, bool is_float)
{
    return is_float ? (double)strtof(text, NULL) : strtod(text, NULL);
}

static bool is_not_finite(struct slice text)
{
    const char *word = (const char *)text.data;
    if (text.size == 0 || strlen(word) != text.size)
        return false;
    word += word[0] == '-' || word[0] == '+';
    return strcasecmp(word, "nan") == 0 || strcasecmp(word, "inf") == 0 ||
           strcasecmp(word, "infinity") == 0;
}

enum number_fit number_to_real(struct slice text, bool is_float, double *ret_real)
{
    struct number written, stored;
    char printed[REAL_TEXT_BYTES];
    *ret_real = 0;
    if (!number_parse(text, &written) && !is_not_finite(text))
        return NUMBER_INVALID;
    double real = *ret_real = nearest((const char *)text.data, is_float);
    if (written.count == 0)
        return NUMBER_KEPT;
    if (!isfinite(real) || written.count > REAL_DIGITS_MAX)
        return NUMBER_CHANGED;
    if (is_float ? written.count <= FLT_DIG && fabs(real) >= (double)FLT_MIN
                 : written.count <= DBL_DIG && fabs(real) >= DBL_MIN)
        return NUMBER_KEPT;
    int size = snprintf(printed, sizeof printed, "%.*e", (int)written.count - 1, real);
    (void)number_parse(slice_from(printed, (size_t)size), &stored);
    /* At a power of two the rounded digits can belong to the value below. Other printers then write
     * the next higher digits. */
    return number_compare(&written, &stored) == 0 || nearest(printed, is_float) != real
               ? NUMBER_KEPT
               : NUMBER_CHANGED;
}

enum error number_refuse_real(struct slice text, bool is_float, const struct schema_path *path,
                              struct schema_problem *problem)
{
    const char *type = is_float ? "float" : "double";
    char printed[REAL_TEXT_BYTES];
    double real;
    if (number_to_real(text, is_float, &real) == NUMBER_INVALID || !isfinite(real))
        return schema_refuse_at(problem, ERROR_INVALID_RECORD, path,
                                "expected a number that fits a %s", type);
    for (int digits = FLT_DIG; digits <= DBL_DECIMAL_DIG; digits++) {
        (void)snprintf(printed, sizeof printed, "%.*g", digits, real);
        if (nearest(printed, is_float) == real)
            break;
    }
    return schema_refuse_at(problem, ERROR_INVALID_RECORD, path,
                            "a %s cannot hold %.60s; the nearest is %s", type,
                            (const char *)text.data, printed);
}
