/* SPDX-License-Identifier: Apache-2.0 */
/* topicfs backup copy. The checkpoints are listed first and copied last, beginning with the newest.
 * So each checkpoint of the copy has its objects, even if a cluster writes meanwhile, and an
 * interrupted copy does not offer an older checkpoint as its newest.
 *
 * An object that the target has is read there first, because the old bucket is removed next. */
#include "backup/listing.h"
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
    struct config_set *config; /* Of the target, as are the next two. */
    struct bucket *target;
    struct backup_survey survey;
    struct progress progress;
    struct bucket_listing listing;
    struct entries present;              /* In the target's generation, by key. */
    struct entries objects, checkpoints; /* To be copied. */
    const struct surveyed_generation *generation;
    const struct entry *next, *end;
    struct bucket_request lanes[LANES];
    uint32_t running;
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

static void surveyed(struct backup_survey *survey)
{
    offline_done(&container_of(survey, struct copying, survey)->offline);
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
    struct backup_survey *survey = &copying->survey;
    enum error error = target_reach(copying, command);
    if (error != ERROR_NONE)
        tool_fail(&command->tool, "%s: %s", command->target,
                  copying->failure.code == ERROR_NONE ? error_text(error) : copying->failure.where);
    *survey =
        (struct backup_survey){.bucket = copying->target, .is_hurried = true, .done = surveyed};
    backup_survey_start(survey);
    while (offline_waits(&copying->offline))
        continue;
    if (survey->error != ERROR_NONE)
        tool_fail(&command->tool, "cannot read %s: %s", command->target, survey->failure.where);
    if (survey->generation_count > 0 && !are_related(&copying->offline.survey, survey))
        tool_fail(&command->tool, "%s has the backup of another cluster, so nothing is copied",
                  command->target);
    backup_survey_done(survey);
}

/* ---- what it lacks ---- */

