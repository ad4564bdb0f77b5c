/* SPDX-License-Identifier: Apache-2.0 */
/* A watch, and the pause before it. */
#include "fs/kinds/records/end_wait.h"

#include "fs/tree/tree.h"
#include "handle/broker.h"

enum { DELAY_MS_MIN = 5, DELAY_MS_MAX = 1000 };

static void watch_woken(struct foreign_watch *watch)
{
    struct end_wait *wait = container_of(watch, struct end_wait, watch);
    wait->was_woken = true;
    wait->woken(wait);
}

static void memory_awaited(struct timer *timer)
{
    watch_woken(&container_of(timer, struct end_wait, timer)->watch);
}

static void watch_begin(struct timer *timer)
{
    struct end_wait *wait = container_of(timer, struct end_wait, timer);
    struct broker *broker = wait->tree->broker;
    if (client_backend(broker)->watch_start(broker, &wait->watch) == ERROR_NONE)
        return;
    timer->fire = memory_awaited;
    executor_timer_start(tree_executor(wait->tree), timer, DELAY_MS_MAX);
}

void end_wait_start(struct end_wait *wait, struct tree *tree, const struct inode *inode,
                    int64_t offset, void (*woken)(struct end_wait *wait))
{
    end_wait_stop(wait);
    bool is_repeated = wait->was_woken && offset == wait->watch.offset;
    int64_t delay_ms = wait->delay_ms == 0 ? DELAY_MS_MIN : 2 * wait->delay_ms;
    *wait = (struct end_wait){
        .tree = tree,
        .watch = {.topic_id = inode->topic_id,
                  .partition = inode->index,
                  .offset = offset,
                  .read_uncommitted = tree->options.read_uncommitted,
                  .woken = watch_woken,
                  .end_offset = -1},
        .timer.fire = watch_begin,
        .woken = woken,
    };
    if (!is_repeated) {
        watch_begin(&wait->timer);
        return;
    }
    wait->delay_ms = delay_ms < DELAY_MS_MAX ? delay_ms : DELAY_MS_MAX;
    executor_timer_start(tree_executor(tree), &wait->timer, wait->delay_ms);
}

void end_wait_stop(struct end_wait *wait)
{
    if (wait->tree == NULL)
        return;
    struct broker *broker = wait->tree->broker;
    executor_timer_stop(tree_executor(wait->tree), &wait->timer);
    client_backend(broker)->watch_stop(&wait->watch);
}
