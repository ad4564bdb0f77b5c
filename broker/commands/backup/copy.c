/* SPDX-License-Identifier: Apache-2.0 */
/* topicfs backup copy. The checkpoints are listed first and copied last, beginning with the newest.
 * So each checkpoint of the copy has its objects, even if a cluster writes meanwhile, and an
 * interrupted copy does not offer an older checkpoint as its newest.
 *
 * An object that the target has is read there first, because the old bucket is removed next. */
#include "backup/listing.h"
#include "backup/transfers.h"
#include "base/array.h"
#include "base/memory.h"
#include "base/text.h"
#include "commands/backup/offline.h"
#include "commands/backup/progress.h"
#include "config/node/settings.h"
#include "s3/open.h"

enum { LANES = 8 };

struct entry {
    struct bucket_entry listed;
    bool is_present; /* The target has it in the same size. */
};

struct entries {
    struct entry *all;
    size_t count, capacity;
};

struct copying {
    struct offline offline;
    struct config_set *config; /* The target's. */
    struct bucket *target;
    struct progress progress;
    struct entries present;              /* In the target's generation, by key. */
    struct entries objects, checkpoints; /* To be copied. */
    const struct entry *batch;           /* These are being copied. */
    bool is_quick;
    int64_t copied, kept, replaced, damaged;
    int64_t bytes, checked_bytes, all_bytes;
    struct failure failure;
};

/* ---- the target ---- */

static enum error target_reach(struct copying *copying, struct backup_command *command)
{
    struct failure *failure = &copying->failure;
    struct options options = command->node;
    for (size_t i = 0; i < command->target_override_count; i++)
        options.overrides[options.override_count++] = command->target_overrides[i];
    enum error error = settings_load_keys(&options, &copying->config, failure);
    if (error == ERROR_NONE)
        error = settings_put_key(copying->config, "topicfs.backup.url",
                                 backup_command_url(&command->tool, command->target), failure);
    if (error != ERROR_NONE)
        return error;
    monitor_leave(copying->offline.monitor);
    error = bucket_open(copying->config, copying->offline.monitor, &copying->target, failure);
    monitor_enter(copying->offline.monitor);
    return error;
}

static bool are_related(const struct backup_survey *source, const struct backup_survey *target)
{
    for (uint32_t i = 0; i < source->generation_count; i++) {
        for (uint32_t k = 0; k < target->generation_count; k++) {
            const struct generation *a = &source->generations[i].generation;
            const struct generation *b = &target->generations[k].generation;
            if (uuid_equals(&a->id, &b->id) ||
                (!uuid_is_zero(&a->cluster_id) && uuid_equals(&a->cluster_id, &b->cluster_id)))
                return true;
        }
    }
    return false;
}

static void target_open(struct copying *copying, struct backup_command *command)
{
    enum error error = target_reach(copying, command);
    if (error != ERROR_NONE)
        tool_fail(&command->tool, "%s: %s", command->target,
                  copying->failure.code == ERROR_NONE ? error_text(error) : copying->failure.where);
    struct backup_survey survey = {.bucket = copying->target, .is_hurried = true};
    if (offline_survey_take(&copying->offline, &survey) != ERROR_NONE)
        tool_fail(&command->tool, "cannot read %s: %s", command->target,
                  copying->offline.failure.where);
    if (survey.generation_count > 0 && !are_related(&copying->offline.survey, &survey))
        tool_fail(&command->tool, "%s has the backup of another cluster, so nothing is copied",
                  command->target);
    backup_survey_done(&survey);
}

/* ---- what it lacks ---- */

static enum error entry_add(struct entries *entries, const struct bucket_entry *entry,
                            bool is_present)
{
    if (!array_room(entries->all, entries->capacity, entries->count, 1))
        return ERROR_OUT_OF_MEMORY;
    entries->all[entries->count++] = (struct entry){*entry, is_present};
    return ERROR_NONE;
}

