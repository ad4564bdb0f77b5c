/* SPDX-License-Identifier: Apache-2.0 */
/* base/calendar.c reads ISO 8601. The other forms of spreadsheets are rewritten into that. */
#include "pipe/input/time_text.h"

#include "base/calendar.h"

#include <stdlib.h>

/* The year 1000. Go and .NET write the year 1 for a time that was never set. */
#define TEXT_MS_MIN INT64_C(-30610224000000)

enum { TEXT_BYTES_MAX = 48, PADDED_FIELDS = 3 };

static bool is_one_of(struct slice text, size_t at, const char *bytes)
{
    return at < text.size && text.data[at] != '\0' && strchr(bytes, text.data[at]) != NULL;
}

static size_t digit_count(struct slice text, size_t at)
{
    size_t end = at;
    while (end < text.size && text.data[end] >= '0' && text.data[end] <= '9')
        end++;
    return end - at;
}

/* Makes "2019-03-05 09:05" of "2019/3/5 9:05". `room` has PADDED_FIELDS more bytes than the text.
 */
static struct slice padded(struct slice text, uint8_t *room)
{
    if (digit_count(text, 0) != 4 || !is_one_of(text, 4, "-/."))
        return text;
    uint8_t *out = mempcpy(room, text.data, 4);
    size_t at = 4;
    for (int field = 0; field < PADDED_FIELDS && at < text.size; field++) {
        size_t count = digit_count(text, at + 1);
        bool is_date = field < 2;
        if (is_date && text.data[at] != text.data[4])
            return text;
        if (count == 0)
            break;
        *out++ = is_date ? '-' : text.data[at];
        if (count == 1)
            *out++ = '0';
        out = mempcpy(out, text.data + at + 1, count);
        at += 1 + count;
    }
    out = mempcpy(out, text.data + at, text.size - at);
    return slice_from(room, (size_t)(out - room));
}

/* An offset of the times before standard zones has seconds, as in "+00:53:28". Takes them off the
 * text, and returns them with their sign. */
static int offset_seconds_take(struct slice *text)
{
    const size_t offset_bytes = strlen("+00:53:28");
    if (text->size < strlen("1890-01-01T00:00") + offset_bytes)
        return 0;
    size_t sign = text->size - offset_bytes, seconds = text->size - 2;
    if (!is_one_of(*text, sign, "+-") || text->data[sign + 3] != ':' ||
        text->data[sign + 6] != ':' || digit_count(*text, seconds) != 2 ||
        text->data[seconds] > '5')
        return 0;
    int count = (text->data[seconds] - '0') * 10 + (text->data[seconds + 1] - '0');
    text->size -= strlen(":28");
    return text->data[sign] == '-' ? -count : count;
}

static const char *problem_of(struct slice text)
{
    size_t first = digit_count(text, 0), second = digit_count(text, first + 1);
    if (first >= 1 && first <= 2 && is_one_of(text, first, "-/.") && second >= 1 && second <= 2 &&
        is_one_of(text, first + 1 + second, "-/."))
        return "which may begin with the day or with the month: rewrite it with the year first, "
               "as in 2026-12-26 15:30";
    return "which is no time such as 2026-12-26T15:30:00Z";
}

const char *time_text_parse(struct slice text, const struct zone *zone, int64_t *ret_ms)
{
    uint8_t room[TEXT_BYTES_MAX + PADDED_FIELDS];
    struct slice plain = text;
    enum calendar_form form = calendar_parse_typed(text, ret_ms);
    if (form == CALENDAR_NONE && text.size <= TEXT_BYTES_MAX) {
        plain = padded(text, room);
        int64_t offset_seconds = offset_seconds_take(&plain);
        form = calendar_parse_typed(plain, ret_ms);
        if (form != CALENDAR_NONE)
            *ret_ms -= 1000 * offset_seconds;
    }
    if (form == CALENDAR_NONE || *ret_ms < TEXT_MS_MIN)
        return problem_of(text);
    if (zone != NULL && (form == CALENDAR_LOCAL || plain.size == CALENDAR_DATE_BYTES))
        *ret_ms = zone_resolve(zone, *ret_ms);
    return NULL;
}

size_t time_text_print(int64_t ms, const struct zone *zone, bool shows_ms,
                       char out[ZONED_TEXT_BYTES])
{
    int32_t offset_ms = zone == NULL ? 0 : zone_offset(zone, ms);
    int32_t rest = (int32_t)((ms % 1000 + 1000) % 1000);
    const struct calendar_time local = {(ms + offset_ms - rest) / 1000, rest * 1000000};
    size_t size = calendar_print(local, shows_ms ? 3 : 0, out);
    if (zone == NULL || size == 0)
        return size;
    int seconds = abs(offset_ms) / 1000;
    const int parts[] = {seconds / 3600, seconds / 60 % 60, seconds % 60};
    char *at = out + size - strlen("Z");
    for (int i = 0; i < (parts[2] == 0 ? 2 : 3); i++) {
        *at++ = (char)(i > 0 ? ':' : offset_ms < 0 ? '-' : '+');
        *at++ = (char)('0' + parts[i] / 10);
        *at++ = (char)('0' + parts[i] % 10);
    }
    return (size_t)(at - out);
}
