/* SPDX-License-Identifier: Apache-2.0 */
/* Numbers stay text, because a double would take neighbouring 64-bit ids for equal. */
#include "fs/formats/search_number.h"

enum { SCALE_MAX = 999999999, LANES = 16 };

typedef uint8_t lanes __attribute__((vector_size(LANES)));

static bool is_digit(uint8_t byte)
{
    return byte >= '0' && byte <= '9';
}

bool numeral_parse(struct slice text, struct number *ret_number)
{
    return number_parse(text, ret_number) && ret_number->scale >= -SCALE_MAX &&
           ret_number->scale <= SCALE_MAX;
}

bool numeral_is_plain(struct slice text)
{
    size_t first = text.data[0] == '-';
    bool has_zero = text.size > first + 1 && text.data[first] == '0' && text.data[first + 1] != '.';
    return !has_zero && text.data[0] != '+' && memchr(text.data, 'e', text.size) == NULL &&
           memchr(text.data, 'E', text.size) == NULL;
}

/* ---- finding a number ---- */

static bool is_of_number(uint8_t byte)
{
    return is_digit(byte) || byte == '.' || byte == '-' || byte == '+' || byte == 'e' ||
           byte == 'E';
}

/* Compares the word around *at, and moves *at behind it. */
static bool word_equals(const struct number *number, struct slice json, size_t *at)
{
    struct number found;
    size_t begin = *at;
    while (begin > 0 && is_of_number(json.data[begin - 1]))
        begin--;
    while (*at < json.size && is_of_number(json.data[*at]))
        (*at)++;
    return numeral_parse(slice_from(json.data + begin, *at - begin), &found) &&
           number_compare(&found, number) == 0;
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

bool numeral_is_in(const struct number *number, struct slice json)
{
    size_t count = number->count;
    uint8_t last = count > 0 ? (uint8_t)('0' + number_digit(number, count - 1)) : '0';
    uint8_t previous = count > 1 ? (uint8_t)('0' + number_digit(number, count - 2)) : 0;
    for (size_t at = 0; at < json.size;) {
        size_t end = at + 1;
        if (at > 0 && end < json.size && json.size >= LANES + 2) {
            while (at + LANES + 1 < json.size && !lanes_have_ending(json.data + at, previous, last))
                at += LANES;
            end = at + LANES < json.size ? at + LANES : json.size - 1;
            if (!lanes_have_ending(json.data + end - LANES, previous, last))
                at = end;
        }
        while (at < end) {
            if (json.data[at] != last)
                at++;
            else if (word_equals(number, json, &at))
                return true;
        }
    }
    return false;
}
