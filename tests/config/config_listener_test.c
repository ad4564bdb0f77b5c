/* SPDX-License-Identifier: Apache-2.0 */
/* Keys that are set for one listener. */
#include "config/config.h"
#include "tests/test.h"

TEST(the_listeners_own_value_counts_first)
{
    struct config_set *set;
    char reason[CONFIG_REASON_BYTES];
    const char *key = "connections.max.reauth.ms";
    set = config_set_new();
    assert_string_equal(config_listener_value(set, "OUTSIDE", key), "0");
    assert_int_equal(config_set_put(set, CONFIG_NODE, key, "5", reason), ERROR_NONE);
    assert_int_equal(config_set_put_agreed(set, CONFIG_NODE,
                                           "listener.name.outside.connections.max.reauth.ms", "7"),
                     ERROR_NONE);
    assert_string_equal(config_listener_value(set, "OUTSIDE", key), "7");
    assert_string_equal(config_listener_value(set, "INSIDE", key), "5");
    config_set_free(set);
}

TEST(only_some_keys_are_for_one_listener)
{
    const struct config_row *row =
        config_find_for_listener("listener.name.a.b.plain.sasl.jaas.config");
    assert_non_null(row);
    assert_string_equal(row->key, "plain.sasl.jaas.config");
    assert_true(row->sensitive);
    static const char *const others[] = {"connections.max.reauth.ms", "listener.name.",
                                         "listener.name.connections.max.reauth.ms",
                                         "listener.name.x.log.dirs", "listener.name.x.unknown"};
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        assert_null(config_find_for_listener(others[i]));
}
