/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the generations and checkpoints of a bucket, and chooses among them. */
#include "backup/survey.h"

#include "backup/listing.h"
#include "base/calendar.h"
#include "base/memory.h"
#include "base/text.h"

enum {
    GENERATIONS_MAX = 10000,
    CHECKPOINTS_MAX = 1 << 22,
    FORMAT_BYTES_MAX = 1 << 16,
    HURRIED_MS = 10000
};

/* An array with room for one more element. Its capacity is the next power of two. */
static void *grown(void *array, uint32_t count, size_t size)
{
    if ((count & (count - 1)) != 0)
        return array;
    return memory_resize(array, (count == 0 ? 1 : 2 * (size_t)count) * size);
}

static int generation_compare(const void *left, const void *right)
{
    const struct generation *a = &((const struct surveyed_generation *)left)->generation;
    const struct generation *b = &((const struct surveyed_generation *)right)->generation;
    if (a->created_ms != b->created_ms)
        return a->created_ms < b->created_ms ? -1 : 1;
    return memcmp(a->id.bytes, b->id.bytes, UUID_BYTES);
}

static enum error listing_refuse(struct bucket_listing *listing, int most, const char *things,
                                 struct failure *failure)
{
    (void)bucket_listing_end(listing, failure);
    return failure_because(failure, ERROR_TOO_LARGE, "list %s: more than %d %s", listing->folder,
                           most, things);
}

static enum error generations_list_await(struct procedure *self, struct backup_survey *survey,
                                         struct failure *failure)
{
    struct bucket_listing listing = {.bucket = survey->bucket,
                                     .lists_folders = true,
                                     .first_timeout_ms = survey->is_hurried ? HURRIED_MS : 0};
    const struct bucket_entry *entry;
    while ((entry = bucket_listing_next_await(self, &listing)) != NULL) {
        struct uuid id;
        if (!object_hex_read(entry->key, &id) ||
            strcmp(entry->key + OBJECT_HEX_BYTES - 1, "/") != 0)
            continue;
        if (survey->generation_count == GENERATIONS_MAX)
            return listing_refuse(&listing, GENERATIONS_MAX, "generations", failure);
        struct surveyed_generation *all =
            grown(survey->generations, survey->generation_count, sizeof *all);
        if (all == NULL) {
            bucket_listing_fail(&listing, ERROR_OUT_OF_MEMORY);
            break;
        }
        survey->generations = all;
        all[survey->generation_count++] = (struct surveyed_generation){.generation.id = id};
    }
    return bucket_listing_end(&listing, failure);
}

static enum error format_read_await(struct procedure *self, struct bucket *bucket,
                                    struct surveyed_generation *found, struct failure *failure)
{
    char key[BUCKET_KEY_BYTES];
    struct bucket_request get;
    struct generation generation;
    object_folder(OBJECT_FORMAT, &found->generation.id, key);
    object_get_init(&get, bucket, key);
    get.size = FORMAT_BYTES_MAX;
    enum error error = bucket_await(self, &get);
    if (error == ERROR_NONE &&
        generation_decode(&found->generation.id, slice_from(get.body->data, get.body->size),
                          &generation))
        found->generation = generation;
    else
        found->is_damaged = true;
    bucket_request_done(&get);
    if (error == ERROR_NOT_FOUND || error == ERROR_CORRUPT_MESSAGE || error == ERROR_TOO_LARGE)
        return ERROR_NONE;
    *failure = get.failure;
    return error;
}

