/* SPDX-License-Identifier: Apache-2.0 */
/* Compares values by their row's type. */
#include "config/config_compare.h"

#include "base/assertion.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

const struct config_row *config_node_row(const char *key)
{
    const struct config_row *row = config_find_for_listener(key);
    return row != NULL ? row : config_find(CONFIG_NODE, key);
}

static bool list_has(const char *list, struct slice wanted)
{
    struct slice element;
    while (config_list_next(&list, &element)) {
        if (slice_equals(element, wanted))
            return true;
    }
    return false;
}

static bool list_is_within(const char *part, const char *whole)
{
    struct slice element;
    while (config_list_next(&part, &element)) {
        if (!list_has(whole, element))
            return false;
    }
    return true;
}

static bool is_integer(const struct config_row *row)
{
    return row->type == CONFIG_INT || row->type == CONFIG_SHORT || row->type == CONFIG_LONG;
}

bool config_values_equal(const struct config_row *row, const char *left, const char *right)
{
    if (left == NULL || right == NULL)
        return left == right;
    if (is_integer(row))
        return strtoll(left, NULL, 10) == strtoll(right, NULL, 10);
    if (row->type == CONFIG_DOUBLE)
        return strtod(left, NULL) == strtod(right, NULL);
    if (row->type == CONFIG_LIST)
        return list_is_within(left, right) && list_is_within(right, left);
    if (row->type == CONFIG_BOOLEAN || row->any_case)
        return strcasecmp(left, right) == 0;
    return strcmp(left, right) == 0;
}

const char *config_values_common(const struct config_row *row, const char *left, const char *right,
                                 char out[CONFIG_CHOICES_BYTES])
{
    char common[CONFIG_CHOICES_BYTES] = "";
    const char *choices = row->choices;
    struct slice choice;
    size_t size = 0;
    ASSERT(strlen(choices) < sizeof common);
    while (config_list_next(&choices, &choice)) {
        if (list_has(left, choice) && list_has(right, choice))
            size += (size_t)snprintf(common + size, sizeof common - size, "%s%.*s",
                                     size == 0 ? "" : ",", SLICE_PRINT(choice));
    }
    return memcpy(out, common, sizeof common);
}

const char *config_value_keeping(const struct config_row *row, const char *left, const char *right,
                                 char out[CONFIG_CHOICES_BYTES])
{
    ASSERT(row->reach == CONFIG_REACH_KEEPS);
    if (row->type == CONFIG_LIST) /* Each element of a policy removes records. */
        return config_values_common(row, left, right, out);
    if (!is_integer(row)) /* A producer's own timestamp may be old on arrival. */
        return strcmp(right, "LogAppendTime") == 0 ? right : left;
    int64_t first = strtoll(left, NULL, 10), second = strtoll(right, NULL, 10);
    return first < 0 || (second >= 0 && first >= second) ? left : right;
}
