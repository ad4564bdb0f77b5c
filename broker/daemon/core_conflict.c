/* SPDX-License-Identifier: Apache-2.0 */
/* The start of a node whose metadata log was set aside (replicate/engine/conflict.h).
 *
 * The lost metadata may have given leader epochs that the cluster has given again. This node's logs
 * can then differ from the leaders' at the same epoch and offset, and no fetch would show it. So
 * they are set aside too, and copied anew. A log stays only if its partition has no other replica.
 * It forgets its producers then: their ids may have been given again too, and the batches of a new
 * producer would be dropped as duplicates.
 *
 *   listed -> moved -> (the node registers, and loses its places) -> epochs raised -> file removed
 *
 * After a crash the next start goes through all steps again. */
#include "daemon/core.h"

#include "base/memory.h"
#include "base/report.h"

#include <stdio.h>

/* A partition directory. */
struct conflict_log {
    char name[LOG_DIRECTORY_NAME_BYTES];
    char topic[LOG_DIRECTORY_NAME_BYTES];
    int32_t index;
    struct log_origin origin; /* A zero topic id: it cannot be read. */
    bool stays;
    struct log_open_options open; /* Of one that stays. */
};

static struct core *core_of(struct work *work)
{
    return container_of(work, struct core, conflict.work);
}

static void work_start(struct core *core, void (*run)(struct work *), void (*done)(struct work *))
{
    core->proposing = true; /* A stop waits for it. */
    core->conflict.work = (struct work){.run = run, .done = done};
    executor_work_as(core->options.executor, WORK_LOG, &core->conflict.work);
}

/* False: the start does not go on. */
static bool step_ended(struct core *core)
{
    core->proposing = false;
    if (!core->cluster_stopped && core->conflict.error != ERROR_NONE)
        core->conflict.next(core, core->conflict.error);
    return !core->cluster_stopped && core->conflict.error == ERROR_NONE;
}

void core_conflict_done(struct core *core)
{
    memory_free(core->conflict.logs);
    core->conflict = (struct core_conflict){.is_looked_for = true};
}

/* ---- before the registration ---- */

/* A damaged log is reported when its partition opens it, and takes no batch. */
static enum error producers_forget(const struct conflict_log *log)
{
    enum error error = log_producers_forget(&log->open);
    return error == ERROR_MALFORMED || error == ERROR_CORRUPT_MESSAGE ? ERROR_NONE : error;
}

static void move_run(struct work *work)
{
    struct core_conflict *conflict = &core_of(work)->conflict;
    struct storage *storage = core_of(work)->options.storage;
    enum error error = conflict_directory_make(storage, conflict->path);
    for (uint32_t i = 0; i < conflict->count && error == ERROR_NONE; i++) {
        char to[CONFLICT_PATH_BYTES + LOG_DIRECTORY_NAME_BYTES];
        (void)snprintf(to, sizeof to, "%s/%s", conflict->path, conflict->logs[i].name);
        error = conflict->logs[i].stays ? producers_forget(&conflict->logs[i])
                                        : storage_rename(storage, conflict->logs[i].name, to);
    }
    if (error == ERROR_NONE)
        error = storage_sync_directory(storage, conflict->path);
    conflict->error = error == ERROR_NONE ? storage_sync_directory(storage, "") : error;
}

static bool is_present(void *context, const char *topic, int32_t partition)
{
    return log_directory_is_present(context, topic, partition);
}

static void move_done(struct work *work)
{
    struct core *core = core_of(work);
    struct core_conflict *conflict = &core->conflict;
    struct log_directory *directory = core->options.directory;
    if (!step_ended(core))
        return;
    uint32_t moved = 0;
    for (uint32_t i = 0; i < conflict->count; i++) {
        if (conflict->logs[i].stays)
            continue;
        log_directory_note_absent(directory, conflict->logs[i].topic, conflict->logs[i].index);
        moved++;
    }
    log_directory_retain(directory, is_present, directory);
    report(REPORT_WARNING, "replicas_set_aside", "",
           "path=%s moved=%u kept=%u reason=\"they were written under other metadata\" do=\"see "
           "AFTER A DISASTER in topicfs-cluster(7)\"",
           conflict->path, moved, conflict->count - moved);
    conflict->next(core, ERROR_NONE);
}

/* False: the cluster has no such partition. */
static bool partition_of(const struct core *core, const struct conflict_log *log,
                         struct catalog_partition *ret_partition)
{
    const struct catalog *catalog = core->options.catalog;
    const struct catalog_topic *topic = catalog_held_find_id(catalog, &log->origin.topic_id);
    return topic != NULL && strcmp(topic->directory, log->topic) == 0 &&
           catalog_partition_find(catalog, topic, log->index, ret_partition);
}

static void origins_run(struct work *work)
{
    struct core *core = core_of(work);
    for (uint32_t i = 0; i < core->conflict.count; i++) {
        struct conflict_log *log = &core->conflict.logs[i];
        enum error error = log_origin_read(core->options.storage, log->name, &log->origin);
        if (error == ERROR_NOT_FOUND || error == ERROR_MALFORMED)
            log->origin.topic_id = UUID_ZERO;
        else if (error != ERROR_NONE)
            core->conflict.error = error;
    }
}

