/* SPDX-License-Identifier: Apache-2.0 */
/* What options and properties together mean. Refusals one by one: tests/node/command_line.sh. */
#include "config/node/settings.h"

#include "base/memory.h"
#include "base/text.h"
#include "tests/test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static enum error load(struct settings *ret_settings, const char *file, char **overrides,
                       size_t count)
{
    struct options options = {
        .no_mount = true, .config_file = file, .overrides = overrides, .override_count = count};
    return settings_load(&options, ret_settings, NULL);
}

/* With nothing set: Kafka's defaults and ours, sockets as the system has them. */
TEST(nothing_set_gives_the_defaults)
{
    struct settings settings;
    assert_int_equal(load(&settings, NULL, NULL, 0), ERROR_NONE);
    assert_int_equal(settings.node_id, 1);
    assert_int_equal(settings.listener_count, 1);
    assert_string_equal(settings.listeners[0].host, "127.0.0.1");
    assert_int_equal(settings.listeners[0].port, 9092);
    assert_string_equal(settings.advertised[0].host, "127.0.0.1");
    assert_int_equal(settings.limits.send_buffer_bytes, -1);
    assert_int_equal(settings.limits.request_bytes_max, 100 << 20);
    assert_true(settings.limits.io_threads >= 1);
    assert_int_equal(settings.limits.idle_ms, 600000);
    assert_false(settings.insecure);
    assert_null(settings.mount_point);
    settings_done(&settings);
}

/* An override wins over the file, the file over the default; a set socket buffer counts even when
 * it is Kafka's default. */
TEST(overrides_win_over_the_file)
{
    char path[] = "/tmp/topicfs-settings-XXXXXX";
    int file = mkstemp(path);
    assert_true(file >= 0);
    static const char text[] = "# a comment\nnode.id=7\nsocket.send.buffer.bytes=102400\n"
                               "listeners=PLAINTEXT://localhost:1234\nmax.connections=10\n";
    assert_int_equal(write(file, text, sizeof text - 1), sizeof text - 1);
    char one[] = "max.connections=20";
    char two[] = "advertised.listeners=PLAINTEXT://example.org:99";
    char *overrides[] = {one, two};
    struct settings settings;
    assert_int_equal(load(&settings, path, overrides, 2), ERROR_NONE);
    assert_int_equal(settings.node_id, 7);
    assert_int_equal(settings.limits.connections_max, 20);
    assert_int_equal(settings.limits.send_buffer_bytes, 102400);
    assert_string_equal(settings.listeners[0].host, "localhost");
    assert_string_equal(settings.advertised[0].host, "example.org");
    assert_int_equal(settings.advertised[0].port, 99);
    settings_done(&settings);
    (void)close(file);
    (void)unlink(path);
}

static void key_add(void *context, const char *key)
{
    struct text *named = context;
    text_add(named, "%s%s", named->size == 0 ? "" : ", ", key);
}

static void assert_without_effect(const struct settings *settings, const char *expected)
{
    struct text named = {0};
    settings_without_effect(settings, key_add, &named);
    assert_string_equal(named.size == 0 ? "" : named.bytes, expected);
    text_done(&named);
}

/* What the operator set in vain is named, once, in the order of keys; a default is not. */
TEST(keys_without_effect_are_named)
{
    char threads[] = "num.io.threads=16";
    char same[] = "num.network.threads=3";
    char buffer[] = "transaction.state.log.load.buffer.size=5000";
    char real[] = "num.partitions=4";
    char *overrides[] = {threads, same, buffer, real};
    struct settings settings;
    assert_int_equal(load(&settings, NULL, overrides, 4), ERROR_NONE);
    assert_without_effect(&settings, "num.io.threads, transaction.state.log.load.buffer.size");
    settings_done(&settings);
    assert_int_equal(load(&settings, NULL, overrides + 3, 1), ERROR_NONE);
    assert_without_effect(&settings, "");
    settings_done(&settings);
}

