/* SPDX-License-Identifier: Apache-2.0 */
/* kafka-console-producer: each line of standard input becomes a record. */
#include "tools/commands.h"

#include "base/text.h"
#include "tools/console.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <unistd.h>

enum { POLL_MS = 100, READ_BYTES = 1 << 16, LINE_BYTES_MAX = 1 << 30 };

struct producer {
    struct tool *tool;
    rd_kafka_t *client;
    const char *topic;
    /* NULL: the line has no such part. */
    const char *headers_end, *key_end, *null_marker;
    const char *header_key_end;
    pcre2_code *header_end;
    pcre2_match_data *match;
    bool ignores_errors, is_sync, prompts;
    uint64_t line_number;
};

/* Kafka's tool only logs a lost record. A script must be able to tell, so this one fails. */
static void delivered(rd_kafka_t *client, const rd_kafka_message_t *message, void *tool)
{
    (void)client;
    if (message->err != RD_KAFKA_RESP_ERR_NO_ERROR)
        tool_fail(tool, "Error when sending message to topic %s: %s",
                  rd_kafka_topic_name(message->rkt), rd_kafka_err2str(message->err));
}

/* Takes the bytes before `separator` off `rest`. Null if `rest` has no separator. */
static struct slice cut(struct slice *rest, const char *separator)
{
    const uint8_t *end = memmem(rest->data, rest->size, separator, strlen(separator));
    if (end == NULL)
        return SLICE_NULL;
    struct slice part = slice_from(rest->data, (size_t)(end - rest->data));
    *rest = slice_from(end + strlen(separator), rest->size - part.size - strlen(separator));
    return part;
}

static struct slice unless_null(const struct producer *producer, struct slice part)
{
    return slice_equals_text(part, producer->null_marker) ? SLICE_NULL : part;
}

static struct slice part_take(const struct producer *producer, struct slice *rest,
                              const char *separator, const char *name)
{
    struct slice part = separator == NULL ? SLICE_NULL : cut(rest, separator);
    if (separator != NULL && slice_is_null(part) && !producer->ignores_errors) {
        (void)rd_kafka_flush(producer->client, -1); /* The lines before this one are not lost. */
        tool_fail(producer->tool, "No %s found on line number %" PRIu64 ": '%.*s'", name,
                  producer->line_number, SLICE_PRINT(*rest));
    }
    return part;
}

static void header_add(const struct producer *producer, rd_kafka_headers_t *headers,
                       struct slice value)
{
    struct slice key =
        part_take(producer, &value, producer->header_key_end, "header key separator");
    if (slice_is_null(key)) {
        key = value;
        value = SLICE_NULL;
    }
    value = unless_null(producer, value);
    if (rd_kafka_header_add(headers, (const char *)key.data, (ssize_t)key.size, value.data,
                            (ssize_t)value.size) != RD_KAFKA_RESP_ERR_NO_ERROR)
        tool_fail(producer->tool, "a header cannot be added");
}

/* Returns the header at `*at`, and moves behind its separator, or beyond the end of `all`. */
static struct slice header_next(const struct producer *producer, struct slice all, size_t *at)
{
    size_t start = *at;
    int result = pcre2_match(producer->header_end, all.data, all.size, start,
                             PCRE2_NOTEMPTY_ATSTART, producer->match, NULL);
    const size_t *found = pcre2_get_ovector_pointer(producer->match);
    if (result < 0 && result != PCRE2_ERROR_NOMATCH) {
        (void)rd_kafka_flush(producer->client, -1);
        tool_fail(producer->tool,
                  "headers.separator needs too much time or memory on line %" PRIu64,
                  producer->line_number);
    }
    *at = result < 0 ? all.size + 1 : found[1];
    return slice_from(all.data + start, (result < 0 ? all.size : found[0]) - start);
}

