/* SPDX-License-Identifier: Apache-2.0 */
/* The C library's functions take a lock and look at the time zone, once for every record. */
#include "base/calendar.h"

#include "base/assertion.h"

enum { DAY_SECONDS = 86400, DAYS_BEFORE_1970 = 719528, YEARS = 10000 };

static bool is_leap(int64_t year)
{
    return year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
}

/* From the first day of the year 0, which is a leap year, to that of the month; it may be 13. */
static int64_t days_before(int64_t year, int month)
{
    static const int16_t days[] = {0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334, 365};
    ASSERT(month >= 1 && month <= 13);
    int64_t leap_days = (year + 3) / 4 - (year + 99) / 100 + (year + 399) / 400;
    return 365 * year + leap_days + days[month - 1] + (month > 2 && is_leap(year));
}

int64_t calendar_month_start(int64_t month)
{
    int64_t since_0 = month + INT64_C(1970) * 12;
    ASSERT(since_0 >= 0);
    return days_before(since_0 / 12, (int)(since_0 % 12) + 1) - DAYS_BEFORE_1970;
}

int64_t calendar_month_of(int64_t day)
{
    /* 400 years have 4,800 months and 146,097 days. The guess is at most two months too late. */
    int64_t month = day * 4800 / 146097 + 1;
    while (calendar_month_start(month) > day)
        month--;
    return month;
}

static inline char *put_pair(char *out, uint32_t value, char behind)
{
    out[0] = (char)('0' + value / 10);
    out[1] = (char)('0' + value % 10);
    out[2] = behind;
    return out + 3;
}

/* Neri and Schneider's method, without a loop. Its years begin in March, so that a leap day comes
 * last. It counts from 400 years before the year 0, so that no number is negative. */
static char *put_date(char *out, uint32_t days_since_0)
{
    enum { CYCLE_DAYS = 146097, DAYS_BEFORE_MARCH = 60, MARCH_TO_JANUARY_DAYS = 306 };
    uint32_t quarters = 4 * (days_since_0 + CYCLE_DAYS - DAYS_BEFORE_MARCH) + 3;
    uint32_t in_century = quarters % CYCLE_DAYS | 3;
    uint32_t day = in_century % 1461 / 4;
    uint32_t is_next_year = day >= MARCH_TO_JANUARY_DAYS;
    uint32_t year = quarters / CYCLE_DAYS * 100 + in_century / 1461 + is_next_year - 400;
    uint32_t fifths = 5 * day + 461;
    out = put_pair(put_pair(out, year / 100, '-') - 1, year % 100, '-');
    out = put_pair(out, fifths / 153 - 12 * is_next_year, '-');
    return put_pair(out, fifths % 153 / 5 + 1, 'T');
}

size_t calendar_print(struct calendar_time time, int decimals, char out[CALENDAR_TEXT_BYTES])
{
    const int64_t first = -(int64_t)DAYS_BEFORE_1970 * DAY_SECONDS;
    if (time.seconds < first || time.seconds >= first + days_before(YEARS, 1) * DAY_SECONDS)
        return 0;
    uint64_t seconds = (uint64_t)(time.seconds - first);
    uint32_t second = (uint32_t)(seconds % DAY_SECONDS);
    char *at = put_date(out, (uint32_t)(seconds / DAY_SECONDS));
    at = put_pair(at, second / 3600, ':');
    at = put_pair(at, second / 60 % 60, ':');
    at = put_pair(at, second % 60, decimals > 0 ? '.' : 'Z');
    uint32_t rest = (uint32_t)time.nanoseconds;
    for (int i = 0; i < decimals; i += 3, rest = rest % 1000000 * 1000)
        (void)put_pair(at + i, rest / 10000000, (char)('0' + rest / 1000000 % 10));
    if (decimals > 0) {
        at += decimals;
        *at++ = 'Z';
    }
    return (size_t)(at - out);
}

static inline bool take_one_of(struct slice *text, const char *bytes)
{
    for (; text->size > 0 && *bytes != '\0'; bytes++) {
        if (text->data[0] == (uint8_t)*bytes) {
            *text = slice_from(text->data + 1, text->size - 1);
            return true;
        }
    }
    return false;
}

static inline bool take_number(struct slice *text, int digits, int most, int *ret_value)
{
    *ret_value = 0;
    for (int i = 0; i < digits; i++) {
        if (text->size == 0 || text->data[0] < '0' || text->data[0] > '9')
            return false;
        *ret_value = *ret_value * 10 + (text->data[0] - '0');
        *text = slice_from(text->data + 1, text->size - 1);
    }
    return *ret_value <= most;
}

static bool take_minutes(struct slice *text, int64_t *ret_seconds)
{
    int hour = 0;
    int minute = 0;
    bool is_taken = take_number(text, 2, 23, &hour) && take_one_of(text, ":") &&
                    take_number(text, 2, 59, &minute);
    *ret_seconds = (int64_t)hour * 3600 + (int64_t)minute * 60;
    return is_taken;
}

