/* SPDX-License-Identifier: Apache-2.0 */
/* topicfs backup forget. The checkpoints go first, so no checkpoint ever names a removed object.
 * The format object goes last, so a run that was interrupted can be repeated. */
#include "backup/listing.h"
#include "backup/transfers.h"
#include "backup/verify.h"
#include "base/doubts.h"
#include "base/text.h"
#include "base/typed_text.h"
#include "catalog/notes.h"
#include "commands/backup/offline.h"
#include "commands/backup/progress.h"
#include "config/config.h"

enum { LANES = 16, QUIET_ROUNDS = 60, SHORT_ID_BYTES = 8 };

struct forgetting {
    struct offline offline;
    struct backup_command *command;
    const struct surveyed_generation *doomed;
    char hex[OBJECT_HEX_BYTES], format[BUCKET_KEY_BYTES];
    struct progress progress;
    struct backup_verify verify;
    struct doubts doubts;
    const char *next_key; /* The keys to be removed follow each other, each with its NUL. */
    int64_t removed, bytes;
    struct failure failure;
};

/* ---- refusals ---- */

/* An idle cluster writes nothing, so silence proves nothing: the user confirms too. */
static void life_check(const struct forgetting *forgetting)
{
    const struct backup_survey *survey = &forgetting->offline.survey;
    const struct surveyed_generation *doomed = forgetting->doomed;
    uint32_t count = doomed->checkpoint_count;
    int64_t age_ms = wall_clock_ms() - (count > 0 ? doomed->checkpoints[count - 1].time_ms
                                                  : doomed->generation.created_ms);
    int64_t quiet_ms =
        QUIET_ROUNDS * config_node_number(forgetting->offline.config, "topicfs.backup.interval.ms");
    char age[AMOUNT_BYTES], quiet[AMOUNT_BYTES];
    if (age_ms < quiet_ms)
        tool_fail(forgetting->offline.tool,
                  "generation %.8s seems alive: it wrote %s ago; stop its cluster, then wait until "
                  "it has been quiet for %s or give --force",
                  forgetting->hex, duration_text(age_ms, age), duration_text(quiet_ms, quiet));
    bool is_last = count > 0;
    for (uint32_t i = 0; i < survey->generation_count; i++) {
        const struct surveyed_generation *other = &survey->generations[i];
        is_last = is_last && (other == doomed || !backup_survey_is_current(survey, other));
        if (other->checkpoint_count == 0 &&
            uuid_equals(&other->generation.parent, &doomed->generation.id))
            tool_fail(forgetting->offline.tool,
                      "a cluster that was restored from %.8s has no checkpoint of its own yet; "
                      "wait for it, or give --force",
                      forgetting->hex);
    }
    if (is_last)
        tool_fail(forgetting->offline.tool,
                  "generation %.8s is the one that a restore would take, and an idle cluster may "
                  "still use it; --force removes it all the same",
                  forgetting->hex);
}

static void need_found(struct backup_verify *verify, const struct checkpoint_name *checkpoint,
                       const struct uuid *generation)
{
    struct forgetting *forgetting = container_of(verify, struct forgetting, verify);
    char hex[OBJECT_HEX_BYTES];
    if (forgetting->failure.code != ERROR_NONE ||
        !uuid_equals(generation, &forgetting->doomed->generation.id))
        return;
    object_hex(&checkpoint->generation, hex);
    (void)failure_because(&forgetting->failure, ERROR_NOT_EMPTY,
                          "checkpoint %s of generation %.8s uses pieces of %.8s", checkpoint->text,
                          hex, forgetting->hex);
    backup_verify_cancel(verify);
}

static void fault_found(struct backup_verify *verify, const struct verify_fault *fault)
{
    struct forgetting *forgetting = container_of(verify, struct forgetting, verify);
    bool is_thinned_out = fault->topic == NULL && fault->failure.code == ERROR_NOT_FOUND;
    if (is_thinned_out || forgetting->command->is_forced || forgetting->failure.code != ERROR_NONE)
        return;
    (void)failure_because(&forgetting->failure, ERROR_CORRUPT_MESSAGE,
                          "without --force it stays, as another generation might use it: %s",
                          fault->failure.where);
    backup_verify_cancel(verify);
}

static void needs_known(struct backup_verify *verify)
{
    offline_done(&container_of(verify, struct forgetting, verify)->offline);
}

