/* SPDX-License-Identifier: Apache-2.0 */
/* A mount's member of a share group, as in fs/kinds/work/worker_queue.c. Checked:
 *
 *   `settled` comes once for each record that was taken, and before `ended`
 *   no record comes while the owner holds it
 *   at most one member accepts a record and is sure of its lock: `take` relies on that */
#include "sim/mounts.h"

#include "base/memory.h"
#include "client/share_member.h"

#include <inttypes.h>

enum { HELD_MAX = 12 };

struct mount_queue {
    struct client_share share;
    struct mount *mount;
    struct list held;
    uint32_t held_count;
    bool is_ended;
};

static void delivery_fail(const struct mount_queue *queue, const struct client_delivery *delivery,
                          const char *what)
{
    cluster_fail(queue->mount->all->cluster, "mount %u: offset %" PRId64 " of files-%d %s",
                 queue->mount->node->number, delivery->offset, delivery->partition, what);
}

static void queue_arrived(struct client_share *share)
{
    struct mount_queue *queue = container_of(share, struct mount_queue, share);
    struct mounts *all = queue->mount->all;
    struct client_delivery *delivery;
    mount_called_back(queue->mount, "a queue's arrived");
    while (queue->held_count < HELD_MAX && (delivery = client_share_take(share)) != NULL) {
        list_each(const struct client_delivery, held, &queue->held, link)
            if (held->partition == delivery->partition && held->offset == delivery->offset &&
                held->outcome != CLIENT_RELEASE)
                delivery_fail(queue, delivery, "comes while its owner holds it");
        cluster_say(all->cluster, "mount %u: files-%d at %" PRId64 " is taken, delivery %d",
                    queue->mount->node->number, delivery->partition, delivery->offset,
                    delivery->count);
        ledger_give(all, delivery->partition, delivery->offset, delivery->record.value, true)
            ->is_queued = true;
        mounts_met(MET_REDELIVERED, delivery->count > 1);
        delivery->owner = queue;
        list_push(&queue->held, &delivery->link);
        queue->held_count++;
    }
    client_share_want(share, HELD_MAX - queue->held_count);
}

static void queue_settled(struct client_share *share, struct client_delivery *delivery,
                          enum error error)
{
    struct mount_queue *queue = container_of(share, struct mount_queue, share);
    struct mounts *all = queue->mount->all;
    struct ledger_place *place = &all->logs[delivery->partition].places[delivery->offset];
    mount_called_back(queue->mount, "a queue's settled");
    cluster_say(all->cluster, "mount %u: files-%d at %" PRId64 " is settled as %d%s: %s",
                queue->mount->node->number, delivery->partition, delivery->offset,
                delivery->outcome, delivery->is_sure ? "" : ", unsure", error_text(error));
    if (delivery->owner != queue)
        delivery_fail(queue, delivery, "is settled, and its owner does not hold it");
    if (error == ERROR_NONE && delivery->outcome == CLIENT_ACCEPT && delivery->is_sure) {
        if (place->is_accepted)
            delivery_fail(queue, delivery, "is accepted twice under a sure lock");
        place->is_accepted = true;
    }
    mounts_met(MET_LOCK_LOST, error == ERROR_STALE);
    delivery->owner = NULL;
    list_remove(&delivery->link);
    queue->held_count--;
}

static void queue_failed(struct client_share *share)
{
    cluster_fail(container_of(share, struct mount_queue, share)->mount->all->cluster,
                 "a share member fails: %s", error_text(share->error));
}

static void queue_ended(struct client_share *share)
{
    struct mount_queue *queue = container_of(share, struct mount_queue, share);
    mount_called_back(queue->mount, "a queue's ended");
    if (!queue->is_ended || queue->held_count > 0)
        cluster_fail(queue->mount->all->cluster, "a share member ends too early");
    queue->mount->queue = NULL;
    memory_free(queue);
}

static void queue_open(struct mount *mount)
{
    struct mount_queue *queue = mount->queue = memory_allocate(sizeof *queue);
    ASSERT(queue != NULL);
    queue->mount = mount;
    queue->share = (struct client_share){.broker = mount->broker,
                                         .group = slice_of(MOUNTS_QUEUE),
                                         .topic = slice_of(CLUSTER_MOUNTS_TOPIC),
                                         .topic_id = mount->topic_id,
                                         .arrived = queue_arrived,
                                         .settled = queue_settled,
                                         .failed = queue_failed,
                                         .ended = queue_ended};
    list_init(&queue->held);
    MOUNT_CALL(mount, client_share_start(&queue->share, SLICE_EMPTY));
}

void mount_queue_close(struct mount *mount)
{
    struct mount_queue *queue = mount->queue;
    if (queue == NULL || queue->is_ended)
        return;
    queue->is_ended = true;
    mounts_met(MET_ENDED_HOLDING, queue->held_count > 0);
    MOUNT_CALL(mount,
               client_share_end(&queue->share, !mount->is_closing || !mount->all->hands_over));
}

static void queue_work(struct mount_queue *queue)
{
    struct mount *mount = queue->mount;
    list_each(struct client_delivery, delivery, &queue->held, link) {
        if (delivery->outcome != CLIENT_RENEW || mount_chance(mount, 2))
            continue;
        enum client_outcome outcome = mount_chance(mount, 10) ? CLIENT_RELEASE : CLIENT_ACCEPT;
        MOUNT_CALL(mount, client_share_settle(&queue->share, delivery, outcome));
    }
    MOUNT_CALL(mount,
               client_share_want(&queue->share,
                                 mount_chance(mount, 10) ? 0 : HELD_MAX - queue->held_count));
}

void mount_queue_act(struct mount *mount)
{
    bool is_calm = mount->all->is_calm;
    if (mount->queue == NULL) {
        if (mount->all->has_queue && (is_calm || mount_chance(mount, 200)))
            queue_open(mount);
    } else if (!is_calm && mount_chance(mount, 600)) {
        mount_queue_close(mount);
    } else if (!mount->queue->is_ended && mount_chance(mount, is_calm ? 1 : 10)) {
        queue_work(mount->queue);
    }
}