/* Adds the checkpoints that follow the known ones. *total counts those of all generations. */
static enum error checkpoints_list_await(struct procedure *self, struct bucket *bucket,
                                         struct surveyed_generation *found, uint32_t *total,
                                         struct failure *failure)
{
    struct bucket_listing listing = {.bucket = bucket};
    const struct bucket_entry *entry;
    object_folder(OBJECT_CHECKPOINT, &found->generation.id, listing.folder);
    if (found->checkpoint_count > 0)
        checkpoint_key(&found->checkpoints[found->checkpoint_count - 1], listing.after);
    while ((entry = bucket_listing_next_await(self, &listing)) != NULL) {
        struct checkpoint_name name;
        if (!checkpoint_key_read(entry->key, &name))
            continue;
        if ((*total)++ == CHECKPOINTS_MAX)
            return listing_refuse(&listing, CHECKPOINTS_MAX, "checkpoints", failure);
        struct checkpoint_name *all =
            grown(found->checkpoints, found->checkpoint_count, sizeof *all);
        if (all == NULL) {
            bucket_listing_fail(&listing, ERROR_OUT_OF_MEMORY);
            break;
        }
        found->checkpoints = all;
        name.stored_ms = entry->modified_ms;
        all[found->checkpoint_count++] = name;
    }
    return bucket_listing_end(&listing, failure);
}

/* Looks for tails of missing checkpoints: in the folder of the newest one's hour, and for a page
 * more in the ring of folders. */
static enum error tails_list_await(struct procedure *self, struct bucket *bucket,
                                   struct surveyed_generation *found, struct failure *failure)
{
    struct uuid first = tail_id_make(backup_survey_newest_ms(found), 0, 0);
    char start[BUCKET_KEY_BYTES] = "";
    uint32_t others = 0; /* These tails lie outside the folder of that hour. */
    object_key(OBJECT_TAIL, &found->generation.id, &first, start);
    for (;;) {
        struct bucket_listing listing = {.bucket = bucket};
        const struct bucket_entry *entry;
        object_folder(OBJECT_TAIL, &found->generation.id, listing.folder);
        memcpy(listing.after, start, sizeof start);
        while ((entry = bucket_listing_next_await(self, &listing)) != NULL) {
            int64_t base_ms = tail_key_base_ms(entry->key);
            if (base_ms > found->built_on_ms)
                found->built_on_ms = base_ms;
            others += strncmp(entry->key, start, strlen(listing.folder) + 2) != 0;
            listing.has_enough = others >= BUCKET_ENTRIES_MAX;
        }
        enum error error = bucket_listing_end(&listing, failure);
        if (error != ERROR_NONE || listing.has_enough || start[0] == '\0')
            return error;
        start[0] = '\0'; /* The ring goes on at its first folder. */
    }
}

enum error backup_survey_await(struct procedure *self, struct backup_survey *survey,
                               struct failure *ret_failure)
{
    uint32_t total = 0;
    backup_survey_done(survey);
    enum error error = generations_list_await(self, survey, ret_failure);
    for (uint32_t i = 0; error == ERROR_NONE && i < survey->generation_count; i++) {
        struct surveyed_generation *found = &survey->generations[i];
        error = format_read_await(self, survey->bucket, found, ret_failure);
        if (error == ERROR_NONE && !survey->omits_checkpoints)
            error = checkpoints_list_await(self, survey->bucket, found, &total, ret_failure);
        if (error == ERROR_NONE && survey->is_hurried)
            error = tails_list_await(self, survey->bucket, found, ret_failure);
        /* A living cluster may have written the checkpoints of those tails meanwhile. */
        if (error == ERROR_NONE && found->built_on_ms > 0 &&
            found->built_on_ms >= backup_survey_newest_ms(found))
            error = checkpoints_list_await(self, survey->bucket, found, &total, ret_failure);
    }
    if (error != ERROR_NONE)
        backup_survey_done(survey);
    else if (survey->generation_count > 1)
        qsort(survey->generations, survey->generation_count, sizeof *survey->generations,
              generation_compare);
    return error;
}

void backup_survey_done(struct backup_survey *survey)
{
    for (uint32_t i = 0; i < survey->generation_count; i++)
        memory_free(survey->generations[i].checkpoints);
    memory_free(survey->generations);
    survey->generations = NULL;
    survey->generation_count = 0;
}

