/* SPDX-License-Identifier: Apache-2.0 */
/* The controller finds the cluster's generation and its newest checkpoint, or makes a generation.
 * The procedure is opening_run. A refusal is INVALID_CONFIG: only the operator can help. */
#include "backup/rounds/state.h"

#include "backup/file_retention.h"
#include "backup/restore/job.h"
#include "backup/tiers.h"
#include "base/assertion.h"
#include "base/report.h"
#include "catalog/note_check.h"
#include "catalog/notes.h"

#include <stdio.h>

enum { PROPOSAL_MS = 10000, FINAL_PAUSE_MS = 60000, LEAVE_DIGITS = 8 };

/* The failure ends with the way out of a generation that the cluster cannot go on with. */
static enum error refuse_generation(const struct uuid *generation, const char *why,
                                    struct failure *failure)
{
    char hex[OBJECT_HEX_BYTES];
    object_hex(generation, hex);
    return failure_because(
        failure, ERROR_INVALID_CONFIG,
        "%.160s; to begin a new generation, set topicfs.backup.leave.generation=%.8s", why, hex);
}

static enum error refuse_halted(const struct uuid *generation, struct failure *failure)
{
    const char *why = "the backup has a checkpoint that this cluster did not write: a copy "
                      "of the cluster writes there, or its disks went back in time";
    return refuse_generation(generation, why, failure);
}

/* Writes opening.generation into a note. A zero `expected` stands for no note. */
static enum error note_await(struct procedure *self, struct rounds *rounds, const char *kind,
                             struct uuid expected, struct catalog_outcome *ret_outcome,
                             struct failure *failure)
{
    char before[OBJECT_HEX_BYTES], after[OBJECT_HEX_BYTES];
    (void)note_write(&(struct generation_note){expected}, before, sizeof before);
    (void)note_write(&(struct generation_note){rounds->opening.generation}, after, sizeof after);
    struct catalog_command command = catalog_note_command(
        catalog_cluster_note(kind), -1, uuid_is_zero(&expected) ? NULL : before, after);
    enum error error = proposal_await(self, rounds->broker, &command, PROPOSAL_MS, ret_outcome);
    return error == ERROR_NONE ? error : failure_at(failure, error, "note the backup's generation");
}

/* ---- tiered topics ---- */

struct tier_search {
    const struct rounds *rounds;
    const struct backup_survey *survey; /* Its generations are not missing. May be NULL. */
    const struct catalog_topic *found;  /* Its old records are in a missing generation. */
    struct uuid generation;             /* That one. */
    bool has_records_here;              /* Some topic's old records are in a surveyed one. */
};

static bool is_surveyed(const struct backup_survey *survey, const struct uuid *generation)
{
    for (uint32_t i = 0; survey != NULL && i < survey->generation_count; i++)
        if (uuid_equals(&survey->generations[i].generation.id, generation))
            return true;
    return false;
}

static void tiers_search(struct tier_search *search)
{
    catalog_for_held(topic, search->rounds->broker->catalog) {
        for (uint32_t i = 0; tiers_topic_is_tiered(topic) && i < topic->partition_count; i++) {
            struct manifest_head head =
                manifest_head_of(search->rounds->broker->catalog, &topic->id, (int32_t)i);
            if (uuid_is_zero(&head.id))
                continue;
            if (is_surveyed(search->survey, &head.generation)) {
                search->has_records_here = true;
            } else {
                search->found = topic;
                search->generation = head.generation;
            }
        }
        if (search->found != NULL)
            return;
    }
}

static enum error refuse_tiers(struct rounds *rounds, const struct uuid *generation,
                               const char *whose, const struct catalog_topic *topic,
                               struct failure *failure)
{
    char why[160];
    rounds->check.told = UUID_ZERO;
    (void)snprintf(why, sizeof why,
                   "%s generation is missing, and with it old records of the tiered "
                   "topic %.28s: bring it back, or run `topicfs backup repair`",
                   whose, topic->name);
    return refuse_generation(generation, why, failure);
}

/* ---- a new generation ---- */

/* Own generations do not count, nor does any beside the one that the cluster was restored from or
 * is leaving. *ret_reusable: an own one without checkpoints, which a failed attempt has left. */