TEST(an_invalid_value_of_a_group_key_is_refused)
{
    char good[] = "group.share.max.size=5", bad[] = "group.share.max.size=5000";
    char *overrides[] = {good, bad};
    struct settings settings;
    assert_int_equal(load(&settings, NULL, overrides, 1), ERROR_NONE);
    assert_int_equal(config_node_number(settings.config, "group.share.max.size"), 5);
    settings_done(&settings);
    assert_int_equal(load(&settings, NULL, overrides, 2), ERROR_INVALID_CONFIG);
}

/* A server.properties for Kafka: the port of its controllers is left out, and is not advertised. */
TEST(listeners_of_controllers_are_left_out)
{
    char listeners[] = "listeners=CONTROLLER://localhost:9093,PLAINTEXT://localhost:9092";
    char names[] = "controller.listener.names=CONTROLLER";
    char *overrides[] = {listeners, names};
    struct settings settings;
    assert_int_equal(load(&settings, NULL, overrides, 2), ERROR_NONE);
    assert_int_equal(settings.listener_count, 1);
    assert_string_equal(settings.listeners[0].name, "PLAINTEXT");
    assert_int_equal(settings.advertised[0].port, 9092);
    settings_done(&settings);
    char only[] = "listeners=CONTROLLER://localhost:9093"; /* Of a controller alone: it serves. */
    char *nothing_else[] = {only, names};
    assert_int_equal(load(&settings, NULL, nothing_else, 2), ERROR_NONE);
    assert_int_equal(settings.listener_count, 1);
    assert_int_equal(settings.listeners[0].port, 9093);
    settings_done(&settings);
}

/* A listener without a host is on every address only where strangers may come in. */
TEST(a_listener_without_a_host_keeps_to_the_machine)
{
    char listeners[] = "listeners=PLAINTEXT://:9092";
    char insecure[] = "topicfs.insecure=true";
    char *overrides[] = {listeners, insecure};
    struct settings settings;
    assert_int_equal(load(&settings, NULL, overrides, 1), ERROR_NONE);
    assert_string_equal(settings.listeners[0].host, "127.0.0.1");
    assert_true(settings.kept_to_machine);
    settings_done(&settings);
    assert_int_equal(load(&settings, NULL, overrides, 2), ERROR_NONE);
    assert_string_equal(settings.listeners[0].host, "");
    assert_false(settings.kept_to_machine);
    settings_done(&settings);
}

/* Values as people type them, in files and overrides; what has no use here is named. */
TEST(values_and_keys_are_read_as_people_write_them)
{
    char age[] = "log.retention.ms=7d";
    char size[] = "log.segment.bytes= 512MB ";
    char store[] = "ssl.keystore.location=/etc/keystore";
    char *overrides[] = {age, size, store};
    struct settings settings;
    assert_int_equal(load(&settings, NULL, overrides, 3), ERROR_NONE);
    assert_int_equal(config_node_number(settings.config, "log.retention.ms"), 604800000);
    assert_int_equal(config_node_number(settings.config, "log.segment.bytes"), 512 << 20);
    assert_without_effect(&settings, "ssl.keystore.location");
    settings_done(&settings);
}

/* Where nodes reach each other: as it is set, else PLAINTEXT as in Kafka, else the first. */
TEST(nodes_have_a_listener)
{
    char two[] = "listeners=EXTERNAL://localhost:1,PLAINTEXT://localhost:2";
    char none[] = "listeners=EXTERNAL://localhost:1,INTERNAL://localhost:2";
    char map[] = "listener.security.protocol.map=EXTERNAL:PLAINTEXT,INTERNAL:PLAINTEXT,"
                 "PLAINTEXT:PLAINTEXT";
    char named[] = "inter.broker.listener.name=internal";
    char *cases[][3] = {{two, map, map}, {none, map, map}, {none, map, named}};
    static const uint32_t expected[] = {1, 0, 1};
    for (size_t i = 0; i < 3; i++) {
        struct settings settings;
        assert_int_equal(load(&settings, NULL, cases[i], 3), ERROR_NONE);
        assert_int_equal(settings.node_listener, expected[i]);
        settings_done(&settings);
    }
}