static struct log_open_options open_options_of(const struct core *core,
                                               const struct conflict_log *log)
{
    const struct core_options *options = &core->options;
    const struct catalog_topic *topic =
        catalog_held_find_id(options->catalog, &log->origin.topic_id);
    return (struct log_open_options){
        .storage = options->storage,
        .executor = options->executor,
        .directory = log->name,
        .config = broker_partition_config(&core->broker, topic->config).log,
        .topic_id = topic->id,
        .clean = log_directory_was_clean(options->directory),
        .recovery_point = log_directory_recovery_point(options->directory, log->topic, log->index),
        .leader_epoch = log->origin.leader_epoch,
        .log_start_offset = log_directory_start_offset(options->directory, log->topic, log->index),
    };
}

static void origins_done(struct work *work)
{
    struct core *core = core_of(work);
    if (!step_ended(core))
        return;
    bool can_raise = catalog_level(core->options.catalog) >= CATALOG_LEVEL_RECOVERY;
    for (uint32_t i = 0; i < core->conflict.count; i++) {
        struct conflict_log *log = &core->conflict.logs[i];
        struct catalog_partition partition;
        log->stays = partition_of(core, log, &partition) && partition.replica_count == 1 &&
                     partition.replicas[0] == core->options.node_id &&
                     (can_raise || log->origin.leader_epoch <= partition.leader_epoch);
        if (log->stays)
            log->open = open_options_of(core, log);
    }
    work_start(core, move_run, move_done);
}

/* Only counts while there is no room. */
static void log_note(void *context, const char *topic, int32_t partition)
{
    struct core_conflict *conflict = context;
    if (conflict->logs != NULL) {
        struct conflict_log *log = &conflict->logs[conflict->count];
        log_directory_name(topic, partition, log->name);
        (void)snprintf(log->topic, sizeof log->topic, "%s", topic);
        log->index = partition;
    }
    conflict->count++;
}

static void find_run(struct work *work)
{
    struct core_conflict *conflict = &core_of(work)->conflict;
    enum error error = conflict_find(core_of(work)->options.storage, conflict->path);
    conflict->is_found = error == ERROR_NONE;
    conflict->error = error == ERROR_NOT_FOUND ? ERROR_NONE : error;
}

static void find_done(struct work *work)
{
    struct core *core = core_of(work);
    struct core_conflict *conflict = &core->conflict;
    if (!step_ended(core))
        return;
    if (!conflict->is_found) {
        conflict->next(core, ERROR_NONE);
        return;
    }
    log_directory_each_present(core->options.directory, log_note, conflict);
    conflict->logs = memory_allocate_array(conflict->count + 1, sizeof *conflict->logs);
    conflict->count = 0;
    if (conflict->logs == NULL) {
        conflict->next(core, ERROR_OUT_OF_MEMORY);
        return;
    }
    log_directory_each_present(core->options.directory, log_note, conflict);
    work_start(core, origins_run, origins_done);
}

void core_conflict_begin(struct core *core, void (*next)(struct core *core, enum error error))
{
    core->conflict = (struct core_conflict){.is_looked_for = true, .next = next};
    work_start(core, find_run, find_done);
}

/* ---- after it ---- */

/* The checkpoints must not outlive the file: they name logs that are gone. */
static void remove_run(struct work *work)
{
    struct core *core = core_of(work);
    struct storage *storage = core->options.storage;
    log_checkpoint_run(core->options.directory, &core->conflict.checkpoint);
    enum error error = core->conflict.checkpoint.error;
    if (error == ERROR_NONE)
        error = storage_remove(storage, CONFLICT_FILE);
    core->conflict.error = error == ERROR_NONE ? storage_sync_directory(storage, "") : error;
}

static void remove_done(struct work *work)
{
    struct core *core = core_of(work);
    void (*next)(struct core *, enum error) = core->conflict.next;
    log_checkpoint_end(core->options.directory, &core->conflict.checkpoint);
    if (!step_ended(core))
        return;
    core_conflict_done(core);
    next(core, ERROR_NONE);
}

static void epochs_raise(struct core *core);

/* Its topic may have been deleted meanwhile. */
static void epoch_raised(struct catalog_proposal *proposal)
{
    struct core *core = container_of(proposal, struct core, proposal);
    struct catalog_partition partition;
    if (partition_of(core, &core->conflict.logs[core->conflict.count], &partition))
        core->conflict.error = proposal->outcome.error;
    if (step_ended(core))
        epochs_raise(core);
}

/* A log takes no batch of a lower epoch than its last one. */
static void epochs_raise(struct core *core)
{
    struct core_conflict *conflict = &core->conflict;
    while (conflict->count > 0) {
        const struct conflict_log *log = &conflict->logs[--conflict->count];
        struct catalog_partition partition;
        if (!log->stays || !partition_of(core, log, &partition) ||
            log->origin.leader_epoch <= partition.leader_epoch)
            continue;
        struct catalog_command command = {
            .kind = CATALOG_EPOCH_RAISE,
            .topic_id = log->origin.topic_id,
            .partition = {.index = log->index, .leader_epoch = log->origin.leader_epoch},
            .node_id = core->options.node_id,
            .node_epoch = core->node_epoch};
        core->proposing = true;
        core->proposal.done = epoch_raised;
        catalog_propose(core->options.catalog, &command, &core->proposal);
        return;
    }
    (void)log_checkpoint_begin(core->options.directory, &conflict->checkpoint);
    work_start(core, remove_run, remove_done);
}

void core_conflict_end(struct core *core, void (*next)(struct core *core, enum error error))
{
    core->conflict.next = next;
    epochs_raise(core);
}
