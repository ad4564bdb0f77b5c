/* SPDX-License-Identifier: Apache-2.0 */
/* One check waits at a time. It starts at once when another topic needs one. */
#include "fs/kinds/records/topic_check.h"

#include "fs/kinds/records/kinds_state.h"
#include "fs/tree/refresh.h"
#include "handle/broker.h"

enum { TOPIC_AGE_MS = 10000, DELAY_MS = 200 };

void topic_check_now(struct tree *tree, const struct catalog_topic *topic)
{
    tree_refresh_soon(tree, FOREIGN_TOPIC, slice_of(topic->name), TOPIC_AGE_MS);
}

static void check_ask(struct timer *timer)
{
    struct topic_check *check = container_of(timer, struct topic_check, timer);
    const struct catalog_topic *topic =
        catalog_topic_find_id(check->tree->broker->catalog, &check->topic_id);
    if (topic != NULL)
        topic_check_now(check->tree, topic);
}

void topic_check_soon(struct tree *tree, const struct catalog_topic *topic)
{
    struct foreign *foreign = tree->broker->foreign;
    struct topic_check *check = &tree->kinds->topic_check;
    bool waits = timer_running(&check->timer);
    if (foreign == NULL || (waits && uuid_equals(&check->topic_id, &topic->id)) ||
        foreign->ops->is_fresh(foreign, FOREIGN_TOPIC, slice_of(topic->name), TOPIC_AGE_MS))
        return;
    if (waits)
        check_ask(&check->timer);
    check->tree = tree;
    check->topic_id = topic->id;
    check->timer.fire = check_ask;
    executor_timer_start(tree_executor(tree), &check->timer, DELAY_MS);
}

void topic_check_drop(struct tree *tree, const struct uuid *topic_id)
{
    struct topic_check *check = &tree->kinds->topic_check;
    if (topic_id == NULL || uuid_equals(&check->topic_id, topic_id))
        executor_timer_stop(tree_executor(tree), &check->timer);
}
