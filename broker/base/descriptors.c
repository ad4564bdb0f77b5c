/* SPDX-License-Identifier: Apache-2.0 */
/* The table of descriptors, and the ports' counts of connections. */
#include "base/descriptors.h"

#include "base/numbers.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stddef.h>
#include <sys/resource.h>

enum { KAFKA_PORT_MIN = 8 };

/* Each use gets a part of the limit, within its bounds. The Kafka port gets the rest, up to three
 * quarters. */
static const struct {
    int part, least, most;
} table[DESCRIPTOR_USES] = {
    [DESCRIPTORS_STATUS_PORT] = {32, 4, 128}, [DESCRIPTORS_REGISTRY_PORT] = {8, 8, 1024},
    [DESCRIPTORS_FILES_PORT] = {8, 8, 16384}, [DESCRIPTORS_LOGS] = {8, 16, 1024},
    [DESCRIPTORS_WORK] = {16, 64, 512},       [DESCRIPTORS_RESERVE] = {8, 0, 1024},
};

static struct {
    atomic_uint connections, most, wanted;
} ports[DESCRIPTORS_PORTS];
static atomic_uint forgone; /* A bit for each use. */

static pthread_mutex_t borrower_mutex = PTHREAD_MUTEX_INITIALIZER;
static void (*borrower_recall)(void *context);
static void *borrower;

uint32_t descriptors_limit(void)
{
    struct rlimit files;
    if (getrlimit(RLIMIT_NOFILE, &files) != 0 || files.rlim_cur >= INT32_MAX)
        return INT32_MAX;
    return (uint32_t)files.rlim_cur;
}

static int64_t row_share(enum descriptor_use use, int64_t limit)
{
    if ((forgone & (1U << use)) != 0)
        return 0;
    return clamp(limit / table[use].part, table[use].least, table[use].most);
}

uint32_t descriptors_share(enum descriptor_use use)
{
    int64_t limit = descriptors_limit(), rest = limit;
    if (use != DESCRIPTORS_KAFKA_PORT)
        return (uint32_t)row_share(use, limit);
    for (enum descriptor_use other = DESCRIPTORS_KAFKA_PORT + 1; other < DESCRIPTOR_USES; other++)
        rest -= row_share(other, limit);
    return (uint32_t)larger(smaller(rest, limit - limit / 4), KAFKA_PORT_MIN);
}

void descriptors_forgo(enum descriptor_use port)
{
    forgone |= 1U << port;
}

/* ---- ports ---- */

uint32_t descriptors_bound_port(enum descriptor_use port, uint32_t wanted)
{
    uint32_t most = (uint32_t)smaller(wanted, descriptors_share(port));
    ports[port].wanted = wanted;
    ports[port].most = most;
    return most;
}

void descriptors_take(enum descriptor_use port)
{
    ports[port].connections++;
    (void)pthread_mutex_lock(&borrower_mutex);
    if (borrower_recall != NULL)
        borrower_recall(borrower);
    (void)pthread_mutex_unlock(&borrower_mutex);
}

void descriptors_give(enum descriptor_use port)
{
    ports[port].connections--;
}

struct port_fill descriptors_port_fill(enum descriptor_use port)
{
    uint32_t connections = ports[port].connections, most = ports[port].most;
    return (struct port_fill){.connections = (uint32_t)smaller(connections, most),
                              .is_full = most > 0 && connections >= most,
                              .lacks_descriptors = most < ports[port].wanted};
}

const char *descriptors_port_key(enum descriptor_use port)
{
    static const char *const keys[DESCRIPTORS_PORTS] = {
        [DESCRIPTORS_KAFKA_PORT] = "listeners",
        [DESCRIPTORS_STATUS_PORT] = "topicfs.http.listener",
        [DESCRIPTORS_REGISTRY_PORT] = "topicfs.registry.listener",
        [DESCRIPTORS_FILES_PORT] = "topicfs.files.listener",
    };
    return keys[port];
}

/* ---- the logs ---- */

uint32_t descriptors_for_logs(void)
{
    int64_t limit = descriptors_limit();
    int64_t rest =
        limit - row_share(DESCRIPTORS_WORK, limit) - row_share(DESCRIPTORS_RESERVE, limit);
    for (enum descriptor_use port = 0; port < DESCRIPTORS_PORTS; port++)
        rest -= ports[port].connections;
    return (uint32_t)larger(rest, row_share(DESCRIPTORS_LOGS, limit));
}

void descriptors_lend(void (*recall)(void *context), void *context)
{
    (void)pthread_mutex_lock(&borrower_mutex);
    borrower_recall = recall;
    borrower = context;
    (void)pthread_mutex_unlock(&borrower_mutex);
}
