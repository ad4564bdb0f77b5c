/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the generations and checkpoints of a bucket, and chooses among them. */
#include "backup/survey.h"

#include "backup/listing.h"
#include "base/assertion.h"
#include "base/calendar.h"
#include "base/memory.h"
#include "base/text.h"

enum {
    GENERATIONS_MAX = 10000,
    CHECKPOINTS_MAX = 1 << 22,
    FORMAT_BYTES_MAX = 1 << 16,
    HURRIED_MS = 10000
};

struct surveying {
    struct backup_survey *survey;
    struct bucket_listing listing;
    struct bucket_request format;
    uint32_t next; /* The generation that is being read. */
    uint32_t checkpoint_count;
    enum { LISTED_ALL, LISTED_CHECKPOINTS, LISTED_LATER_TAILS, LISTED_TAILS } step;
    uint32_t other_tails; /* Outside the folder of the newest checkpoint's hour. */
    bool is_cancelled;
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

static void finish(struct backup_survey *survey, enum error error, const struct failure *failure)
{
    survey->error = error;
    if (error != ERROR_NONE)
        survey->failure = *failure;
    memory_free(survey->implementation);
    survey->implementation = NULL;
    if (error != ERROR_NONE)
        backup_survey_done(survey);
    else if (survey->generation_count > 1)
        qsort(survey->generations, survey->generation_count, sizeof *survey->generations,
              generation_compare);
    survey->done(survey);
}

static enum error generation_found(struct bucket_listing *listing, const struct bucket_entry *entry)
{
    struct backup_survey *survey = container_of(listing, struct surveying, listing)->survey;
    struct uuid id;
    if (!object_hex_read(entry->key, &id) || strcmp(entry->key + OBJECT_HEX_BYTES - 1, "/") != 0)
        return ERROR_NONE;
    if (survey->generation_count == GENERATIONS_MAX)
        return failure_because(&listing->failure, ERROR_TOO_LARGE, "more than %d generations",
                               GENERATIONS_MAX);
    struct surveyed_generation *all =
        grown(survey->generations, survey->generation_count, sizeof *all);
    if (all == NULL)
        return ERROR_OUT_OF_MEMORY;
    survey->generations = all;
    all[survey->generation_count++] = (struct surveyed_generation){.generation.id = id};
    return ERROR_NONE;
}

static enum error checkpoint_found(struct bucket_listing *listing, const struct bucket_entry *entry)
{
    struct surveying *surveying = container_of(listing, struct surveying, listing);
    struct surveyed_generation *found = &surveying->survey->generations[surveying->next - 1];
    struct checkpoint_name name;
    if (!checkpoint_key_read(entry->key, &name))
        return ERROR_NONE;
    if (surveying->checkpoint_count++ == CHECKPOINTS_MAX)
        return failure_because(&listing->failure, ERROR_TOO_LARGE, "more than %d checkpoints",
                               CHECKPOINTS_MAX);
    struct checkpoint_name *all = grown(found->checkpoints, found->checkpoint_count, sizeof *all);
    if (all == NULL)
        return ERROR_OUT_OF_MEMORY;
    found->checkpoints = all;
    all[found->checkpoint_count++] = name;
    return ERROR_NONE;
}

static void format_came(struct bucket_request *request)
{
    struct surveying *surveying = container_of(request, struct surveying, format);
    struct backup_survey *survey = surveying->survey;
    struct surveyed_generation *found = &survey->generations[surveying->next++];
    struct generation generation;
    enum error error = request->error;
    if (error == ERROR_NONE &&
        generation_decode(&found->generation.id,
                          slice_from(request->body->data, request->body->size), &generation))
        found->generation = generation;
    else
        found->is_damaged = true;
    bucket_request_done(request);
    if (error == ERROR_NOT_FOUND || error == ERROR_CORRUPT_MESSAGE || error == ERROR_TOO_LARGE)
        error = ERROR_NONE;
    if (error == ERROR_NONE && surveying->is_cancelled)
        error = failure_at(&request->failure, ERROR_INTERRUPTED, "get %s", request->key);
    if (error != ERROR_NONE) {
        finish(survey, error, &request->failure);
        return;
    }
    object_folder(OBJECT_CHECKPOINT, &found->generation.id, surveying->listing.folder);
    surveying->listing.lists_folders = false;
    surveying->listing.first_timeout_ms = 0;
    surveying->listing.each = checkpoint_found;
    surveying->listing.after[0] = '\0';
    surveying->step = survey->is_hurried ? LISTED_CHECKPOINTS : LISTED_ALL;
    bucket_listing_start(&surveying->listing);
}

static enum error tail_found(struct bucket_listing *listing, const struct bucket_entry *entry)
{
    struct surveying *surveying = container_of(listing, struct surveying, listing);
    struct surveyed_generation *found = &surveying->survey->generations[surveying->next - 1];
    int64_t base_ms = tail_key_base_ms(entry->key);
    if (base_ms > found->built_on_ms)
        found->built_on_ms = base_ms;
    surveying->other_tails += strncmp(entry->key, listing->after, strlen(listing->folder) + 2) != 0;
    listing->has_enough = surveying->other_tails >= BUCKET_ENTRIES_MAX;
    return ERROR_NONE;
}

/* Looks for tails of missing checkpoints: in the folder of the newest one's hour, and for a page
 * more in the ring of folders. False: the generation needs no further listing. */
static bool tails_list(struct surveying *surveying)
{
    struct bucket_listing *listing = &surveying->listing;
    const struct surveyed_generation *found = &surveying->survey->generations[surveying->next - 1];
    int64_t newest_ms = backup_survey_newest_ms(found);
    listing->after[0] = '\0';
    if (surveying->step == LISTED_CHECKPOINTS) {
        struct uuid first = tail_id_make(newest_ms, 0, 0);
        object_folder(OBJECT_TAIL, &found->generation.id, listing->folder);
        object_key(OBJECT_TAIL, &found->generation.id, &first, listing->after);
        listing->each = tail_found;
        surveying->other_tails = 0;
        surveying->step = LISTED_LATER_TAILS;
    } else if (surveying->step == LISTED_LATER_TAILS && !listing->has_enough) {
        surveying->step = LISTED_TAILS;
    } else if (found->built_on_ms > 0 && found->built_on_ms >= newest_ms) {
        /* A living cluster may have written those checkpoints meanwhile. */
        object_folder(OBJECT_CHECKPOINT, &found->generation.id, listing->folder);
        if (found->checkpoint_count > 0)
            checkpoint_key(&found->checkpoints[found->checkpoint_count - 1], listing->after);
        listing->each = checkpoint_found;
        surveying->step = LISTED_ALL;
    } else {
        return false;
    }
    bucket_listing_start(listing);
    return true;
}

static void listed(struct bucket_listing *listing)
{
    struct surveying *surveying = container_of(listing, struct surveying, listing);
    struct backup_survey *survey = surveying->survey;
    if (listing->error == ERROR_NONE && surveying->step != LISTED_ALL && tails_list(surveying))
        return;
    if (listing->error != ERROR_NONE || surveying->next == survey->generation_count) {
        finish(survey, listing->error, &listing->failure);
        return;
    }
    char key[BUCKET_KEY_BYTES];
    object_folder(OBJECT_FORMAT, &survey->generations[surveying->next].generation.id, key);
    object_get_init(&surveying->format, survey->bucket, key);
    surveying->format.size = FORMAT_BYTES_MAX;
    surveying->format.done = format_came;
    bucket_start(&surveying->format);
}

static void refused(struct task *task)
{
    struct failure failure = {0};
    finish(container_of(task, struct backup_survey, task),
           failure_at(&failure, ERROR_OUT_OF_MEMORY, "list the backup"), &failure);
}

void backup_survey_start(struct backup_survey *survey)
{
    backup_survey_done(survey);
    survey->failure = (struct failure){0};
    struct surveying *surveying = memory_allocate(sizeof *surveying);
    if (surveying == NULL) {
        survey->task.run = refused;
        executor_post(survey->bucket->executor, &survey->task);
        return;
    }
    survey->implementation = surveying;
    surveying->survey = survey;
    surveying->listing =
        (struct bucket_listing){.bucket = survey->bucket,
                                .lists_folders = true,
                                .first_timeout_ms = survey->is_hurried ? HURRIED_MS : 0,
                                .each = generation_found,
                                .done = listed};
    bucket_listing_start(&surveying->listing);
}

void backup_survey_cancel(struct backup_survey *survey)
{
    struct surveying *surveying = survey->implementation;
    if (surveying == NULL)
        return;
    surveying->is_cancelled = true;
    bucket_listing_cancel(&surveying->listing);
    bucket_cancel(&surveying->format);
}

void backup_survey_done(struct backup_survey *survey)
{
    ASSERT(survey->implementation == NULL);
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
                       found->generation.is_partial ? " restored in part" : "");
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

static const struct surveyed_generation *generation_of(const struct backup_survey *survey,
                                                       const struct uuid *id)
{
    for (uint32_t i = 0; i < survey->generation_count; i++)
        if (uuid_equals(&survey->generations[i].generation.id, id))
            return &survey->generations[i];
    return NULL;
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

static enum error whole_find(const struct backup_survey *survey,
                             const struct surveyed_generation *found, int64_t until_ms,
                             struct checkpoint_name *ret_name, struct failure *failure)
{
    const struct checkpoint_name *oldest = whole_near(found, until_ms);
    char hex[OBJECT_HEX_BYTES], time[TIME_TEXT_BYTES];
    /* Before the restore the history is the parent's. Its later checkpoints are another history. */
    while (found->checkpoint_count > 0 &&
           until_ms < (oldest != NULL ? oldest : found->checkpoints)->time_ms) {
        const struct surveyed_generation *parent = parent_of(survey, found);
        if (parent == NULL || parent->checkpoint_count == 0)
            break;
        if (found->generation.parent_ms < until_ms)
            until_ms = found->generation.parent_ms;
        found = parent;
        oldest = whole_near(found, until_ms);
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

static void awaited_ended(struct backup_survey *survey)
{
    procedure_resume(survey->waiter);
}

static void awaited_cancel(void *survey)
{
    backup_survey_cancel(survey);
}

enum error backup_survey_await(struct procedure *self, struct backup_survey *survey,
                               struct failure *ret_failure)
{
    *ret_failure = (struct failure){0};
    survey->done = awaited_ended;
    survey->waiter = self;
    if (procedure_error(self) == ERROR_NONE) {
        backup_survey_start(survey);
        (void)operation_await(self, awaited_cancel, survey);
    }
    if (procedure_error(self) != ERROR_NONE) {
        backup_survey_done(survey);
        survey->error = failure_at(ret_failure, procedure_error(self), "use the bucket");
    } else if (survey->error != ERROR_NONE) {
        *ret_failure = survey->failure;
    }
    return survey->error;
}
