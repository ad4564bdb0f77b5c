/* SPDX-License-Identifier: Apache-2.0 */
/* Avro's logical types as strings, both ways: decimals, UUIDs, dates and times. */
#include "base/assertion.h"
#include "base/hex.h"
#include "schema/avro/avro_type.h"

#include "base/calendar.h"
#include "schema/json_print.h"
#include "schema/number.h"

#include <stdio.h>

enum { DAY_SECONDS = 86400, DAY_OF_YEAR_0 = -719528, DAY_OF_YEAR_10000 = 2932897 };

static const struct {
    const char *name;
    enum avro_kind kind;
    enum avro_logical logical;
    int32_t scale;
} times[] = {
    {"date", AVRO_INT, AVRO_DATE, 0},
    {"time-millis", AVRO_INT, AVRO_TIME, 3},
    {"time-micros", AVRO_LONG, AVRO_TIME, 6},
    {"timestamp-millis", AVRO_LONG, AVRO_TIMESTAMP, 3},
    {"timestamp-micros", AVRO_LONG, AVRO_TIMESTAMP, 6},
    {"timestamp-nanos", AVRO_LONG, AVRO_TIMESTAMP, 9},
    {"local-timestamp-millis", AVRO_LONG, AVRO_LOCAL_TIMESTAMP, 3},
    {"local-timestamp-micros", AVRO_LONG, AVRO_LOCAL_TIMESTAMP, 6},
    {"local-timestamp-nanos", AVRO_LONG, AVRO_LOCAL_TIMESTAMP, 9},
};

void avro_logical_take(struct avro_type *type)
{
    const struct jvalue *name = jvalue_get(type->json, "logicalType");
    for (size_t i = 0; i < sizeof times / sizeof times[0]; i++) {
        if (type->kind == times[i].kind && jvalue_is_text(name, times[i].name)) {
            type->logical = times[i].logical;
            type->scale = times[i].scale;
        }
    }
    if (type->kind == AVRO_FIXED && type->size == 16 && jvalue_is_text(name, "uuid"))
        type->logical = AVRO_UUID;
    int64_t precision, scale;
    (void)avro_json_integer(jvalue_get(type->json, "precision"), &precision);
    (void)avro_json_integer(jvalue_get(type->json, "scale"), &scale);
    bool holds_bytes = type->kind == AVRO_BYTES || (type->kind == AVRO_FIXED && type->size > 0 &&
                                                    type->size <= AVRO_DECIMAL_BYTES_MAX);
    if (holds_bytes && jvalue_is_text(name, "decimal") && precision > 0 &&
        precision <= AVRO_DECIMAL_DIGITS_MAX && scale >= 0 && scale <= precision) {
        type->logical = AVRO_DECIMAL;
        type->precision = (int32_t)precision;
        type->scale = (int32_t)scale;
    }
}

bool avro_logical_is_standard(const struct avro_type *type)
{
    const struct jvalue *name = jvalue_get(type->json, "logicalType");
    if (type->logical == AVRO_DECIMAL && type->kind == AVRO_FIXED) /* A bit holds 0.30103 digits. */
        return type->precision <= (8 * type->size - 1) * 30103 / 100000;
    return type->logical != AVRO_PLAIN ||
           (type->kind == AVRO_STRING && jvalue_is_text(name, "uuid")) ||
           (type->kind == AVRO_BYTES && jvalue_is_text(name, "big-decimal")) ||
           (type->size == 12 && jvalue_is_text(name, "duration"));
}

/* ---- dates and times ---- */

static int64_t ticks_per_second(const struct avro_type *type)
{
    return type->scale == 3 ? 1000 : type->scale == 6 ? 1000000 : 1000000000;
}

void avro_time_print(const struct avro_type *type, int64_t value, struct text *json)
{
    struct calendar_time time = {.seconds = value * (type->logical == AVRO_DATE ? DAY_SECONDS : 1)};
    if (type->logical != AVRO_DATE) {
        int64_t unit = ticks_per_second(type);
        int64_t ticks = value % unit;
        time.seconds = value / unit - (ticks < 0);
        time.nanoseconds = (int32_t)((ticks < 0 ? ticks + unit : ticks) * (1000000000 / unit));
    }
    char *out = json_print_room(json, CALENDAR_TEXT_BYTES + 2);
    if (out == NULL)
        return;
    size_t size = calendar_print(time, type->scale, out + 1);
    if (size == 0 || (type->logical == AVRO_TIME && (value < 0 || time.seconds >= DAY_SECONDS))) {
        text_add_number(json, value);
        return;
    }
    if (type->logical == AVRO_DATE)
        size = CALENDAR_DATE_BYTES;
    else if (type->logical != AVRO_TIMESTAMP)
        size--; /* The Z. */
    if (type->logical == AVRO_TIME) {
        size -= CALENDAR_DATE_BYTES + 1;
        memmove(out + 1, out + 1 + CALENDAR_DATE_BYTES + 1, size);
    }
    out[0] = out[size + 1] = '"';
    json_print_end(json, out + size + 2);
}

