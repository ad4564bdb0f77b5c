/* SPDX-License-Identifier: Apache-2.0 */
/* Keys of Apache Kafka that have no use here: passed over, or refused where they protect something.
 */
#include "config/config.h"
#include "tests/test.h"

static void is(const char *key, const char *value, enum config_foreign expected)
{
    const char *why = NULL;
    assert_int_equal(config_foreign_check(key, value, &why), expected);
    assert_int_equal(why != NULL, expected >= CONFIG_FOREIGN_REFUSED);
}

TEST(what_protects_nothing_is_passed_over)
{
    is("ssl.provider", "SunJSSE", CONFIG_FOREIGN_UNUSED);
    is("listener.name.external.sasl.enabled.mechanisms", "PLAIN", CONFIG_FOREIGN_UNUSED);
    is("zookeeper.connect", "localhost:2181", CONFIG_FOREIGN_UNUSED);
    is("group.share.enable", "true", CONFIG_FOREIGN_UNUSED);
    is("port", "9092", CONFIG_FOREIGN_UNUSED);
}

TEST(what_protects_is_refused)
{
    is("create.topic.policy.class.name", "org.example.Policy", CONFIG_FOREIGN_REFUSED);
    is("port", "9093", CONFIG_FOREIGN_REFUSED);
    is("principal.builder.class", "org.example.Names", CONFIG_FOREIGN_REFUSED);
    is("principal.builder.class", " org.apache.kafka.Names ", CONFIG_FOREIGN_UNUSED);
    is("listener.name.a.b.plain.sasl.server.callback.handler.class", "x.Y", CONFIG_FOREIGN_REFUSED);
    is("ssl.trustmanager.algorithm", "SunX509", CONFIG_FOREIGN_UNUSED);
    is("ssl.trustmanager.algorithm", "PKIX2", CONFIG_FOREIGN_REFUSED);
    is("max.connections.per.ip.overrides", "", CONFIG_FOREIGN_UNUSED);
}

/* A misspelt key is none of Kafka's. Nor is a key whose feature is here. */
TEST(others_are_unknown)
{
    is("log.retention.mss", "5", CONFIG_FOREIGN_NONE);
    is("ssl.keystore.location", "/etc/keystore", CONFIG_FOREIGN_NONE);
    is("ssl", "5", CONFIG_FOREIGN_NONE);
    is("", "5", CONFIG_FOREIGN_NONE);
}
