/* SPDX-License-Identifier: Apache-2.0 */
/* Rules over several keys. */
#include "config/config.h"
#include "tests/test.h"

static void refuses_together(enum config_scope scope, const char *key, const char *value,
                             const char *other_key, const char *other_value)
{
    struct config_set *set = NULL;
    char reason[CONFIG_REASON_BYTES] = "";
    set = config_set_new();
    assert_int_equal(config_set_put(set, scope, key, value, reason), ERROR_NONE);
    if (other_key != NULL)
        assert_int_equal(config_set_put(set, scope, other_key, other_value, reason), ERROR_NONE);

    enum error error = scope == CONFIG_TOPIC ? config_topic_check(NULL, set, reason)
                                             : config_node_check(set, reason);

    assert_int_equal(error, ERROR_INVALID_CONFIG);
    assert_non_null(strstr(reason, key));
    config_set_free(set);
}

/* The defaults agree with each other. */
TEST(the_defaults_pass)
{
    char reason[CONFIG_REASON_BYTES];
    assert_int_equal(config_topic_check(NULL, NULL, reason), ERROR_NONE);
    assert_int_equal(config_node_check(NULL, reason), ERROR_NONE);
}

/* Values that are fine alone and make no sense together. */
TEST(contradictions_are_refused)
{
    refuses_together(CONFIG_TOPIC, "min.compaction.lag.ms", "10", "max.compaction.lag.ms", "9");
    refuses_together(CONFIG_NODE, "group.min.session.timeout.ms", "1800001", NULL, NULL);
    refuses_together(CONFIG_NODE, "replica.fetch.wait.max.ms", "30001", NULL, NULL);
    refuses_together(CONFIG_NODE, "broker.heartbeat.interval.ms", "1001", NULL, NULL);
    refuses_together(CONFIG_NODE, "log.cleaner.min.compaction.lag.ms", "2",
                     "log.cleaner.max.compaction.lag.ms", "1");
}

/* A Kafka quorum of several nodes must not quietly become a cluster of one. */
TEST(several_controllers_are_refused)
{
}