static int by_key(const void *a, const void *b)
{
    return strcmp(((const struct bucket_entry *)a)->key, ((const struct bucket_entry *)b)->key);
}

static int newest_first(const void *a, const void *b)
{
    return strcmp(((const struct bucket_entry *)b)->key + OBJECT_HEX_BYTES,
                  ((const struct bucket_entry *)a)->key + OBJECT_HEX_BYTES);
}

static enum error source_entry_add(struct copying *copying,
                                   const struct surveyed_generation *generation,
                                   const struct bucket_entry *entry)
{
    const struct entries *present = &copying->present;
    const struct entry *there =
        present->count == 0 ? NULL
                            : bsearch(entry, present->all, present->count, sizeof *there, by_key);
    bool is_present = there != NULL && there->listed.size == entry->size;
    if (is_present && copying->is_quick) {
        copying->kept++;
        return ERROR_NONE;
    }
    struct checkpoint_name name;
    bool is_checkpoint = checkpoint_key_read(entry->key, &name);
    /* The objects of a checkpoint that came after the survey may be missing from this listing. A
     * tail that builds on it would make the copy look incomplete. */
    int64_t time_ms = is_checkpoint ? name.time_ms - 1 : tail_key_base_ms(entry->key);
    if (!is_present && time_ms > 0 && time_ms >= backup_survey_newest_ms(generation) &&
        (is_checkpoint || !backup_survey_lacks_checkpoints(generation)))
        return ERROR_NONE;
    copying->all_bytes += entry->size;
    return entry_add(is_checkpoint ? &copying->checkpoints : &copying->objects, entry, is_present);
}

static enum error generation_list_await(struct procedure *self, struct copying *copying,
                                        const struct surveyed_generation *generation,
                                        struct bucket *bucket, struct failure *failure)
{
    struct bucket_listing listing = {.bucket = bucket};
    const struct bucket_entry *entry;
    object_hex(&generation->generation.id, listing.folder);
    listing.folder[OBJECT_HEX_BYTES - 1] = '/';
    while ((entry = bucket_listing_next_await(self, &listing)) != NULL) {
        enum error error = bucket == copying->target ? entry_add(&copying->present, entry, true)
                                                     : source_entry_add(copying, generation, entry);
        if (error != ERROR_NONE)
            bucket_listing_fail(&listing, error);
    }
    return bucket_listing_end(&listing, failure);
}

static enum error buckets_list_await(struct procedure *self, void *context, struct failure *failure)
{
    struct copying *copying = context;
    const struct backup_survey *source = &copying->offline.survey;
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; error == ERROR_NONE && i < source->generation_count; i++) {
        const struct surveyed_generation *generation = &source->generations[i];
        copying->present.count = 0;
        error = generation_list_await(self, copying, generation, copying->target, failure);
        if (error == ERROR_NONE)
            error = generation_list_await(self, copying, generation, source->bucket, failure);
    }
    return error;
}

/* ---- copying ---- */

static enum error object_copy_await(struct procedure *self, struct copying *copying,
                                    const char *key, struct failure *failure)
{
    struct bucket_request get, put;
    object_get_init(&get, copying->offline.bucket, key);
    enum error error = bucket_await(self, &get);
    *failure = get.failure;
    if (error == ERROR_NONE) {
        bucket_request_init(&put, copying->target, BUCKET_PUT, key);
        put.body = buffer_ref(get.body);
        put.body->size += OBJECT_TRAILER_BYTES; /* The check has only hidden the trailer. */
        error = transfer_await(self, &put, failure);
    }
    if (error == ERROR_NONE) {
        copying->copied++;
        copying->bytes += (int64_t)get.body->size;
    } else if (error == ERROR_CORRUPT_MESSAGE) {
        copying->damaged++;
        progress_clear(&copying->progress);
        tool_print("%s\n", failure->where);
    }
    bucket_request_done(&get);
    /* NOT_FOUND: a cluster has removed it as garbage. */
    return error == ERROR_CORRUPT_MESSAGE || error == ERROR_NOT_FOUND ? ERROR_NONE : error;
}