static const struct surveyed_generation *stranger_find(const struct rounds *rounds,
                                                       const struct backup_survey *survey,
                                                       const struct uuid *parent,
                                                       struct uuid *ret_reusable)
{
    const struct opening *opening = &rounds->opening;
    const struct surveyed_generation *stranger = NULL;
    struct uuid cluster_id = catalog_cluster_id(rounds->broker->catalog);
    bool is_at_home = false;
    for (uint32_t i = 0; i < survey->generation_count; i++) {
        const struct surveyed_generation *found = &survey->generations[i];
        const struct uuid *id = &found->generation.id;
        bool is_own = !found->is_damaged && uuid_equals(&found->generation.cluster_id, &cluster_id);
        bool is_noted = uuid_equals(id, &opening->noted);
        /* A running cluster leaves a few objects in a bucket that was swapped under it. */
        is_at_home |= uuid_equals(id, parent) ||
                      (is_noted && (!found->is_damaged || found->checkpoint_count > 0));
        if (is_own && !is_noted && found->checkpoint_count == 0 &&
            uuid_equals(id, &opening->generation))
            *ret_reusable = *id;
        else if (!is_own && (!found->is_damaged || found->checkpoint_count > 0))
            stranger = found;
    }
    return is_at_home ? NULL : stranger;
}

static enum error refuse_prefix(const struct surveyed_generation *stranger, bool has_more,
                                struct failure *failure)
{
    struct cluster_name name =
        cluster_name_shown(&stranger->generation.cluster_name, &stranger->generation.cluster_id);
    return failure_because(failure, ERROR_INVALID_CONFIG,
                           "the prefix has the backup of cluster %s%s: restore it with `topicfs "
                           "backup restore`, or use another prefix",
                           stranger->is_damaged ? "(unknown)" : name.text,
                           has_more ? ", among other generations" : "");
}

/* Metadata from before the cluster's first generation cannot be compared with it. */
static void forgotten_report(const struct rounds *rounds, const struct backup_survey *survey,
                             const struct generation *next)
{
    struct partition_reporter *reporter = rounds->backup->reporter;
    for (uint32_t i = 0; reporter != NULL && i < survey->generation_count; i++) {
        const struct generation *found = &survey->generations[i].generation;
        char hex[OBJECT_HEX_BYTES], detail[REPORT_LINE_BYTES];
        if (survey->generations[i].checkpoint_count == 0 ||
            !uuid_equals(&found->cluster_id, &next->cluster_id) ||
            uuid_equals(&found->id, &next->parent))
            continue;
        object_hex(&found->id, hex);
        (void)snprintf(detail, sizeof detail,
                       "generation=%.8s lost=\"records that only this generation has\" do=\"see "
                       "topicfs backup list\"",
                       hex);
        reporter->report(reporter, REPORT_WARNING, "backup_generation_unknown", "", -1, detail);
    }
}

/* The first generation of a restored cluster dates from the start of the restore. If the parent
 * has written a checkpoint during a long restore, it was not lost. */
static int64_t beginning_ms(const struct rounds *rounds, const struct uuid *parent)
{
    struct restore_job job = restore_job_of(rounds->broker->catalog);
    int64_t now_ms = executor_wall_clock_ms(rounds->executor);
    bool is_restored = uuid_is_zero(&rounds->opening.noted) && job.state == RESTORE_DONE &&
                       restore_job_is_whole(&job) && !restore_job_refills(&job) &&
                       uuid_equals(&job.checkpoint.generation, parent);
    /* A clock that is behind the parent's must not make a lost cluster look alive. */
    return is_restored && job.checkpoint.time_ms < job.started_ms && job.started_ms < now_ms
               ? job.started_ms
               : now_ms;
}

/* Describes the next generation, or refuses the prefix. The id is zero unless a failed attempt has
 * left a format object that can be used. */
static enum error generation_plan(struct rounds *rounds, const struct backup_survey *survey,
                                  struct generation *ret_next, struct failure *failure)
{
    const struct catalog *catalog = rounds->broker->catalog;
    bool is_first = uuid_is_zero(&rounds->opening.noted);
    struct parent_note parent = generation_parent(catalog);
    *ret_next = (struct generation){.cluster_id = catalog_cluster_id(catalog),
                                    .cluster_name = rounds->broker->cluster_name,
                                    .created_ms = beginning_ms(rounds, &parent.generation),
                                    .parent = parent.generation,
                                    .parent_ms = parent.checkpoint_ms,
                                    .is_partial = parent.is_partial};
    const struct surveyed_generation *stranger =
        stranger_find(rounds, survey, &ret_next->parent, &ret_next->id);
    /* A restore leaves the old records of a tiered topic where they are. A cluster that has them
     * belongs in that prefix, even if it has never written there. */
    struct tier_search search = {.rounds = rounds, .survey = survey};
    if (is_first)
        tiers_search(&search);
    rounds->opening.sees_stranger = stranger != NULL && !search.has_records_here;
    if (rounds->opening.sees_stranger)
        return refuse_prefix(stranger, survey->generation_count > 1, failure);
    if (is_first)
        forgotten_report(rounds, survey, ret_next);
    if (search.found != NULL && !opening_is_left(rounds, &search.generation) &&
        !saves_want_reading(rounds))
        return refuse_tiers(rounds, &search.generation, "a restored", search.found, failure);
    return ERROR_NONE;
}

