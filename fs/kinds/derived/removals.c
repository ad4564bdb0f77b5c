/* SPDX-License-Identifier: Apache-2.0 */
/* Each partition has a mark that changes when its log loses records.
 *
 *   look at the marks --> one has changed --> sweep the topic's files --> note the marks
 *
 * The note lets the files outlast a restart. Without one the marks are zero, as those of a log that
 * has never lost a record, so a missing note only removes too much. */
#include "fs/kinds/derived/removals.h"

#include "base/assertion.h"
#include "base/monitor.h"
#include "fs/kinds/derived/cache_state.h"
#include "fs/sources/losses.h"
#include "handle/broker.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    LOOK_MS = 10000,
    /* A sweep costs a new key index. Two pauses fit into the five minutes of the manual. */
    SWEEP_PAUSE_MS = 120000,
    CENSUS_MS = 3600000, /* After this time a sweep shows whether any file is left. */
    NOTE_BYTES_MAX = 64 << 20,
};

struct watched_part {
    struct loss_mark mark;
    uint32_t rewrites, copies;
    bool is_seen;      /* The mark is from this run. */
    bool is_compacted; /* Its Parquet files have to go. */
    uint64_t sweep;    /* That sweep was the last to take them all. */
};

/* While `work` is under way its thread owns `keeps_topic`, and the rest does not change. */
struct sweep {
    struct work work;
    char prefix[UUID_TEXT_BYTES];
    struct watched_part *parts; /* NULL: no sweep is under way. */
    uint32_t part_count;
    uint64_t copies;
    bool takes_keys, writes_note;
    bool keeps_topic; /* The topic has files, or was used a short while ago. */
};

struct watched_topic {
    struct uuid id;
    UT_hash_handle hh;
    struct removals *removals;
    struct watched_part *parts;
    uint32_t part_count;
    uint32_t guard_count;
    bool is_new;     /* It has no files yet, so the first marks are no change. */
    bool has_lost;   /* The key index has to go. */
    bool needs_note; /* The note lacks the marks. */
    bool is_used;    /* A guard has ended since the last sweep began. */
    uint64_t keys_sweep;
    uint64_t copies, swept_copies; /* How often a replica was replaced, and how many are swept. */
    int64_t sweep_after_ms;
    struct timer timer;
    struct loss_look look;
    struct sweep sweep;
};

static int64_t now_ms(const struct watched_topic *topic)
{
    return executor_monotonic_ms(topic->removals->broker->executor);
}

static void topic_free(struct watched_topic *topic)
{
    ASSERT(topic->guard_count == 0);
    HASH_DEL(topic->removals->by_id, topic);
    memory_free(topic->parts);
    memory_free(topic);
}

static void look_end(struct watched_topic *topic, bool is_needed)
{
    struct removals *removals = topic->removals;
    if (!is_needed && topic->guard_count == 0)
        topic_free(topic);
    else if (removals->broker != NULL)
        executor_timer_start(removals->broker->executor, &topic->timer, LOOK_MS);
    removals->looks_under_way--;
}

/* ---- the files, outside the monitor ---- */

static const char *note_name(const char *prefix, char out[DERIVED_NAME_BYTES])
{
    (void)snprintf(out, DERIVED_NAME_BYTES, "%s.marks" DERIVED_NOTE_SUFFIX, prefix);
    return out;
}

static void note_write(struct derived_cache *cache, const struct sweep *sweep)
{
    char name[DERIVED_NAME_BYTES];
    struct derived_file *file = NULL;
    struct text marks = {0};
    for (uint32_t i = 0; i < sweep->part_count; i++)
        text_add_bytes(&marks, &sweep->parts[i].mark, sizeof(struct loss_mark));
    if (!marks.failed && derived_file_create(cache, &file, NULL) == ERROR_NONE &&
        derived_file_write(file, 0, marks.bytes, marks.size, NULL) == ERROR_NONE)
        (void)derived_file_publish(file, note_name(sweep->prefix, name), false, NULL);
    derived_file_close(file);
    text_done(&marks);
}

