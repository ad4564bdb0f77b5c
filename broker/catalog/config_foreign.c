/* SPDX-License-Identifier: Apache-2.0 */
/* Keys that a server.properties may hold for Apache Kafka, older releases of it or its plugins, and
 * that have no row here. Most are of no use and do no harm. One that protects something is refused:
 * its operator would count on it. */
#include "catalog/config.h"

#include <strings.h>

struct foreign {
    const char *pattern;  /* A key, or the beginning of several and a '*'. */
    const char *why;      /* Why it is refused; NULL: it is passed over. */
    const char *harmless; /* The value that is passed over all the same, besides the empty one. */
};

/* The first match counts. */
static const struct foreign foreigners[] = {
    {"create.topic.policy.class.name", "policies for new topics are not enforced here", NULL},
    {"alter.config.policy.class.name", "policies for settings are not enforced here", NULL},
    {"client.quota.callback.class", "quotas are those of kafka-configs only", NULL},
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
    /* Listeners with TLS or SASL are refused by themselves: without one these have no use. */
    {"ssl.*", NULL, NULL},
    {"sasl.*", NULL, NULL},
    {"listener.name.*", NULL, NULL},
    {"security.providers", NULL, NULL},
    {"principal.builder.class", NULL, NULL},
    {"delegation.token.*", NULL, NULL},
    {"connection*", NULL, NULL},
    {"max.connections.per.ip.overrides", NULL, NULL},
    /* Features that are not here. */
    {"group.consumer.*", NULL, NULL},
    {"group.share.*", NULL, NULL},
    {"group.streams.*", NULL, NULL},
    {"share.*", NULL, NULL},
    {"errors.deadletterqueue.*", NULL, NULL},
    {"remote.*", NULL, NULL},
    {"log.local.retention.*", NULL, NULL},
    {"follower.fetch.last.tiered.offset.enable", NULL, NULL},
    {"transaction.*", NULL, NULL},
    {"cordoned.log.dirs", NULL, NULL},
    /* Apache Kafka's own machinery. */
    {"alter.log.dirs.replication.quota.*", NULL, NULL},
    {"replication.quota.*", NULL, NULL},
    {"controller.*", NULL, NULL},
    {"unstable.*", NULL, NULL},
    {"metric.reporters", NULL, NULL},
    {"auto.include.jmx.reporter", NULL, NULL},
    {"kafka.metrics.*", NULL, NULL},
    {"telemetry.*", NULL, NULL},
    {"confluent.*", NULL, NULL},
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

static bool matches(const char *pattern, const char *key)
{
    size_t size = strlen(pattern);
    return pattern[size - 1] == '*' ? strncmp(pattern, key, size - 1) == 0
                                    : strcmp(pattern, key) == 0;
}

enum config_foreign config_foreign_check(const char *key, const char *value, const char **ret_why)
{
    for (size_t i = 0; i < sizeof foreigners / sizeof foreigners[0]; i++) {
        const struct foreign *foreign = &foreigners[i];
        if (!matches(foreign->pattern, key))
            continue;
        bool is_harmless = value[0] == '\0' ||
                           (foreign->harmless != NULL && strcmp(foreign->harmless, value) == 0);
        if (foreign->why == NULL || is_harmless)
            return CONFIG_FOREIGN_UNUSED;
        *ret_why = foreign->why;
        return CONFIG_FOREIGN_REFUSED;
    }
    return CONFIG_FOREIGN_NONE;
}
