/* SPDX-License-Identifier: Apache-2.0 */
/* The columns of a record, and the deserializers that come with Kafka's client. */
#include "tools/formatter.h"

#include <inttypes.h>
#include <math.h>

/* ---- deserializers ---- */

static void string_print(struct slice bytes)
{
    (void)fwrite(bytes.data, 1, bytes.size, stdout);
}

static void escaped_print(struct slice bytes)
{
    for (size_t i = 0; i < bytes.size; i++) {
        uint8_t byte = bytes.data[i];
        tool_print(byte >= ' ' && byte <= '~' && byte != '\\' ? "%c" : "\\x%02X", byte);
    }
}

static void boolean_print(struct slice bytes)
{
    tool_print("%s", bytes.data[0] != 0 ? "true" : "false");
}

static uint64_t bits_of(struct slice bytes)
{
    uint64_t bits = bytes.data[0] >= 0x80 ? UINT64_MAX : 0;
    for (size_t i = 0; i < bytes.size; i++)
        bits = bits << 8 | bytes.data[i];
    return bits;
}

static void integer_print(struct slice bytes)
{
    tool_print("%" PRId64, (int64_t)bits_of(bytes));
}

/* Java prints the fewest digits that identify the number, with an exponent below 0.001 and from
 * 10^7. */
static void real_print(struct slice bytes)
{
    const union {
        uint32_t bits;
        float value;
    } narrow = {(uint32_t)bits_of(bytes)};
    const union {
        uint64_t bits;
        double value;
    } wide = {bits_of(bytes)};
    bool is_narrow = bytes.size == sizeof narrow;
    double value = is_narrow ? narrow.value : wide.value;
    char text[48];
    int decimals = 0;
    if (!isfinite(value)) {
        tool_print("%s", isnan(value) ? "NaN" : value < 0 ? "-Infinity" : "Infinity");
        return;
    }
    do
        (void)snprintf(text, sizeof text, "%.*E", ++decimals, value);
    while (decimals < 16 && (is_narrow ? strtof(text, NULL) : strtod(text, NULL)) != value);
    int size = (int)strcspn(text, "E"), exponent = (int)strtol(text + size + 1, NULL, 10);
    decimals -= exponent + (text[size - 1] == '0');
    if (exponent < -3 || exponent >= 7)
        tool_print("%.*sE%d", size, text, exponent);
    else
        tool_print("%.*f", decimals < 1 ? 1 : decimals, value);
}

static const struct deserializer {
    const char *name;
    void (*print)(struct slice bytes);
    size_t size; /* 0: any size fits. */
} deserializers[] = {
    {".StringDeserializer", string_print, 0},    {".UUIDDeserializer", string_print, 0},
    {".ByteArrayDeserializer", string_print, 0}, {".BytesDeserializer", escaped_print, 0},
    {".BooleanDeserializer", boolean_print, 1},  {".ShortDeserializer", integer_print, 2},
    {".IntegerDeserializer", integer_print, 4},  {".LongDeserializer", integer_print, 8},
    {".FloatDeserializer", real_print, 4},       {".DoubleDeserializer", real_print, 8},
};

/* ---- properties ---- */

static const struct deserializer *format_read(struct properties *properties, const char *key)
{
    const char *class = properties_take_trimmed(properties, key, deserializers[0].name);
    for (size_t i = 0; i < sizeof deserializers / sizeof deserializers[0]; i++) {
        if (slice_equals_text(slice_of(strrchr(class, '.')), deserializers[i].name))
            return &deserializers[i];
    }
    tool_fail(properties->tool,
              "%s=%s is not supported: only strings, bytes and numbers are. For records with a "
              "schema: topicfs files cat TOPIC/.decoded/0",
              key, class);
}

struct formatter formatter_read(struct tool *tool)
{
    struct properties properties = properties_load(tool, "formatter-config", "formatter-property");
    const char *class = tool_value(tool, "formatter");
    if (class != NULL && slice_equals_text(slice_of(strrchr(class, '.')), ".NoOpMessageFormatter"))
        return (struct formatter){.tool = tool};
    console_class_check(tool, "formatter", "DefaultMessageFormatter");
    if (tool_has(tool, "key-deserializer"))
        properties_set(&properties, "key.deserializer", tool_value(tool, "key-deserializer"));
    if (tool_has(tool, "value-deserializer"))
        properties_set(&properties, "value.deserializer", tool_value(tool, "value-deserializer"));
    struct formatter formatter = {
        .tool = tool,
        .timestamp = properties_take_flag(&properties, "print.timestamp", false),
        .partition = properties_take_flag(&properties, "print.partition", false),
        .offset = properties_take_flag(&properties, "print.offset", false),
        .delivery = properties_take_flag(&properties, "print.delivery", false),
        .headers = properties_take_flag(&properties, "print.headers", false),
        .key = properties_take_flag(&properties, "print.key", false),
        .value = properties_take_flag(&properties, "print.value", true),
        .separator = properties_take(&properties, "key.separator", "\t"),
        .line_end = properties_take(&properties, "line.separator", "\n"),
        .header_separator = properties_take(&properties, "headers.separator", ","),
        .null_literal = properties_take(&properties, "null.literal", "null"),
        .key_format = format_read(&properties, "key.deserializer"),
        .value_format = format_read(&properties, "value.deserializer"),
        .header_format = format_read(&properties, "headers.deserializer"),
    };
    /* Without the column a script would read the wrong fields. librdkafka 2.0 hides the epoch. */
    if (properties_take_flag(&properties, "print.epoch", false))
        tool_fail(tool, "print.epoch=true is not supported");
    properties_warn_unused(&properties, "");
    return formatter;
}