/* A damaged note needs no checksum, because its marks differ from the logs'. */
static void note_read(struct derived_cache *cache, const char *prefix, struct text *ret_marks)
{
    char name[DERIVED_NAME_BYTES];
    struct derived_file *file;
    if (derived_file_open(cache, note_name(prefix, name), &file, NULL) != ERROR_NONE)
        return;
    uint64_t size = derived_file_size(file);
    if (size <= NOTE_BYTES_MAX && text_reserve(ret_marks, size) &&
        derived_file_read(file, 0, ret_marks->bytes, size, NULL) == ERROR_NONE)
        ret_marks->size = size;
    derived_file_close(file);
}

static bool is_outdated(void *context, const char *rest)
{
    struct sweep *sweep = context;
    uint32_t index;
    int64_t first;
    bool goes = sweep->takes_keys;
    if (sscanf(rest, DERIVED_TABLE_INFIX "%" SCNu32 "-%" SCNd64, &index, &first) == 2 &&
        index < sweep->part_count)
        goes = sweep->parts[index].is_compacted || first < sweep->parts[index].mark.start_offset;
    sweep->keeps_topic = sweep->keeps_topic || !goes;
    return goes;
}

static void sweep_run(struct work *work)
{
    struct watched_topic *topic = container_of(work, struct watched_topic, sweep.work);
    struct sweep *sweep = &topic->sweep;
    bool is_durable =
        derived_cache_sweep(topic->removals->cache, sweep->prefix, is_outdated, sweep);
    if (is_durable && sweep->writes_note)
        note_write(topic->removals->cache, sweep);
}

/* ---- sweeps ---- */

static bool has_news(const struct watched_topic *topic)
{
    return topic->has_lost || topic->needs_note || topic->is_used;
}

static void sweep_done(struct work *work)
{
    struct watched_topic *topic = container_of(work, struct watched_topic, sweep.work);
    struct sweep *sweep = &topic->sweep;
    uint64_t number = ++topic->removals->last_sweep;
    topic->swept_copies = sweep->copies;
    if (sweep->takes_keys)
        topic->keys_sweep = number;
    for (uint32_t i = 0; i < sweep->part_count; i++) {
        if (sweep->parts[i].is_compacted)
            topic->parts[i].sweep = number;
    }
    memory_free(sweep->parts);
    sweep->parts = NULL;
    look_end(topic, sweep->keeps_topic || has_news(topic));
}

/* False: out of memory. */
static bool sweep_start(struct watched_topic *topic)
{
    struct sweep *sweep = &topic->sweep;
    /* Work beside a sweep may publish removed records, which a note would hide from the next run.
     */
    bool is_settled = !topic->has_lost && topic->guard_count == 0;
    *sweep = (struct sweep){.work = {.run = sweep_run, .done = sweep_done},
                            .parts = memory_allocate_array(topic->part_count, sizeof *sweep->parts),
                            .part_count = topic->part_count,
                            .copies = topic->copies,
                            .takes_keys = topic->has_lost,
                            .keeps_topic = has_news(topic),
                            .writes_note = topic->needs_note && is_settled};
    if (sweep->parts == NULL)
        return false;
    uuid_to_text(&topic->id, sweep->prefix);
    for (uint32_t i = 0; i < topic->part_count; i++) {
        sweep->parts[i] = topic->parts[i];
        topic->parts[i].is_compacted = false;
    }
    topic->sweep_after_ms = now_ms(topic) + (topic->has_lost ? SWEEP_PAUSE_MS : 0);
    topic->needs_note = topic->needs_note && !sweep->writes_note;
    topic->has_lost = topic->is_used = false;
    executor_work_as(topic->removals->broker->executor, WORK_UPKEEP, &sweep->work);
    return true;
}

static bool sweep_is_due(const struct watched_topic *topic)
{
    return now_ms(topic) >= topic->sweep_after_ms + (has_news(topic) ? 0 : CENSUS_MS);
}

/* ---- marks ---- */

static bool parts_grow(struct watched_topic *topic, uint32_t count)
{
    if (count <= topic->part_count)
        return true;
    struct watched_part *parts = memory_resize(topic->parts, count * sizeof *parts);
    if (parts == NULL)
        return false;
    topic->parts = parts;
    while (topic->part_count < count)
        parts[topic->part_count++] = (struct watched_part){0};
    return true;
}