/* ---- choosing ---- */

bool backup_survey_is_current(const struct backup_survey *survey,
                              const struct surveyed_generation *found)
{
    if (found->checkpoint_count == 0)
        return false;
    for (uint32_t i = 0; i < survey->generation_count; i++) {
        const struct surveyed_generation *child = &survey->generations[i];
        if (child != found && child->checkpoint_count > 0 && !child->generation.is_partial &&
            uuid_equals(&child->generation.parent, &found->generation.id) &&
            backup_survey_newest_ms(found) <= child->generation.created_ms)
            return false;
    }
    return true;
}

enum error backup_survey_find(const struct backup_survey *survey, const char *generation,
                              const struct surveyed_generation **ret_found, struct failure *failure)
{
    *ret_found = NULL;
    for (uint32_t i = 0; i < survey->generation_count; i++) {
        char hex[OBJECT_HEX_BYTES];
        object_hex(&survey->generations[i].generation.id, hex);
        if (generation[0] == '\0' || strncmp(hex, generation, strlen(generation)) != 0)
            continue;
        if (*ret_found != NULL)
            return failure_because(failure, ERROR_INVALID_REQUEST,
                                   "several generations begin with %s: give more digits",
                                   generation);
        *ret_found = &survey->generations[i];
    }
    if (*ret_found != NULL)
        return ERROR_NONE;
    (void)failure_because(failure, ERROR_NOT_FOUND,
                          "the backup has no generation %.40s: see topicfs backup list",
                          generation);
    return ERROR_NOT_FOUND;
}

static const struct surveyed_generation *generation_of(const struct backup_survey *survey,
                                                       const struct uuid *id)
{
    for (uint32_t i = 0; i < survey->generation_count; i++)
        if (uuid_equals(&survey->generations[i].generation.id, id))
            return &survey->generations[i];
    return NULL;
}

/* Helps the operator to tell the original from its copy. */
static const char *descent_text(const struct backup_survey *survey,
                                const struct surveyed_generation *found)
{
    const struct surveyed_generation *parent = generation_of(survey, &found->generation.parent);
    if (found->generation.is_partial)
        return " restored in part";
    return parent != NULL && backup_survey_is_current(survey, parent) ? " (a copy)" : "";
}

static enum error current_find(const struct backup_survey *survey,
                               const struct surveyed_generation **ret_found,
                               struct failure *failure)
{
    enum { SHOWN = 3 };
    char list[SHOWN * 64] = "", hex[OBJECT_HEX_BYTES], time[TIME_TEXT_BYTES];
    uint32_t count = 0;
    for (uint32_t i = survey->generation_count; i-- > 0;) {
        const struct surveyed_generation *found = &survey->generations[i];
        if (!backup_survey_is_current(survey, found))
            continue;
        *ret_found = found;
        if (count++ >= SHOWN)
            continue;
        size_t size = strlen(list);
        object_hex(&found->generation.id, hex);
        (void)snprintf(list + size, sizeof list - size, "%s%.8s until %.20s%s",
                       size > 0 ? ", " : "", hex, text_time(backup_survey_newest_ms(found), time),
                       descent_text(survey, found));
    }
    if (count == 0)
        return failure_because(failure, ERROR_NOT_FOUND, "%.200s has no checkpoint",
                               survey->bucket->url);
    if (count > 1)
        return failure_because(failure, ERROR_INVALID_REQUEST,
                               "%u generations could be meant (%s%s): name one with --generation, "
                               "or -o generation= for a mount",
                               count, list, count > SHOWN ? ", ..." : "");
    return ERROR_NONE;
}

