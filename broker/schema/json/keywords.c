/* SPDX-License-Identifier: Apache-2.0 */
/* The names of the keywords, and the comparisons of values that validation and compatibility share.
 */
#include "schema/json/node.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

/* A pattern may take this many steps of PCRE2 for a text, and costs the budget a part of them. */
enum { MATCH_STEPS = 10000, MATCH_STEPS_PER_BYTE = 200, MATCH_STEPS_PER_STEP = 1000 };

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

unsigned json_type_of(const json_t *value)
{
    switch (json_typeof(value)) {
    case JSON_OBJECT:
        return TYPE_OBJECT;
    case JSON_ARRAY:
        return TYPE_ARRAY;
    case JSON_STRING:
        return TYPE_STRING;
    case JSON_INTEGER:
        return TYPE_INTEGER;
    case JSON_REAL:
        return json_real_value(value) == floor(json_real_value(value)) ? TYPE_INTEGER
                                                                       : TYPE_FRACTION;
    case JSON_NULL:
        return TYPE_NULL;
    default:
        return TYPE_BOOLEAN;
    }
}

static int by_name(const void *name, const void *entry)
{
    return strcmp(name, ((const struct json_entry *)entry)->name);
}

const struct json_entry *json_entry_find(const struct json_entries *entries, const char *name)
{
    if (entries->count == 0)
        return NULL;
    return bsearch(name, entries->each, entries->count, sizeof *entries->each, by_name);
}

int json_number_compare(const json_t *a, const json_t *b)
{
    if (json_is_integer(a) && json_is_integer(b))
        return (json_integer_value(a) > json_integer_value(b)) -
               (json_integer_value(a) < json_integer_value(b));
    return (json_number_value(a) > json_number_value(b)) -
           (json_number_value(a) < json_number_value(b));
}

/* 19.99 is a multiple of 0.01, although their doubles are not. */
bool json_is_multiple(const json_t *value, const json_t *factor)
{
    if (json_is_integer(value) && json_is_integer(factor))
        return json_integer_value(value) % json_integer_value(factor) == 0;
    double quotient = json_number_value(value) / json_number_value(factor);
    return isfinite(quotient) && fabs(quotient - round(quotient)) <= fabs(quotient) * 1e-14;
}

bool json_values_equal(const json_t *a, const json_t *b, int64_t *steps)
{
    if (--*steps < 0 || b == NULL)
        return false;
    if (json_is_number(a) && json_is_number(b))
        return json_number_compare(a, b) == 0;
    if (json_typeof(a) != json_typeof(b) || json_array_size(a) != json_array_size(b) ||
        json_object_size(a) != json_object_size(b))
        return false;
    for (size_t i = 0; i < json_array_size(a); i++) {
        if (!json_values_equal(json_array_get(a, i), json_array_get(b, i), steps))
            return false;
    }
    for (void *at = json_object_iter((json_t *)a); at != NULL;
         at = json_object_iter_next((json_t *)a, at)) {
        if (!json_values_equal(json_object_iter_value(at),
                               json_object_get(b, json_object_iter_key(at)), steps))
            return false;
    }
    return !json_is_string(a) || json_equal(a, b);
}

bool json_node_lists(const struct json_node *node, const json_t *value, int64_t *steps)
{
    if (node->constant != NULL && !json_values_equal(node->constant, value, steps))
        return false;
    for (size_t i = 0; i < json_array_size(node->enumeration) && *steps >= 0; i++) {
        if (json_values_equal(json_array_get(node->enumeration, i), value, steps))
            return true;
    }
    return node->enumeration == NULL;
}

enum error json_pattern_search(const pcre2_code *pattern, struct slice text, int64_t *steps,
                               bool *ret_matches)
{
    uint64_t most = MATCH_STEPS + MATCH_STEPS_PER_BYTE * (uint64_t)text.size;
    *steps -= (int64_t)(most / MATCH_STEPS_PER_STEP);
    *ret_matches = false;
    if (*steps < 0)
        return ERROR_TOO_LARGE;
    pcre2_match_context *limits = regex_limits_new(most > UINT32_MAX ? UINT32_MAX : (uint32_t)most);
    enum error error =
        limits == NULL ? ERROR_OUT_OF_MEMORY : regex_match(pattern, limits, text, ret_matches);
    pcre2_match_context_free(limits);
    return error;
}
