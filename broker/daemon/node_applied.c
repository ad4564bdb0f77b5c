/* SPDX-License-Identifier: Apache-2.0 */
/* Reveals an old copy of raft/ beside newer records, which would hide topics and revive rights.
 * In a cluster the other nodes do that. A node that runs alone notes at each start and stop how far
 * it has applied its metadata log:
 *
 *   topicfs.applied   | int64 index | CRC-32C of the cluster's id and the index | */
#include "daemon/node.h"

#include "base/byteorder.h"
#include "base/crc32c.h"
#include "base/memory.h"

#define APPLIED_FILE "topicfs.applied"

enum { INDEX_BYTES = 8, FILE_BYTES = 12 };

static uint32_t checksum_of(const struct node *node, const void *index)
{
    const struct uuid *id = &log_directory_identity(node->data.directory)->cluster_id;
    return crc32c(crc32c(0, id, sizeof *id), index, INDEX_BYTES);
}

/* A file that is missing or damaged proves nothing, and gives 0. */
static int64_t index_load(const struct node *node)
{
    char *bytes;
    size_t size;
    if (storage_read_whole(node->data.storage, APPLIED_FILE, FILE_BYTES, &bytes, &size) !=
        ERROR_NONE)
        return 0;
    bool is_sound =
        size == FILE_BYTES && load_be32(bytes + INDEX_BYTES) == checksum_of(node, bytes);
    int64_t index = is_sound ? (int64_t)load_be64(bytes) : 0;
    memory_free(bytes);
    return index;
}

/* After a failure, as on a full disk, the file keeps a lower index, which is still true. */
static void index_store(const struct node *node, int64_t index)
{
    uint8_t bytes[FILE_BYTES];
    store_be64(bytes, (uint64_t)index);
    store_be32(bytes + INDEX_BYTES, checksum_of(node, bytes));
    (void)storage_write_whole(node->data.storage, APPLIED_FILE, bytes, sizeof bytes);
}

static int64_t index_now(const struct node *node)
{
    monitor_enter(node->control.monitor);
    int64_t index = catalog_applied_index(node->catalog);
    monitor_leave(node->control.monitor);
    return index;
}

enum error node_applied_check(struct node *node)
{
    int64_t stored = index_load(node), index = index_now(node);
    /* A takeover that was interrupted begins a new metadata log. */
    if (index < stored && !node->data.fresh && node->data.takeover == NULL)
        return failure_because(&node->failure, ERROR_STALE,
                               "raft/ is an old copy: restore the newer one. To give up all later "
                               "changes of topics and rights, remove %s/" APPLIED_FILE,
                               node->settings->data_directory);
    if (index != stored)
        index_store(node, index);
    return ERROR_NONE;
}

void node_applied_store(const struct node *node)
{
    if (node->has_run && node->settings->cluster.node_count == 0)
        index_store(node, index_now(node));
}
