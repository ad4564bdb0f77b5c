/* SPDX-License-Identifier: Apache-2.0 */
/* The table itself: no row contradicts another or its own default. */
#include "config/config.h"
#include "tests/test.h"

#include <stdlib.h>

/* A key appears once in a scope. */
TEST(no_key_appears_twice)
{
    for (uint32_t i = 0; i < config_row_count; i++)
        assert_ptr_equal(config_find(config_rows[i].scope, config_rows[i].key), &config_rows[i]);
}

/* What a row says when nothing is set would itself be accepted. */
TEST(every_default_passes_its_own_check)
{
    for (uint32_t i = 0; i < config_row_count; i++) {
        char reason[CONFIG_REASON_BYTES] = "";
        const struct config_row *row = &config_rows[i];
        if (row->default_text != NULL && config_check(row, row->default_text, reason) != ERROR_NONE)
            fail_msg("%s = %s %s", row->key, row->default_text, reason);
    }
}

/* A topic key and the node key it falls back to agree in type, bounds, choices and default. */
TEST(a_synonym_is_a_node_key_of_the_same_kind)
{
    for (uint32_t i = 0; i < config_row_count; i++) {
        const struct config_row *row = &config_rows[i];
        if (row->synonym == NULL || row->scope == CONFIG_GROUP)
            continue;
        const struct config_row *node = config_find(CONFIG_NODE, row->synonym);
        assert_non_null(node);
        assert_int_equal(row->scope, CONFIG_TOPIC);
        assert_int_equal(node->type, row->type);
        assert_int_equal(node->minimum, row->minimum);
        assert_int_equal(node->maximum, row->maximum);
        assert_string_equal(node->default_text, row->default_text);
        assert_true(slice_equals(slice_of(node->choices), slice_of(row->choices)));
        assert_false(node->read_only);
        assert_int_equal(node->no_effect, row->no_effect);
    }
}

TEST(a_groups_number_has_the_default_and_bounds_of_node_keys)
{
    for (const struct config_row *row = config_rows; row < config_rows + config_row_count; row++) {
        if (row->scope != CONFIG_GROUP || row->type != CONFIG_INT || row->synonym == NULL)
            continue;
        const struct config_row *node = config_find(CONFIG_NODE, row->synonym);
        assert_non_null(node);
        assert_string_equal(node->default_text, row->default_text);
        assert_int_equal(node->minimum, row->minimum);
        int64_t value = config_node_number(NULL, row->synonym);
        assert_true(row->least_key == NULL || config_node_number(NULL, row->least_key) <= value);
        assert_true(row->most_key == NULL || config_node_number(NULL, row->most_key) >= value);
    }
}

/* Help is a sentence, so --help=config reads like one. */
TEST(every_row_says_what_it_is_for)
{
    for (uint32_t i = 0; i < config_row_count; i++) {
        size_t size = strlen(config_rows[i].help);
        assert_true(size > 10);
        assert_int_equal(config_rows[i].help[size - 1], '.');
    }
}

/* The keys of Kafka 4.3's own config/server.properties are all known. */
TEST(knows_the_keys_of_kafkas_shipped_file)
{
    static const char *const keys[] = {
        "process.roles",
        "node.id",
        "controller.quorum.bootstrap.servers",
        "listeners",
        "inter.broker.listener.name",
        "advertised.listeners",
        "controller.listener.names",
        "listener.security.protocol.map",
        "num.network.threads",
        "num.io.threads",
        "socket.send.buffer.bytes",
        "socket.receive.buffer.bytes",
        "socket.request.max.bytes",
        "log.dirs",
        "num.partitions",
        "num.recovery.threads.per.data.dir",
        "offsets.topic.replication.factor",
        "share.coordinator.state.topic.replication.factor",
        "share.coordinator.state.topic.min.isr",
        "transaction.state.log.replication.factor",
        "transaction.state.log.min.isr",
        "log.flush.interval.messages",
        "log.flush.interval.ms",
        "log.retention.hours",
        "log.retention.bytes",
        "log.segment.bytes",
        "log.retention.check.interval.ms",
    };
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++)
        if (config_find(CONFIG_NODE, keys[i]) == NULL)
            fail_msg("%s is missing", keys[i]);
}
