/* SPDX-License-Identifier: Apache-2.0 */
/* kafka-console-consumer: prints records until a count, a timeout or a signal. */
#include "secure/credential.h"
#include "tools/commands.h"

#include "base/clock.h"
#include "tools/console.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <strings.h>

enum { POLL_MS = 100, FORMAT_TEXT = 0 };

struct formatter {
    struct tool *tool;
    bool timestamp, partition, offset, headers, key, value;
    const char *separator, *line_end, *header_separator, *null_literal;
    size_t key_format, value_format; /* FORMAT_TEXT, or the bytes of a number. */
};

static size_t format_read(struct properties *properties, const char *key)
{
    static const char *const names[] = {[FORMAT_TEXT] = ".StringDeserializer",
                                        [2] = ".ShortDeserializer",
                                        [4] = ".IntegerDeserializer",
                                        [8] = ".LongDeserializer"};
    const char *class = properties_take_trimmed(properties, key, names[FORMAT_TEXT]);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (names[i] != NULL && slice_equals_text(slice_of(strrchr(class, '.')), names[i]))
            return i;
    }
    tool_fail(properties->tool, "%s=%s is not supported: only strings and whole numbers are", key,
              class);
}

static struct formatter formatter_read(struct tool *tool)
{
    struct properties properties = properties_load(tool, "formatter-config", "formatter-property");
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
        .headers = properties_take_flag(&properties, "print.headers", false),
        .key = properties_take_flag(&properties, "print.key", false),
        .value = properties_take_flag(&properties, "print.value", true),
        .separator = properties_take(&properties, "key.separator", "\t"),
        .line_end = properties_take(&properties, "line.separator", "\n"),
        .header_separator = properties_take(&properties, "headers.separator", ","),
        .null_literal = properties_take(&properties, "null.literal", "null"),
        .key_format = format_read(&properties, "key.deserializer"),
        .value_format = format_read(&properties, "value.deserializer"),
    };
    console_refuse_unused(&properties);
    return formatter;
}

static void bytes_print(const struct formatter *formatter, struct slice bytes, size_t format)
{
    if (slice_is_null(bytes)) {
        tool_print("%s", formatter->null_literal);
    } else if (format == FORMAT_TEXT) {
        (void)fwrite(bytes.data, 1, bytes.size, stdout);
    } else if (bytes.size != format) {
        tool_fail(formatter->tool, "a record has %zu bytes where the deserializer needs %zu",
                  bytes.size, format);
    } else {
        uint64_t number = bytes.data[0] >= 0x80 ? UINT64_MAX : 0;
        for (size_t i = 0; i < bytes.size; i++)
            number = number << 8 | bytes.data[i];
        tool_print("%" PRId64, (int64_t)number);
    }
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
        bytes_print(formatter, slice_from(value, size), FORMAT_TEXT);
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
    if (column(formatter, formatter->headers, &count))
        headers_print(formatter, message);
    if (column(formatter, formatter->key, &count))
        bytes_print(formatter, slice_from(message->key, message->key_len), formatter->key_format);
    if (column(formatter, formatter->value, &count))
        bytes_print(formatter, slice_from(message->payload, message->len), formatter->value_format);
    if (count > 0)
        tool_print("%s", formatter->line_end);
}

static void client_configure(struct tool *tool, struct properties *properties)
{
    if (tool_has(tool, "group"))
        properties_set(properties, "group.id", tool_value(tool, "group"));
    if (tool_has(tool, "isolation-level"))
        properties_set(properties, "isolation.level", tool_value(tool, "isolation-level"));
    if (tool_has(tool, "from-beginning"))
        properties_set(properties, "auto.offset.reset", "earliest");
    if (!properties_has(properties, "group.id")) {
        char letters[11] = "";
        if (random_letters((uint8_t *)letters, sizeof letters - 1) != ERROR_NONE)
            tool_fail(tool, "the system gives no random bytes");
        properties_set(properties, "group.id", tool_format(tool, "console-consumer-%s", letters));
        console_default(properties, "enable.auto.commit", "false");
    }
    /* A record counts as consumed only after it has been written. */
    properties_set(properties, "enable.auto.offset.store", "false");
    console_default(properties, "client.id", "console-consumer");
    console_default(properties, "isolation.level", "read_uncommitted");
    console_default(properties, "allow.auto.create.topics", "true");
    console_default(properties, "topic.metadata.refresh.interval.ms", "2000"); /* New topics. */
    if (tool_has(tool, "include") &&
        properties_take_flag(properties, "exclude.internal.topics", true))
        console_default(properties, "topic.blacklist",
                        "^__consumer_offsets$,^__transaction_state$");
}

static int64_t start_offset(const struct tool *tool)
{
    const char *text = tool_value(tool, "offset");
    if (text == NULL)
        return tool_has(tool, "from-beginning") ? RD_KAFKA_OFFSET_BEGINNING : RD_KAFKA_OFFSET_END;
    if (strcasecmp(text, "earliest") == 0)
        return RD_KAFKA_OFFSET_BEGINNING;
    return strcasecmp(text, "latest") == 0 ? RD_KAFKA_OFFSET_END
                                           : tool_number(tool, "offset", 0, INT64_MAX);
}