/* A replaced replica may have had wrong records, so its sweep waits for no pause. */
static void copies_take(struct watched_topic *topic)
{
    for (uint32_t i = 0; i < topic->part_count; i++) {
        struct watched_part *part = &topic->parts[i];
        uint32_t last = part->copies;
        part->copies = loss_copies(topic->removals->broker, &topic->id, (int32_t)i);
        if (part->copies == last || topic->is_new)
            continue;
        part->is_compacted = topic->has_lost = true;
        topic->copies++;
        topic->sweep_after_ms = now_ms(topic);
    }
}

static void mark_take(struct loss_look *look, int32_t index, struct loss_mark mark,
                      uint32_t rewrites)
{
    struct watched_topic *topic = container_of(look, struct watched_topic, look);
    struct watched_part *part = &topic->parts[index];
    bool has_new_layout = mark.layout != part->mark.layout;
    bool is_compacted = mark.compaction != part->mark.compaction || rewrites != part->rewrites ||
                        (has_new_layout && !part->is_seen);
    bool has_lost = is_compacted || mark.start_offset != part->mark.start_offset;
    part->is_seen = true;
    part->mark = mark;
    part->rewrites = rewrites;
    topic->needs_note = topic->needs_note || has_lost || has_new_layout;
    if (topic->is_new || !has_lost)
        return;
    part->is_compacted = part->is_compacted || is_compacted;
    topic->has_lost = true;
}

static void marks_taken(struct loss_look *look)
{
    struct watched_topic *topic = container_of(look, struct watched_topic, look);
    bool may_sweep = topic->removals->broker != NULL && !topic->is_new;
    topic->is_new = false;
    if (!may_sweep || !sweep_is_due(topic) || !sweep_start(topic))
        look_end(topic, true);
}

/* deleted_topics.c removes the files of a topic that is gone. */
static void look_start(struct timer *timer)
{
    struct watched_topic *topic = container_of(timer, struct watched_topic, timer);
    struct broker *broker = topic->removals->broker;
    const struct catalog_topic *known = catalog_held_find_id(broker->catalog, &topic->id);
    topic->removals->looks_under_way++;
    if (known == NULL || !parts_grow(topic, known->partition_count)) {
        topic->is_new = false;
        look_end(topic, known != NULL);
        return;
    }
    copies_take(topic);
    topic->look = (struct loss_look){.found = mark_take, .done = marks_taken};
    loss_look_start(&topic->look, broker, known);
}

/* ---- the watched topics ---- */

static struct watched_topic *topic_find(struct removals *removals, const struct uuid *id)
{
    struct watched_topic *topic = NULL;
    HASH_FIND(hh, removals->by_id, id, sizeof *id, topic);
    return topic;
}

/* NULL: out of memory. */
static struct watched_topic *topic_new(struct removals *removals, const struct uuid *id)
{
    struct watched_topic *topic = memory_new(sizeof *topic);
    *topic = (struct watched_topic){.id = *id, .removals = removals, .timer.fire = look_start};
    HASH_ADD(hh, removals->by_id, id, sizeof *id, topic);
    if (topic->hh.tbl != NULL)
        return topic;
    memory_free(topic);
    return NULL;
}

/* False: out of memory. */
static bool topic_resume(struct removals *removals, const char *name)
{
    char prefix[UUID_TEXT_BYTES] = "";
    struct uuid id;
    struct text marks = {0};
    memcpy(prefix, name, strnlen(name, sizeof prefix - 1));
    if (!uuid_from_text(prefix, &id) || topic_find(removals, &id) != NULL)
        return true;
    struct watched_topic *topic = topic_new(removals, &id);
    if (topic == NULL)
        return false;
    topic->is_used = true;
    note_read(removals->cache, prefix, &marks);
    (void)parts_grow(topic, (uint32_t)(marks.size / sizeof(struct loss_mark)));
    for (uint32_t i = 0; i < topic->part_count; i++)
        memcpy(&topic->parts[i].mark, marks.bytes + i * sizeof(struct loss_mark),
               sizeof(struct loss_mark));
    text_done(&marks);
    return true;
}

