/* SPDX-License-Identifier: Apache-2.0 */
/* Numbers stay text, because a double would take neighbouring 64-bit ids for equal. */
#include "fs/formats/search_number.h"

enum { EXPONENT_DIGITS_MAX = 9, LANES = 16 };

typedef uint8_t lanes __attribute__((vector_size(LANES)));

static bool is_digit(uint8_t byte)
{
    return byte >= '0' && byte <= '9';
}

static const uint8_t *digits_skip(const uint8_t *at, const uint8_t *end)
{
    while (at < end && is_digit(*at))
        at++;
    return at;
}

static int sign_take(const uint8_t **at, const uint8_t *end)
{
    if (*at == end || (**at != '-' && **at != '+'))
        return 1;
    return *(*at)++ == '-' ? -1 : 1;
}

static bool exponent_parse(const uint8_t *at, const uint8_t *end, int64_t *ret_exponent)
{
    *ret_exponent = 0;
    if (at == end)
        return true;
    if (*at != 'e' && *at != 'E')
        return false;
    at++;
    int64_t sign = sign_take(&at, end);
    if (at == end || end - at > EXPONENT_DIGITS_MAX || digits_skip(at, end) != end)
        return false;
    for (; at < end; at++)
        *ret_exponent = *ret_exponent * 10 + sign * (*at - '0');
    return true;
}

bool numeral_parse(struct slice text, struct numeral *ret_numeral)
{
    int64_t exponent;
    if (text.size == 0)
        return false;
    const uint8_t *first = text.data, *end = text.data + text.size;
    int sign = sign_take(&first, end);
    const uint8_t *point = digits_skip(first, end);
    bool has_point = point < end && *point == '.';
    const uint8_t *last = has_point ? digits_skip(point + 1, end) : point;
    if (last - first == has_point || !exponent_parse(last, end, &exponent))
        return false;
    bool is_plain = last == end && text.data[0] != '+' && (*first != '0' || point == first + 1);
    while (first < last && (*first == '0' || *first == '.'))
        first++;
    while (first < last && (last[-1] == '0' || last[-1] == '.'))
        last--;
    *ret_numeral = (struct numeral){.sign = first == last ? 0 : sign,
                                    .power = exponent + (point - first) + (first > point),
                                    .digits = slice_from(first, (size_t)(last - first)),
                                    .is_plain = is_plain};
    return true;
}

static int digits_compare(struct slice a, struct slice b)
{
    size_t i = 0, j = 0;
    for (; i < a.size && j < b.size; i++, j++) {
        i += a.data[i] == '.';
        j += b.data[j] == '.';
        if (a.data[i] != b.data[j])
            return a.data[i] < b.data[j] ? -1 : 1;
    }
    return (i < a.size) - (j < b.size);
}

int numeral_compare(const struct numeral *a, const struct numeral *b)
{
    if (a->sign != b->sign)
        return a->sign < b->sign ? -1 : 1;
    if (a->power != b->power)
        return a->power < b->power ? -a->sign : a->sign;
    return a->sign * digits_compare(a->digits, b->digits);
}

/* ---- finding a number ---- */

static bool is_of_number(uint8_t byte)
{
    return is_digit(byte) || byte == '.' || byte == '-' || byte == '+' || byte == 'e' ||
           byte == 'E';
}

/* Compares the word around *at, and moves *at behind it. */
static bool word_equals(const struct numeral *numeral, struct slice json, size_t *at)
{
    struct numeral found;
    size_t begin = *at;
    while (begin > 0 && is_of_number(json.data[begin - 1]))
        begin--;
    while (*at < json.size && is_of_number(json.data[*at]))
        (*at)++;
    return numeral_parse(slice_from(json.data + begin, *at - begin), &found) &&
           numeral_compare(&found, numeral) == 0;
}

/* Every spelling has the last digit, and before it the point or the digit before the last. Neither
 * of them is known to stand before a single digit, for which `previous` is 0. */
static bool lanes_have_ending(const uint8_t *at, uint8_t previous, uint8_t last)
{
    lanes before, here, behind;
    uint64_t halves[2];
    memcpy(&before, at - 1, LANES);
    memcpy(&here, at, LANES);
    memcpy(&behind, at + 1, LANES);
    lanes hits = (lanes)((here == last) & (behind - '1' > 8));
    hits &=
        previous == 0 ? (lanes)(before - '1' > 8) : (lanes)((before == previous) | (before == '.'));
    memcpy(halves, &hits, sizeof halves);
    return (halves[0] | halves[1]) != 0;
}

bool numeral_is_in(const struct numeral *numeral, struct slice json)
{
    struct slice digits = numeral->sign == 0 ? slice_of("0") : numeral->digits;
    const uint8_t *last = digits.data + digits.size - 1;
    uint8_t previous = digits.size == 1 ? 0 : last[last[-1] == '.' ? -2 : -1];
    for (size_t at = 0; at < json.size;) {
        size_t end = at + 1;
        if (at > 0 && end < json.size && json.size >= LANES + 2) {
            while (at + LANES + 1 < json.size &&
                   !lanes_have_ending(json.data + at, previous, *last))
                at += LANES;
            end = at + LANES < json.size ? at + LANES : json.size - 1;
            if (!lanes_have_ending(json.data + end - LANES, previous, *last))
                at = end;
        }
        while (at < end) {
            if (json.data[at] != *last)
                at++;
            else if (word_equals(numeral, json, &at))
                return true;
        }
    }
    return false;
}
