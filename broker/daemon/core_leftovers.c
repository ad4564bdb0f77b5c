/* SPDX-License-Identifier: Apache-2.0 */
/* Frees the replicas that were deleted or moved away while the node was down. A starting node
 * applies those commands before it has a partition table, so nothing else acts on them.
 *
 * A topic that the catalog merely lacks proves nothing: the metadata may be older than the
 * directory. The partition table sets such a directory aside. */
#include "daemon/core.h"

#include "base/report.h"
#include "base/table.h"
#include "catalog/setback.h"

#include <stdio.h>

struct deleted_topic {
    UT_hash_handle hh; /* By id. */
    UT_hash_handle by_directory;
    struct uuid id;
    char directory[];
};

/* ---- watching ---- */

/* Without memory the topic's directories are set aside instead. */
static void topic_deleted(struct catalog_watcher *watcher, const struct catalog_topic *topic)
{
    struct core_leftovers *leftovers = container_of(watcher, struct core_leftovers, watcher);
    size_t size = strlen(topic->directory);
    struct deleted_topic *deleted = memory_allocate(sizeof *deleted + size + 1), *namesake;
    if (deleted == NULL)
        return;
    deleted->id = topic->id;
    memcpy(deleted->directory, topic->directory, size + 1);
    HASH_ADD(hh, leftovers->ids, id, sizeof deleted->id, deleted);
    if (deleted->hh.tbl == NULL) {
        memory_free(deleted);
        return;
    }
    HASH_FIND(by_directory, leftovers->directories, deleted->directory, size, namesake);
    if (namesake == NULL)
        HASH_ADD_KEYPTR(by_directory, leftovers->directories, deleted->directory, size, deleted);
}

void core_leftovers_watch(struct core *core, struct catalog *catalog)
{
    core->leftovers = (struct core_leftovers){
        .catalog = catalog, .watcher = {.topic_deleted = topic_deleted, .follows_trash = true}};
    catalog_watch(catalog, &core->leftovers.watcher);
}

void core_leftovers_done(struct core *core)
{
    struct core_leftovers *leftovers = &core->leftovers;
    struct deleted_topic *deleted = leftovers->ids;
    if (leftovers->catalog != NULL)
        catalog_unwatch(leftovers->catalog, &leftovers->watcher);
    leftovers->catalog = NULL;
    HASH_CLEAR(by_directory, leftovers->directories);
    HASH_CLEAR(hh, leftovers->ids);
    while (deleted != NULL) {
        struct deleted_topic *next = deleted->hh.next;
        memory_free(deleted);
        deleted = next;
    }
}

/* ---- judging ---- */

/* A partition directory that may be left over. */
struct suspect {
    struct suspect *next;
    int32_t index;
    struct log_origin origin; /* A zero topic id: it cannot be read. */
    bool is_proved, is_renamed;
    struct uuid unique;
    char topic[];
};

struct search {
    struct core *core;
    struct suspect *suspects;
    struct log_checkpoint checkpoint;
};

static bool is_hosted(const struct core *core, const struct catalog_partition *partition)
{
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        if (partition->replicas[i] == core->options.node_id)
            return true;
    }
    return false;
}

/* A new topic may have the directory's name, so only the id in the directory decides. */
static void suspect_note(void *context, const char *directory, int32_t index)
{
    struct search *search = context;
    struct core *core = search->core;
    const struct catalog *catalog = core->options.catalog;
    const struct catalog_topic *owner = catalog_held_find_directory(catalog, slice_of(directory));
    struct catalog_partition partition;
    struct deleted_topic *deleted;
    size_t size = strlen(directory);
    HASH_FIND(by_directory, core->leftovers.directories, directory, size, deleted);
    if (deleted == NULL &&
        (owner == NULL || !catalog_partition_find(catalog, owner, index, &partition) ||
         is_hosted(core, &partition)))
        return;
    struct suspect *suspect = arena_allocate(&core->start.arena, sizeof *suspect + size + 1);
    if (suspect == NULL)
        return;
    *suspect = (struct suspect){.next = search->suspects, .index = index};
    memcpy(suspect->topic, directory, size + 1);
    search->suspects = suspect;
}