/* Relative paths are the caller's; pid and report files lie in the data directory. */
TEST(relative_paths_become_absolute)
{
    char override[] = "log.dirs=some/data";
    char *overrides[] = {override};
    char here[1000];
    char wanted[1100];
    assert_non_null(getcwd(here, sizeof here));
    struct settings settings;
    assert_int_equal(load(&settings, NULL, overrides, 1), ERROR_NONE);
    (void)snprintf(wanted, sizeof wanted, "%s/some/data", here);
    assert_string_equal(settings.data_directory, wanted);
    (void)snprintf(wanted, sizeof wanted, "%s/some/data/topicfs.pid", here);
    assert_string_equal(settings.pid_file, wanted);
    (void)snprintf(wanted, sizeof wanted, "%s/some/data/topicfs.report", here);
    assert_string_equal(settings.report_file, wanted);
    settings_done(&settings);
}

/* The Nth allocation is refused, for every N: an error, and nothing is lost. */
TEST(any_allocation_may_fail)
{
    char override[] = "node.id=3";
    char *overrides[] = {override};
    for (long refused = 0; refused < 1000; refused++) {
        struct settings settings;
        memory_fault_arm(refused);
        enum error error = load(&settings, NULL, overrides, 1);
        bool fired = memory_fault_fired() != 0;
        memory_fault_arm(-1);
        if (error == ERROR_NONE)
            settings_done(&settings);
        if (!fired) {
            assert_int_equal(error, ERROR_NONE);
            assert_true(refused > 3);
            return;
        }
        assert_int_not_equal(error, ERROR_NONE);
    }
    fail_msg("never ran clean");
}

/* Other nodes reach a node by the listener that is named for them. */
TEST(the_listener_for_nodes_is_chosen_by_name)
{
    char listeners[] = "listeners=OUTSIDE://127.0.0.1:1234,INSIDE://127.0.0.1:1235";
    char map[] = "listener.security.protocol.map=OUTSIDE:PLAINTEXT,INSIDE:PLAINTEXT";
    char name[] = "inter.broker.listener.name=inside";
    char *overrides[] = {listeners, map, name};
    struct settings settings;
    assert_int_equal(load(&settings, NULL, overrides, 2), ERROR_NONE);
    assert_int_equal(settings.node_listener, 0);
    settings_done(&settings);
    assert_int_equal(load(&settings, NULL, overrides, 3), ERROR_NONE);
    assert_int_equal(settings.node_listener, 1);
    settings_done(&settings);
    char other[] = "inter.broker.listener.name=BESIDE";
    overrides[2] = other;
    assert_int_equal(load(&settings, NULL, overrides, 3), ERROR_INVALID_CONFIG);
}

/* Where every client has to have a certificate, other machines may come. */
TEST(certificates_open_a_listener)
{
    char listeners[] = "listeners=SSL://:1,PLAINTEXT://:2,OPEN://:3";
    char map[] = "listener.security.protocol.map=SSL:SSL,PLAINTEXT:PLAINTEXT,OPEN:SSL";
    char required[] = "listener.name.ssl.ssl.client.auth=required";
    char store[] = "ssl.keystore.location=relative/node.pem";
    char *overrides[] = {listeners, map, required, store};
    static const char *const hosts[] = {"", "127.0.0.1", "127.0.0.1"};
    struct settings settings;
    assert_int_equal(load(&settings, NULL, overrides, 4), ERROR_NONE);
    for (int i = 0; i < 3; i++)
        assert_string_equal(settings.listeners[i].host, hosts[i]);
    assert_int_equal(settings.listeners[0].protocol, LISTENER_SSL);
    assert_int_equal(config_node_value(settings.config, "ssl.keystore.location", NULL)[0], '/');
    assert_without_effect(&settings, "");
    settings_done(&settings);
}
