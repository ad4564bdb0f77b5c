/* SPDX-License-Identifier: Apache-2.0 */
/* The names of the keywords, and the comparisons of values that validation and compatibility share.
 */
#include "schema/json/node.h"

#include <stdio.h>
#include <stdlib.h>

enum { BYTES_PER_STEP = 16 };

const char *const json_part_keywords[PART_COUNT] = {"$ref",
                                                    "not",
                                                    "if",
                                                    "then",
                                                    "else",
                                                    "items",
                                                    "contains",
                                                    "unevaluatedItems",
                                                    "additionalProperties",
                                                    "propertyNames",
                                                    "unevaluatedProperties"};
const char *const json_list_keywords[LIST_COUNT] = {"allOf",
                                                    "anyOf",
                                                    "oneOf",
                                                    "prefixItems",
                                                    "properties",
                                                    "patternProperties",
                                                    "dependentSchemas",
                                                    "dependentRequired"};
const char *const json_count_keywords[COUNT_KINDS][2] = {{"minLength", "maxLength"},
                                                         {"minItems", "maxItems"},
                                                         {"minProperties", "maxProperties"},
                                                         {"minContains", "maxContains"}};

const char *json_types_text(unsigned types, char out[JSON_TYPES_BYTES])
{
    static const char *const names[] = {"null",   "boolean", "integer", "number",
                                        "string", "array",   "object"};
    int size = snprintf(out, JSON_TYPES_BYTES, "%s", types == TYPE_ANY ? "any type" : "");
    if (types & TYPE_FRACTION)
        types = types == TYPE_ANY ? 0 : types & ~(unsigned)TYPE_INTEGER;
    for (unsigned bit = 0; types >> bit != 0; bit++) {
        if (types >> bit & 1)
            size += snprintf(out + size, JSON_TYPES_BYTES - size, "%s%s", size > 0 ? " or " : "",
                             names[bit]);
    }
    return size > 0 ? out : "nothing";
}

unsigned json_type_of(const struct jvalue *value)
{
    switch (jvalue_kind(value)) {
    case JVALUE_OBJECT:
        return TYPE_OBJECT;
    case JVALUE_ARRAY:
        return TYPE_ARRAY;
    case JVALUE_STRING:
        return TYPE_STRING;
    case JVALUE_NUMBER:
        return json_number_of(value, &(int64_t){0}).exponent >= 0 ? TYPE_INTEGER : TYPE_FRACTION;
    case JVALUE_NULL:
        return TYPE_NULL;
    default:
        return TYPE_BOOLEAN;
    }
}

static int by_name(const void *name, const void *entry)
{
    return slice_compare(*(const struct slice *)name, ((const struct json_entry *)entry)->name);
}

const struct json_entry *json_entry_find(const struct json_entries *entries, struct slice name)
{
    if (entries->count == 0)
        return NULL;
    return bsearch(&name, entries->each, entries->count, sizeof *entries->each, by_name);
}

struct number json_number_of(const struct jvalue *value, int64_t *steps)
{
    struct number number;
    struct slice text = jvalue_number(value);
    *steps -= (int64_t)(text.size / BYTES_PER_STEP);
    (void)number_parse(text, &number);
    return number;
}

int json_number_compare(const struct jvalue *a, const struct jvalue *b, int64_t *steps)
{
    struct number first = json_number_of(a, steps), second = json_number_of(b, steps);
    return number_compare(&first, &second);
}

bool json_is_multiple(const struct jvalue *value, const struct jvalue *factor, int64_t *steps)
{
    struct number first = json_number_of(value, steps), second = json_number_of(factor, steps);
    return number_is_multiple(&first, &second, steps);
}

bool json_values_equal(const struct jvalue *a, const struct jvalue *b, int64_t *steps)
{
    if (--*steps < 0 || b == NULL)
        return false;
    if (jvalue_is(a, JVALUE_NUMBER) && jvalue_is(b, JVALUE_NUMBER))
        return json_number_compare(a, b, steps) == 0;
    if (jvalue_kind(a) != jvalue_kind(b) || jvalue_length(a) != jvalue_length(b) ||
        jvalue_member_count(a) != jvalue_member_count(b))
        return false;
    for (size_t i = 0; i < jvalue_length(a); i++) {
        if (!json_values_equal(jvalue_at(a, i), jvalue_at(b, i), steps))
            return false;
    }
    for (size_t i = 0; i < jvalue_member_count(a); i++) {
        struct jvalue_member first = jvalue_sorted_member(a, i),
                             second = jvalue_sorted_member(b, i);
        if (!slice_equals(first.name, second.name) ||
            !json_values_equal(first.value, second.value, steps))
            return false;
    }
    return slice_equals(jvalue_string(a), jvalue_string(b));
}

bool json_node_lists(const struct json_node *node, const struct jvalue *value, int64_t *steps)
{
    if (node->constant != NULL && !json_values_equal(node->constant, value, steps))
        return false;
    for (size_t i = 0; i < jvalue_length(node->enumeration) && *steps >= 0; i++) {
        if (json_values_equal(jvalue_at(node->enumeration, i), value, steps))
            return true;
    }
    return node->enumeration == NULL;
}
