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

static char *put_digits(char *out, int64_t value, int count, char behind)
{
    for (int i = count - 1; i >= 0; i--, value /= 10)
        out[i] = (char)('0' + value % 10);
    out[count] = behind;
    return out + count + 1;
}

size_t calendar_print(struct calendar_time time, int decimals, char out[CALENDAR_TEXT_BYTES])
{
    const int64_t first = -(int64_t)DAYS_BEFORE_1970 * DAY_SECONDS;
    if (time.seconds < first || time.seconds >= first + days_before(YEARS, 1) * DAY_SECONDS)
        return 0;
    int64_t day = (time.seconds - first) / DAY_SECONDS;
    int64_t second = (time.seconds - first) % DAY_SECONDS;
    int64_t year = day * 400 / 146097 + 1;
    while (days_before(year, 1) > day)
        year--;
    int month = (int)((day - days_before(year, 1)) / 31) + 1;
    month += days_before(year, month + 1) <= day;
    char *at = put_digits(out, year, 4, '-');
    at = put_digits(at, month, 2, '-');
    at = put_digits(at, day - days_before(year, month) + 1, 2, 'T');
    at = put_digits(at, second / 3600, 2, ':');
    at = put_digits(at, second / 60 % 60, 2, ':');
    at = put_digits(at, second % 60, 2, decimals > 0 ? '.' : 'Z');
    int64_t fraction = time.nanoseconds;
    for (int i = decimals; i < 9; i++)
        fraction /= 10;
    if (decimals > 0)
        at = put_digits(at, fraction, decimals, 'Z');
    return (size_t)(at - out);
}

static bool take_one_of(struct slice *text, const char *bytes)
{
    if (text->size == 0 || text->data[0] == '\0' || strchr(bytes, text->data[0]) == NULL)
        return false;
    *text = slice_from(text->data + 1, text->size - 1);
    return true;
}

static bool take_number(struct slice *text, int digits, int most, int *ret_value)
{
    *ret_value = 0;
    for (int i = 0; i < digits; i++) {
        if (!take_one_of(text, "0123456789"))
            return false;
        *ret_value = *ret_value * 10 + (text->data[-1] - '0');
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
    if (take_one_of(&text, ".")) {
        int32_t unit = 100000000;
        for (int digit = 0; unit > 0 && take_number(&text, 1, 9, &digit); unit /= 10)
            ret_time->nanoseconds += digit * unit;
        if (unit == 100000000)
            return false;
    }
    bool is_east = take_one_of(&text, "+");
    if (is_east || take_one_of(&text, "-") ? !take_minutes(&text, &offset)
                                           : !take_one_of(&text, "Zz"))
        return false;
    ret_time->seconds = (days_before(year, month) + day - 1 - DAYS_BEFORE_1970) * DAY_SECONDS +
                        clock + second + (is_east ? -offset : offset);
    return text.size == 0;
}