static enum error entry_copy_await(struct procedure *self, void *context, size_t index,
                                   struct failure *failure)
{
    struct copying *copying = context;
    const struct entry *entry = &copying->batch[index];
    if (entry->is_present) {
        struct bucket_request check;
        object_get_init(&check, copying->target, entry->listed.key);
        enum error error = transfer_await(self, &check, failure);
        if (error == ERROR_NONE) {
            copying->kept++;
            copying->checked_bytes += entry->listed.size;
        }
        if (error != ERROR_CORRUPT_MESSAGE && error != ERROR_NOT_FOUND)
            return error;
        copying->replaced += error == ERROR_CORRUPT_MESSAGE;
    }
    return object_copy_await(self, copying, entry->listed.key, failure);
}

static enum error batch_copy_await(struct procedure *self, struct copying *copying,
                                   const struct entry *entries, size_t count,
                                   struct failure *failure)
{
    copying->batch = entries;
    return transfers_await(self, count, LANES, entry_copy_await, copying, "copy", failure);
}

static enum error all_copy_await(struct procedure *self, void *context, struct failure *failure)
{
    struct copying *copying = context;
    const struct entries *objects = &copying->objects, *checkpoints = &copying->checkpoints;
    enum error error = batch_copy_await(self, copying, objects->all, objects->count, failure);
    if (error != ERROR_NONE || checkpoints->count == 0)
        return error;
    qsort(checkpoints->all, checkpoints->count, sizeof *checkpoints->all, newest_first);
    error = batch_copy_await(self, copying, checkpoints->all, 1, failure);
    if (error != ERROR_NONE)
        return error;
    return batch_copy_await(self, copying, checkpoints->all + 1, checkpoints->count - 1, failure);
}

int backup_copy_run(struct backup_command *command)
{
    struct copying copying = {.is_quick = command->is_quick};
    const struct failure *failure = &copying.offline.failure;
    char size[AMOUNT_BYTES];
    offline_open(&copying.offline, command, false);
    target_open(&copying, command);

    offline_start(&copying.offline, buckets_list_await, &copying);
    while (offline_waits(&copying.offline))
        progress_show(&copying.progress, "listing", 0, 0);
    progress_clear(&copying.progress);
    if (failure->code != ERROR_NONE)
        tool_fail(&command->tool, "nothing is copied: %s", failure->where);

    offline_start(&copying.offline, all_copy_await, &copying);
    while (offline_waits(&copying.offline))
        progress_show(&copying.progress, "copying", copying.bytes + copying.checked_bytes,
                      copying.all_bytes);
    progress_clear(&copying.progress);
    if (failure->code != ERROR_NONE)
        tool_fail(&command->tool, "%s; the copy is incomplete: run the command again",
                  failure->where);

    tool_print("copied %lld object%s, %s; %s had %lld already\n", (long long)copying.copied,
               plural(copying.copied), size_text(copying.bytes, size), copying.target->url,
               (long long)copying.kept);
    if (copying.replaced > 0)
        tool_print("the target had %lld damaged object%s\n", (long long)copying.replaced,
                   plural(copying.replaced));
    if (copying.is_quick && copying.kept > 0)
        tool_print("those were not read: run topicfs backup repair before you remove the source\n");
    if (copying.damaged > 0)
        tool_print(
            "left out %lld DAMAGED object%s: topicfs backup verify shows if they are needed\n",
            (long long)copying.damaged, plural(copying.damaged));
    memory_free(copying.present.all);
    memory_free(copying.objects.all);
    memory_free(copying.checkpoints.all);
    monitor_leave(copying.offline.monitor);
    bucket_close(copying.target);
    monitor_enter(copying.offline.monitor);
    offline_close(&copying.offline);
    config_set_free(copying.config);
    return copying.damaged > 0 ? EXIT_UNSOUND : EXIT_SUCCESS;
}