static enum error format_put_await(struct procedure *self, struct bucket *bucket,
                                   const struct generation *generation, struct failure *failure)
{
    char key[BUCKET_KEY_BYTES];
    struct bucket_request put;
    object_folder(OBJECT_FORMAT, &generation->id, key);
    bucket_request_init(&put, bucket, BUCKET_PUT, key);
    put.body = generation_encode(generation);
    if (put.body == NULL)
        return failure_at(failure, ERROR_OUT_OF_MEMORY, "make a generation");
    return transfer_await(self, &put, failure);
}

static enum error generation_make_await(struct procedure *self, struct rounds *rounds,
                                        struct failure *failure)
{
    struct opening *opening = &rounds->opening;
    /* This node stops its uploads to the old generation. */
    rounds->check.found = rounds->check.told = UUID_ZERO;
    generation_review(rounds);

    struct generation next = {0};
    struct backup_survey survey = {.bucket = rounds->backup->bucket};
    enum error error = backup_survey_await(self, &survey, failure);
    /* A restore that has begun meanwhile does not know yet whether it will leave something out. */
    if (restore_has_cluster(rounds->broker->catalog)) {
        procedure_cancel(self);
        error = ERROR_INTERRUPTED;
    }
    if (error == ERROR_NONE)
        error = generation_plan(rounds, &survey, &next, failure);
    backup_survey_done(&survey);

    if (error == ERROR_NONE && uuid_is_zero(&next.id)) {
        next.id = opening->generation = uuid_random(rounds->executor);
        error = format_put_await(self, rounds->backup->bucket, &next, failure);
    }
    if (error == ERROR_NONE)
        error = note_await(self, rounds, NOTE_GENERATION, opening->noted, NULL, failure);
    if (error != ERROR_NONE)
        return error;
    /* Only the generation that is gone could have shown that the disks are old. */
    if (uuid_is_zero(&opening->noted))
        rounds->backup->service.status.has_compared = true;
    else if (!rounds->backup->service.status.has_compared)
        ahead_skip_schema_ids(rounds);
    return ERROR_NONE;
}

/* ---- the generation that the catalog names ---- */

/* Loads the newest checkpoint that is not damaged into opening->base, if there is one. */
static enum error base_load_await(struct procedure *self, struct bucket *bucket,
                                  struct opening *opening, struct failure *failure)
{
    char damaged_key[BUCKET_KEY_BYTES] = "";
    for (;;) {
        struct checkpoint_name name, newest = {0};
        struct bucket_listing listing = {.bucket = bucket};
        const struct bucket_entry *entry;
        object_folder(OBJECT_CHECKPOINT, &opening->generation, listing.folder);
        while ((entry = bucket_listing_next_await(self, &listing)) != NULL) {
            if (!checkpoint_key_read(entry->key, &name))
                continue;
            memcpy(opening->last_key, entry->key, sizeof opening->last_key);
            opening->last_ms = name.time_ms;
            if (damaged_key[0] == '\0' || strcmp(entry->key, damaged_key) < 0)
                newest = name;
        }
        enum error error = bucket_listing_end(&listing, failure);
        if (error != ERROR_NONE || newest.text[0] == '\0')
            return error;
        error = checkpoint_load_await(self, bucket, &newest, &opening->base, failure);
        if (error != ERROR_CORRUPT_MESSAGE && error != ERROR_TOO_LARGE)
            return error;
        checkpoint_key(&newest, damaged_key); /* The next listing clears the failure. */
    }
}

/* Whether the checkpoint comes from a history of the catalog that is not ours. */
static bool is_foreign(const struct catalog *catalog, const struct checkpoint *checkpoint,
                       int64_t last_index)
{
    const struct catalog_node *writer = catalog_node_find(catalog, checkpoint->writer_id);
    return checkpoint->catalog_index > last_index ||
           (writer != NULL && writer->epoch <= checkpoint->catalog_index &&
            !uuid_equals(&writer->incarnation_id, &checkpoint->writer_incarnation));
}

