/* SPDX-License-Identifier: Apache-2.0 */
/* The values in force for a group, and the rules that tie its keys to the node's. */
#include "config/config_group.h"

#include "base/assertion.h"
#include "base/topic_name.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define DURATION_MS_MAX (INT64_C(100000) * 365 * 86400000)

enum { TAGS_BYTES_MAX = 1024 };

static const char tags_key[] = "streams.rack.aware.assignment.tags";
static const char reset_key[] = "share.auto.offset.reset";
static const char dead_letter_key[] = "errors.deadletterqueue.topic.name";

/* The node's bounds may have changed since the value was set. */
static const char *bounded(const struct config_set *node, const struct config_row *row,
                           const char *value)
{
    int64_t number = strtoll(value, NULL, 10);
    if (row->most_key != NULL && number > config_node_number(node, row->most_key))
        return config_node_value(node, row->most_key, NULL);
    if (row->least_key != NULL && number < config_node_number(node, row->least_key))
        return config_node_value(node, row->least_key, NULL);
    return value;
}

const char *config_group_value(const struct config_set *node, const struct config_set *group,
                               const char *key)
{
    const struct config_row *row = config_find(CONFIG_GROUP, key);
    ASSERT(row != NULL);
    const char *value = config_set_get(group, key);
    if (value != NULL)
        return bounded(node, row, value);
    value = row->synonym == NULL ? NULL : config_set_get(node, row->synonym);
    return value == NULL ? row->default_text : value;
}

int32_t config_group_number(const struct config_set *node, const struct config_set *group,
                            const char *key)
{
    /* Older releases stored any text for the node's keys. */
    int64_t number = strtoll(config_group_value(node, group, key), NULL, 10);
    return number < 0 ? 0 : number > INT32_MAX ? INT32_MAX : (int32_t)number;
}

bool config_group_boolean(const struct config_set *node, const struct config_set *group,
                          const char *key)
{
    return strcasecmp(config_group_value(node, group, key), "true") == 0;
}

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

/* Reads a number and its letter, if they come next, and adds them to the sum. */
static bool take_part(const char **text, const char *letter, int64_t unit_ms, int64_t *sum_ms)
{
    const char *at = *text;
    int64_t number = 0, fraction_ms = 0;
    if (!is_digit(*at))
        return false;
    for (; is_digit(*at) && number <= DURATION_MS_MAX / unit_ms; at++)
        number = number * 10 + (*at - '0');
    if (unit_ms == 1000 && (*at == '.' || *at == ',')) {
        at++;
        for (int64_t place_ms = 100; is_digit(*at); at++, place_ms /= 10)
            fraction_ms += place_ms * (*at - '0');
    }
    if (strncasecmp(at, letter, 1) != 0)
        return false;
    *sum_ms += number * unit_ms + fraction_ms;
    *text = at + 1;
    return true;
}

bool config_reset_duration(const char *value, int64_t *ret_ms)
{
    static const char prefix[] = "by_duration:";
    if (strncmp(value, prefix, sizeof prefix - 1) != 0)
        return false;
    const char *at = value + sizeof prefix - 1;
    if (*at != 'P' && *at != 'p')
        return false;
    at++;
    int64_t sum_ms = 0;
    bool complete = take_part(&at, "D", 86400000, &sum_ms);
    if (*at == 'T' || *at == 't') {
        at++;
        complete = take_part(&at, "H", 3600000, &sum_ms);
        complete |= take_part(&at, "M", 60000, &sum_ms);
        complete |= take_part(&at, "S", 1000, &sum_ms);
    }
    if (!complete || *at != '\0' || sum_ms > DURATION_MS_MAX)
        return false;
    *ret_ms = sum_ms;
    return true;
}

static enum error check_bounds(const struct config_set *node, const struct config_row *row,
                               const char *value, char ret_reason[CONFIG_REASON_BYTES])
{
    const char *kept = bounded(node, row, value);
    if (kept == value)
        return ERROR_NONE;
    bool above = strtoll(value, NULL, 10) > strtoll(kept, NULL, 10);
    (void)snprintf(ret_reason, CONFIG_REASON_BYTES, "%s must be at %s %s (%s)", row->key,
                   above ? "most" : "least", kept, above ? row->most_key : row->least_key);
    return ERROR_INVALID_CONFIG;
}

static enum error check_heartbeats(const struct config_set *node, const struct config_set *group,
                                   char ret_reason[CONFIG_REASON_BYTES])
{
    static const char *const keys[][2] = {
        {"consumer.session.timeout.ms", "consumer.heartbeat.interval.ms"},
        {"share.session.timeout.ms", "share.heartbeat.interval.ms"},
        {"streams.session.timeout.ms", "streams.heartbeat.interval.ms"},
    };
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        const char *session = keys[i][0], *heartbeat = keys[i][1];
        if ((config_set_get(group, session) == NULL && config_set_get(group, heartbeat) == NULL) ||
            config_group_number(node, group, session) > config_group_number(node, group, heartbeat))
            continue;
        (void)snprintf(ret_reason, CONFIG_REASON_BYTES, "%s must be greater than %s", session,
                       heartbeat);
        return ERROR_INVALID_CONFIG;
    }
    return ERROR_NONE;
}

static enum error refuse(char ret_reason[CONFIG_REASON_BYTES], const char *key, const char *rule)
{
    (void)snprintf(ret_reason, CONFIG_REASON_BYTES, "%s %s", key, rule);
    return ERROR_INVALID_CONFIG;
}

static bool has_duplicate(const char *list)
{
    for (struct slice one, other; config_list_next(&list, &one);)
        for (const char *rest = list; config_list_next(&rest, &other);)
            if (slice_equals(one, other))
                return true;
    return false;
}

enum error config_group_check(const struct config_set *node, const struct config_set *group,
                              char ret_reason[CONFIG_REASON_BYTES])
{
    for (uint32_t i = 0; i < config_row_count; i++) {
        const struct config_row *row = &config_rows[i];
        const char *value = row->scope == CONFIG_GROUP ? config_set_get(group, row->key) : NULL;
        if (value != NULL && check_bounds(node, row, value, ret_reason) != ERROR_NONE)
            return ERROR_INVALID_CONFIG;
    }
    int64_t duration_ms;
    const char *reset = config_group_value(node, group, reset_key);
    if (strcmp(reset, "earliest") != 0 && strcmp(reset, "latest") != 0 &&
        !config_reset_duration(reset, &duration_ms))
        return refuse(ret_reason, reset_key,
                      "must be earliest, latest, or a duration such as by_duration:P1DT12H");
    const char *topic = config_group_value(node, group, dead_letter_key);
    if (topic[0] != '\0' && !topic_name_valid(slice_of(topic)))
        return refuse(ret_reason, dead_letter_key, "must be a valid name of a topic");
    if (strncmp(topic, "__", 2) == 0)
        return refuse(ret_reason, dead_letter_key, "must not begin with two underscores");
    const char *tags = config_set_get(group, tags_key);
    if (tags != NULL && (strlen(tags) > TAGS_BYTES_MAX || has_duplicate(tags)))
        return refuse(ret_reason, tags_key, "must name each tag once, in at most 1024 bytes");
    return check_heartbeats(node, group, ret_reason);
}