/* A name has a random part, so it needs no generation. `only` may be NULL. */
static enum error named_find(const struct backup_survey *survey,
                             const struct surveyed_generation *only, const char *wanted,
                             struct checkpoint_name *ret_name, struct failure *failure)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < survey->generation_count; i++) {
        const struct surveyed_generation *found = &survey->generations[i];
        for (uint32_t j = 0; (only == NULL || only == found) && j < found->checkpoint_count; j++) {
            if (strcmp(found->checkpoints[j].text, wanted) != 0)
                continue;
            *ret_name = found->checkpoints[j];
            count++;
        }
    }
    if (count > 1)
        return failure_because(failure, ERROR_INVALID_REQUEST,
                               "several generations have a checkpoint %s: name one with "
                               "--generation",
                               wanted);
    if (count == 0)
        return failure_because(failure, ERROR_NOT_FOUND,
                               "%s has no checkpoint '%.40s': give a name from topicfs backup "
                               "list, or a time such as 2026-12-26T15:30:00Z",
                               only == NULL ? "the backup" : "that generation", wanted);
    return ERROR_NONE;
}

/* The newest whole checkpoint that is not later, else the oldest whole one. NULL: none is whole. */
static const struct checkpoint_name *whole_near(const struct surveyed_generation *found,
                                                int64_t until_ms)
{
    const struct checkpoint_name *near = NULL;
    for (uint32_t i = found->checkpoint_count;
         i-- > 0 && (near == NULL || near->time_ms > until_ms);)
        if (found->checkpoints[i].is_whole)
            near = &found->checkpoints[i];
    return near;
}

const struct checkpoint_name *backup_survey_last(const struct backup_survey *survey,
                                                 const struct uuid *generation, int64_t before_ms)
{
    const struct surveyed_generation *found = generation_of(survey, generation);
    for (uint32_t i = found == NULL ? 0 : found->checkpoint_count; i-- > 0;)
        if (found->checkpoints[i].time_ms < before_ms)
            return &found->checkpoints[i];
    return NULL;
}

/* NULL also if the cluster has left a generation since its restore: the history has a hole there.
 * Restored checkpoints get older from child to parent, so no walk goes round. */
static const struct surveyed_generation *parent_of(const struct backup_survey *survey,
                                                   const struct surveyed_generation *child)
{
    const struct generation *own = &child->generation;
    for (const struct surveyed_generation *each = survey->generations; each < child; each++)
        if (each->checkpoint_count > 0 &&
            uuid_equals(&each->generation.cluster_id, &own->cluster_id))
            return NULL;
    const struct surveyed_generation *parent = generation_of(survey, &own->parent);
    return parent != NULL && parent->generation.parent_ms < own->parent_ms ? parent : NULL;
}

bool backup_survey_go_to_parent(const struct backup_survey *survey, struct checkpoint_name *name)
{
    const struct surveyed_generation *child = generation_of(survey, &name->generation);
    const struct surveyed_generation *parent = child == NULL ? NULL : parent_of(survey, child);
    for (uint32_t i = parent == NULL ? 0 : parent->checkpoint_count; i-- > 0;) {
        if (parent->checkpoints[i].is_whole &&
            parent->checkpoints[i].time_ms <= child->generation.parent_ms) {
            *name = parent->checkpoints[i];
            return true;
        }
    }
    return false;
}

struct checkpoint_name *backup_survey_history(const struct backup_survey *survey,
                                              const struct checkpoint_name *name,
                                              struct arena *arena, uint32_t *ret_count)
{
    size_t most = 1;
    for (uint32_t i = 0; i < survey->generation_count; i++)
        most += survey->generations[i].checkpoint_count;
    struct checkpoint_name *names = arena_allocate_array(arena, most, sizeof *names), last = *name;
    *ret_count = 0;
    if (names == NULL)
        return NULL;
    do {
        const struct surveyed_generation *found = generation_of(survey, &last.generation);
        names[(*ret_count)++] = last;
        for (uint32_t i = found == NULL ? 0 : found->checkpoint_count; i-- > 0;)
            if (found->checkpoints[i].time_ms < last.time_ms)
                names[(*ret_count)++] = found->checkpoints[i];
    } while (backup_survey_go_to_parent(survey, &last));
    return names;
}

