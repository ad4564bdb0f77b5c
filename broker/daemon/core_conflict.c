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

#include "base/report.h"
#include "handle/proposal.h"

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

/* ---- before the registration ---- */

/* A damaged log is reported when its partition opens it, and takes no batch. */
static enum error producers_forget(const struct conflict_log *log)
{
    enum error error = log_producers_forget(&log->open);
    return error == ERROR_MALFORMED || error == ERROR_CORRUPT_MESSAGE ? ERROR_NONE : error;
}

static enum error logs_move(void *context)
{
    const struct core *core = context;
    const struct core_conflict *conflict = &core->conflict;
    struct storage *storage = core->options.storage;
    enum error error = conflict_directory_make(storage, conflict->path);
    for (uint32_t i = 0; i < conflict->count && error == ERROR_NONE; i++) {
        char to[CONFLICT_PATH_BYTES + LOG_DIRECTORY_NAME_BYTES];
        (void)snprintf(to, sizeof to, "%s/%s", conflict->path, conflict->logs[i].name);
        error = conflict->logs[i].stays ? producers_forget(&conflict->logs[i])
                                        : storage_rename(storage, conflict->logs[i].name, to);
    }
    if (error == ERROR_NONE)
        error = storage_sync_directory(storage, conflict->path);
    return error == ERROR_NONE ? storage_sync_directory(storage, "") : error;
}

static bool is_present(void *context, const char *topic, int32_t partition)
{
    return log_directory_is_present(context, topic, partition);
}

static void moves_note(struct core *core)
{
    struct core_conflict *conflict = &core->conflict;
    struct log_directory *directory = core->options.directory;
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

static enum error origins_read(void *context)
{
    struct core *core = context;
    for (uint32_t i = 0; i < core->conflict.count; i++) {
        struct conflict_log *log = &core->conflict.logs[i];
        enum error error = log_origin_read(core->options.storage, log->name, &log->origin);
        if (error == ERROR_NOT_FOUND || error == ERROR_MALFORMED)
            log->origin.topic_id = UUID_ZERO;
        else if (error != ERROR_NONE)
            return error;
    }
    return ERROR_NONE;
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
        .era = log_directory_era(options->directory),
        .clean = log_directory_was_clean(options->directory),
        .recovery_point = log_directory_recovery_point(options->directory, log->topic, log->index),
        .leader_epoch = log->origin.leader_epoch,
        .log_start_offset = log_directory_start_offset(options->directory, log->topic, log->index),
    };
}

static void staying_logs_choose(struct core *core)
{
    for (uint32_t i = 0; i < core->conflict.count; i++) {
        struct conflict_log *log = &core->conflict.logs[i];
        struct catalog_partition partition;
        log->stays = partition_of(core, log, &partition) && partition.replica_count == 1 &&
                     partition.replicas[0] == core->options.node_id;
        if (log->stays)
            log->open = open_options_of(core, log);
    }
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

static enum error conflict_file_read(void *context)
{
    struct core *core = context;
    return conflict_find(core->options.storage, core->conflict.path);
}

enum error core_conflict_begin_await(struct core *core)
{
    struct core_conflict *conflict = &core->conflict;
    enum error error = work_result_await(&core->start, WORK_LOG, conflict_file_read, core);
    if (error != ERROR_NONE)
        return error == ERROR_NOT_FOUND ? ERROR_NONE : error;
    conflict->is_found = true;
    log_directory_each_present(core->options.directory, log_note, conflict);
    conflict->logs =
        arena_allocate_array(&core->start.arena, conflict->count + 1, sizeof *conflict->logs);
    conflict->count = 0;
    if (conflict->logs == NULL)
        return ERROR_OUT_OF_MEMORY;
    log_directory_each_present(core->options.directory, log_note, conflict);
    error = work_result_await(&core->start, WORK_LOG, origins_read, core);
    if (error != ERROR_NONE)
        return error;
    staying_logs_choose(core);
    error = work_result_await(&core->start, WORK_LOG, logs_move, core);
    if (error == ERROR_NONE)
        moves_note(core);
    return error;
}

/* ---- after it ---- */

/* A log takes no batch of a lower epoch than its last one. */
static enum error epoch_raise_await(struct core *core, const struct conflict_log *log)
{
    struct catalog_partition partition;
    if (!log->stays || !partition_of(core, log, &partition) ||
        log->origin.leader_epoch <= partition.leader_epoch)
        return ERROR_NONE;
    struct catalog_command command = {
        .kind = CATALOG_EPOCH_RAISE,
        .topic_id = log->origin.topic_id,
        .partition = {.index = log->index, .leader_epoch = log->origin.leader_epoch},
        .node_id = core->options.node_id,
        .node_epoch = core->node_epoch};
    enum error error =
        proposal_await(&core->start, &core->broker, &command, PROPOSAL_WITHOUT_DEADLINE, NULL);
    /* The topic may have been deleted meanwhile. */
    return partition_of(core, log, &partition) ? error : procedure_error(&core->start);
}

/* The checkpoints must not outlive the file: they name logs that are gone. */
static enum error conflict_file_remove(void *context)
{
    struct core *core = context;
    struct storage *storage = core->options.storage;
    log_checkpoint_run(core->options.directory, &core->conflict.checkpoint);
    enum error error = core->conflict.checkpoint.error;
    if (error == ERROR_NONE)
        error = storage_remove(storage, CONFLICT_FILE);
    return error == ERROR_NONE ? storage_sync_directory(storage, "") : error;
}

enum error core_conflict_end_await(struct core *core)
{
    struct core_conflict *conflict = &core->conflict;
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; i < conflict->count && error == ERROR_NONE; i++)
        error = epoch_raise_await(core, &conflict->logs[i]);
    if (error != ERROR_NONE)
        return error;
    (void)log_checkpoint_begin(core->options.directory, &conflict->checkpoint);
    error = work_result_await(&core->start, WORK_LOG, conflict_file_remove, core);
    log_checkpoint_end(core->options.directory, &conflict->checkpoint);
    *conflict = (struct core_conflict){0};
    return error;
}