/* As in Java's split, empty parts behind the last header do not count. */
static rd_kafka_headers_t *headers_read(const struct producer *producer, struct slice all)
{
    rd_kafka_headers_t *headers = rd_kafka_headers_new(1);
    for (size_t at = 0, empty_count = 0; !slice_is_null(all) && at <= all.size;) {
        struct slice header = header_next(producer, all, &at);
        if (header.size == 0 && all.size > 0) {
            empty_count++;
            continue;
        }
        for (; empty_count > 0; empty_count--)
            header_add(producer, headers, SLICE_EMPTY);
        header_add(producer, headers, header);
    }
    return headers;
}

static void line_send(struct producer *producer, struct slice rest)
{
    producer->line_number++;
    struct slice head = part_take(producer, &rest, producer->headers_end, "headers delimiter");
    struct slice key =
        unless_null(producer, part_take(producer, &rest, producer->key_end, "key separator"));
    struct slice value = unless_null(producer, rest);
    const rd_kafka_vu_t fields[] = {
        {RD_KAFKA_VTYPE_TOPIC, {.cstr = producer->topic}},
        {RD_KAFKA_VTYPE_MSGFLAGS, {.i = RD_KAFKA_MSG_F_COPY}},
        {RD_KAFKA_VTYPE_KEY, {.mem = {(void *)(uintptr_t)key.data, key.size}}},
        {RD_KAFKA_VTYPE_VALUE, {.mem = {(void *)(uintptr_t)value.data, value.size}}},
        {RD_KAFKA_VTYPE_HEADERS, {.headers = headers_read(producer, unless_null(producer, head))}},
    };
    rd_kafka_error_t *error;
    while ((error = rd_kafka_produceva(producer->client, fields, 5)) != NULL) {
        bool is_full = rd_kafka_error_code(error) == RD_KAFKA_RESP_ERR__QUEUE_FULL;
        if (!is_full) {
            (void)rd_kafka_flush(producer->client, -1);
            tool_fail(producer->tool, "Error when sending line %" PRIu64 " to topic %s: %s",
                      producer->line_number, producer->topic, rd_kafka_error_string(error));
        }
        rd_kafka_error_destroy(error);
        (void)rd_kafka_poll(producer->client, POLL_MS);
    }
    if (producer->is_sync)
        (void)rd_kafka_flush(producer->client, -1);
}

/* Adds what standard input has next. False at its end. Failures are noticed while it waits. */
static bool input_read(const struct producer *producer, struct text *text)
{
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    char *room = text->size > LINE_BYTES_MAX ? NULL : text_room(text, READ_BYTES);
    if (room == NULL)
        tool_fail(producer->tool,
                  "line %" PRIu64 " has more than %d bytes, or does not fit into memory",
                  producer->line_number + 1, LINE_BYTES_MAX);
    if (producer->prompts)
        (void)!write(STDOUT_FILENO, ">", 1);
    do
        (void)rd_kafka_poll(producer->client, 0);
    while (poll(&input, 1, POLL_MS) == 0);
    ssize_t size = read(STDIN_FILENO, room, READ_BYTES);
    if (size < 0)
        tool_fail(producer->tool, "standard input: %s", strerror(errno));
    text->size += (size_t)size;
    return size > 0;
}

/* As in Java, a line ends with LF, CR or CR LF. */
static void lines_send(struct producer *producer)
{
    struct text text = {0};
    bool follows_return = false;
    for (size_t at = 0; input_read(producer, &text); at = text.size) {
        size_t start = 0;
        for (; at < text.size; at++) {
            char byte = text.bytes[at];
            if (byte == '\r' || (byte == '\n' && !follows_return))
                line_send(producer, slice_from(text.bytes + start, at - start));
            if (byte == '\r' || byte == '\n')
                start = at + 1;
            follows_return = byte == '\r';
        }
        text.size -= start;
        memmove(text.bytes, text.bytes + start, text.size);
    }
    if (text.size > 0)
        line_send(producer, slice_from(text.bytes, text.size));
    text_done(&text);
}

/* The separator is a pattern. One such as | or ** cannot work as a pattern, and means itself. */
static void header_end_compile(struct producer *producer, const char *text)
{
    if (text[0] == '\0')
        tool_fail(producer->tool, "headers.separator is empty");
    if (text[1] == '\0' || text[strspn(text, "|*+?^$.")] == '\0' || text[0] == '|')
        text = tool_format(producer->tool, "\\Q%s\\E", text);
    producer->header_end = tool_pattern(producer->tool, text);
    producer->match = pcre2_match_data_create_from_pattern(producer->header_end, NULL);
    if (producer->match == NULL)
        tool_fail(producer->tool, "out of memory");
}

