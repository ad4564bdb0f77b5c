/* SPDX-License-Identifier: Apache-2.0 */
/* Whole values as text, and the spellings of Double.toString and BigDecimal.toString. */
#include "schema/jvalue_print.h"

#include "schema/json_print.h"
#include "schema/number.h"

#include <ctype.h>

enum { REAL_BYTES = 32 };

/* Prints the places from `first` to before `end`, with a point in front of the place `point`. The
 * number's first digit has the place 0, and zeros surround its digits. */
static void print_places(struct text *text, const struct number *number, int64_t first,
                         int64_t point, int64_t end)
{
    for (int64_t i = first; i < end; i++) {
        bool is_inside = i >= 0 && i < (int64_t)number->count;
        char digit[] = {'.', (char)('0' + (is_inside ? number_digit(number, (size_t)i) : 0)), '\0'};
        json_print_word(text, digit + (i != point));
    }
}

static void print_java_decimal(struct text *text, const struct number *number)
{
    int64_t length =
        number->count == 0 ? 1 : (int64_t)number->count + number->exponent + number->scale;
    int64_t point = length - number->scale;
    json_print_word(text, number->is_negative && number->count > 0 ? "-" : "");
    if (number->scale >= 0 && point > -6) {
        print_places(text, number, point > 0 ? 0 : point - 1, point, length);
        return;
    }
    print_places(text, number, 0, 1, length);
    text_add(text, "E%+lld", (long long)point - 1);
}

/* The real as json_print.h shows it. The end of `text` is only borrowed. */
static struct slice real_text(struct text *text, double real, bool is_float, char out[REAL_BYTES])
{
    size_t start = text->size;
    if (is_float)
        json_print_float(text, (float)real);
    else
        json_print_double(text, real);
    if (text->failed)
        return SLICE_EMPTY;
    size_t size = text->size - start;
    memcpy(out, text->bytes + start, size);
    json_print_end(text, text->bytes + start);
    return slice_from(out, size);
}

bool jvalue_print_java_real(struct text *text, const struct jvalue *value, bool is_float)
{
    char room[REAL_BYTES];
    struct number number;
    double real;
    if (number_to_real(jvalue_number_or_string(value), is_float, &real) == NUMBER_INVALID)
        return false;
    if (slice_equals_text(jvalue_number(value), "-0")) /* Java reads it as an integer. */
        real = 0;
    if (!number_parse(real_text(text, real, is_float, room), &number) || number.count == 0) {
        json_print_double(text, real);
        return true;
    }
    int64_t count = (int64_t)number.count, magnitude = count + number.exponent;
    bool has_exponent = magnitude < -2 || magnitude > 7;
    int64_t point = has_exponent ? 1 : magnitude;
    json_print_word(text, number.is_negative ? "-" : "");
    print_places(text, &number, point > 0 ? 0 : point - 1, point,
                 count > point ? count : point + 1);
    if (has_exponent)
        text_add(text, "E%lld", (long long)magnitude - 1);
    return true;
}

bool jvalue_print_same_real(struct text *text, const struct jvalue *value, bool is_float)
{
    char room[REAL_BYTES];
    struct number written, shown;
    double real;
    if (!number_parse(jvalue_number_or_string(value), &written) ||
        number_to_real(jvalue_number_or_string(value), is_float, &real) != NUMBER_KEPT)
        return false;
    struct slice printed = real_text(text, real, is_float, room);
    if (!number_parse(printed, &shown) || number_compare(&written, &shown) != 0)
        return false;
    text_add_bytes(text, printed.data, printed.size);
    return true;
}

static void print_number(struct text *text, const struct jvalue *value,
                         enum jvalue_spelling spelling)
{
    struct slice written = jvalue_number(value);
    struct number number;
    (void)number_parse(written, &number);
    if (number.is_plain ||
        (spelling == JVALUE_JAVA_DECIMAL && number.scale == (int32_t)number.scale))
        print_java_decimal(text, &number);
    else if (spelling == JVALUE_JAVA_DOUBLE)
        (void)jvalue_print_java_real(text, value, false);
    else if (!jvalue_print_same_real(text, value, false))
        text_add_bytes(text, written.data, written.size);
}

/* Java writes \u001F with a capital. Only the last digit of a control character can be a letter. */
static void print_string(struct text *text, struct slice string, enum jvalue_spelling spelling)
{
    size_t at = text->size;
    json_print_string(text, string);
    for (; spelling != JVALUE_SHORT && !text->failed && at < text->size; at++) {
        if (text->bytes[at] != '\\')
            continue;
        at++;
        if (text->bytes[at] == 'u')
            text->bytes[at + 4] = (char)toupper((uint8_t)text->bytes[at + 4]);
    }
}

void jvalue_print(struct text *text, const struct jvalue *value, enum jvalue_spelling spelling,
                  bool is_sorted)
{
    switch (jvalue_kind(value)) {
    case JVALUE_OBJECT:
        json_print_word(text, "{");
        for (size_t i = 0; i < jvalue_member_count(value); i++) {
            struct jvalue_member member =
                is_sorted ? jvalue_sorted_member(value, i) : jvalue_member(value, i);
            json_print_word(text, i > 0 ? "," : "");
            print_string(text, member.name, spelling);
            json_print_word(text, ":");
            jvalue_print(text, member.value, spelling, is_sorted);
        }
        json_print_word(text, "}");
        break;
    case JVALUE_ARRAY:
        json_print_word(text, "[");
        for (size_t i = 0; i < jvalue_length(value); i++) {
            json_print_word(text, i > 0 ? "," : "");
            jvalue_print(text, jvalue_at(value, i), spelling, is_sorted);
        }
        json_print_word(text, "]");
        break;
    case JVALUE_STRING:
        print_string(text, jvalue_string(value), spelling);
        break;
    case JVALUE_NUMBER:
        print_number(text, value, spelling);
        break;
    case JVALUE_TRUE:
    case JVALUE_FALSE:
        json_print_word(text, jvalue_is(value, JVALUE_TRUE) ? "true" : "false");
        break;
    case JVALUE_ABSENT:
    case JVALUE_NULL:
        json_print_word(text, "null");
        break;
    }
}
