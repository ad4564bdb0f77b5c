/* SPDX-License-Identifier: Apache-2.0 */
/* Threads and budgets for given cores, memory and settings. */
#include "config/node/budgets.h"

#include "base/executor.h"
#include "base/memory.h"
#include "tests/test.h"

#include <string.h>

#define MIB (INT64_C(1) << 20)

static struct config_set *config_with(const char *key, const char *value)
{
    struct config_set *config;
    char reason[CONFIG_REASON_BYTES];
    config = config_set_new();
    if (key != NULL)
        assert_int_equal(config_set_put(config, CONFIG_NODE, key, value, reason), ERROR_NONE);
    return config;
}

static struct budgets fit(int64_t cores, int64_t memory_bytes, struct config_set *config)
{
    struct budgets budgets;
    assert_int_equal(budgets_fit((struct resources){cores, memory_bytes}, config, &budgets),
                     ERROR_NONE);
    return budgets;
}

static int threads(const char *wanted, int64_t cores, int64_t memory_bytes)
{
    struct config_set *config = config_with("topicfs.io.threads", wanted);
    int count = fit(cores, memory_bytes, config).io_threads;
    config_set_free(config);
    return count;
}

static int64_t total(const struct config_set *config)
{
    return 2 * config_node_number(config, "socket.request.max.bytes") +
           config_node_number(config, "topicfs.batch.decompressed.bytes.max") +
           config_node_number(config, "topicfs.producers.bytes.max") +
           config_node_number(config, "log.cleaner.dedupe.buffer.size");
}

TEST(io_threads_are_half_the_cores_unless_set)
{
    assert_int_equal(threads("0", 1, RESOURCES_UNLIMITED), 1);
    assert_int_equal(threads("0", 8, RESOURCES_UNLIMITED), 4);
    assert_int_equal(threads("0", 1024, RESOURCES_UNLIMITED), 512);
    assert_int_equal(threads("0", 64, 128 * MIB), 2);
    assert_int_equal(threads("3", 1, 32 * MIB), 3);
    assert_int_equal(threads("1000", 2, RESOURCES_UNLIMITED), 1000);
}

TEST(pools_follow_the_cores_as_far_as_the_memory_allows)
{
    assert_int_equal(resources_work_threads((struct resources){1, RESOURCES_UNLIMITED}), 8);
    assert_int_equal(resources_work_threads((struct resources){32, 64 * MIB}), 8);
    assert_int_equal(resources_work_threads((struct resources){32, (int64_t)4096 * MIB}), 16);
    struct executor large = {
        .work_threads = resources_work_threads((struct resources){32, RESOURCES_UNLIMITED})};
    assert_int_equal(large.work_threads, 64);
    assert_int_equal(executor_width(&large, 3), 24);
    assert_int_equal(executor_width(&(struct executor){0}, 3), 3);
    struct config_set *unset = config_with(NULL, NULL),
                      *set = config_with("topicfs.mount.threads", "4");
    assert_int_equal(fit(32, RESOURCES_UNLIMITED, unset).mount_threads, 4);
    assert_int_equal(fit(32, RESOURCES_UNLIMITED, unset).mount_threads_max, 32);
    assert_int_equal(fit(32, RESOURCES_UNLIMITED, set).mount_threads_max, 4);
    config_set_free(unset);
    config_set_free(set);
}

TEST(a_small_node_gets_no_threads_for_replication)
{
    struct config_set *config = config_with(NULL, NULL);
    assert_int_equal(fit(32, RESOURCES_UNLIMITED, config).replica_threads, 16);
    assert_int_equal(fit(1, RESOURCES_UNLIMITED, config).replica_threads, 0);
    assert_int_equal(fit(32, 64 * MIB, config).replica_threads, 0);
    config_set_free(config);
}

TEST(defaults_fit_every_limit_and_stay_under_a_large_one)
{
    for (int64_t limit = 32 * MIB; limit <= 16384 * MIB; limit *= 2) {
        struct config_set *config = config_with(NULL, NULL);
        struct budgets budgets = fit(2, limit, config);
        assert_string_equal(budgets.shortfall, "");
        assert_true(total(config) + 16 * MIB < limit);
        assert_in_range(config_node_number(config, "socket.request.max.bytes"), 2 * MIB, limit / 6);
        assert_null(config_set_get(config, "topicfs.clients.bytes.max"));
        assert_int_equal(budgets.are_lowered, limit < 2048 * MIB);
        assert_int_equal(config_set_get(config, "socket.receive.buffer.bytes") != NULL,
                         limit < 512 * MIB);
        config_set_free(config);
    }
}

TEST(a_large_message_size_takes_room_from_the_others)
{
    struct config_set *config = config_with("message.max.bytes", "41943040");
    assert_string_equal(fit(2, 128 * MIB, config).shortfall, "");
    assert_true(config_node_number(config, "socket.request.max.bytes") > 40 * MIB);
    assert_true(total(config) + 16 * MIB < 128 * MIB);
    config_set_free(config);
}

TEST(a_shortfall_names_the_figures_and_keeps_the_setting)
{
    struct config_set *config = config_with("socket.request.max.bytes", "104857600");
    struct budgets budgets = fit(2, 128 * MIB, config);
    assert_true(budgets.blames_setting);
    assert_string_equal(budgets.shortfall,
                        "the memory limit is 128 MiB and the settings need 219 MiB: raise the "
                        "limit, or lower or remove socket.request.max.bytes=104857600, which takes "
                        "200 MiB");
    assert_int_equal(config_node_number(config, "socket.request.max.bytes"), 100 * MIB);
    config_set_free(config);

    config = config_with("topicfs.producers.bytes.max", "9223372036854775807");
    assert_non_null(strstr(fit(2, 128 * MIB, config).shortfall, "topicfs.producers.bytes.max="));
    config_set_free(config);

    config = config_with("topicfs.clients.bytes.max", "9223372036854775807");
    assert_string_equal(fit(2, 128 * MIB, config).shortfall, "");
    config_set_free(config);

    config = config_with("message.max.bytes", "1000");
    budgets = fit(2, 12 * MIB, config);
    assert_false(budgets.blames_setting);
    assert_non_null(strstr(budgets.shortfall, "is 12 MiB and the settings need 23 MiB"));
    config_set_free(config);
}