static void reading_start(struct tool *tool, rd_kafka_t *client)
{
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(1);
    const char *topic = tool_value(tool, "topic");
    if (topic == NULL)
        topic = tool_format(tool, "^(%s)$", tool_value(tool, "include"));
    rd_kafka_topic_partition_list_add(list, topic,
                                      (int32_t)tool_number(tool, "partition", -1, INT32_MAX))
        ->offset = start_offset(tool);
    rd_kafka_resp_err_t error = tool_has(tool, "partition") ? rd_kafka_assign(client, list)
                                                            : rd_kafka_subscribe(client, list);
    if (error != RD_KAFKA_RESP_ERR_NO_ERROR)
        tool_fail(tool, "%s: %s", topic, rd_kafka_err2str(error));
    rd_kafka_topic_partition_list_destroy(list);
}

/* False: standard output is closed. */
static bool record_take(const struct formatter *formatter, rd_kafka_message_t *message)
{
    record_print(formatter, message);
    if (fflush(stdout) != 0 || ferror(stdout)) {
        if (errno != EPIPE)
            tool_fail(formatter->tool, "standard output: %s", strerror(errno));
        clearerr(stdout);
        return false;
    }
    /* This fails only for a partition that has gone to another member, which reads it again. */
    (void)rd_kafka_offset_store(message->rkt, message->partition, message->offset);
    return true;
}

/* A topic may appear later and a broker may come back. Other errors would only repeat. */
static void problem_take(const struct tool *tool, const rd_kafka_message_t *message)
{
    rd_kafka_resp_err_t error = message->err;
    if ((error > 0 && error_is_retriable(error_from_kafka((int16_t)error))) ||
        error == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART ||
        error == RD_KAFKA_RESP_ERR__UNKNOWN_PARTITION || error == RD_KAFKA_RESP_ERR__TRANSPORT ||
        error == RD_KAFKA_RESP_ERR__TIMED_OUT || error == RD_KAFKA_RESP_ERR__MAX_POLL_EXCEEDED)
        tool_warn(tool, "%s", rd_kafka_message_errstr(message));
    else
        tool_fail(tool, "%s", rd_kafka_message_errstr(message));
}

/* Returns the signal that ended it, or 0. */
static int records_print(const struct formatter *formatter, rd_kafka_t *client,
                         const sigset_t *signals)
{
    const struct tool *tool = formatter->tool;
    const struct timespec no_wait = {0};
    int64_t count = 0, last_ms = clock_now_ms();
    int64_t count_max = tool_number(tool, "max-messages", INT64_MAX, INT64_MAX);
    int64_t timeout_ms = tool_number(tool, "timeout-ms", INT64_MAX, INT64_MAX);
    int caught = 0;
    bool goes_on = true;
    while (goes_on && count < count_max && (caught = sigtimedwait(signals, NULL, &no_wait)) < 0) {
        rd_kafka_message_t *message = rd_kafka_consumer_poll(client, POLL_MS);
        if (message != NULL && message->err == RD_KAFKA_RESP_ERR_NO_ERROR) {
            goes_on = record_take(formatter, message);
            count += goes_on;
            last_ms = clock_now_ms();
        } else if (message != NULL) {
            problem_take(tool, message);
        } else if (clock_now_ms() - last_ms >= timeout_ms) {
            tool_warn(tool, "TimeoutException: no record came within --timeout-ms");
            goes_on = false;
        }
        if (message != NULL)
            rd_kafka_message_destroy(message);
    }
    (void)fprintf(stderr, "Processed a total of %" PRId64 " messages\n", count);
    return caught < 0 ? 0 : caught;
}

void console_consumer_run(struct tool *tool)
{
    (void)tool_action(tool, "topic include");
    tool_exclude(tool, "partition", "include group");
    tool_exclude(tool, "offset", "from-beginning");
    if (tool_has(tool, "offset"))
        (void)tool_required(tool, "partition");
    const struct formatter formatter = formatter_read(tool);
    struct properties properties = properties_load(tool, "command-config", "command-property");
    sigset_t signals;
    client_configure(tool, &properties);
    rd_kafka_t *client = console_open(&properties, RD_KAFKA_CONSUMER, rd_kafka_conf_new());
    (void)rd_kafka_poll_set_consumer(client);
    reading_start(tool, client);
    /* The loop takes these signals, so that the group gets the offsets and the member leaves. */
    (void)sigemptyset(&signals);
    (void)sigaddset(&signals, SIGINT);
    (void)sigaddset(&signals, SIGTERM);
    (void)pthread_sigmask(SIG_BLOCK, &signals, NULL);
    int caught = records_print(&formatter, client, &signals);
    (void)pthread_sigmask(SIG_UNBLOCK, &signals, NULL);
    rd_kafka_resp_err_t error = rd_kafka_consumer_close(client);
    if (error != RD_KAFKA_RESP_ERR_NO_ERROR)
        tool_fail(tool, "the consumer cannot be closed: %s", rd_kafka_err2str(error));
    rd_kafka_destroy(client);
    if (caught != 0)
        _Exit(128 + caught);
}
