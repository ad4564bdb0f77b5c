/* SPDX-License-Identifier: Apache-2.0 */
/* Strings, bytes, real numbers and whole documents as JSON text. */
#include "schema/json_print.h"

#include "base/base64.h"
#include "base/escape.h"
#include "base/memory.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum { NUMBER_BYTES = 32, QUICK_DECIMALS = 6 };

void json_print_string(struct text *text, struct slice bytes)
{
    json_print_word(text, "\"");
    escape_json(text, bytes);
    json_print_word(text, "\"");
}

void json_print_base64(struct text *text, struct slice bytes)
{
    size_t size = BASE64_TEXT_BYTES(bytes.size) + 1;
    char *out = text_room(text, size);
    if (out == NULL)
        return;
    (void)base64_encode(bytes, out + 1);
    out[0] = out[size - 1] = '"';
    text->size += size;
}

/* Prices and measurements have few decimals, and printf would take most of a record's time. Both
 * operands of the division are exact, so its result is the one that strtod gives. */
static bool print_quickly(struct text *text, double value, bool is_float)
{
    const double limit = is_float ? 1e7 : 1e15;
    double size = fabs(value);
    int64_t scale = 1;
    for (int decimals = 0; decimals <= QUICK_DECIMALS && size * (double)scale < limit;
         decimals++, scale *= 10) {
        int64_t digits = llrint(size * (double)scale);
        if (is_float ? (float)digits / (float)scale != (float)size
                     : (double)digits / (double)scale != size)
            continue;
        char fraction[QUICK_DECIMALS + 1] = ".0";
        for (int64_t rest = digits, at = decimals; at > 0; at--, rest /= 10)
            fraction[at] = (char)('0' + rest % 10);
        json_print_word(text, signbit(value) ? "-" : "");
        text_add_number(text, digits / scale);
        text_add_bytes(text, fraction, decimals == 0 ? 2 : (size_t)decimals + 1);
        return true;
    }
    return false;
}

static void print_real(struct text *text, double value, bool is_float)
{
    if (!isfinite(value)) {
        json_print_word(text, isnan(value) ? "\"NaN\""
                              : value > 0  ? "\"Infinity\""
                                           : "\"-Infinity\"");
        return;
    }
    if (print_quickly(text, value, is_float))
        return;
    char number[NUMBER_BYTES];
    for (int digits = is_float ? 6 : 15; digits <= 17; digits++) {
        (void)snprintf(number, sizeof number, "%.*g", digits, value);
        if (is_float ? strtof(number, NULL) == (float)value : strtod(number, NULL) == value)
            break;
    }
    json_print_word(text, number);
    if (strpbrk(number, ".e") == NULL)
        json_print_word(text, ".0");
}

void json_print_double(struct text *text, double value)
{
    print_real(text, value, false);
}

void json_print_float(struct text *text, float value)
{
    print_real(text, value, true);
}

static int by_name(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static const char **names_of(const json_t *object)
{
    const char **names =
        (const char **)memory_allocate_array(json_object_size(object), sizeof *names);
    size_t count = 0;
    for (void *at = json_object_iter((json_t *)object); names != NULL && at != NULL;
         at = json_object_iter_next((json_t *)object, at))
        names[count++] = json_object_iter_key(at);
    return names;
}

const char **json_sorted_names(const json_t *object)
{
    const char **names = names_of(object);
    if (names != NULL)
        qsort((void *)names, json_object_size(object), sizeof *names, by_name);
    return names;
}

static void print_object(struct text *text, const json_t *object, bool is_sorted)
{
    const char **names = is_sorted ? json_sorted_names(object) : names_of(object);
    text->failed |= names == NULL;
    json_print_word(text, "{");
    for (size_t i = 0; names != NULL && i < json_object_size(object); i++) {
        json_print_word(text, i > 0 ? "," : "");
        json_print_string(text, slice_of(names[i]));
        json_print_word(text, ":");
        json_print_value(text, json_object_get(object, names[i]), is_sorted);
    }
    json_print_word(text, "}");
    memory_free((void *)names);
}

void json_print_value(struct text *text, const json_t *value, bool is_sorted)
{
    switch (json_typeof(value)) {
    case JSON_OBJECT:
        print_object(text, value, is_sorted);
        break;
    case JSON_ARRAY:
        json_print_word(text, "[");
        for (size_t i = 0; i < json_array_size(value); i++) {
            json_print_word(text, i > 0 ? "," : "");
            json_print_value(text, json_array_get(value, i), is_sorted);
        }
        json_print_word(text, "]");
        break;
    case JSON_STRING:
        json_print_string(text, slice_from(json_string_value(value), json_string_length(value)));
        break;
    case JSON_INTEGER:
        text_add_number(text, json_integer_value(value));
        break;
    case JSON_REAL:
        json_print_double(text, json_real_value(value));
        break;
    case JSON_TRUE:
    case JSON_FALSE:
        json_print_word(text, json_is_true(value) ? "true" : "false");
        break;
    case JSON_NULL:
        json_print_word(text, "null");
        break;
    }
}