void backup_survey_suggest(const struct backup_survey *survey, const struct checkpoint_name *name,
                           struct failure *failure)
{
    const struct surveyed_generation *found = generation_of(survey, &name->generation);
    const struct checkpoint_name *near =
        found == NULL ? NULL : whole_near(found, name->time_ms - 1);
    size_t size = strlen(failure->where);
    if (near != NULL && near->time_ms < name->time_ms)
        (void)snprintf(failure->where + size, sizeof failure->where - size,
                       "; try the checkpoint before it, %s", near->text);
}

/* Some buckets give whole seconds. */
static bool was_stored_by(const struct checkpoint_name *name, int64_t time_ms)
{
    return name->stored_ms + (name->stored_ms % 1000 == 0 ? 999 : 0) <= time_ms;
}

/* The newest whole checkpoint that was stored by that time, but was named by a clock that was
 * ahead. `near` is the choice by names. NULL: there is none.
 *
 * The bucket's clock may be the wrong one. So it counts only if the names have stood still, which
 * they do after a correction, or if they have moved away from it since `near`. */
static const struct checkpoint_name *misdated_near(const struct surveyed_generation *found,
                                                   const struct checkpoint_name *near,
                                                   int64_t until_ms)
{
    enum { MOVED_MS = 60000, STILL_FACTOR = 100 };
    const struct checkpoint_name *name = found->checkpoints + found->checkpoint_count - 1;
    while (name > near && !(name->is_whole && was_stored_by(name, until_ms)))
        name--;
    if (name == near || !checkpoint_name_is_ahead(name) || name->stored_ms == near->stored_ms ||
        (near->time_ms <= until_ms && name->stored_ms < near->stored_ms - MOVED_MS))
        return NULL;
    int64_t step_ms = name->time_ms - name[-1].time_ms;
    bool is_still = step_ms == 1 || step_ms * STILL_FACTOR < name->stored_ms - name[-1].stored_ms;
    bool has_moved = name->time_ms - near->time_ms > name->stored_ms - near->stored_ms + MOVED_MS;
    return is_still || has_moved ? name : NULL;
}

/* If the bucket's clock has gone back too, the time has come twice. */
static enum error misdated_check(const struct checkpoint_name *near,
                                 const struct checkpoint_name *misdated, struct failure *failure)
{
    enum { LATE_PUT_MS = 10000 };
    for (const struct checkpoint_name *name = near; name < misdated; name++)
        if (name->stored_ms > misdated->stored_ms + LATE_PUT_MS)
            return failure_because(failure, ERROR_INVALID_REQUEST,
                                   "the clock was set back, so name the checkpoint: %s has that "
                                   "time by the new clock, and %s is nearest by the old one",
                                   misdated->text, near->text);
    return ERROR_NONE;
}