static void use_check(struct forgetting *forgetting)
{
    struct offline *offline = &forgetting->offline;
    struct backup_verify *verify = &forgetting->verify;
    for (uint32_t i = 0; i < offline->survey.generation_count; i++) {
        const struct surveyed_generation *other = &offline->survey.generations[i];
        if (other == forgetting->doomed)
            continue;
        *verify = (struct backup_verify){.bucket = offline->bucket,
                                         .checkpoints = other->checkpoints,
                                         .checkpoint_count = other->checkpoint_count,
                                         .fault = fault_found,
                                         .needs = need_found,
                                         .done = needs_known};
        backup_verify_start(verify);
        while (offline_waits(offline)) {
            char head[PROGRESS_BYTES];
            (void)snprintf(head, sizeof head, "looking for uses in checkpoint %u of %u",
                           verify->checkpoints_done + 1, verify->checkpoint_count);
            progress_show(&forgetting->progress, head, 0, 0);
        }
        progress_clear(&forgetting->progress);
        if (forgetting->failure.code != ERROR_NONE)
            tool_fail(offline->tool, "%s", forgetting->failure.where);
        if (verify->error != ERROR_NONE)
            tool_fail(offline->tool, "nothing is removed: %s", verify->failure.where);
    }
}

/* ---- doubts: records that only this generation has ---- */

/* 0: it has none. */
static int64_t newest_whole_ms(const struct surveyed_generation *found)
{
    for (uint32_t i = found->checkpoint_count; i-- > 0;)
        if (found->checkpoints[i].is_whole)
            return found->checkpoints[i].time_ms;
    return 0;
}

/* One cluster that has taken over all records is enough. */
static void heirs_check(struct forgetting *forgetting)
{
    const struct backup_survey *survey = &forgetting->offline.survey;
    const struct surveyed_generation *doomed = forgetting->doomed;
    const char *why = NULL;
    for (uint32_t i = 0; i < survey->generation_count; i++) {
        const struct surveyed_generation *heir = &survey->generations[i];
        if (!uuid_equals(&heir->generation.parent, &doomed->generation.id))
            continue;
        if (heir->generation.is_partial)
            why = "was restored only in part";
        else if (newest_whole_ms(heir) == 0)
            why = "has no whole checkpoint of its own yet";
        else if (heir->generation.parent_ms < newest_whole_ms(doomed))
            why = "lacks its later checkpoints";
        else
            return;
    }
    if (why != NULL && doomed->checkpoint_count > 0)
        doubt_add(&forgetting->doubts, "records", "the cluster that was restored from %.8s %s",
                  forgetting->hex, why);
}

static void ahead_check(struct forgetting *forgetting, const struct surveyed_generation *found)
{
    struct offline *offline = &forgetting->offline;
    struct catalog *image = NULL;
    struct checkpoint *newest =
        offline_checkpoint_load(offline, &found->checkpoints[found->checkpoint_count - 1]);
    if (newest == NULL || checkpoint_image_open(offline->bucket->executor, newest, &image,
                                                &offline->failure) != ERROR_NONE)
        doubt_add(&forgetting->doubts, "records", "it is unknown whether the backup is ahead: %s",
                  offline->failure.where);
    else if (catalog_note_find(image, catalog_cluster_note(NOTE_AHEAD)) != NULL)
        for (const struct checkpoint_gone *gone = newest->gone;
             gone < newest->gone + newest->gone_count; gone++)
            if (checkpoint_gone_is_partition(gone) &&
                uuid_equals(&gone->last.generation, &forgetting->doomed->generation.id))
                doubt_add(&forgetting->doubts, "records",
                          "checkpoint %s has records that %s has lost, and nobody has given up",
                          gone->last.text, gone->name);
    if (image != NULL)
        catalog_free(image);
    checkpoint_free(newest);
}

static void doubts_check(struct forgetting *forgetting)
{
    const struct backup_survey *survey = &forgetting->offline.survey;
    const struct surveyed_generation *doomed = forgetting->doomed;
    struct text text = {0};
    forgetting->doubts.accepted =
        forgetting->command->is_forced ? "records" : forgetting->command->accept;
    heirs_check(forgetting);
    for (const struct surveyed_generation *each = survey->generations;
         each < survey->generations + survey->generation_count; each++)
        if (each->checkpoint_count > 0 &&
            (each == doomed || uuid_equals(&each->generation.parent, &doomed->generation.id)))
            ahead_check(forgetting, each);
    doubts_show(&forgetting->doubts, "--accept ", &text);
    (void)fputs(text.size > 0 ? text.bytes : "", stderr);
    text_done(&text);
    if (doubts_refuse(&forgetting->doubts))
        tool_fail(forgetting->offline.tool, "nothing is removed");
    doubts_done(&forgetting->doubts);
}

