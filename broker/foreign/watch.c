/* SPDX-License-Identifier: Apache-2.0 */
/* Gives each watch to the poller of its partition's leader. */
#include "foreign/watch.h"

#include "base/assertion.h"
#include "foreign/poller.h"
#include "handle/broker.h"

static void watching_due(struct task *task)
{
    struct foreign_watching *watching = container_of(task, struct foreign_watching, task);
    struct foreign_watch *watch = watching->watch;
    memory_free(watching);
    watch->state = NULL;
    watch->woken(watch);
}

/* False: the partition is gone. -1: it has no leader. */
static bool leader_find(struct watches *watches, struct client_target target, int32_t *ret_node_id)
{
    struct client_route route;
    enum error error = client_target_find(watches->broker, &target, &route);
    *ret_node_id = error == ERROR_NONE ? route.node_id : -1;
    return error != ERROR_UNKNOWN_TOPIC_OR_PARTITION;
}

static void catalog_applied(struct catalog_watcher *watcher, int64_t index)
{
    struct watches *watches = container_of(watcher, struct watches, watcher);
    (void)index;
    list_each(struct poller, poller, &watches->pollers, link) {
        struct tail *tail, *next;
        HASH_ITER(hh, poller->tails, tail, next)
        {
            int32_t node_id;
            if (!leader_find(watches, tail_target(tail), &node_id) || node_id != poller->node_id)
                tail_end(tail);
        }
    }
}

/* NULL: out of memory. */
static struct tail *tail_get(struct watches *watches, int32_t node_id,
                             const struct foreign_watch *watch)
{
    struct poller *poller = poller_find(watches, node_id, watch->read_uncommitted);
    if (poller == NULL)
        poller = poller_new(watches, node_id, watch->read_uncommitted);
    struct tail *tail = tail_find(poller, watch->topic_id, watch->partition);
    if (tail != NULL)
        return tail;
    poller_schedule(poller);
    tail = memory_new(sizeof *tail);
    *tail = (struct tail){
        .key = {watch->topic_id, watch->partition}, .poller = poller, .offset = watch->offset};
    list_init(&tail->watchings);
    HASH_ADD(hh, poller->tails, key, sizeof tail->key, tail);
    if (tail->hh.tbl == NULL) {
        memory_free(tail);
        return NULL;
    }
    poller->is_sorted = false;
    poller->joined_ms = poller_now_ms(poller);
    return tail;
}

enum error watches_add(struct watches *watches, struct foreign_watch *watch)
{
    ASSERT(watch->state == NULL);
    int32_t node_id;
    bool exists =
        leader_find(watches, client_to_leader(watch->topic_id, watch->partition), &node_id);
    struct tail *tail = exists ? tail_get(watches, node_id, watch) : NULL;
    if (exists && tail == NULL)
        return ERROR_OUT_OF_MEMORY;
    struct foreign_watching *watching = memory_new(sizeof *watching);
    *watching = (struct foreign_watching){.task.run = watching_due,
                                          .watch = watch,
                                          .tail = tail,
                                          .executor = watches->broker->executor};
    list_init(&watching->link);
    list_init(&watching->task.link);
    watch->state = watching;
    if (!exists || watch->offset < tail->offset) {
        /* Where the end is not known, the owner of another watch has got that far. */
        watching_wake(watching, exists ? tail->offset : -1);
        return ERROR_NONE;
    }
    tail->growths = 0;
    list_push(&tail->watchings, &watching->link);
    return ERROR_NONE;
}

void watches_remove(struct foreign_watch *watch)
{
    struct foreign_watching *watching = watch->state;
    if (watching == NULL)
        return;
    if (watching->tail != NULL)
        watching->tail->wanted_ms = poller_now_ms(watching->tail->poller);
    list_remove(&watching->link);
    list_remove(&watching->task.link);
    memory_free(watching);
    watch->state = NULL;
}

bool watches_know_end(struct watches *watches, const struct foreign_watch *watch)
{
    int32_t node_id;
    (void)leader_find(watches, client_to_leader(watch->topic_id, watch->partition), &node_id);
    struct poller *poller = poller_find(watches, node_id, watch->read_uncommitted);
    const struct tail *tail =
        poller == NULL ? NULL : tail_find(poller, watch->topic_id, watch->partition);
    return tail != NULL && tail->is_end && tail->offset == watch->offset;
}

/* ---- life ---- */

struct watches *watches_new(struct broker *broker)
{
    struct watches *watches = memory_new(sizeof *watches);
    watches->broker = broker;
    watches->watcher.applied = catalog_applied;
    list_init(&watches->pollers);
    catalog_watch(broker->catalog, &watches->watcher);
    return watches;
}

void watches_stop(struct watches *watches)
{
    if (watches == NULL || watches->is_stopped)
        return;
    watches->is_stopped = true;
    catalog_unwatch(watches->broker->catalog, &watches->watcher);
    list_each(struct poller, poller, &watches->pollers, link) {
        executor_timer_stop(watches->broker->executor, &poller->timer);
        for (size_t i = 0; i < LANES; i++) {
            if (poller->lanes[i].is_busy)
                call_cancel(&poller->lanes[i].call);
        }
    }
}

bool watches_are_idle(const struct watches *watches)
{
    if (watches == NULL)
        return true;
    list_each(struct poller, poller, &watches->pollers, link)
        if (poller_is_busy(poller))
            return false;
    return true;
}

void watches_free(struct watches *watches)
{
    if (watches == NULL)
        return;
    watches_stop(watches);
    while (!list_empty(&watches->pollers)) {
        struct poller *poller = container_of(watches->pollers.next, struct poller, link);
        struct tail *tail, *next;
        HASH_ITER(hh, poller->tails, tail, next)
        {
            while (!list_empty(&tail->watchings))
                watches_remove(
                    container_of(tail->watchings.next, struct foreign_watching, link)->watch);
            tail_end(tail);
        }
        poller_free(poller);
    }
    memory_free(watches);
}
