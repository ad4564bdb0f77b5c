/* SPDX-License-Identifier: Apache-2.0 */
/* Between requests a part holds its partition only until that wakes it. So an abandoned session
 * keeps no deleted partition, and costs each partition one wake. */
#include "handle/records/fetch_set.h"

#include "base/assertion.h"
#include "base/crc32c.h"
#include "handle/records/leader_hint.h"
#include "handle/security/access.h"
#include "partition/prefetch.h"

void fetch_set_init(struct fetch_set *set)
{
    list_init(&set->changed.link);
    list_init(&set->parts);
    list_init(&set->due);
}

static void due_add(struct fetch_part *part)
{
    if (!list_empty(&part->due_link))
        return;
    list_push(&part->set->due, &part->due_link);
    part->set->due_count++;
}

static void due_remove(struct fetch_part *part)
{
    part->set->due_count -= !list_empty(&part->due_link);
    list_remove(&part->due_link);
    list_remove(&part->download.link);
}

static void part_release(struct fetch_part *part)
{
    partition_wait_remove(&part->wait);
    partition_unref(part->partition);
    part->partition = NULL;
}

/* The task runs behind the other wakes of this moment, so one answer has all their records. */
static void set_changed(struct fetch_set *set)
{
    if (set->request != NULL && list_empty(&set->changed.link))
        executor_post(set->request->broker->executor, &set->changed);
}

static void part_woken(struct task *task)
{
    struct fetch_part *part = container_of(task, struct fetch_part, wait.task);
    part->wait.posted = false;
    if (part->set->request != NULL)
        partition_wait_add(part->partition, &part->wait);
    else
        part_release(part);
    due_add(part);
    set_changed(part->set);
}

static void piece_arrived(struct task *task)
{
    list_init(&task->link);
    set_changed(container_of(task, struct fetch_part, download)->set);
}

void fetch_set_add(struct fetch_set *set, struct fetch_part *part)
{
    part->set = set;
    part->wait.task.run = part_woken;
    part->download.run = piece_arrived;
    list_init(&part->wait.link);
    list_init(&part->download.link);
    list_init(&part->due_link);
    list_push(&set->parts, &part->link);
}

void fetch_part_remove(struct fetch_part *part)
{
    part_release(part);
    due_remove(part);
    list_remove(&part->link);
}

void fetch_part_ask(struct fetch_part *part, const struct fetch_request_fetch_partition *asked)
{
    part->index = asked->partition;
    part->current_leader_epoch = asked->current_leader_epoch;
    part->last_fetched_epoch = asked->last_fetched_epoch;
    part->max_bytes = asked->partition_max_bytes;
    part->fetch_offset = asked->fetch_offset;
    due_add(part);
}

void fetch_set_make_due(struct fetch_set *set)
{
    list_init(&set->due);
    set->due_count = 0;
    list_each(struct fetch_part, part, &set->parts, link) {
        list_init(&part->due_link);
        due_add(part);
    }
}

static struct partition *part_partition(const struct fetch_part *part)
{
    struct partition_table *table = part->set->request->broker->partitions;
    return part->set->request->version >= 13
               ? partition_table_find_id(table, &part->topic_id, part->index)
               : partition_table_find(table, part->topic, part->index);
}

void fetch_set_prefetch(const struct fetch_set *set)
{
    struct partition_prefetch group;
    partition_prefetch_begin(&group, PREFETCH_TO_READ);
    list_each(const struct fetch_part, part, &set->due, due_link) {
        const struct partition *partition = part->partition;
        if (partition == NULL)
            partition = part_partition(part);
        if (!partition_prefetch_add(&group, partition))
            break;
    }
    partition_prefetch_finish(&group);
}

void fetch_set_check_basis(struct fetch_set *set)
{
    const struct request *request = set->request;
    const struct fetch_request *body = request->body;
    const struct fetch_basis was = set->basis;
    const struct fetch_basis now = {
        .catalog_index = catalog_applied_index(request->broker->catalog),
        .connection_id = request->requester.connection_id,
        .groups = user_groups_digest(request->requester.groups),
        .rack_hash =
            body->rack_id.size == 0 ? 0 : crc32c(0, body->rack_id.data, body->rack_id.size),
        .isolation_level = body->isolation_level,
        .is_leased = partition_table_is_leased(request->broker->partitions),
    };
    /* The users of a mount share one connection. */
    if (now.catalog_index == was.catalog_index && now.connection_id == was.connection_id &&
        now.rack_hash == was.rack_hash && now.isolation_level == was.isolation_level &&
        memcmp(&now.groups, &was.groups, sizeof now.groups) == 0 &&
        now.is_leased == was.is_leased && !request->requester.asks_for_user)
        return;
    set->basis = now;
    fetch_set_make_due(set);
    list_each(struct fetch_part, part, &set->due, due_link)
        part_release(part);
}

void fetch_set_end_request(struct fetch_set *set)
{
    list_each(struct fetch_part, part, &set->due, due_link) {
        if (part->partition != NULL && partition_deleted(part->partition))
            part_release(part);
        part->error = ERROR_NONE;
        list_remove(&part->download.link);
    }
    list_remove(&set->changed.link);
    set->request = NULL;
}

const struct catalog_topic *fetch_part_topic(const struct fetch_part *part)
{
    const struct catalog *catalog = part->set->request->broker->catalog;
    return part->set->request->version >= 13 ? catalog_topic_find_id(catalog, &part->topic_id)
                                             : catalog_topic_find(catalog, part->topic);
}

static enum error part_find(struct fetch_part *part)
{
    struct request *request = part->set->request;
    struct broker *broker = request->broker;
    bool by_id = request->version >= 13;
    const struct catalog_topic *topic = by_id ? fetch_part_topic(part) : NULL;
    if (by_id && topic == NULL)
        return ERROR_UNKNOWN_TOPIC_ID;
    if (!access_allowed(request, ACL_TOPIC, by_id ? slice_of(topic->name) : part->topic))
        return ERROR_TOPIC_AUTHORIZATION_FAILED;
    part->partition = part_partition(part);
    if (part->partition == NULL)
        return leader_hint_absent(broker, fetch_part_topic(part), part->index);
    partition_wait_add(partition_ref(part->partition), &part->wait);
    return ERROR_NONE;
}

enum error fetch_part_look_up(struct fetch_part *part)
{
    if (part->partition == NULL && part->error == ERROR_NONE)
        part->error = part_find(part);
    return part->error;
}

void fetch_part_rest_at_end(struct fetch_part *part, const struct partition_offsets *offsets)
{
    ASSERT(part->partition != NULL);
    bool only_committed = fetch_part_isolation(part) == PARTITION_READ_COMMITTED;
    if (part->fetch_offset >=
        (only_committed ? offsets->last_stable_offset : offsets->high_watermark))
        due_remove(part);
}

void fetch_part_to_back(struct fetch_part *part)
{
    list_remove(&part->link);
    list_push(&part->set->parts, &part->link);
    due_remove(part);
    due_add(part);
}
