/* SPDX-License-Identifier: Apache-2.0 */
/* Units of values that people type: 90s, 7d, 512k, 10GB. */
#include "config/config_mistakes.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

/* A smaller retention without a unit was probably meant in a larger one. */
enum { BARE_MS_MIN = 86400000, BARE_BYTES_MIN = 1000000 };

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

static bool is_retention(const struct config_row *row)
{
    if (row->scope == CONFIG_TOPIC && row->synonym != NULL)
        row = config_find(CONFIG_NODE, row->synonym);
    return row != NULL &&
           (row->reach == CONFIG_REACH_KEEPS || strstr(row->key, "local.retention") != NULL);
}

enum config_doubt config_retention_doubt(const struct config_row *row, const char *value,
                                         char ret_problem[CONFIG_DOUBT_BYTES])
{
    char *end;
    int64_t own;
    const struct unit *units = units_of(row, &own);
    long long number = strtoll(value, &end, 10);
    const char *rest = end;
    struct slice unit = SLICE_EMPTY;
    /* Zero is the same in each unit. */
    if (units == NULL || number <= 0 || number > INT32_MAX || !is_retention(row))
        return CONFIG_DOUBT_NONE;
    (void)config_list_next(&rest, &unit);
    if (units == times && (slice_equals_text(unit, "m") || slice_equals_text(unit, "M"))) {
        (void)snprintf(ret_problem, CONFIG_DOUBT_BYTES,
                       "%lld%c " CONFIG_NOT_MONTHS ": write %lldmin, or %lldd for months", number,
                       unit.data[0], number, number * 31);
        return CONFIG_DOUBT_MONTHS;
    }
    if (unit.size > 0 || own != 1 || number >= (units == times ? BARE_MS_MIN : BARE_BYTES_MIN))
        return CONFIG_DOUBT_NONE;
    (void)snprintf(ret_problem, CONFIG_DOUBT_BYTES,
                   units == times
                       ? "%lld needs a unit: write %lldms for milliseconds, or use s, min, h or d"
                       : "%lld needs a unit: write %lldB for bytes, or use KB, MB or GB",
                   number, number);
    return CONFIG_DOUBT_BARE;
}