/* Behind the sign: "02:00", "0200" as `date +%z` prints it, or "02" as PostgreSQL does. */
static bool take_offset(struct slice *text, int64_t *ret_seconds)
{
    int hour = 0;
    int minute = 0;
    bool is_taken = take_number(text, 2, 23, &hour);
    if (is_taken && (take_one_of(text, ":") || text->size > 0))
        is_taken = take_number(text, 2, 59, &minute);
    *ret_seconds = (int64_t)hour * 3600 + (int64_t)minute * 60;
    return is_taken;
}

bool calendar_parse(struct slice text, struct calendar_time *ret_time)
{
    int year = 0;
    int month = 0;
    int day = 0;
    int second = 0;
    int64_t clock = 0;
    int64_t offset = 0;
    if (!take_number(&text, 4, YEARS - 1, &year) || !take_one_of(&text, "-") ||
        !take_number(&text, 2, 12, &month) || month == 0 || !take_one_of(&text, "-") ||
        !take_number(&text, 2, 31, &day) || day == 0 ||
        day > days_before(year, month + 1) - days_before(year, month) ||
        !take_one_of(&text, "Tt ") || !take_minutes(&text, &clock) || !take_one_of(&text, ":") ||
        !take_number(&text, 2, 59, &second))
        return false;
    ret_time->nanoseconds = 0;
    if (take_one_of(&text, ".,")) { /* `date -Ins` prints a comma. */
        int32_t unit = 100000000;
        for (int digit = 0; unit > 0 && take_number(&text, 1, 9, &digit); unit /= 10)
            ret_time->nanoseconds += digit * unit;
        if (unit == 100000000)
            return false;
    }
    (void)take_one_of(&text, " ");
    bool is_east = take_one_of(&text, "+");
    if (is_east || take_one_of(&text, "-") ? !take_offset(&text, &offset)
                                           : !take_one_of(&text, "Zz"))
        return false;
    ret_time->seconds = (days_before(year, month) + day - 1 - DAYS_BEFORE_1970) * DAY_SECONDS +
                        clock + second + (is_east ? -offset : offset);
    return text.size == 0;
}

/* ---- shorter and longer forms, which are completed to RFC 3339 ---- */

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

static enum calendar_form complete(struct slice text, struct calendar_time *ret_time)
{
    char room[TEXT_BYTES_MAX + sizeof "1970-01-01T:00Z"];
    char *out = room;
    bool is_utc;
    size_t written_size = text.size;
    text = without_zone_name(text, &is_utc);
    if (text.size < MINUTES_BYTES || text.size > TEXT_BYTES_MAX)
        return CALENDAR_NONE;
    enum calendar_form form = text.data[2] == ':' ? CALENDAR_CLOCK : CALENDAR_INSTANT;
    size_t head = MINUTES_BYTES + (form == CALENDAR_CLOCK ? 0 : CALENDAR_DATE_BYTES + 1);
    if (text.size >= head) {
        bool is_zoned = has_offset(text.data + head, text.data + text.size);
        if (!is_zoned && !is_utc && text.size != written_size)
            return CALENDAR_NONE;
        out = mempcpy(stpcpy(out, form == CALENDAR_CLOCK ? "1970-01-01T" : ""), text.data, head);
        out = stpcpy(out, text.size > head && text.data[head] == ':' ? "" : ":00");
        out = stpcpy(mempcpy(out, text.data + head, text.size - head), is_zoned ? "" : "Z");
        if (form == CALENDAR_INSTANT && !is_zoned && !is_utc)
            form = CALENDAR_LOCAL;
    } else if (text.size - slice_ends_with(text, "Z") == CALENDAR_DATE_BYTES) {
        form = CALENDAR_DATE;
        out = stpcpy(mempcpy(out, text.data, CALENDAR_DATE_BYTES), "T00:00:00Z");
    }
    if (out == room || !calendar_parse(slice_from(room, (size_t)(out - room)), ret_time))
        return CALENDAR_NONE;
    if (form == CALENDAR_CLOCK)
        ret_time->seconds = (ret_time->seconds + DAY_SECONDS) % DAY_SECONDS;
    return form;
}

enum calendar_form calendar_parse_any(struct slice text, struct calendar_time *ret_time)
{
    return calendar_parse(text, ret_time) ? CALENDAR_INSTANT : complete(text, ret_time);
}

enum calendar_form calendar_parse_typed(struct slice text, int64_t *ret_ms)
{
    enum { SECONDS_AT = sizeof "2026-08-23T10:30" - 1 };
    uint8_t room[TEXT_BYTES_MAX];
    struct calendar_time time;
    bool is_leap_second = text.size >= SECONDS_AT + 3 && text.size <= sizeof room &&
                          memcmp(text.data + SECONDS_AT, ":60", 3) == 0;
    if (is_leap_second) {
        text.data = memcpy(room, text.data, text.size);
        room[SECONDS_AT + 1] = '5';
        room[SECONDS_AT + 2] = '9';
    }
    enum calendar_form form = calendar_parse_any(text, &time);
    if (form == CALENDAR_NONE || form == CALENDAR_CLOCK)
        return CALENDAR_NONE;
    *ret_ms = (time.seconds + is_leap_second) * 1000 + time.nanoseconds / 1000000;
    return form == CALENDAR_DATE ? CALENDAR_INSTANT : form;
}