static void confirmation_ask(const struct forgetting *forgetting)
{
    const struct surveyed_generation *doomed = forgetting->doomed;
    uint32_t count = doomed->checkpoint_count;
    char time[TIME_TEXT_BYTES], line[2 * OBJECT_HEX_BYTES];
    (void)fprintf(stderr, "Generation %s has %u checkpoint%s%s%s.\n", forgetting->hex, count,
                  plural(count), count > 0 ? ", until " : "",
                  count > 0 ? text_time(doomed->checkpoints[count - 1].time_ms, time) : "");
    (void)fprintf(stderr,
                  "No cluster may use it any more; an idle one cannot be seen from here.\n"
                  "To remove it for good, type %.*s: ",
                  SHORT_ID_BYTES, forgetting->hex);
    if (fgets(line, sizeof line, stdin) == NULL ||
        !slice_equals(typed_trim(slice_of(line)), slice_from(forgetting->hex, SHORT_ID_BYTES)))
        tool_fail(forgetting->offline.tool, "not confirmed, so nothing is removed");
}

/* ---- removing ---- */

static enum error next_remove_await(struct procedure *self, void *context, size_t index,
                                    struct failure *failure)
{
    struct forgetting *forgetting = context;
    struct bucket_request request;
    (void)index;
    bucket_request_init(&request, forgetting->offline.bucket, BUCKET_REMOVE, forgetting->next_key);
    forgetting->next_key += strlen(forgetting->next_key) + 1;
    enum error error = transfer_await(self, &request, failure);
    forgetting->removed++;
    return error;
}

/* It spares the format object. */
static enum error folder_remove_await(struct procedure *self, struct forgetting *forgetting,
                                      const char *folder, struct failure *failure)
{
    struct bucket_listing listing = {.bucket = forgetting->offline.bucket};
    const struct bucket_entry *entry;
    struct text keys = {0};
    size_t count = 0;
    (void)snprintf(listing.folder, sizeof listing.folder, "%s", folder);
    while (!keys.failed && (entry = bucket_listing_next_await(self, &listing)) != NULL) {
        forgetting->bytes += entry->size;
        if (strcmp(entry->key, forgetting->format) == 0)
            continue;
        text_add_bytes(&keys, entry->key, strlen(entry->key) + 1);
        count++;
    }
    if (keys.failed)
        bucket_listing_fail(&listing, ERROR_OUT_OF_MEMORY);
    enum error error = bucket_listing_end(&listing, failure);
    forgetting->next_key = keys.bytes;
    if (error == ERROR_NONE)
        error =
            transfers_await(self, count, LANES, next_remove_await, forgetting, "remove", failure);
    text_done(&keys);
    return error;
}

static enum error generation_remove_await(struct procedure *self, void *context,
                                          struct failure *failure)
{
    struct forgetting *forgetting = context;
    char checkpoints[BUCKET_KEY_BYTES], all[BUCKET_KEY_BYTES];
    object_folder(OBJECT_FORMAT, &forgetting->doomed->generation.id, forgetting->format);
    object_folder(OBJECT_CHECKPOINT, &forgetting->doomed->generation.id, checkpoints);
    (void)snprintf(all, sizeof all, "%s/", forgetting->hex);
    enum error error = folder_remove_await(self, forgetting, checkpoints, failure);
    if (error == ERROR_NONE)
        error = folder_remove_await(self, forgetting, all, failure);
    if (error != ERROR_NONE)
        return error;
    forgetting->next_key = forgetting->format;
    return next_remove_await(self, forgetting, 0, failure);
}

static void doomed_check(struct forgetting *forgetting)
{
    struct backup_command *command = forgetting->command;
    offline_open(&forgetting->offline, command, true);
    if (forgetting->offline.bucket->is_read_only)
        tool_fail(&command->tool, "topicfs.backup.read.only is set, so nothing is removed");
    if (backup_survey_find(&forgetting->offline.survey, command->generation, &forgetting->doomed,
                           &forgetting->failure) != ERROR_NONE)
        tool_fail(&command->tool, "%s", forgetting->failure.where);
    object_hex(&forgetting->doomed->generation.id, forgetting->hex);
    if (!command->is_forced)
        life_check(forgetting);
    doubts_check(forgetting);
    use_check(forgetting);
}

int backup_forget_run(struct backup_command *command)
{
    struct forgetting forgetting = {.command = command};
    char head[PROGRESS_BYTES], size[AMOUNT_BYTES];
    doomed_check(&forgetting);
    if (!command->is_confirmed)
        confirmation_ask(&forgetting);
    offline_start(&forgetting.offline, generation_remove_await, &forgetting);
    while (offline_waits(&forgetting.offline)) {
        (void)snprintf(head, sizeof head, "%lld objects removed", (long long)forgetting.removed);
        progress_show(&forgetting.progress, head, 0, 0);
    }
    progress_clear(&forgetting.progress);
    if (forgetting.offline.failure.code != ERROR_NONE)
        tool_fail(&command->tool, "%s; run the command again to go on",
                  forgetting.offline.failure.where);
    tool_print("removed generation %s: %lld object%s, %s\n", forgetting.hex,
               (long long)forgetting.removed, plural(forgetting.removed),
               size_text(forgetting.bytes, size));
    offline_close(&forgetting.offline);
    return EXIT_SUCCESS;
}