/* ---- records ---- */

static bool size_fits(const struct deserializer *format, const void *bytes, size_t size)
{
    return bytes == NULL || format->size == 0 || format->size == size;
}

static bool record_fits(const struct formatter *formatter, const rd_kafka_message_t *message)
{
    rd_kafka_headers_t *headers = NULL;
    const char *name;
    const void *value;
    size_t size, count = 0;
    bool has_any = formatter->headers &&
                   rd_kafka_message_headers(message, &headers) == RD_KAFKA_RESP_ERR_NO_ERROR;
    while (has_any && rd_kafka_header_get_all(headers, count++, &name, &value, &size) ==
                          RD_KAFKA_RESP_ERR_NO_ERROR) {
        if (!size_fits(formatter->header_format, value, size))
            return false;
    }
    return (!formatter->key || size_fits(formatter->key_format, message->key, message->key_len)) &&
           (!formatter->value ||
            size_fits(formatter->value_format, message->payload, message->len));
}

static void bytes_print(const struct formatter *formatter, struct slice bytes,
                        const struct deserializer *format)
{
    if (slice_is_null(bytes))
        tool_print("%s", formatter->null_literal);
    else
        format->print(bytes);
}

static void headers_print(const struct formatter *formatter, const rd_kafka_message_t *message)
{
    rd_kafka_headers_t *headers;
    const char *name;
    const void *value;
    size_t size, count = 0;
    bool has_any = rd_kafka_message_headers(message, &headers) == RD_KAFKA_RESP_ERR_NO_ERROR;
    while (has_any && rd_kafka_header_get_all(headers, count, &name, &value, &size) ==
                          RD_KAFKA_RESP_ERR_NO_ERROR) {
        tool_print("%s%s:", count++ > 0 ? formatter->header_separator : "", name);
        bytes_print(formatter, slice_from(value, size), formatter->header_format);
    }
    if (count == 0)
        tool_print("NO_HEADERS");
}

/* Prints the separator before each column but the first. Returns `is_shown`. */
static bool column(const struct formatter *formatter, bool is_shown, int *count)
{
    if (is_shown && (*count)++ > 0)
        tool_print("%s", formatter->separator);
    return is_shown;
}

static void record_print(const struct formatter *formatter, const rd_kafka_message_t *message)
{
    rd_kafka_timestamp_type_t type;
    int64_t time = rd_kafka_message_timestamp(message, &type);
    int count = 0;
    if (column(formatter, formatter->timestamp, &count))
        tool_print("%s:%" PRId64,
                   type == RD_KAFKA_TIMESTAMP_LOG_APPEND_TIME ? "LogAppendTime" : "CreateTime",
                   time);
    if (column(formatter, formatter->partition, &count))
        tool_print("Partition:%d", message->partition);
    if (column(formatter, formatter->offset, &count))
        tool_print("Offset:%" PRId64, message->offset);
    if (column(formatter, formatter->delivery, &count))
        tool_print("Delivery:NOT_PRESENT"); /* Only share groups count deliveries. */
    if (column(formatter, formatter->headers, &count))
        headers_print(formatter, message);
    if (column(formatter, formatter->key, &count))
        bytes_print(formatter, slice_from(message->key, message->key_len), formatter->key_format);
    if (column(formatter, formatter->value, &count))
        bytes_print(formatter, slice_from(message->payload, message->len), formatter->value_format);
    if (count > 0)
        tool_print("%s", formatter->line_end);
}

void formatter_print(const struct formatter *formatter, const rd_kafka_message_t *message)
{
    if (record_fits(formatter, message)) {
        record_print(formatter, message);
        return;
    }
    tool_warn(formatter->tool,
              "the record at offset %" PRId64 " of %s-%d has the wrong size for its deserializer",
              message->offset, rd_kafka_topic_name(message->rkt), message->partition);
    if (!tool_has(formatter->tool, "skip-message-on-error"))
        tool_fail(formatter->tool, "--skip-message-on-error skips such records");
}