static enum error halt_if_foreign_await(struct procedure *self, struct rounds *rounds,
                                        struct failure *failure)
{
    const struct opening *opening = &rounds->opening;
    const struct catalog *catalog = rounds->broker->catalog;
    if (!is_foreign(catalog, opening->base, catalog_applied_index(catalog)))
        return ERROR_NONE;
    /* A new controller may not have applied all commands yet. One more shows where they end. */
    struct catalog_outcome outcome;
    enum error error = note_await(self, rounds, NOTE_GENERATION, opening->noted, &outcome, failure);
    if (error != ERROR_NONE || !is_foreign(catalog, opening->base, outcome.index - 1))
        return error;
    /* The note outlasts the evidence: our index grows, and the node registers again. */
    struct uuid halted = generation_noted(catalog, NOTE_HALTED);
    error = note_await(self, rounds, NOTE_HALTED, halted, NULL, failure);
    if (error != ERROR_NONE)
        return error;
    ahead_skip_schema_ids(rounds);
    return refuse_halted(&opening->noted, failure);
}

bool opening_is_left(const struct rounds *rounds, const struct uuid *generation)
{
    const char *left = config_set_get(rounds->broker->config, "topicfs.backup.leave.generation");
    char hex[OBJECT_HEX_BYTES];
    object_hex(generation, hex);
    return left != NULL && strlen(left) >= LEAVE_DIGITS && strncmp(hex, left, strlen(left)) == 0;
}

static enum error generation_open_await(struct procedure *self, struct rounds *rounds,
                                        struct failure *failure)
{
    struct opening *opening = &rounds->opening;
    struct uuid halted = generation_noted(rounds->broker->catalog, NOTE_HALTED);
    opening->noted = generation_noted(rounds->broker->catalog, NOTE_GENERATION);
    if (uuid_is_zero(&opening->noted) || opening_is_left(rounds, &opening->noted))
        return generation_make_await(self, rounds, failure);
    if (uuid_equals(&halted, &opening->noted))
        return refuse_halted(&opening->noted, failure);

    struct failure why;
    struct tier_search search = {.rounds = rounds};
    switch (format_check_await(self, rounds, &opening->noted, &why)) {
    case FORMAT_UNKNOWN:
        *failure = why;
        return why.code;
    case FORMAT_MISSING:
        tiers_search(&search);
        if (search.found == NULL || saves_want_reading(rounds))
            return generation_make_await(self, rounds, failure);
        return refuse_tiers(rounds, &opening->noted, "the cluster's", search.found, failure);
    case FORMAT_DAMAGED:
        if (saves_want_reading(rounds))
            return generation_make_await(self, rounds, failure);
        return refuse_generation(&opening->noted, why.where, failure);
    case FORMAT_FOREIGN:
        return refuse_generation(&opening->noted, why.where, failure);
    case FORMAT_OURS:
        opening->generation = opening->noted;
    }
    enum error error = base_load_await(self, rounds->backup->bucket, opening, failure);
    return opening->base == NULL ? error : halt_if_foreign_await(self, rounds, failure);
}

static void base_drop(struct opening *opening)
{
    checkpoint_free(opening->base);
    opening->base = NULL;
    opening->last_key[0] = '\0';
    opening->last_ms = 0;
    opening->is_open = false;
}

void opening_run(struct procedure *self)
{
    struct rounds *rounds = container_of(self, struct rounds, opening.procedure);
    struct opening *opening = &rounds->opening;
    struct failure failure = {0};
    opening->sees_stranger = false;
    enum error error = notes_check_backup(rounds->broker->catalog, &failure);
    if (error == ERROR_NONE)
        error = generation_open_await(self, rounds, &failure);
    if (error == ERROR_NONE)
        error = file_retention_store_await(self, rounds->broker, &failure);
    rounds_review_soon(rounds);
    if (procedure_error(self) != ERROR_NONE) {
        base_drop(opening);
        return;
    }
    opening->failure = failure;
    opening->found_stranger = opening->sees_stranger;
    if (error != ERROR_NONE) {
        bool is_refused = error == ERROR_INVALID_CONFIG;
        base_drop(opening);
        /* A refused prefix costs a survey at each attempt. */
        retry_later(rounds, &opening->retry,
                    is_refused ? FINAL_PAUSE_MS : rounds_pause_max_ms(rounds));
        status_settle(rounds, &failure, is_refused || error == ERROR_NOT_PERMITTED);
        return;
    }
    opening->is_open = true;
    opening->retry = (struct retry){0};
    rounds->check.told = rounds->check.found = opening->generation;
    rounds->round_begun_ms = INT64_MIN / 2;
    rounds->telling.is_due = true;
    witness_begin(rounds);
    watch_begin(rounds);
    generation_review(rounds);
}

void opening_close(struct rounds *rounds)
{
    ASSERT(!round_is_running(rounds));
    watch_cancel(rounds);
    witness_close(rounds);
    procedure_cancel(&rounds->copies.procedure);
    if (procedure_is_running(&rounds->opening.procedure))
        procedure_cancel(&rounds->opening.procedure);
    else
        base_drop(&rounds->opening);
}
