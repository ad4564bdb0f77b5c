/* SPDX-License-Identifier: Apache-2.0 */
/* The controller finds the cluster's generation and its newest checkpoint, or makes a generation.
 *
 *   format object --> list checkpoints --> load the newest --> is it ours? --> open
 *     | missing, or none is noted                                 '--> halted
 *     '--> survey of the prefix --> put a format object --> note --> open */
#include "backup/rounds/state.h"

#include "backup/restore.h"
#include "backup/tiers.h"
#include "base/assertion.h"
#include "base/report.h"
#include "catalog/notes.h"

#include <stdio.h>

enum { PROPOSAL_MS = 10000, FINAL_PAUSE_MS = 60000, LEAVE_DIGITS = 8 };

static void base_drop(struct opening *opening)
{
    checkpoint_free(opening->base);
    opening->base = NULL;
    opening->last_key[0] = '\0';
    opening->damaged_key[0] = '\0';
    opening->last_ms = 0;
    opening->is_open = false;
}

/* NULL: the generation is open. */
static void finish(struct rounds *rounds, const struct failure *failure)
{
    struct opening *opening = &rounds->opening;
    opening->is_running = false;
    rounds_review_soon(rounds);
    if (opening->is_cancelled) {
        base_drop(opening);
        return;
    }
    opening->failure = failure == NULL ? (struct failure){0} : *failure;
    if (failure != NULL) {
        base_drop(opening);
        /* A refused prefix costs a survey at each attempt. */
        retry_later(rounds, &opening->retry,
                    opening->is_final ? FINAL_PAUSE_MS : rounds_pause_max_ms(rounds));
        status_settle(rounds, failure, opening->is_final || failure->code == ERROR_NOT_PERMITTED);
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

/* True: the attempt has ended. */
static bool has_ended(struct rounds *rounds, enum error error, const struct failure *failure)
{
    if (error == ERROR_NONE && !rounds->opening.is_cancelled)
        return false;
    finish(rounds, failure);
    return true;
}

/* Ends with the way out of a generation that the cluster cannot go on with. */
static void refuse_generation(struct rounds *rounds, const struct uuid *generation, const char *why)
{
    char hex[OBJECT_HEX_BYTES];
    struct failure failure = {0};
    object_hex(generation, hex);
    (void)failure_because(&failure, ERROR_INVALID_CONFIG,
                          "%.160s; to begin a new generation, set "
                          "topicfs.backup.leave.generation=%.8s",
                          why, hex);
    rounds->opening.is_final = true;
    finish(rounds, &failure);
}

static void refuse_halted(struct rounds *rounds)
{
    refuse_generation(rounds, &rounds->opening.noted,
                      "the backup has a checkpoint that this cluster did not write: a copy "
                      "of the cluster writes there, or its disks went back in time");
}

/* A zero `expected` stands for no note. */
static void note_propose(struct rounds *rounds, const char *kind, const struct uuid *expected,
                         const struct uuid *value, void (*done)(struct proposal *proposal))
{
    char before[OBJECT_HEX_BYTES], after[OBJECT_HEX_BYTES];
    object_hex(expected, before);
    object_hex(value, after);
    struct catalog_command command = catalog_note_command(
        catalog_cluster_note(kind), -1, uuid_is_zero(expected) ? NULL : before, after);
    rounds->opening.proposal.done = done;
    proposal_start(rounds->broker, &command, PROPOSAL_MS, &rounds->opening.proposal);
}

static bool proposal_has_failed(struct rounds *rounds)
{
    struct failure failure = {0};
    enum error error = rounds->opening.proposal.outcome.error;
    if (error != ERROR_NONE)
        (void)failure_at(&failure, error, "note the backup's generation");
    return has_ended(rounds, error, &failure);
}

/* ---- tiered topics ---- */

struct tier_search {
    const struct rounds *rounds;
    const struct backup_survey *survey; /* Its generations are not missing. May be NULL. */
    const struct catalog_topic *found;  /* Its old records are in a missing generation. */
    struct uuid generation;             /* That one. */
    bool borrows;                       /* Some topic's old records are in a surveyed one. */
};

static bool is_surveyed(const struct backup_survey *survey, const struct uuid *generation)
{
    for (uint32_t i = 0; survey != NULL && i < survey->generation_count; i++)
        if (uuid_equals(&survey->generations[i].generation.id, generation))
            return true;
    return false;
}

static bool tier_look(void *context, const struct catalog_topic *topic)
{
    struct tier_search *search = context;
    for (uint32_t i = 0; tiers_topic_is_tiered(topic) && i < topic->partition_count; i++) {
        struct manifest_head head =
            manifest_head_of(search->rounds->broker->catalog, &topic->id, (int32_t)i);
        if (uuid_is_zero(&head.id))
            continue;
        if (is_surveyed(search->survey, &head.generation)) {
            search->borrows = true;
        } else {
            search->found = topic;
            search->generation = head.generation;
        }
    }
    return search->found == NULL;
}

static void refuse_tiers(struct rounds *rounds, const struct uuid *generation, const char *whose,
                         const struct catalog_topic *topic)
{
    char why[160];
    rounds->check.told = UUID_ZERO;
    (void)snprintf(why, sizeof why,
                   "%s generation is missing, and with it old records of the tiered "
                   "topic %.28s: bring it back, or run `topicfs backup repair`",
                   whose, topic->name);
    refuse_generation(rounds, generation, why);
}

/* ---- a new generation ---- */

static void generation_was_noted(struct proposal *proposal)
{
    struct rounds *rounds = container_of(proposal, struct rounds, opening.proposal);
    bool *has_compared = &rounds->backup->service.status.has_compared;
    if (proposal_has_failed(rounds))
        return;
    /* Only the generation that is gone could have shown that the disks are old. */
    if (uuid_is_zero(&rounds->opening.noted))
        *has_compared = true;
    else if (!*has_compared)
        ahead_skip_schema_ids(rounds);
    finish(rounds, NULL);
}

static void format_was_put(struct bucket_request *request)
{
    struct rounds *rounds = container_of(request, struct rounds, opening.request);
    bucket_request_done(request);
    if (!has_ended(rounds, request->error, &request->failure))
        note_propose(rounds, NOTE_GENERATION, &rounds->opening.noted, &rounds->opening.generation,
                     generation_was_noted);
}

/* Own generations do not count, nor does any beside the one that the cluster was restored from or
 * is leaving. *ret_unused: an own one without checkpoints, which a failed attempt has left. */
static const struct surveyed_generation *
stranger_find(const struct rounds *rounds, const struct uuid *parent, struct uuid *ret_unused)
{
    const struct opening *opening = &rounds->opening;
    const struct surveyed_generation *stranger = NULL;
    struct uuid cluster_id = catalog_cluster_id(rounds->broker->catalog);
    bool is_at_home = false;
    for (uint32_t i = 0; i < opening->survey.generation_count; i++) {
        const struct surveyed_generation *found = &opening->survey.generations[i];
        const struct uuid *id = &found->generation.id;
        bool is_own = !found->is_damaged && uuid_equals(&found->generation.cluster_id, &cluster_id);
        bool is_noted = uuid_equals(id, &opening->noted);
        /* A running cluster leaves a few objects in a bucket that was swapped under it. */
        is_at_home |= uuid_equals(id, parent) ||
                      (is_noted && (!found->is_damaged || found->checkpoint_count > 0));
        if (is_own && !is_noted && found->checkpoint_count == 0 &&
            uuid_equals(id, &opening->generation))
            *ret_unused = *id;
        else if (!is_own && (!found->is_damaged || found->checkpoint_count > 0))
            stranger = found;
    }
    return is_at_home ? NULL : stranger;
}

static void refuse_prefix(struct rounds *rounds, const struct surveyed_generation *stranger)
{
    const struct generation *generation = &stranger->generation;
    struct cluster_name name =
        cluster_name_shown(&generation->cluster_name, &generation->cluster_id);
    struct failure failure = {0};
    (void)failure_because(&failure, ERROR_INVALID_CONFIG,
                          BACKUP_OF_STRANGER
                          "%s: restore it with `topicfs backup restore`, or use another prefix",
                          stranger->is_damaged ? "(unknown)" : name.text);
    backup_survey_done(&rounds->opening.survey);
    rounds->opening.is_final = true;
    finish(rounds, &failure);
}

/* Metadata from before the cluster's first generation cannot be compared with it. */
static void forgotten_report(const struct rounds *rounds, const struct generation *next)
{
    const struct backup_survey *survey = &rounds->opening.survey;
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

static void surveyed(struct backup_survey *survey)
{
    struct rounds *rounds = container_of(survey, struct rounds, opening.survey);
    struct opening *opening = &rounds->opening;
    /* A restore that has begun meanwhile does not know yet whether it will leave something out. */
    opening->is_cancelled |= restore_has_cluster(rounds->broker->catalog);
    struct generation generation = {
        .cluster_id = catalog_cluster_id(rounds->broker->catalog),
        .cluster_name = rounds->broker->cluster_name,
        .created_ms = executor_wall_clock_ms(rounds->executor),
        .parent = generation_noted(rounds->broker->catalog, NOTE_PARENT),
        .parent_ms = generation_noted_parent_ms(rounds->broker->catalog),
        .is_partial = generation_noted_partial(rounds->broker->catalog)};
    const struct surveyed_generation *stranger =
        stranger_find(rounds, &generation.parent, &generation.id);
    /* A restore leaves the old records of a tiered topic where they are. A cluster that has them
     * belongs in that prefix, even if it has never written there. */
    struct tier_search search = {.rounds = rounds, .survey = survey};
    if (uuid_is_zero(&opening->noted))
        catalog_held_each(rounds->broker->catalog, tier_look, &search);
    if (stranger != NULL && !search.borrows) {
        refuse_prefix(rounds, stranger);
        return;
    }
    if (uuid_is_zero(&opening->noted))
        forgotten_report(rounds, &generation);
    backup_survey_done(survey);
    if (has_ended(rounds, survey->error, &survey->failure))
        return;
    if (search.found != NULL && !opening_is_left(rounds, &search.generation) &&
        !saves_want_reading(rounds)) {
        refuse_tiers(rounds, &search.generation, "a restored", search.found);
        return;
    }
    if (!uuid_is_zero(&generation.id)) {
        note_propose(rounds, NOTE_GENERATION, &opening->noted, &generation.id,
                     generation_was_noted);
        return;
    }
    char key[BUCKET_KEY_BYTES];
    generation.id = opening->generation = uuid_random(rounds->executor);
    object_folder(OBJECT_FORMAT, &generation.id, key);
    bucket_request_init(&opening->request, rounds->backup->bucket, BUCKET_PUT, key);
    opening->request.body = generation_encode(&generation);
    opening->request.done = format_was_put;
    if (opening->request.body != NULL) {
        bucket_start(&opening->request);
        return;
    }
    (void)failure_at(&opening->request.failure, ERROR_OUT_OF_MEMORY, "make a generation");
    finish(rounds, &opening->request.failure);
}

static void generation_make(struct rounds *rounds)
{
    rounds->check.found = UUID_ZERO;
    rounds->check.told = UUID_ZERO;
    generation_review(rounds);
    rounds->opening.survey =
        (struct backup_survey){.bucket = rounds->backup->bucket, .done = surveyed};
    backup_survey_start(&rounds->opening.survey);
}

/* ---- the newest checkpoint ---- */

/* Whether the checkpoint comes from a history of the catalog that is not ours. */
static bool is_foreign(const struct catalog *catalog, const struct checkpoint *checkpoint,
                       int64_t last_index)
{
    const struct catalog_node *writer = catalog_node_find(catalog, checkpoint->writer_id);
    return checkpoint->catalog_index > last_index ||
           (writer != NULL && writer->epoch <= checkpoint->catalog_index &&
            !uuid_equals(&writer->incarnation_id, &checkpoint->writer_incarnation));
}

static void halt_was_noted(struct proposal *proposal)
{
    struct rounds *rounds = container_of(proposal, struct rounds, opening.proposal);
    if (proposal_has_failed(rounds))
        return;
    ahead_skip_schema_ids(rounds);
    refuse_halted(rounds);
}

static void caught_up(struct proposal *proposal)
{
    struct rounds *rounds = container_of(proposal, struct rounds, opening.proposal);
    const struct catalog *catalog = rounds->broker->catalog;
    if (proposal_has_failed(rounds))
        return;
    struct uuid halted = generation_noted(catalog, NOTE_HALTED);
    /* The note outlasts the evidence: our index grows, and the node registers again. */
    if (is_foreign(catalog, rounds->opening.base, proposal->outcome.index - 1))
        note_propose(rounds, NOTE_HALTED, &halted, &rounds->opening.noted, halt_was_noted);
    else
        finish(rounds, NULL);
}

static void checkpoints_list(struct rounds *rounds);

static void loaded(struct checkpoint_load *load)
{
    struct rounds *rounds = container_of(load, struct rounds, opening.load);
    struct opening *opening = &rounds->opening;
    const struct catalog *catalog = rounds->broker->catalog;
    opening->base = load->checkpoint;
    if ((load->error == ERROR_CORRUPT_MESSAGE || load->error == ERROR_TOO_LARGE) &&
        !opening->is_cancelled) {
        checkpoint_key(&load->name, opening->damaged_key);
        checkpoints_list(rounds);
        return;
    }
    if (has_ended(rounds, load->error, &load->failure))
        return;
    /* A new controller may not have applied all commands yet. One more shows where they end. */
    if (is_foreign(catalog, opening->base, catalog_applied_index(catalog)))
        note_propose(rounds, NOTE_GENERATION, &opening->noted, &opening->noted, caught_up);
    else
        finish(rounds, NULL);
}

static enum error checkpoint_found(struct bucket_listing *listing, const struct bucket_entry *entry)
{
    struct opening *opening = container_of(listing, struct opening, listing);
    struct checkpoint_name name;
    if (!checkpoint_key_read(entry->key, &name))
        return ERROR_NONE;
    memcpy(opening->last_key, entry->key, sizeof opening->last_key);
    opening->last_ms = name.time_ms;
    if (opening->damaged_key[0] == '\0' || strcmp(entry->key, opening->damaged_key) < 0)
        opening->newest = name;
    return ERROR_NONE;
}

static void listed(struct bucket_listing *listing)
{
    struct rounds *rounds = container_of(listing, struct rounds, opening.listing);
    struct opening *opening = &rounds->opening;
    if (has_ended(rounds, listing->error, &listing->failure))
        return;
    if (opening->newest.text[0] == '\0') {
        finish(rounds, NULL);
        return;
    }
    opening->load = (struct checkpoint_load){
        .bucket = listing->bucket, .name = opening->newest, .done = loaded};
    checkpoint_load_start(&opening->load);
}

static void checkpoints_list(struct rounds *rounds)
{
    struct opening *opening = &rounds->opening;
    opening->newest = (struct checkpoint_name){0};
    opening->listing = (struct bucket_listing){
        .bucket = rounds->backup->bucket, .each = checkpoint_found, .done = listed};
    object_folder(OBJECT_CHECKPOINT, &opening->noted, opening->listing.folder);
    bucket_listing_start(&opening->listing);
}

/* ---- the format object ---- */

static void generation_is_missing(struct rounds *rounds)
{
    struct tier_search search = {.rounds = rounds};
    catalog_held_each(rounds->broker->catalog, tier_look, &search);
    if (search.found == NULL || saves_want_reading(rounds))
        generation_make(rounds);
    else
        refuse_tiers(rounds, &rounds->opening.noted, "the cluster's", search.found);
}

static void format_was_read(struct bucket_request *request)
{
    struct rounds *rounds = container_of(request, struct rounds, opening.request);
    struct opening *opening = &rounds->opening;
    struct failure failure;
    enum error error = generation_is_ours(rounds, request, &opening->noted, &failure);
    bucket_request_done(request);
    if (error == ERROR_NOT_FOUND && !opening->is_cancelled) {
        generation_is_missing(rounds);
    } else if (request->error == ERROR_CORRUPT_MESSAGE && !opening->is_cancelled &&
               saves_want_reading(rounds)) {
        generation_make(rounds);
    } else if (error == ERROR_CORRUPT_MESSAGE) {
        refuse_generation(rounds, &opening->noted, failure.where);
    } else if (!has_ended(rounds, error, &failure)) {
        opening->generation = opening->noted;
        checkpoints_list(rounds);
    }
}

bool opening_is_left(const struct rounds *rounds, const struct uuid *generation)
{
    const char *left = config_set_get(rounds->broker->config, "topicfs.backup.leave.generation");
    char hex[OBJECT_HEX_BYTES];
    object_hex(generation, hex);
    return left != NULL && strlen(left) >= LEAVE_DIGITS && strncmp(hex, left, strlen(left)) == 0;
}

void opening_start(struct rounds *rounds)
{
    struct opening *opening = &rounds->opening;
    struct uuid halted = generation_noted(rounds->broker->catalog, NOTE_HALTED);
    opening->is_running = true;
    opening->is_cancelled = false;
    opening->is_final = false;
    opening->noted = generation_noted(rounds->broker->catalog, NOTE_GENERATION);
    if (uuid_is_zero(&opening->noted) || opening_is_left(rounds, &opening->noted))
        generation_make(rounds);
    else if (uuid_equals(&halted, &opening->noted))
        refuse_halted(rounds);
    else
        generation_get(rounds, &opening->request, &opening->noted, format_was_read);
}

void opening_close(struct rounds *rounds)
{
    struct opening *opening = &rounds->opening;
    ASSERT(!rounds->round.is_running);
    watch_cancel(rounds);
    witness_close(rounds);
    if (!opening->is_running) {
        base_drop(opening);
        return;
    }
    opening->is_cancelled = true;
    bucket_cancel(&opening->request);
    bucket_listing_cancel(&opening->listing);
    checkpoint_load_cancel(&opening->load);
    backup_survey_cancel(&opening->survey);
}
