/* SPDX-License-Identifier: Apache-2.0 */
/* The table of memory budgets, and their shares of a limit. */
#include "config/node/budgets.h"

#include "base/assertion.h"
#include "base/numbers.h"
#include "base/report.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    MIB = 1 << 20,
    PROGRAM_BYTES = 16 * MIB,         /* Code, stacks, the mount and a small catalog. */
    IO_THREAD_BYTES = 64 * MIB,       /* One thread for each: a thread keeps spare buffers. */
    REPLICA_THREAD_BYTES = 256 * MIB, /* One for each: it holds answers of every leader. */
    REQUEST_EXTRA_BYTES = 64 << 10,   /* Around the largest batch. */
    /* The kernel lets a socket's buffers grow to megabytes, and counts them against the limit. */
    GROWING_SOCKETS_BYTES_MIN = 512 * MIB,
    SHARES = 16,
};

enum { REQUEST, PRODUCERS = 3, BUDGET_COUNT };

/* The account shares out the memory while the node runs. These keys decide what a node accepts or
 * remembers, and that must not depend on the moment. */
static const struct {
    const char *key;
    int shares;
    int least_mib;
} table[BUDGET_COUNT] = {
    [REQUEST] = {"socket.request.max.bytes", 5, 4}, /* For two, so that one fits beside others. */
    {"topicfs.batch.decompressed.bytes.max", 2, 2},
    {"log.cleaner.dedupe.buffer.size", 2, 1},
    [PRODUCERS] = {"topicfs.producers.bytes.max", 2, 0},
};

/* The memory that a setting of the operator asks for. */
struct claim {
    const char *key; /* NULL: nothing is set. */
    int64_t bytes;
};

static int64_t mib_of(int64_t bytes)
{
    return (bytes + MIB - 1) / MIB;
}

static void claim_raise(struct claim *claim, const struct config_set *config, const char *key,
                        int64_t bytes)
{
    const int64_t bytes_max = INT64_MAX / 8; /* The sum of all claims must not overflow. */
    if (config_set_get(config, key) != NULL && (claim->key == NULL || bytes > claim->bytes))
        *claim = (struct claim){key, smaller(bytes, bytes_max)};
}

static struct claim claim_of(const struct config_set *config, int budget)
{
    struct claim claim = {NULL, 0};
    int64_t bytes = config_node_number(config, table[budget].key);
    claim_raise(&claim, config, table[budget].key, budget == REQUEST ? 2 * bytes : bytes);
    if (budget != REQUEST)
        return claim;
    int64_t message = config_node_number(config, "message.max.bytes") + REQUEST_EXTRA_BYTES;
    claim_raise(&claim, config, "message.max.bytes", 2 * smaller(message, bytes));
    return claim;
}

static enum error number_put(struct config_set *config, const char *key, int64_t value)
{
    char text[24], reason[CONFIG_REASON_BYTES];
    (void)snprintf(text, sizeof text, "%" PRId64, value);
    enum error error = config_set_put(config, CONFIG_NODE, key, text, reason);
    ASSERT(error != ERROR_INVALID_CONFIG);
    return error;
}

static enum error default_lower(struct budgets *budgets, struct config_set *config, const char *key,
                                int64_t bytes)
{
    if (config_set_get(config, key) != NULL || bytes >= config_node_number(config, key))
        return ERROR_NONE;
    /* That default is so large that nearly every limit lowers it. */
    budgets->are_lowered |= key != table[PRODUCERS].key;
    return number_put(config, key, bytes);
}

/* Kafka's default sizes count only where they are set: settings.c. */
static enum error socket_buffers_fix(struct config_set *config)
{
    static const char *const keys[] = {"socket.receive.buffer.bytes", "socket.send.buffer.bytes"};
    enum error error = ERROR_NONE;
    for (size_t i = 0; error == ERROR_NONE && i < sizeof keys / sizeof keys[0]; i++) {
        if (config_set_get(config, keys[i]) == NULL)
            error = number_put(config, keys[i], config_node_number(config, keys[i]));
    }
    return error;
}

