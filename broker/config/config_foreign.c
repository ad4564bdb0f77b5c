/* SPDX-License-Identifier: Apache-2.0 */
/* Keys that a server.properties may hold for Apache Kafka, other releases of it or its plugins, and
 * whose feature is not here. Most are of no use and do no harm. One that protects something is
 * refused: its operator would count on it. Those of Kafka 4.4 have rows; the rest is below. */
#include "config/config.h"

#include <strings.h>

struct foreign {
    const char *pattern;  /* A key, or the beginning of several and a '*'. */
    const char *why;      /* Why it is refused; NULL: it is passed over. */
    const char *harmless; /* The value that is passed over all the same, besides the empty one. */
};

/* The first match counts. */
static const struct foreign foreigners[] = {
    {"config.providers*", "values from other files or services are not resolved here", NULL},
    {"quota.producer.default",
     "it is of old releases: set producer_byte_rate of the default client-id",
     "9223372036854775807"},
    {"quota.consumer.default",
     "it is of old releases: set consumer_byte_rate of the default client-id",
     "9223372036854775807"},
    {"host.name", "it is of old releases: set listeners", NULL},
    {"port", "it is of old releases: set listeners", "9092"},
    {"advertised.host.name", "it is of old releases: set advertised.listeners", NULL},
    {"advertised.port", "it is of old releases: set advertised.listeners", "9092"},
    /* Of security, in other releases and in plugins. */
    {"ssl.*", NULL, NULL},
    {"sasl.*", NULL, NULL},
    {"listener.name.*", NULL, NULL},
    {"delegation.token.*", NULL, NULL},
    {"connection*", NULL, NULL},
    /* Keys of newer releases, and of features that are not here. */
    {"group.consumer.*", NULL, NULL},
    {"group.share.*", NULL, NULL},
    {"group.streams.*", NULL, NULL},
    {"share.*", NULL, NULL},
    {"errors.deadletterqueue.*", NULL, NULL},
    {"remote.*", NULL, NULL},
    {"log.local.retention.*", NULL, NULL},
    {"transaction.*", NULL, NULL},
    /* Apache Kafka's own machinery. */
    {"alter.log.dirs.replication.quota.*", NULL, NULL},
    {"replication.quota.*", NULL, NULL},
    {"controller.*", NULL, NULL},
    {"unstable.*", NULL, NULL},
    {"auto.include.jmx.reporter", NULL, NULL},
    {"kafka.metrics.*", NULL, NULL},
    {"telemetry.*", NULL, NULL},
    {"confluent.*", NULL, NULL},
    {"rsm.config.*", NULL, NULL},
    {"rlmm.config.*", NULL, NULL},
    /* Of releases before 4.0. */
    {"zookeeper.*", NULL, NULL},
    {"inter.broker.protocol.version", NULL, NULL},
    {"log.message.format.version", NULL, NULL},
    {"log.message.downconversion.enable", NULL, NULL},
    {"log.message.timestamp.difference.max.ms", NULL, NULL},
    {"broker.id.generation.enable", NULL, NULL},
    {"reserved.broker.max.id", NULL, NULL},
    {"controlled.shutdown.*", NULL, NULL},
    {"control.plane.listener.name", NULL, NULL},
    {"password.encoder.*", NULL, NULL},
};

static bool matches(struct slice pattern, struct slice text)
{
    if (pattern.data[pattern.size - 1] != '*')
        return slice_equals(pattern, text);
    return text.size >= pattern.size - 1 && memcmp(pattern.data, text.data, pattern.size - 1) == 0;
}

/* `harmless` is a list of patterns, or NULL. The empty value is always harmless. */
static bool is_harmless(const char *harmless, const char *value)
{
    struct slice element, pattern;
    while (config_list_next(&value, &element)) {
        const char *patterns = harmless == NULL ? "" : harmless;
        bool found = false;
        while (!found && config_list_next(&patterns, &pattern))
            found = matches(pattern, element);
        if (!found)
            return false;
    }
    return true;
}

const struct config_row *config_find_behind_prefix(const char *key)
{
    if (!matches(slice_of("listener.name.*"), slice_of(key)))
        return NULL;
    const char *dot = strchr(key + strlen("listener.name."), '.');
    for (; dot != NULL; dot = strchr(dot + 1, '.')) {
        const struct config_row *row = config_find(CONFIG_NODE, dot + 1);
        if (row != NULL)
            return row;
    }
    return NULL;
}

enum config_foreign config_foreign_check(const char *key, const char *value, const char **ret_why)
{
    const struct config_row *row = config_find(CONFIG_NODE, key);
    const struct config_row *behind = config_find_behind_prefix(key);
    if (behind != NULL && behind->foreign == CONFIG_FOREIGN_REFUSED)
        row = behind;
    if (row != NULL && row->why == NULL)
        return row->foreign;
    if (row != NULL && is_harmless(row->harmless, value))
        return CONFIG_FOREIGN_UNUSED;
    if (row != NULL) {
        *ret_why = row->why;
        return row->foreign;
    }
    for (size_t i = 0; i < sizeof foreigners / sizeof foreigners[0]; i++) {
        const struct foreign *foreign = &foreigners[i];
        if (!matches(slice_of(foreign->pattern), slice_of(key)))
            continue;
        if (foreign->why == NULL || is_harmless(foreign->harmless, value))
            return CONFIG_FOREIGN_UNUSED;
        *ret_why = foreign->why;
        return CONFIG_FOREIGN_REFUSED;
    }
    return CONFIG_FOREIGN_NONE;
}