static void origins_read(void *context)
{
    const struct search *search = context;
    char name[LOG_DIRECTORY_NAME_BYTES];
    for (struct suspect *suspect = search->suspects; suspect != NULL; suspect = suspect->next) {
        log_directory_name(suspect->topic, suspect->index, name);
        if (log_origin_read(search->core->options.storage, name, &suspect->origin) != ERROR_NONE)
            suspect->origin.topic_id = UUID_ZERO;
    }
}

/* A log from before a setback may have records that the new replicas lack. */
static bool has_moved(const struct core *core, const struct catalog_topic *topic,
                      const struct suspect *suspect)
{
    const struct catalog *catalog = core->options.catalog;
    struct catalog_partition partition;
    int32_t epoch = suspect->origin.leader_epoch > 0 ? suspect->origin.leader_epoch : 0;
    return strcmp(topic->directory, suspect->topic) == 0 &&
           catalog_partition_find(catalog, topic, suspect->index, &partition) &&
           !is_hosted(core, &partition) && partition.leader >= 0 &&
           epoch <= partition.leader_epoch && epoch >= partition.doubted_epoch &&
           epoch >= catalog_setback_epoch(catalog, topic, suspect->index);
}

/* A restore may have brought a deleted topic back under its id. */
static bool is_left_over(const struct core *core, const struct suspect *suspect)
{
    const struct uuid *id = &suspect->origin.topic_id;
    const struct catalog_topic *topic = catalog_held_find_id(core->options.catalog, id);
    struct deleted_topic *deleted;
    HASH_FIND(hh, core->leftovers.ids, id, sizeof *id, deleted);
    return topic != NULL ? has_moved(core, topic, suspect) : deleted != NULL;
}

/* ---- freeing ---- */

/* The checkpoints come first: their offsets would pass for those of a new log of the same name. The
 * partition table reports a directory that keeps its name. */
static void directories_rename(void *context)
{
    struct search *search = context;
    const struct core_options *options = &search->core->options;
    char from[LOG_DIRECTORY_NAME_BYTES], to[LOG_DIRECTORY_NAME_BYTES], unique[UUID_TEXT_BYTES];
    log_checkpoint_run(options->directory, &search->checkpoint);
    for (struct suspect *suspect = search->suspects; suspect != NULL; suspect = suspect->next) {
        log_directory_name(suspect->topic, suspect->index, from);
        uuid_to_text(&suspect->unique, unique);
        (void)snprintf(to, sizeof to, "%.200s.%s-delete", from, unique);
        suspect->is_renamed =
            suspect->is_proved && storage_rename(options->storage, from, to) == ERROR_NONE;
    }
}

static void proved_free_await(struct search *search)
{
    struct core *core = search->core;
    struct log_directory *directory = core->options.directory;
    uint32_t count = 0;
    (void)log_checkpoint_begin(directory, &search->checkpoint);
    (void)work_await(&core->start, WORK_LOG, directories_rename, search);
    log_checkpoint_end(directory, &search->checkpoint);
    for (struct suspect *suspect = search->suspects; suspect != NULL; suspect = suspect->next) {
        if (suspect->is_renamed)
            log_directory_note_deleted(directory, suspect->topic, suspect->index);
        count += suspect->is_renamed;
    }
    report(REPORT_INFO, "replicas_freed", "",
           "count=%u reason=\"they were deleted or moved while this node was down\"", count);
}

enum error core_leftovers_free_await(struct core *core)
{
    struct search search = {.core = core};
    bool has_any = false;
    log_directory_each_present(core->options.directory, suspect_note, &search);
    if (search.suspects != NULL &&
        work_await(&core->start, WORK_LOG, origins_read, &search) != ERROR_NONE)
        return procedure_error(&core->start);
    for (struct suspect *suspect = search.suspects; suspect != NULL; suspect = suspect->next) {
        if (!is_left_over(core, suspect))
            continue;
        suspect->is_proved = has_any = true;
        suspect->unique = uuid_random(core->options.executor);
        log_directory_forget(core->options.directory, suspect->topic, suspect->index);
    }
    if (has_any)
        proved_free_await(&search);
    core_leftovers_done(core);
    return procedure_error(&core->start);
}
