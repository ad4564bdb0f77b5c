/* SPDX-License-Identifier: Apache-2.0 */
/* A generation that was restored from this one takes its place, unless this one writes a later
 * checkpoint (backup_survey_is_current). An idle cluster writes none, and would pass for lost. So
 * its controller looks for such copies, and answers each with a checkpoint. */
#include "backup/rounds/state.h"

#include "backup/listing.h"
#include "base/byteorder.h"

enum {
    DIRECTORY_LOOK_MS = 1000,
    SERVER_LOOK_MS_MIN = 5000, /* A server charges for each request. */
    LOOK_TIMEOUT_MS = 2000,
    /* A directory shows a new folder a moment before its format object. */
    READINGS_PER_CHANGE = 2
};

static int64_t look_interval_ms(const struct rounds *rounds)
{
    int64_t interval_ms = rounds_setting(rounds, "topicfs.backup.interval.ms");
    if (rounds->backup->bucket->url[0] == '/')
        return DIRECTORY_LOOK_MS;
    return interval_ms > SERVER_LOOK_MS_MIN ? interval_ms : SERVER_LOOK_MS_MIN;
}

/* Sums up the ids of the other generations. 0: there is none. */
static enum error others_sum_await(struct procedure *self, const struct rounds *rounds,
                                   uint64_t *ret_sum)
{
    struct bucket_listing listing = {.bucket = rounds->backup->bucket,
                                     .lists_folders = true,
                                     .first_timeout_ms = LOOK_TIMEOUT_MS};
    const struct bucket_entry *entry;
    *ret_sum = 0;
    while ((entry = bucket_listing_next_await(self, &listing)) != NULL) {
        struct uuid id;
        if (object_hex_read(entry->key, &id) && !uuid_equals(&id, &rounds->opening.generation))
            *ret_sum += load_be64(id.bytes) | 1;
    }
    return bucket_listing_end(&listing, &(struct failure){0});
}

/* The next look repeats one that fails. Rounds and the check report a bucket that stays away. */
void copies_look_await(struct procedure *self, struct rounds *rounds)
{
    struct copies *copies = &rounds->copies;
    uint64_t sum;
    if (others_sum_await(self, rounds, &sum) != ERROR_NONE)
        return;
    if (sum != copies->others_sum)
        copies->readings = 0;
    copies->others_sum = sum;
    if (sum == 0 || copies->readings >= READINGS_PER_CHANGE)
        return;
    struct backup_survey survey = {.bucket = rounds->backup->bucket, .omits_checkpoints = true};
    copies->readings += backup_survey_await(self, &survey, &(struct failure){0}) == ERROR_NONE;
    for (uint32_t i = 0; i < survey.generation_count; i++) {
        const struct generation *found = &survey.generations[i].generation;
        if (uuid_equals(&found->parent, &rounds->opening.generation) &&
            found->created_ms > copies->newest_ms)
            copies->newest_ms = found->created_ms;
    }
    backup_survey_done(&survey);
}

bool copies_want_checkpoint(const struct rounds *rounds)
{
    return rounds->copies.newest_ms >= rounds->opening.last_ms;
}

static void look_run(struct procedure *self)
{
    struct rounds *rounds = container_of(self, struct rounds, copies.procedure);
    int64_t known_ms = rounds->copies.newest_ms;
    copies_look_await(self, rounds);
    if (rounds->copies.newest_ms > known_ms && copies_want_checkpoint(rounds)) {
        rounds->round_begun_ms = INT64_MIN / 2;
        rounds_review_soon(rounds);
    }
}

void copies_review(struct rounds *rounds)
{
    struct copies *copies = &rounds->copies;
    int64_t now_ms = rounds_now_ms(rounds);
    if (!rounds->opening.is_open || procedure_is_running(&copies->procedure))
        return;
    /* A new checkpoint has answered all copies so far, so a busy cluster needs no look. */
    bool has_written = copies->last_ms != rounds->opening.last_ms;
    if (!has_written && now_ms < copies->due_ms)
        return;
    copies->last_ms = rounds->opening.last_ms;
    copies->due_ms = now_ms + look_interval_ms(rounds);
    if (!has_written)
        procedure_start(&copies->procedure, rounds->executor, look_run, NULL);
}