void removals_start(struct removals *removals, struct broker *broker, struct monitor *monitor,
                    const struct text *names)
{
    ASSERT(removals->broker == NULL);
    for (size_t at = 0; at < names->size; at += strlen(names->bytes + at) + 1)
        if (!topic_resume(removals, names->bytes + at))
            derived_cache_remove(removals->cache, names->bytes + at);
    monitor_enter(monitor);
    removals->broker = broker;
    removals->cache->write_back.pacer = partition_table_pacer(broker->partitions);
    for (struct watched_topic *topic = removals->by_id; topic != NULL; topic = topic->hh.next)
        executor_timer_start(broker->executor, &topic->timer, LOOK_MS);
    monitor_leave(monitor);
}

void derived_cache_stop(struct derived_cache *cache)
{
    struct removals *removals = &cache->removals;
    struct broker *broker = removals->broker;
    if (broker == NULL)
        return;
    removals->broker = NULL;
    cache->write_back.is_stopped = true;
    for (struct watched_topic *topic = removals->by_id; topic != NULL; topic = topic->hh.next) {
        executor_timer_stop(broker->executor, &topic->timer);
        loss_look_cancel(&topic->look);
    }
}

bool derived_cache_is_idle(const struct derived_cache *cache)
{
    return cache->removals.looks_under_way == 0 && !cache->write_back.is_busy;
}

void removals_done(struct removals *removals)
{
    struct watched_topic *topic, *next;
    ASSERT(removals->broker == NULL && removals->looks_under_way == 0);
    HASH_ITER(hh, removals->by_id, topic, next)
    {
        topic_free(topic);
    }
}

/* ---- guards ---- */

/* NULL: the guard is a key index's, or no look has seen its partition yet. */
static struct watched_part *part_of(const struct removal_guard *guard)
{
    return (uint32_t)guard->partition < guard->topic->part_count
               ? &guard->topic->parts[guard->partition]
               : NULL;
}

static uint64_t sweep_of(const struct removal_guard *guard)
{
    return part_of(guard) != NULL ? part_of(guard)->sweep : guard->topic->keys_sweep;
}

/* Such work may have published removed records behind the sweep. */
static bool has_met_sweep(const struct removal_guard *guard)
{
    const struct sweep *sweep = &guard->topic->sweep;
    if (guard->sweep != sweep_of(guard))
        return true;
    return sweep->parts != NULL &&
           (part_of(guard) != NULL ? sweep->parts[guard->partition].is_compacted
                                   : sweep->takes_keys);
}

enum error removal_guard_begin(struct removal_guard *guard, struct derived_cache *cache,
                               const struct uuid *topic_id, int32_t partition)
{
    struct removals *removals = &cache->removals;
    ASSERT(guard->topic == NULL);
    if (removals->broker == NULL)
        return ERROR_NONE;
    struct watched_topic *known = topic_find(removals, topic_id);
    guard->topic = known != NULL ? known : topic_new(removals, topic_id);
    if (guard->topic == NULL)
        return ERROR_OUT_OF_MEMORY;
    guard->partition = partition;
    guard->sweep = sweep_of(guard);
    guard->topic->guard_count++;
    if (known == NULL) {
        guard->topic->is_new = true;
        look_start(&guard->topic->timer);
    }
    if (partition == REMOVAL_KEY_INDEX)
        copies_take(guard->topic);
    guard->is_in_sweep = has_met_sweep(guard);
    guard->copies = guard->topic->copies;
    guard->has_wrong_files = guard->copies != guard->topic->swept_copies;
    return ERROR_NONE;
}

void removal_guard_end(struct removal_guard *guard, bool has_published)
{
    struct watched_topic *topic = guard->topic;
    if (topic == NULL)
        return;
    if (has_published && has_met_sweep(guard)) {
        topic->has_lost = true;
        if (part_of(guard) != NULL)
            part_of(guard)->is_compacted = true;
    }
    if (has_published)
        write_back_wake(&topic->removals->cache->write_back);
    topic->is_used = true;
    topic->guard_count--;
    guard->topic = NULL;
}