static void shortfall_describe(struct budgets *budgets, const struct config_set *config,
                               int64_t needed, struct claim largest)
{
    char advice[120] = "";
    budgets->blames_setting = largest.key != NULL;
    if (budgets->blames_setting)
        (void)snprintf(advice, sizeof advice,
                       ", or lower or remove %s=%" PRId64 ", which takes %" PRId64 " MiB",
                       largest.key, config_node_number(config, largest.key), mib_of(largest.bytes));
    (void)snprintf(budgets->shortfall, sizeof budgets->shortfall,
                   "the memory limit is %" PRId64 " MiB and the settings need %" PRId64
                   " MiB: raise the limit%s",
                   budgets->resources.memory_bytes / MIB, mib_of(needed), advice);
}

static enum error memory_share(struct budgets *budgets, struct config_set *config)
{
    int64_t limit = budgets->resources.memory_bytes;
    int64_t needed = PROGRAM_BYTES, rest = limit - PROGRAM_BYTES;
    struct claim claims[BUDGET_COUNT], largest = {NULL, 0};
    for (int i = 0; i < BUDGET_COUNT; i++) {
        int64_t least = (int64_t)table[i].least_mib * MIB;
        claims[i] = claim_of(config, i);
        needed += larger(claims[i].bytes, least);
        rest -= claims[i].bytes;
        if (claims[i].bytes > larger(largest.bytes, least))
            largest = claims[i];
    }
    if (needed > limit)
        shortfall_describe(budgets, config, needed, largest);
    enum error error = limit < GROWING_SOCKETS_BYTES_MIN ? socket_buffers_fix(config) : ERROR_NONE;
    for (int i = 0; error == ERROR_NONE && i < BUDGET_COUNT; i++) {
        int64_t share = larger(rest, 0) / SHARES * table[i].shares;
        int64_t bytes = larger(claims[i].bytes + share, (int64_t)table[i].least_mib * MIB);
        error = default_lower(budgets, config, table[i].key, i == REQUEST ? bytes / 2 : bytes);
    }
    return error;
}

/* Half the cores: the others are for the mount, for syncs and for the system's own part of the
 * network, which costs as much again. With a thread a core these displace each other, in the midst
 * of the monitor too: fetch by two clients on two cores took 1.6 switches of context a request
 * instead of none. */
static int io_threads_of(struct resources resources, const struct config_set *config)
{
    int64_t threads = config_node_number(config, "topicfs.io.threads");
    if (threads == 0)
        threads = smaller(resources.cores / 2, resources.memory_bytes / IO_THREAD_BYTES);
    return (int)larger(threads, 1);
}

static void mount_threads_fit(struct budgets *budgets, const struct config_set *config)
{
    static const char key[] = "topicfs.mount.threads";
    budgets->mount_threads = budgets->mount_threads_max = (int)config_node_number(config, key);
    if (config_set_get(config, key) == NULL)
        budgets->mount_threads_max =
            resources_threads(budgets->resources, 1, budgets->mount_threads);
}

enum error budgets_fit(struct resources resources, struct config_set *config,
                       struct budgets *ret_budgets)
{
    *ret_budgets =
        (struct budgets){.resources = resources, .io_threads = io_threads_of(resources, config)};
    ret_budgets->replica_threads =
        (int)smaller(resources.cores / 2, resources.memory_bytes / REPLICA_THREAD_BYTES);
    mount_threads_fit(ret_budgets, config);
    if (resources.memory_bytes == RESOURCES_UNLIMITED)
        return ERROR_NONE;
    return memory_share(ret_budgets, config);
}

void budgets_report(const struct budgets *budgets, const struct config_set *config)
{
    if (budgets->are_lowered)
        report(REPORT_INFO, "memory_limited", "",
               "limit_mib=%" PRId64 " cores=%" PRId64 " io_threads=%d request_mib=%" PRId64,
               budgets->resources.memory_bytes / MIB, budgets->resources.cores, budgets->io_threads,
               config_node_number(config, table[REQUEST].key) / MIB);
    if (budgets->shortfall[0] != '\0')
        report(REPORT_WARNING, "memory_limit_small", "",
               "reason=\"%s\" lost=nothing do=\"correct it: under load this node refuses work that "
               "its "
               "settings allow\"",
               budgets->shortfall);
}
