/* SPDX-License-Identifier: Apache-2.0 */
/* The end of committed offsets (KIP-211): their group is empty for offsets.retention.minutes, or
 * does not read their topic any more; or the topic is deleted. */
#include "group/state.h"

#include "base/assertion.h"
#include "group/epochs/inside.h"

static bool offset_expired(const struct group *group, const struct stored_offset *offset,
                           int64_t now_ms)
{
    int64_t retention_ms = group->coordinator->options.config.offsets_retention_ms;
    if (offset->expire_timestamp_ms >= 0)
        return now_ms >= offset->expire_timestamp_ms;
    /* A group that was never joined, and one with members, ages from each commit; another from when
     * it became empty. */
    int64_t since = offset->commit_timestamp_ms;
    if (group->protocol_type != NULL && group->state == GROUP_EMPTY &&
        group->state_timestamp_ms > since)
        since = group->state_timestamp_ms;
    return now_ms - since >= retention_ms;
}

/* The offsets in `context`'s write are gone from the log: forget those that are still the same. */
struct removal {
    uint32_t count;
    bool group_too;
    struct removed_offset {
        struct group_offset_entry *entry;
        int64_t log_offset;
    } removed[];
};

static void removal_stored(struct group_write *write, enum error error)
{
    struct removal *removal = write->context;
    struct group *group = write->group;
    /* Its own tombstone went along: nothing keeps the group now, unless somebody joined. */
    if (error == ERROR_NONE && removal->group_too && group->state == GROUP_EMPTY) {
        group->generation_id = 0;
        group->made = false;
    }
    for (uint32_t i = 0; error == ERROR_NONE && i < removal->count; i++) {
        /* Looked for by address: it may have gone meanwhile; a newer commit outlives it. */
        for (struct group_offset_entry *entry = group->offsets; entry != NULL;
             entry = entry->hh.next) {
            if (entry == removal->removed[i].entry &&
                entry->committed.log_offset == removal->removed[i].log_offset) {
                offset_remove(group, entry);
                break;
            }
        }
    }
    if (error == ERROR_NONE && !removal->group_too && group->offsets == NULL)
        group->emptied = true;
    memory_free(removal);
}

/* Writes tombstones for the offsets that `unwanted` picks, and with `group_too` for the group when
 * none stays. */
static void remove_offsets(struct group *group,
                           bool (*unwanted)(const struct group *, const struct group_offset_entry *,
                                            const void *),
                           const void *context, bool group_too)
{
    uint32_t count = HASH_COUNT(group->offsets);
    struct removal *removal =
        memory_allocate(sizeof *removal + count * sizeof(struct removed_offset));
    struct group_write *write = removal == NULL ? NULL : group_write_new(group);
    if (write == NULL)
        goto refused;
    for (struct group_offset_entry *entry = group->offsets; entry != NULL; entry = entry->hh.next) {
        if (!unwanted(group, entry, context))
            continue;
        struct group_offset offset = {.topic = slice_of(entry->topic),
                                      .partition = entry->partition};
        if (group_write_offset(write, &offset, true) != ERROR_NONE)
            goto refused;
        removal->removed[removal->count++] =
            (struct removed_offset){entry, entry->committed.log_offset};
    }
    removal->group_too = group_too && removal->count == count && group->state == GROUP_EMPTY &&
                         group->pending == NULL && group_is_active(group);
    if (removal->group_too ? group_write_metadata(write, true) != ERROR_NONE : removal->count == 0)
        goto refused;
    write->context = removal;
    write->done = removal_stored;
    group_write_submit(write);
    return;

refused: /* Nothing to do, or no memory: the next round tries again. */
    if (write != NULL)
        group_write_free(write);
    memory_free(removal);
}

static bool is_expired(const struct group *group, const struct group_offset_entry *entry,
                       const void *context)
{
    const int64_t *now_ms = context;
    /* What an open transaction commits may be newer. */
    return list_empty(&entry->pending) && offset_expired(group, &entry->committed, *now_ms) &&
           ((group->state == GROUP_EMPTY && group->epochs == NULL) ||
            !group_may_subscribe(group, slice_of(entry->topic)));
}

/* Offsets go of groups without members, and of those whose members' topics are known (Kafka's
 * ClassicGroup.offsetExpirationCondition). */
static bool may_expire(const struct group *group)
{
    return group->state == GROUP_EMPTY ||
           (group->state == GROUP_STABLE && group_is_of_consumers(group));
}

/* The group itself goes in the round after its last offset. A share group never expires. */
static void expire_with_epochs(struct group *group, int64_t now_ms)
{
    if (group->epochs->type->is_shared)
        return;
    if (group->offsets != NULL) {
        remove_offsets(group, is_expired, &now_ms, false);
    } else if (group->epochs->member_count == 0 && group->writes == 0) {
        (void)epoch_group_delete(group->epochs); /* After a failure the next round tries again. */
        group_drop_if_unused(group);
    }
}

static void expire(struct group *first, int64_t now_ms)
{
    for (struct group *group = first, *next; group != NULL; group = next) {
        next = group->hh.next;
        /* An empty group without offsets goes at once (Kafka: maybeDeleteGroup). */
        bool holds_something = group->offsets != NULL || group->generation_id > 0;
        if (!group_is_active(group)) /* While a partition is loaded, all its groups look empty. */
            continue;
        group->emptied = false;
        if (group->epochs != NULL)
            expire_with_epochs(group, now_ms);
        else if (may_expire(group) && group->writes == 0 && holds_something)
            remove_offsets(group, is_expired, &now_ms, true);
        else
            group_drop_if_unused(group);
    }
}

void group_offsets_expire(struct timer *timer)
{
    struct group_coordinator *coordinator =
        container_of(timer, struct group_coordinator, expiry_timer);
    int64_t now_ms = executor_wall_clock_ms(coordinator->options.executor);
    expire(coordinator->groups, now_ms);
    if (group_rule(coordinator) == GROUP_RULE_KAFKA) /* Before, their new place still needs them. */
        expire(coordinator->leaving, now_ms);
    executor_timer_start(coordinator->options.executor, timer,
                         coordinator->options.config.offsets_retention_check_interval_ms);
}

static bool is_of_topic(const struct group *group, const struct group_offset_entry *entry,
                        const void *context)
{
    const struct slice *topic = context;
    (void)group;
    return slice_equals_text(*topic, entry->topic);
}

static void forget_topic(struct group *first, struct slice topic)
{
    for (struct group *group = first, *next; group != NULL; group = next) {
        next = group->hh.next;
        if (group->offsets != NULL)
            remove_offsets(group, is_of_topic, &topic, false);
    }
}

/* The group stays, empty, until the next look for expired offsets: its operator still finds it
 * (Kafka's OffsetMetadataManager.onPartitionsDeleted). */
void group_coordinator_topic_deleted(struct group_coordinator *coordinator, struct slice topic)
{
    if (coordinator->stopping)
        return;
    forget_topic(coordinator->groups, topic);
    forget_topic(coordinator->leaving, topic);
}
