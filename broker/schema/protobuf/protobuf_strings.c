/* SPDX-License-Identifier: Apache-2.0 */
/* Timestamp, Duration and FieldMask as the strings of Protobuf's JSON mapping, and back. */
#include "schema/protobuf/protobuf.h"

#include <inttypes.h>

enum { NANOSECONDS = 1000000000 };

static const int64_t year_1_seconds = -62135596800;
static const int64_t year_10000_seconds = 253402300800;
static const int64_t duration_seconds_max = 315576000000;

static bool is_in_range(enum protobuf_form form, struct calendar_time time)
{
    if (time.nanoseconds <= -NANOSECONDS || time.nanoseconds >= NANOSECONDS)
        return false;
    if (form == PROTOBUF_TIMESTAMP)
        return time.nanoseconds >= 0 && time.seconds >= year_1_seconds &&
               time.seconds < year_10000_seconds;
    return time.seconds >= -duration_seconds_max && time.seconds <= duration_seconds_max &&
           (time.seconds == 0 || time.nanoseconds == 0 ||
            (time.seconds < 0) == (time.nanoseconds < 0));
}

bool protobuf_time_print(enum protobuf_form form, struct calendar_time time, struct text *json)
{
    if (!is_in_range(form, time))
        return false;
    int decimals = 9;
    int32_t fraction = abs(time.nanoseconds);
    for (; decimals > 0 && fraction % 1000 == 0; decimals -= 3)
        fraction /= 1000;
    if (form == PROTOBUF_DURATION) {
        text_add(json, "\"%s%" PRIdMAX "%s%.*ds\"",
                 time.seconds < 0 || time.nanoseconds < 0 ? "-" : "", imaxabs(time.seconds),
                 decimals > 0 ? "." : "", decimals, fraction);
        return true;
    }
    char text[CALENDAR_TEXT_BYTES + 2] = "\"";
    size_t size = calendar_print(time, decimals, text + 1);
    text[size + 1] = '"';
    text_add_bytes(json, text, size + 2);
    return true;
}

static bool is_within(struct slice text, size_t at, char first, char last)
{
    return at < text.size && text.data[at] >= first && text.data[at] <= last;
}

static bool duration_parse(struct slice text, struct calendar_time *ret_time)
{
    int sign = is_within(text, 0, '-', '-') ? -1 : 1;
    size_t at = sign < 0;
    struct calendar_time time = {0};
    if (!is_within(text, at, '0', '9'))
        return false;
    while (is_within(text, at, '0', '9') && time.seconds <= duration_seconds_max)
        time.seconds = time.seconds * 10 + (text.data[at++] - '0');
    if (is_within(text, at, '.', '.') && is_within(text, at + 1, '0', '9')) {
        at++;
        for (int32_t unit = NANOSECONDS / 10; unit > 0 && is_within(text, at, '0', '9'); unit /= 10)
            time.nanoseconds += unit * (text.data[at++] - '0');
    }
    *ret_time = (struct calendar_time){sign * time.seconds, sign * time.nanoseconds};
    return at + 1 == text.size && text.data[at] == 's';
}

bool protobuf_time_parse(enum protobuf_form form, struct slice text, struct calendar_time *ret_time)
{
    bool is_read =
        form == PROTOBUF_DURATION ? duration_parse(text, ret_time) : calendar_parse(text, ret_time);
    return is_read && is_in_range(form, *ret_time);
}

static bool stands_for_itself(struct slice path, size_t at)
{
    return is_within(path, at, 'a', 'z') || is_within(path, at, '0', '9') || path.data[at] == '.' ||
           path.data[at] == '*';
}

bool protobuf_mask_is_printable(struct slice path)
{
    for (size_t at = 0; at < path.size; at++) {
        if (path.data[at] == '_' ? !is_within(path, at + 1, 'a', 'z')
                                 : !stands_for_itself(path, at))
            return false;
    }
    return path.size > 0;
}

void protobuf_mask_print(struct slice path, struct text *json)
{
    for (size_t at = 0; at < path.size; at++) {
        uint8_t letter = path.data[at];
        if (letter == '_')
            letter = (uint8_t)(path.data[++at] - 'a' + 'A');
        text_add_bytes(json, &letter, 1);
    }
}

bool protobuf_mask_parse(struct slice text, struct text *path)
{
    for (size_t at = 0; at < text.size; at++) {
        const uint8_t pair[2] = {'_', (uint8_t)(text.data[at] - 'A' + 'a')};
        if (is_within(text, at, 'A', 'Z'))
            text_add_bytes(path, pair, sizeof pair);
        else if (stands_for_itself(text, at))
            text_add_bytes(path, text.data + at, 1);
        else
            return false;
    }
    return text.size > 0;
}
