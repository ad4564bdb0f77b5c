/* SPDX-License-Identifier: Apache-2.0 */
/* Units of values that people type: 90s, 7d, 512k, 10GB. */
#include "config/config_mistakes.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

struct unit {
    const char *names; /* As config_row.choices. */
    int64_t size;
};

static const struct unit times[] = {
    {"ms", 1},
    {"s,sec,second,seconds", 1000},
    {"m,min,minute,minutes", 60000},
    {"h,hour,hours", 3600000},
    {"d,day,days", 86400000},
    {"w,week,weeks", 604800000},
    {NULL, 0},
};

static const struct unit sizes[] = {
    {"b,byte,bytes", 1},   {"k,kb,kib", 1 << 10},          {"m,mb,mib", 1 << 20},
    {"g,gb,gib", 1 << 30}, {"t,tb,tib", (int64_t)1 << 40}, {NULL, 0},
};

static int64_t unit_find(const struct unit *units, struct slice name)
{
    for (; units->names != NULL; units++) {
        const char *names = units->names;
        struct slice one;
        while (config_list_next(&names, &one)) {
            if (one.size == name.size &&
                strncasecmp((const char *)one.data, (const char *)name.data, name.size) == 0)
                return units->size;
        }
    }
    return 0;
}

static bool ends_with(const char *text, const char *end)
{
    size_t size = strlen(text), end_size = strlen(end);
    return size >= end_size && strcmp(text + size - end_size, end) == 0;
}

/* Which units a key takes, and what its own is: its name says it. NULL: none. */
static const struct unit *units_of(const struct config_row *row, int64_t *ret_own)
{
    *ret_own = 1;
    if (row->type != CONFIG_INT && row->type != CONFIG_LONG && row->type != CONFIG_DOUBLE)
        return NULL;
    if (strstr(row->key, "bytes") != NULL || ends_with(row->key, "buffer.size") ||
        ends_with(row->key, "throttled.rate"))
        return sizes;
    static const char *const own[] = {".ms", ".seconds", ".minutes", ".hours"};
    for (size_t i = 0; i < sizeof own / sizeof own[0]; i++) {
        if (!ends_with(row->key, own[i]))
            continue;
        *ret_own = unit_find(times, slice_of(own[i] + 1));
        return times;
    }
    return NULL;
}

const char *config_from_human(const struct config_row *row, const char *value,
                              char ret_text[CONFIG_HUMAN_BYTES])
{
    int64_t own, number;
    const struct unit *units = units_of(row, &own);
    char *end;
    errno = 0;
    number = strtoll(value, &end, 10);
    struct slice name;
    const char *rest = end;
    if (units == NULL || end == value || *end == ',' || errno != 0 || number < 0 ||
        !config_list_next(&rest, &name) || *rest != '\0')
        return value;
    int64_t unit = unit_find(units, name);
    if (unit == 0 || number > INT64_MAX / unit || number * unit % own != 0)
        return value;
    (void)snprintf(ret_text, CONFIG_HUMAN_BYTES, "%" PRId64, number * unit / own);
    return ret_text;
}

int64_t config_ambiguous_minutes(const struct config_row *row, const char *value)
{
    const struct config_row *of_node = row;
    if (row->scope == CONFIG_TOPIC && row->synonym != NULL)
        of_node = config_find(CONFIG_NODE, row->synonym);
    char plain[CONFIG_HUMAN_BYTES], *end;
    int64_t own;
    if (of_node == NULL || of_node->reach != CONFIG_REACH_KEEPS || units_of(row, &own) != times ||
        config_from_human(row, value, plain) != plain)
        return -1;
    int64_t number = strtoll(value, &end, 10);
    const char *rest = end;
    struct slice unit;
    /* Zero minutes are zero months. */
    return number > 0 && config_list_next(&rest, &unit) && slice_equals_text(unit, "M") ? number
                                                                                        : -1;
}
