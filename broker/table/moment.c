/* SPDX-License-Identifier: Apache-2.0 */
/* Completes each form to RFC 3339, which the calendar then checks. */
#include "table/moment.h"

#include "schema/number.h"

#include <stdio.h>

enum { MINUTES_BYTES = sizeof "10:30" - 1, TEXT_BYTES_MAX = 48 };

/* Java adds "[Europe/Paris]" behind the offset, and Ruby and BigQuery write " UTC". */
static struct slice without_zone_name(struct slice text, bool *ret_is_utc)
{
    *ret_is_utc = slice_ends_with(text, " UTC");
    if (*ret_is_utc)
        return slice_from(text.data, text.size - strlen(" UTC"));
    const uint8_t *name = slice_ends_with(text, "]") ? memchr(text.data, '[', text.size) : NULL;
    return name == NULL ? text : slice_from(text.data, (size_t)(name - text.data));
}

static bool has_offset(const uint8_t *at, const uint8_t *end)
{
    while (at < end && *at != '+' && *at != '-' && *at != 'Z' && *at != 'z')
        at++;
    return at < end;
}

static struct moment complete(struct slice text)
{
    char room[TEXT_BYTES_MAX + sizeof "1970-01-01T:00Z"];
    char *out = room;
    bool is_utc;
    size_t written_size = text.size;
    text = without_zone_name(text, &is_utc);
    if (text.size < MINUTES_BYTES || text.size > TEXT_BYTES_MAX)
        return (struct moment){0};
    struct moment moment = {.kind = text.data[2] == ':' ? COLUMN_TIME : COLUMN_TIMESTAMP};
    size_t head = MINUTES_BYTES + (moment.kind == COLUMN_TIME ? 0 : CALENDAR_DATE_BYTES + 1);
    if (text.size >= head) {
        bool is_zoned = has_offset(text.data + head, text.data + text.size);
        if (!is_zoned && !is_utc && text.size != written_size)
            return (struct moment){0};
        out =
            mempcpy(stpcpy(out, moment.kind == COLUMN_TIME ? "1970-01-01T" : ""), text.data, head);
        out = stpcpy(out, text.size > head && text.data[head] == ':' ? "" : ":00");
        out = stpcpy(mempcpy(out, text.data + head, text.size - head), is_zoned ? "" : "Z");
        if (moment.kind == COLUMN_TIMESTAMP && !is_zoned && !is_utc)
            moment.kind = COLUMN_LOCAL_TIMESTAMP;
    } else if (text.size - slice_ends_with(text, "Z") == CALENDAR_DATE_BYTES) {
        moment.kind = COLUMN_DATE;
        out = stpcpy(mempcpy(out, text.data, CALENDAR_DATE_BYTES), "T00:00:00Z");
    }
    if (out == room || !calendar_parse(slice_from(room, (size_t)(out - room)), &moment.time))
        return (struct moment){0};
    if (moment.kind == COLUMN_TIME)
        moment.time.seconds = (moment.time.seconds + MOMENT_DAY_SECONDS) % MOMENT_DAY_SECONDS;
    return moment;
}

struct moment moment_of_text(struct slice text)
{
    struct moment moment = {.kind = COLUMN_TIMESTAMP};
    return calendar_parse(text, &moment.time) ? moment : complete(text);
}

struct moment moment_of_parts(enum column_kind kind, const int32_t parts[MOMENT_PARTS])
{
    char room[MOMENT_PARTS * sizeof "-2147483648" + 1];
    struct moment moment = {.kind = kind};
    int size = snprintf(room, sizeof room, "%04d-%02d-%02dT%02d:%02d:%02d.%09dZ", parts[0],
                        parts[1], parts[2], parts[3], parts[4], parts[5], parts[6]);
    return calendar_parse(slice_from(room, (size_t)size), &moment.time) ? moment
                                                                        : (struct moment){0};
}

struct moment moment_of_array(const struct jvalue *array, bool is_time_of_day)
{
    int32_t parts[MOMENT_PARTS] = {1970, 1, 1};
    size_t first = is_time_of_day ? MOMENT_DATE_PARTS : 0;
    size_t end = first + jvalue_length(array);
    bool is_date = !is_time_of_day && end == MOMENT_DATE_PARTS;
    if (!is_date && (end < MOMENT_DATE_PARTS + 2 || end > MOMENT_PARTS))
        return (struct moment){0};
    for (size_t i = first; i < end; i++) {
        __int128_t part;
        if (!number_to_integer(jvalue_number(jvalue_at(array, i - first)), &part) ||
            part != (int32_t)part)
            return (struct moment){0};
        parts[i] = (int32_t)part;
    }
    return moment_of_parts(is_date          ? COLUMN_DATE
                           : is_time_of_day ? COLUMN_TIME
                                            : COLUMN_LOCAL_TIMESTAMP,
                           parts);
}
