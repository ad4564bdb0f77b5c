/* SPDX-License-Identifier: Apache-2.0 */
/* Parsing places in a partition: decimal numbers, words, durations and times. */
#include "fs/formats/selector.h"

#include "base/calendar.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { SELECTOR_BYTES_MAX = 128, DATE_DIGITS = 8 };

#define YEAR_MS INT64_C(31557600000)
#define MS_IN_2001 INT64_C(1000000000000)
#define MS_IN_2100 INT64_C(4102444800000)

static const char *read_digits(const char *at, int64_t *ret_value)
{
    int64_t value = 0;
    const char *begin = at;
    for (; *at >= '0' && *at <= '9'; at++) {
        if (__builtin_mul_overflow(value, 10, &value) ||
            __builtin_add_overflow(value, *at - '0', &value))
            return NULL;
    }
    *ret_value = value;
    return at == begin ? NULL : at;
}

/* Longer numbers are offsets from the names of segments and of Parquet files, which pad them. */
static bool has_leading_zero(const char *text)
{
    size_t count = strspn(text, "0123456789");
    return text[0] == '0' && count > 1 && count <= DATE_DIGITS;
}

/* "90s", "15m", "1h", "2d", "1w": ret in ms. */
static bool duration_parse(const char *text, int64_t *ret_ms)
{
    static const struct {
        char unit;
        int64_t ms;
    } units[] = {{'s', 1000}, {'m', 60000}, {'h', 3600000}, {'d', 86400000}, {'w', 604800000}};
    int64_t count;
    const char *at = read_digits(text, &count);
    if (at == NULL || at[0] == '\0' || at[1] != '\0')
        return false;
    for (size_t i = 0; i < sizeof units / sizeof units[0]; i++)
        if (units[i].unit == at[0])
            return !__builtin_mul_overflow(count, units[i].ms, ret_ms);
    return false;
}

/* A time without a zone is refused, because the node does not know the writer's zone. */
static bool date_parse(const char *text, int64_t *ret_ms)
{
    if (calendar_parse_typed(slice_of(text), ret_ms) != CALENDAR_INSTANT)
        return false;
    if (*ret_ms < 0) /* In ListOffsets a negative time means the start or the end. */
        *ret_ms = 0;
    return true;
}

/* What follows '@' in an offset file: ms since 1970, a date, or -DURATION. */
static bool time_parse(const char *text, int64_t now_ms, int64_t *ret_ms)
{
    int64_t duration_ms;
    if (text[0] == '-' && duration_parse(text + 1, &duration_ms)) {
        *ret_ms = duration_ms > now_ms ? 0 : now_ms - duration_ms;
        return true;
    }
    if (date_parse(text, ret_ms))
        return true;
    const char *end = read_digits(text, ret_ms);
    return end != NULL && *end == '\0';
}

static bool number_parse(const char *text, enum selector_kind kind, struct selector *ret_selector)
{
    int64_t value;
    const char *end = read_digits(text, &value);
    if (end == NULL || *end != '\0')
        return false;
    *ret_selector =
        (struct selector){.kind = kind, .value = value, .has_leading_zero = has_leading_zero(text)};
    return true;
}

bool selector_parse(const char *text, int64_t now_ms, struct selector *ret_selector)
{
    int64_t ms;
    if (strcmp(text, "start") == 0 || strcmp(text, "earliest") == 0) {
        *ret_selector = (struct selector){.kind = SELECTOR_START};
        return true;
    }
    if (strcmp(text, "end") == 0 || strcmp(text, "latest") == 0) {
        *ret_selector = (struct selector){.kind = SELECTOR_END};
        return true;
    }
    if (text[0] == '@') {
        if (!time_parse(text + 1, now_ms, &ms))
            return false;
        bool is_in_digits = text[1 + strspn(text + 1, "0123456789")] == '\0';
        *ret_selector =
            (struct selector){.kind = SELECTOR_TIME,
                              .value = ms,
                              .is_in_digits = is_in_digits,
                              .is_ago = text[1] == '-',
                              .has_leading_zero = is_in_digits && has_leading_zero(text + 1)};
        return true;
    }
    if (text[0] == '+')
        return number_parse(text + 1, SELECTOR_FORWARD, ret_selector);
    if (text[0] == '-')
        return number_parse(text + 1, SELECTOR_BACKWARD, ret_selector);
    return number_parse(text, SELECTOR_OFFSET, ret_selector);
}

