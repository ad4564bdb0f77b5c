/* SPDX-License-Identifier: Apache-2.0 */
/* kafka-console-consumer: prints records until a count, a timeout or a signal. */
#include "secure/credential.h"
#include "tools/commands.h"

#include "base/clock.h"
#include "base/topic_name.h"
#include "tools/formatter.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <strings.h>

enum { POLL_MS = 100, INCLUSION_MS = 2000, METADATA_WAIT_MS = 5000 };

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
    console_default(properties, "allow.auto.create.topics",
                    tool_has(tool, "topic") ? "true" : "false");
    console_default(properties, "topic.metadata.refresh.interval.ms", "2000"); /* New topics. */
}

/* ---- --include ---- */

/* librdkafka reads a pattern as POSIX does, where \d is a letter. So the names are matched here. */
struct inclusion {
    pcre2_code *pattern; /* NULL: --topic names the topic. */
    bool excludes_internal;
    rd_kafka_topic_partition_list_t *topics;
    int64_t due_ms;
};

static struct inclusion inclusion_read(const struct tool *tool, struct properties *properties)
{
    struct inclusion inclusion = {
        .excludes_internal = properties_take_flag(properties, "exclude.internal.topics", true),
        .topics = rd_kafka_topic_partition_list_new(1)};
    const char *text = tool_value(tool, "include");
    char why[REGEX_WHY_BYTES] = "out of memory";
    /* No name has a colon, so [[:digit:]] can only mean the class of POSIX. */
    if (text != NULL && strstr(text, "[:") == NULL)
        inclusion.pattern = tool_pattern(tool, text);
    else if (text != NULL &&
             regex_compile(slice_of(text), 0, &inclusion.pattern, why) != ERROR_NONE)
        tool_fail(tool, "%s is an invalid regex: %s", text, why);
    return inclusion;
}

/* While no broker answers, librdkafka logs why, and the next call asks again. */
static void inclusion_renew(const struct tool *tool, struct inclusion *inclusion,
                            rd_kafka_t *client)
{
    const struct rd_kafka_metadata *metadata;
    if (inclusion->pattern == NULL || clock_now_ms() < inclusion->due_ms)
        return;
    rd_kafka_resp_err_t error = rd_kafka_metadata(client, 1, NULL, &metadata, METADATA_WAIT_MS);
    inclusion->due_ms = clock_now_ms() + INCLUSION_MS;
    if (error != RD_KAFKA_RESP_ERR_NO_ERROR)
        return;
    rd_kafka_topic_partition_list_t *topics = rd_kafka_topic_partition_list_new(1);
    bool has_new = false;
    for (int i = 0; i < metadata->topic_cnt; i++) {
        const char *name = metadata->topics[i].topic;
        if ((inclusion->excludes_internal && topic_name_internal(slice_of(name))) ||
            !tool_pattern_matches(tool, inclusion->pattern, slice_of(name)))
            continue;
        (void)rd_kafka_topic_partition_list_add(topics, name, -1);
        has_new =
            has_new || rd_kafka_topic_partition_list_find(inclusion->topics, name, -1) == NULL;
    }
    rd_kafka_metadata_destroy(metadata);
    if (has_new || topics->cnt != inclusion->topics->cnt)
        error = topics->cnt > 0 ? rd_kafka_subscribe(client, topics) : rd_kafka_unsubscribe(client);
    if (error != RD_KAFKA_RESP_ERR_NO_ERROR)
        tool_fail(tool, "--include: %s", rd_kafka_err2str(error));
    rd_kafka_topic_partition_list_destroy(inclusion->topics);
    inclusion->topics = topics;
}

/* ---- reading ---- */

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
    formatter_print(formatter, message);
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
    else if (error == RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED && !tool_has(tool, "group"))
        tool_fail(tool,
                  "%s; without --group or group.id, the user needs READ on GROUP PREFIXED "
                  "console-consumer-",
                  rd_kafka_message_errstr(message));
    else
        tool_fail(tool, "%s", rd_kafka_message_errstr(message));
}

/* As in Kafka, -1 means no limit. */
static int64_t limit_read(const struct tool *tool, const char *option)
{
    if (slice_equals_text(slice_of(tool_value(tool, option)), "-1"))
        return INT64_MAX;
    return tool_number(tool, option, INT64_MAX, INT64_MAX);
}

/* Returns the signal that ended it, or 0. */
static int records_print(const struct formatter *formatter, rd_kafka_t *client,
                         struct inclusion *inclusion, const sigset_t *signals)
{
    const struct tool *tool = formatter->tool;
    const struct timespec no_wait = {0};
    int64_t count = 0, last_ms = clock_now_ms();
    int64_t count_max = limit_read(tool, "max-messages");
    int64_t timeout_ms = limit_read(tool, "timeout-ms");
    int caught = 0;
    bool goes_on = true;
    while (goes_on && count < count_max && (caught = sigtimedwait(signals, NULL, &no_wait)) < 0) {
        inclusion_renew(tool, inclusion, client);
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
    struct inclusion inclusion = inclusion_read(tool, &properties);
    rd_kafka_t *client = console_open(&properties, RD_KAFKA_CONSUMER, rd_kafka_conf_new());
    (void)rd_kafka_poll_set_consumer(client);
    if (inclusion.pattern == NULL)
        reading_start(tool, client);
    /* The loop takes these signals, so that the group gets the offsets and the member leaves. */
    (void)sigemptyset(&signals);
    (void)sigaddset(&signals, SIGINT);
    (void)sigaddset(&signals, SIGTERM);
    (void)pthread_sigmask(SIG_BLOCK, &signals, NULL);
    int caught = records_print(&formatter, client, &inclusion, &signals);
    (void)pthread_sigmask(SIG_UNBLOCK, &signals, NULL);
    rd_kafka_resp_err_t error = rd_kafka_consumer_close(client);
    if (error != RD_KAFKA_RESP_ERR_NO_ERROR)
        tool_fail(tool, "the consumer cannot be closed: %s", rd_kafka_err2str(error));
    rd_kafka_topic_partition_list_destroy(inclusion.topics);
    pcre2_code_free(inclusion.pattern);
    rd_kafka_destroy(client);
    if (caught != 0)
        _Exit(128 + caught);
}
