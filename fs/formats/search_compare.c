/* SPDX-License-Identifier: Apache-2.0 */
/* A string of digits counts as a number, because .decoded prints decimals and Protobuf's 64-bit
 * integers as strings. */
#include "fs/formats/search_compare.h"

#include "base/typed_text.h"

#include <strings.h>

/* Returns the size of the text if it has none of the bytes. */
static size_t index_of_any(struct slice text, const char *bytes)
{
    size_t i = 0;
    while (i < text.size && (text.data[i] == 0 || strchr(bytes, text.data[i]) == NULL))
        i++;
    return i;
}

static bool has_any(struct slice text, const char *bytes)
{
    return index_of_any(text, bytes) < text.size;
}

static bool is_sign(uint8_t byte)
{
    return byte == '=' || byte == '<' || byte == '>';
}

/* A phone's keyboard types curly quotes. */
static bool quotes_take(struct slice *text)
{
    static const char *const pairs[][2] = {{"\"", "\""}, {"'", "'"}, {"“", "”"}, {"‘", "’"}};
    for (size_t i = 0; i < sizeof pairs / sizeof pairs[0]; i++) {
        size_t size = strlen(pairs[i][0]);
        if (text->size < 2 * size || memcmp(text->data, pairs[i][0], size) != 0 ||
            !slice_ends_with(*text, pairs[i][1]))
            continue;
        struct slice inside = slice_from(text->data + size, text->size - 2 * size);
        if (memmem(inside.data, inside.size, pairs[i][1], size) != NULL)
            return false;
        *text = inside;
        return true;
    }
    return false;
}

static unsigned relation_of(uint8_t sign)
{
    if (sign == '<' || sign == '>')
        return sign == '<' ? RELATION_LESS : RELATION_GREATER;
    return sign == '!' ? RELATION_UNEQUAL : RELATION_EQUAL;
}

struct comparison comparison_parse(struct slice typed)
{
    /* The first = wins, so that a name such as a->b can be searched. */
    size_t sign = index_of_any(typed, has_any(typed, "=") ? "=" : "<>");
    struct comparison made = {.name = slice_from(typed.data, sign)};
    if (sign == typed.size)
        return made;
    made.relation = relation_of(typed.data[sign]);
    unsigned before = sign == 0 ? RELATION_EQUAL : relation_of(typed.data[sign - 1]);
    if (made.relation == RELATION_EQUAL && before != RELATION_EQUAL) {
        made.relation = before == RELATION_UNEQUAL ? before : before | RELATION_EQUAL;
        made.name.size--;
    }
    made.value = slice_from(typed.data + sign + 1, typed.size - sign - 1);
    made.text = typed_trim(made.value);
    made.is_quoted = quotes_take(&made.text);
    made.is_number = !made.is_quoted && numeral_parse(made.text, &made.number);
    return made;
}

/* Whether a word such as AND stands between the first two signs. "Tom and Jerry" and
 * "where a=1 and b=2" are ordinary values. */
static bool joins_conditions(struct slice text)
{
    static const char *const joints[] = {" and ", " or ", "&&", "||"};
    size_t at = index_of_any(text, "=<>");
    while (at < text.size && is_sign(text.data[at]))
        at++;
    for (; at < text.size && !is_sign(text.data[at]); at++) {
        struct slice rest = slice_from(text.data + at, text.size - at);
        for (size_t i = 0; i < sizeof joints / sizeof joints[0]; i++) {
            size_t size = strlen(joints[i]);
            if (rest.size > size && strncasecmp((const char *)rest.data, joints[i], size) == 0)
                return has_any(rest, "=<>");
        }
    }
    return false;
}

const char *comparison_problem(const struct comparison *comparison, struct slice typed)
{
    struct slice value = comparison->value, text = comparison->text;
    /* Quotes, objects, arrays and XML may hold any words. */
    if (comparison->is_quoted || (text.size > 0 && index_of_any(text, "{[<") == 0))
        typed.size -= value.size;
    if (joins_conditions(typed))
        return "give each condition by itself, and a record must meet them all; if this is one "
               "value, put it in quotes";
    bool is_bare_order = comparison_is_order(comparison) && !comparison->is_quoted;
    /* Otherwise `a!=1, b>2` would match nearly every record. */
    bool is_bare_unequal = comparison->relation == RELATION_UNEQUAL && !comparison->is_quoted;
    if ((value.size > 0 && value.data[0] == '=') || (is_bare_unequal && has_any(text, "=<>")) ||
        (is_bare_order && (text.size == 0 || has_any(text, "=<>"))))
        return "a condition has one of = != < <= > >= and then a value; put a value with such a "
               "sign in quotes";
    return NULL;
}

bool comparison_equals(const struct comparison *comparison, struct slice value, bool is_string)
{
    struct number number;
    if (is_string && slice_equals(value, comparison->text))
        return true;
    return comparison->is_number && numeral_parse(value, &number) &&
           number_compare(&number, &comparison->number) == 0 &&
           (!is_string || (numeral_is_plain(value) && numeral_is_plain(comparison->text)));
}

static int bytes_compare(struct slice a, struct slice b)
{
    size_t common = a.size < b.size ? a.size : b.size;
    int order = common == 0 ? 0 : memcmp(a.data, b.data, common);
    return order != 0 ? order : (a.size > b.size) - (a.size < b.size);
}

enum match comparison_order(const struct comparison *comparison, struct slice value, bool is_string)
{
    struct number number;
    bool is_number = !comparison->is_quoted && numeral_parse(value, &number);
    if (is_number != comparison->is_number || !(is_number || is_string))
        return MATCH_UNCLEAR;
    int order = is_number ? number_compare(&number, &comparison->number)
                          : bytes_compare(value, comparison->text);
    unsigned outcome = order < 0 ? RELATION_LESS : order > 0 ? RELATION_GREATER : RELATION_EQUAL;
    return (comparison->relation & outcome) != 0 ? MATCH_YES : MATCH_NO;
}
