/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps writers from filling the disk faster than the upload empties it. Local retention needs a
 * little space itself, and a node of a cluster gives up its partitions when its disk is full.
 *
 *   free bytes   0 ........ floor ........ full ................ margin ...............
 *   a writer     | is refused |   waits, for at most PATIENCE_MS   | goes on
 *
 * Only writers of topics with a local limit wait or are refused. The cache gives way to all. */
#include "backup/tiers/cache.h"
#include "backup/tiers/state.h"

enum {
    CREDIT_BYTES_MAX = 1 << 20, /* The disk is asked again after so many bytes. */
    POLL_MS = 20,
    PATIENCE_MS = 20000, /* Less than the timeouts of clients and of the mount. */
    MARGIN_FACTOR = 3,   /* A disk that was full stays so up to twice the bound. */
    /* The cache of pieces may use 1/3 of the free space beyond a margin. The margin is at least
     * 1/16 of the disk, so that the cache does not cause the warning of an almost full disk. */
    SPARE_PART = 3,
    MARGIN_PART = 16,
    /* The cache may always use 1/64 of the free space, even if less than the margin is free. */
    LEAST_PART = 64,
};

int64_t room_margin_bytes(const struct storage_space *space)
{
    return MARGIN_FACTOR * (int64_t)disk_full_bytes(space->total_bytes);
}

int64_t room_for_cache(const struct broker *broker, int64_t stored_bytes)
{
    struct storage_space space;
    int64_t limit = config_node_number(broker->config, "topicfs.backup.cache.bytes");
    if (storage_space(broker->storage, &space) != ERROR_NONE)
        return limit;
    int64_t usable = (int64_t)space.free_bytes + stored_bytes;
    int64_t margin = (int64_t)(space.total_bytes / MARGIN_PART);
    if (margin < room_margin_bytes(&space))
        margin = room_margin_bytes(&space);
    int64_t share = (usable - margin) / SPARE_PART;
    if (share < usable / LEAST_PART)
        share = usable / LEAST_PART;
    return share < limit ? share : limit;
}

/* `bytes` includes those that are queued. If the disk gives no answer, the write will tell. */
static enum error room_look(struct tiers *tiers, int64_t bytes)
{
    struct broker *broker = tiers->backup->broker;
    struct storage_space space;
    tiers->room_credit = 0;
    if (storage_space(broker->storage, &space) != ERROR_NONE)
        return ERROR_NONE;
    cache_give_way(tiers->cache);
    int64_t left = (int64_t)space.free_bytes - bytes;
    int64_t spare = left - room_margin_bytes(&space);
    if (spare >= 0) {
        tiers->room_credit = spare < CREDIT_BYTES_MAX ? spare : CREDIT_BYTES_MAX;
        tiers->lacks_room = false;
        return ERROR_NONE;
    }
    if (!tiers->lacks_room || executor_monotonic_ms(broker->executor) < tiers->patience_ends_ms)
        return ERROR_PENDING;
    return left < (int64_t)disk_full_bytes(space.total_bytes) / 2 ? ERROR_DISK_FULL : ERROR_NONE;
}

static void room_poll(struct timer *timer)
{
    struct tiers *tiers = container_of(timer, struct tiers, room_timer);
    if (room_look(tiers, tiers->room_wanted) == ERROR_PENDING && tiers->lacks_room)
        executor_timer_start(tiers->backup->broker->executor, timer, POLL_MS);
    else
        partition_table_resume_appends(tiers->backup->broker->partitions);
}

enum error room_admit(struct partition_tiers *seam, size_t bytes, size_t queued_bytes,
                      bool may_wait)
{
    struct tiers *tiers = container_of(seam, struct tiers, seam);
    struct executor *executor = tiers->backup->broker->executor;
    if (tiers->backup->is_stopped || (!may_wait && cache_is_empty(tiers->cache)))
        return ERROR_NONE;
    tiers->room_credit -= (int64_t)bytes;
    if (tiers->room_credit > 0)
        return ERROR_NONE;
    enum error error = room_look(tiers, (int64_t)(bytes + queued_bytes));
    if (!may_wait)
        return ERROR_NONE;
    if (error != ERROR_PENDING)
        return error;
    if (!tiers->lacks_room)
        tiers->patience_ends_ms = executor_monotonic_ms(executor) + PATIENCE_MS;
    tiers->lacks_room = true;
    tiers->room_wanted = (int64_t)bytes;
    tiers->room_timer.fire = room_poll;
    if (!timer_running(&tiers->room_timer))
        executor_timer_start(executor, &tiers->room_timer, POLL_MS);
    return ERROR_PENDING;
}

bool room_is_on_disk(const struct broker *broker, int64_t bytes)
{
    struct storage_space space;
    uint64_t needed = (uint64_t)bytes;
    if (storage_space(broker->storage, &space) != ERROR_NONE)
        return true; /* The write will tell. */
    return space.free_bytes > needed &&
           disk_level_of(space.total_bytes, space.free_bytes - needed, DISK_FULL) != DISK_FULL;
}