/* One side of a name's range, where times need no '@'. */
static bool place_parse(const char *text, int64_t now_ms, struct selector *ret_selector)
{
    int64_t ms;
    if (selector_parse(text, now_ms, ret_selector))
        return ret_selector->kind != SELECTOR_FORWARD;
    if (text[0] != '-' && !date_parse(text, &ms))
        return false;
    if (!time_parse(text, now_ms, &ms))
        return false;
    *ret_selector = (struct selector){.kind = SELECTOR_TIME, .value = ms, .is_ago = text[0] == '-'};
    return true;
}

bool selector_parse_range(const char *text, int64_t now_ms, struct selector *ret_from,
                          struct selector *ret_to, bool *ret_has_end)
{
    if (place_parse(text, now_ms, ret_from)) {
        *ret_has_end = false;
        return true;
    }
    /* Times hold colons too: the range's is the one that leaves two places. */
    for (const char *colon = strchr(text, ':'); colon != NULL; colon = strchr(colon + 1, ':')) {
        char from[SELECTOR_BYTES_MAX];
        size_t size = (size_t)(colon - text);
        if (size >= sizeof from)
            return false;
        memcpy(from, text, size);
        from[size] = '\0';
        if (place_parse(from, now_ms, ret_from) && place_parse(colon + 1, now_ms, ret_to)) {
            *ret_has_end = true;
            return true;
        }
    }
    return false;
}

bool selector_parse_pair(const char **list, int64_t *ret_partition, int64_t *ret_offset)
{
    const char *at = read_digits(*list, ret_partition);
    if (at == NULL || *at != ':' || has_leading_zero(*list) || has_leading_zero(at + 1))
        return false;
    at = read_digits(at + 1, ret_offset);
    if (at != NULL)
        *list = at + strspn(at, " \t");
    return at != NULL;
}

bool selector_range_is_reversed(const struct selector *from, const struct selector *to)
{
    if (from->kind != to->kind || from->is_ago != to->is_ago)
        return false;
    return from->kind == SELECTOR_BACKWARD ? to->value > from->value : to->value < from->value;
}

/* ---- numbers that may mean another time ---- */

/* 2025, 202503, 20250330, 202503300900 or 20250330090000, in this century and in UTC. */
static bool date_guess(int64_t number, int64_t *ret_ms)
{
    char digits[sizeof "9223372036854775807"], date[] = "20yy-01-01T00:00:00Z";
    int count = snprintf(digits, sizeof digits, "%" PRId64, number);
    if (count < 4 || count > 14 || count % 2 != 0 || memcmp(digits, date, 2) != 0)
        return false;
    for (int from = 2, to = 2; from < count; from += 2, to += 3)
        memcpy(date + to, digits + from, 2);
    return date_parse(date, ret_ms);
}

/* Programs write 0 or 1 for the start, and 10^18, a long row of nines or INT64_MAX for the end.
 * The ranges leave those out. */
static const char *unit_guess(int64_t number, int64_t *ret_ms)
{
    static const struct {
        const char *name;
        int64_t per_ms;
    } finer[] = {{"microseconds", 1000}, {"nanoseconds", 1000000}};
    if (calendar_looks_like_seconds(number)) {
        *ret_ms = number * 1000;
        return "seconds";
    }
    if (date_guess(number, ret_ms))
        return "a date";
    for (size_t i = 0; i < sizeof finer / sizeof finer[0]; i++) {
        *ret_ms = number / finer[i].per_ms;
        if (*ret_ms > MS_IN_2001 && *ret_ms < MS_IN_2100)
            return finer[i].name;
    }
    *ret_ms = number;
    return NULL;
}

const char *selector_other_unit(const struct selector *selector, int64_t *ret_meant_ms)
{
    return selector->is_in_digits ? unit_guess(selector->value, ret_meant_ms) : NULL;
}

bool selector_offset_is_like_time(const struct selector *selector, int64_t now_ms,
                                  int64_t *ret_meant_ms)
{
    (void)unit_guess(selector->value, ret_meant_ms);
    /* Programs end a range with 2000000000 or INT32_MAX to mean no limit. And 2025 or 202503 is an
     * everyday offset. */
    if (*ret_meant_ms % 100000000000 == 0 || selector->value == INT32_MAX ||
        selector->value < 1000000)
        return false;
    return selector->kind == SELECTOR_OFFSET && *ret_meant_ms > MS_IN_2001 &&
           *ret_meant_ms > now_ms - 10 * YEAR_MS && *ret_meant_ms < now_ms + YEAR_MS;
}