static void reader_configure(struct producer *producer)
{
    struct properties reader = properties_load(producer->tool, "reader-config", "reader-property");
    const char *key_end = properties_take(&reader, "key.separator", "\t");
    const char *headers_end = properties_take(&reader, "headers.delimiter", "\t");
    producer->key_end = properties_take_flag(&reader, "parse.key", false) ? key_end : NULL;
    producer->headers_end =
        properties_take_flag(&reader, "parse.headers", false) ? headers_end : NULL;
    producer->topic = properties_take(&reader, "topic", producer->topic);
    header_end_compile(producer, properties_take(&reader, "headers.separator", ","));
    producer->header_key_end = properties_take(&reader, "headers.key.separator", ":");
    producer->null_marker = properties_take(&reader, "null.marker", NULL);
    producer->ignores_errors = properties_take_flag(&reader, "ignore.error", false);
    properties_warn_unused(&reader, "");
}

void console_producer_run(struct tool *tool)
{
    static const char *const options[][2] = {
        {"request-required-acks", "acks"},
        {"batch-size", "batch.size"},
        {"max-partition-memory-bytes", "batch.size"},
        {"max-memory-bytes", "buffer.memory"},
        {"metadata-expiry-ms", "metadata.max.age.ms"},
        {"socket-buffer-size", "send.buffer.bytes"},
        {"timeout", "linger.ms"},
        {"request-timeout-ms", "request.timeout.ms"},
        {"message-send-max-retries", "retries"},
        {"retry-backoff-ms", "retry.backoff.ms"},
        {"max-block-ms", "max.block.ms"},
        {"compression-codec", "compression.type"},
    };
    struct producer producer = {.tool = tool,
                                .topic = tool_required(tool, "topic"),
                                .is_sync = tool_has(tool, "sync"),
                                .prompts = isatty(STDIN_FILENO) && isatty(STDOUT_FILENO)};
    struct properties properties = properties_load(tool, "command-config", "command-property");
    console_class_check(tool, "line-reader", "LineMessageReader");
    reader_configure(&producer);
    for (size_t i = 0; i < sizeof options / sizeof options[0]; i++) {
        const char *value = tool_value(tool, options[i][0]); /* Only the codec may have none. */
        if (tool_has(tool, options[i][0]))
            properties_set(&properties, options[i][1], value != NULL ? value : "gzip");
    }
    const char *acks = properties_take_trimmed(&properties, "acks", "all");
    properties_set(&properties, "request.required.acks", acks);
    const char *retries = properties_take_trimmed(&properties, "retries", NULL);
    if (retries != NULL)
        properties_set(&properties, "message.send.max.retries", retries);
    if (slice_equals_text(slice_of(retries), "0"))
        console_default(&properties, "enable.idempotence", "false");
    console_default(&properties, "enable.idempotence",
                    strcmp(acks, "all") == 0 || strcmp(acks, "-1") == 0 ? "true" : "false");
    console_default(&properties, "delivery.timeout.ms",
                    properties_take(&properties, "max.block.ms", "60000"));
    console_default(&properties, "client.id", "console-producer");
    console_default(&properties, "partitioner", "murmur2_random"); /* Java's, for keys. */
    console_default(&properties, "message.max.bytes", "1048576");
    rd_kafka_conf_t *configuration = rd_kafka_conf_new();
    rd_kafka_conf_set_dr_msg_cb(configuration, delivered);
    producer.client = console_open(&properties, RD_KAFKA_PRODUCER, configuration);
    lines_send(&producer);
    (void)rd_kafka_flush(producer.client, -1); /* Each record ends at delivery.timeout.ms. */
    rd_kafka_destroy(producer.client);
    pcre2_match_data_free(producer.match);
    pcre2_code_free(producer.header_end);
}