bool avro_time_is_number(const struct avro_type *type, int64_t value)
{
    const __int128_t day = type->logical == AVRO_DATE ? 1 : DAY_SECONDS * ticks_per_second(type);
    if (type->logical == AVRO_TIME)
        return value < 0 || value >= day;
    return value < DAY_OF_YEAR_0 * day || value >= DAY_OF_YEAR_10000 * day;
}

const char *avro_time_example(const struct avro_type *type)
{
    return type->logical == AVRO_DATE        ? "2026-08-23"
           : type->logical == AVRO_TIME      ? "10:00:00.000"
           : type->logical == AVRO_TIMESTAMP ? "2026-08-23T10:00:00.000Z"
                                             : "2026-08-23T10:00:00.000";
}

/* The parts that the type lacks are filled in, so that one reader serves all four. */
bool avro_time_parse(const struct avro_type *type, struct slice text, int64_t *ret_value)
{
    char room[2 * CALENDAR_TEXT_BYTES + 16];
    if (text.size > CALENDAR_TEXT_BYTES + 8 || memchr(text.data, '\0', text.size) != NULL)
        return false;
    int size = snprintf(room, sizeof room, "%s%.*s%s",
                        type->logical == AVRO_TIME ? "1970-01-01T" : "", SLICE_PRINT(text),
                        type->logical == AVRO_DATE        ? "T00:00:00Z"
                        : type->logical == AVRO_TIMESTAMP ? ""
                                                          : "Z");
    struct calendar_time time;
    if (!calendar_parse(slice_from(room, (size_t)size), &time))
        return false;
    if (type->logical == AVRO_DATE) {
        *ret_value = time.seconds / DAY_SECONDS;
        return true;
    }
    int64_t unit = ticks_per_second(type);
    __int128_t ticks = (__int128_t)time.seconds * unit + time.nanoseconds / (1000000000 / unit);
    *ret_value = (int64_t)ticks;
    return ticks == *ret_value && time.nanoseconds % (1000000000 / unit) == 0;
}

/* ---- decimals ---- */

static void negate(uint8_t *bytes, size_t size)
{
    unsigned carry = 1;
    for (size_t i = size; i-- > 0; carry >>= 8) {
        carry += (uint8_t)~bytes[i];
        bytes[i] = (uint8_t)carry;
    }
}

void avro_decimal_print(const struct avro_type *type, struct slice bytes, struct text *json)
{
    uint8_t number[AVRO_DECIMAL_BYTES_MAX];
    char digits[3 * AVRO_DECIMAL_BYTES_MAX + AVRO_DECIMAL_DIGITS_MAX];
    bool is_negative = bytes.size > 0 && bytes.data[0] >= 0x80;
    memcpy(number, bytes.data, bytes.size);
    if (is_negative)
        negate(number, bytes.size);
    size_t start = sizeof digits;
    size_t first = 0;
    for (int32_t count = 0;; count++) {
        while (first < bytes.size && number[first] == 0)
            first++;
        if (first == bytes.size && count > type->scale)
            break;
        unsigned rest = 0;
        for (size_t i = first; i < bytes.size; i++) {
            rest = rest << 8 | number[i];
            number[i] = (uint8_t)(rest / 10);
            rest %= 10;
        }
        if (count == type->scale && count > 0)
            digits[--start] = '.';
        digits[--start] = (char)('0' + rest);
    }
    text_add_bytes(json, "\"-", is_negative ? 2 : 1);
    text_add_bytes(json, digits + start, sizeof digits - start);
    text_add_bytes(json, "\"", 1);
}

bool avro_decimal_parse(const struct avro_type *type, struct slice text,
                        uint8_t ret_bytes[AVRO_DECIMAL_BYTES_MAX])
{
    struct number number;
    if (!number_parse(text, &number) || number.exponent + type->scale < 0)
        return false;
    size_t count = number.count + (size_t)(number.exponent + type->scale);
    if (count > (size_t)type->precision)
        return false;
    memset(ret_bytes, 0, AVRO_DECIMAL_BYTES_MAX);
    for (size_t at = 0; at < count; at++) {
        unsigned carry = at < number.count ? number_digit(&number, at) : 0;
        /* No digit needs more than half a byte. */
        for (size_t i = 1; i <= at / 2 + 1; i++, carry >>= 8) {
            carry += ret_bytes[AVRO_DECIMAL_BYTES_MAX - i] * 10U;
            ret_bytes[AVRO_DECIMAL_BYTES_MAX - i] = (uint8_t)carry;
        }
    }
    if (number.is_negative)
        negate(ret_bytes, AVRO_DECIMAL_BYTES_MAX);
    return true;
}

/* ---- UUIDs ---- */

void avro_uuid_print(struct slice bytes, struct text *json)
{
    char text[GUID_TEXT_SIZE];
    ASSERT(bytes.size == GUID_BYTES);
    text_add(json, "\"%.*s\"", GUID_TEXT_SIZE, guid_write(bytes.data, text).data);
}