static enum error entry_add(struct entries *entries, const struct bucket_entry *entry,
                            bool is_present)
{
    if (entries->count == entries->capacity) {
        size_t capacity = 2 * entries->capacity + 64;
        struct entry *all = memory_resize(entries->all, capacity * sizeof *all);
        if (all == NULL)
            return ERROR_OUT_OF_MEMORY;
        *entries = (struct entries){all, entries->count, capacity};
    }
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

static enum error entry_found(struct bucket_listing *listing, const struct bucket_entry *entry)
{
    struct copying *copying = container_of(listing, struct copying, listing);
    const struct surveyed_generation *generation = copying->generation;
    struct entries *present = &copying->present;
    if (listing->bucket == copying->target)
        return entry_add(present, entry, true);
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

static void listed(struct bucket_listing *listing)
{
    offline_done(&container_of(listing, struct copying, listing)->offline);
}

static void generation_list(struct copying *copying, struct bucket *bucket)
{
    struct bucket_listing *listing = &copying->listing;
    *listing = (struct bucket_listing){.bucket = bucket, .each = entry_found, .done = listed};
    object_hex(&copying->generation->generation.id, listing->folder);
    listing->folder[OBJECT_HEX_BYTES - 1] = '/';
    bucket_listing_start(listing);
    while (offline_waits(&copying->offline))
        progress_show(&copying->progress, "listing", 0, 0);
    progress_clear(&copying->progress);
    if (listing->error != ERROR_NONE)
        tool_fail(copying->offline.tool, "nothing is copied: %s", listing->failure.where);
}

/* ---- copying ---- */

static void lane_start(struct copying *copying, struct bucket_request *request);

static void lane_go_on(struct copying *copying, struct bucket_request *request)
{
    copying->running--;
    bucket_request_done(request);
    lane_start(copying, request);
    if (copying->running == 0)
        offline_done(&copying->offline);
}

static void lane_ended(struct bucket_request *request)
{
    struct copying *copying = request->context;
    if (request->error == ERROR_NONE) {
        copying->copied++;
        copying->bytes += (int64_t)request->body->size;
    } else if (request->error == ERROR_CORRUPT_MESSAGE) {
        copying->damaged++;
        progress_clear(&copying->progress);
        tool_print("%s\n", request->failure.where);
    } else if (request->error != ERROR_NOT_FOUND && copying->failure.code == ERROR_NONE) {
        copying->failure = request->failure; /* NOT_FOUND: a cluster has removed it as garbage. */
    }
    lane_go_on(copying, request);
}

static void got(struct bucket_request *request)
{
    struct copying *copying = request->context;
    struct bucket_request get = *request;
    if (request->error != ERROR_NONE) {
        lane_ended(request);
        return;
    }
    bucket_request_init(request, copying->target, BUCKET_PUT, get.key);
    request->body = get.body;
    request->body->size += OBJECT_TRAILER_BYTES; /* The check has only hidden the trailer. */
    request->context = copying;
    request->done = lane_ended;
    bucket_start(request);
}

static void get_start(struct copying *copying, struct bucket_request *request,
                      struct bucket *bucket, const char *key,
                      void (*done)(struct bucket_request *request))
{
    object_get_init(request, bucket, key);
    request->context = copying;
    request->done = done;
    bucket_start(request);
}

static void checked(struct bucket_request *request)
{
    struct copying *copying = request->context;
    char key[BUCKET_KEY_BYTES];
    if (request->error == ERROR_NONE) {
        copying->kept++;
        copying->checked_bytes += (int64_t)request->body->size;
        lane_go_on(copying, request);
    } else if (request->error == ERROR_CORRUPT_MESSAGE || request->error == ERROR_NOT_FOUND) {
        copying->replaced += request->error == ERROR_CORRUPT_MESSAGE;
        memcpy(key, request->key, sizeof key);
        bucket_request_done(request);
        get_start(copying, request, copying->offline.bucket, key, got);
    } else {
        lane_ended(request);
    }
}

static void lane_start(struct copying *copying, struct bucket_request *request)
{
    if (copying->next == copying->end || copying->failure.code != ERROR_NONE)
        return;
    const struct entry *entry = copying->next++;
    copying->running++;
    if (entry->is_present)
        get_start(copying, request, copying->target, entry->listed.key, checked);
    else
        get_start(copying, request, copying->offline.bucket, entry->listed.key, got);
}

static void entries_copy(struct copying *copying, const struct entry *entries, size_t count)
{
    if (count == 0)
        return;
    copying->next = entries;
    copying->end = entries + count;
    for (size_t i = 0; i < LANES; i++)
        lane_start(copying, &copying->lanes[i]);
    while (offline_waits(&copying->offline))
        progress_show(&copying->progress, "copying", copying->bytes + copying->checked_bytes,
                      copying->all_bytes);
    progress_clear(&copying->progress);
    if (copying->failure.code != ERROR_NONE)
        tool_fail(copying->offline.tool, "%s; the copy is incomplete: run the command again",
                  copying->failure.where);
}

int backup_copy_run(struct backup_command *command)
{
    struct copying copying = {.is_quick = command->is_quick};
    struct entries *checkpoints = &copying.checkpoints;
    char size[AMOUNT_BYTES];
    offline_open(&copying.offline, command, false);
    target_open(&copying, command);
    for (uint32_t i = 0; i < copying.offline.survey.generation_count; i++) {
        copying.generation = &copying.offline.survey.generations[i];
        copying.present.count = 0;
        generation_list(&copying, copying.target);
        generation_list(&copying, copying.offline.bucket);
    }
    entries_copy(&copying, copying.objects.all, copying.objects.count);
    if (checkpoints->count > 0) {
        qsort(checkpoints->all, checkpoints->count, sizeof *checkpoints->all, newest_first);
        entries_copy(&copying, checkpoints->all, 1);
        entries_copy(&copying, checkpoints->all + 1, checkpoints->count - 1);
    }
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
    memory_free(checkpoints->all);
    monitor_leave(copying.offline.monitor);
    bucket_close(copying.target);
    monitor_enter(copying.offline.monitor);
    offline_close(&copying.offline);
    config_set_free(copying.config);
    return copying.damaged > 0 ? EXIT_UNSOUND : EXIT_SUCCESS;
}