static enum error whole_find(const struct backup_survey *survey,
                             const struct surveyed_generation *found, int64_t until_ms,
                             struct checkpoint_name *ret_name, struct failure *failure)
{
    const struct checkpoint_name *oldest = whole_near(found, until_ms);
    char hex[OBJECT_HEX_BYTES], time[TIME_TEXT_BYTES];
    const struct checkpoint_name *misdated =
        oldest != NULL ? misdated_near(found, oldest, until_ms) : NULL;
    /* Before the restore the history is the parent's. Its later checkpoints are another history. */
    while (misdated == NULL && found->checkpoint_count > 0 &&
           until_ms < (oldest != NULL ? oldest : found->checkpoints)->time_ms) {
        const struct surveyed_generation *parent = parent_of(survey, found);
        if (parent == NULL || parent->checkpoint_count == 0)
            break;
        int64_t restored_ms = found->generation.parent_ms;
        if (restored_ms < until_ms)
            until_ms = restored_ms;
        found = parent;
        oldest = whole_near(found, until_ms);
        if (oldest != NULL && until_ms < restored_ms)
            misdated = misdated_near(found, oldest, until_ms);
        if (misdated != NULL && misdated->time_ms > restored_ms)
            misdated = whole_near(found, restored_ms);
    }
    if (misdated != NULL) {
        *ret_name = *misdated;
        return misdated_check(oldest, misdated, failure);
    }
    if (oldest != NULL && oldest->time_ms <= until_ms) {
        *ret_name = *oldest;
        return ERROR_NONE;
    }
    object_hex(&found->generation.id, hex);
    if (oldest != NULL)
        return failure_because(failure, ERROR_NOT_FOUND,
                               "generation %.8s has no whole checkpoint that old: the oldest is %s "
                               "of %s",
                               hex, oldest->text, text_time(oldest->time_ms, time));
    if (found->checkpoint_count == 0)
        return failure_because(failure, ERROR_NOT_FOUND, "generation %.8s has no checkpoint", hex);
    return failure_because(failure, ERROR_NOT_FOUND,
                           "generation %.8s has no checkpoint with whole transactions: "
                           "--checkpoint %s takes the newest torn one",
                           hex, found->checkpoints[found->checkpoint_count - 1].text);
}

struct failure backup_survey_doubt(const struct backup_survey *survey,
                                   const struct checkpoint_name *name)
{
    const struct surveyed_generation *own = generation_of(survey, &name->generation);
    const struct checkpoint_name *whole = own == NULL ? NULL : whole_near(own, INT64_MAX);
    char hex[OBJECT_HEX_BYTES], time[TIME_TEXT_BYTES];
    struct failure doubt = {0};
    if (own == NULL || (whole != NULL && whole->time_ms > name->time_ms))
        return doubt;
    /* A generation that lacks all its checkpoints may be the one that replaced this one. */
    for (uint32_t i = 0; i < survey->generation_count; i++) {
        const struct surveyed_generation *found = &survey->generations[i];
        if ((found != own && found->checkpoint_count > 0) ||
            !backup_survey_lacks_checkpoints(found) || found->built_on_ms <= name->time_ms)
            continue;
        object_hex(&found->generation.id, hex);
        (void)failure_because(&doubt, ERROR_CORRUPT_MESSAGE,
                              "the bucket is half copied: generation %.8s lacks its checkpoint of "
                              "%s, which has later records",
                              hex, text_time(found->built_on_ms, time));
        return doubt;
    }
    if (own->built_on_ms == backup_survey_newest_ms(own))
        (void)failure_because(&doubt, ERROR_NOT_FOUND,
                              "the bucket has later records, but no checkpoint of them: their "
                              "round had not ended, or the bucket is half copied");
    return doubt;
}

enum error backup_survey_choose(const struct backup_survey *survey, const char *generation,
                                const struct uuid *own, const char *wanted,
                                struct checkpoint_name *ret_name, struct failure *failure)
{
    const struct surveyed_generation *found = NULL;
    enum error error = ERROR_NONE;
    if (generation[0] != '\0')
        error = backup_survey_find(survey, generation, &found, failure);
    if (error != ERROR_NONE)
        return error;
    int64_t until_ms = INT64_MAX;
    struct calendar_time time;
    if (calendar_parse(slice_of(wanted), &time))
        until_ms = time.seconds * 1000 + time.nanoseconds / 1000000;
    else if (wanted[0] != '\0')
        return named_find(survey, found, wanted, ret_name, failure);
    if (found == NULL && own != NULL && !uuid_is_zero(own)) {
        char hex[OBJECT_HEX_BYTES];
        object_hex(own, hex);
        error = backup_survey_find(survey, hex, &found, failure);
    } else if (found == NULL) {
        error = current_find(survey, &found, failure);
    }
    return error != ERROR_NONE || found == NULL
               ? error
               : whole_find(survey, found, until_ms, ret_name, failure);
}
