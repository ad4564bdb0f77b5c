/* SPDX-License-Identifier: Apache-2.0 */
/* A round compares the logs with the last checkpoint. A witness is another checkpoint that may have
 * records which the logs lack: the cluster's origin, or one that has appeared in a gap. The
 * controller finds it between rounds, and ahead.c reports its records. */
#include "backup/rounds/state.h"

#include "backup/gaps.h"
#include "backup/origin.h"
#include "catalog/restoring.h"
#include "catalog/setback.h"

enum { PROPOSAL_MS = 10000 };

/* ---- finding it ---- */

/* Proposes nothing if the note has that value already. */
static enum error note_await(struct procedure *self, struct broker *broker, const char *kind,
                             const char *value)
{
    struct catalog_note note = catalog_cluster_note(kind);
    const char *present = catalog_note_find(broker->catalog, note);
    if (slice_equals(slice_of(present), slice_of(value)))
        return ERROR_NONE;
    struct catalog_command command = catalog_note_command(note, -1, present, value);
    return proposal_await(self, broker, &command, PROPOSAL_MS, NULL);
}

/* Notes that the last witness is compared, and notes a new gap. */
static enum error notes_update_await(struct procedure *self, struct rounds *rounds)
{
    const struct witness *witness = &rounds->witness;
    enum error error = procedure_error(self);
    if (error == ERROR_NONE && witness->is_compared && witness->is_origin)
        error = note_await(self, rounds->broker, NOTE_ORIGIN, NULL);
    if (error != ERROR_NONE)
        return error;
    struct gaps gaps;
    if (note_find(rounds->broker->catalog, catalog_cluster_note(NOTE_GAPS), &gaps) ==
        NOTE_MALFORMED)
        return ERROR_INVALID_CONFIG;
    char text[GAPS_NOTE_BYTES];
    if (witness->is_compared && !witness->is_origin)
        gaps_pass(&gaps, witness->name.time_ms);
    if (witness->gap_before_ms > 0)
        gaps_add(&gaps, (struct gap){witness->gap_after_ms, witness->gap_before_ms});
    (void)note_write(&gaps, text, sizeof text);
    return gaps.count == 0 ? ERROR_NONE : note_await(self, rounds->broker, NOTE_GAPS, text);
}

/* Sets the witness's name to the newest checkpoint that lies in a gap, if there is one. */
static enum error gaps_search_await(struct procedure *self, struct rounds *rounds,
                                    struct failure *failure)
{
    struct bucket_listing listing = {.bucket = rounds->backup->bucket};
    const struct bucket_entry *entry;
    object_folder(OBJECT_CHECKPOINT, &rounds->opening.generation, listing.folder);
    while ((entry = bucket_listing_next_await(self, &listing)) != NULL) {
        struct gaps gaps = gaps_of(rounds->broker->catalog);
        struct checkpoint_name name;
        if (checkpoint_key_read(entry->key, &name) && name.time_ms < rounds->opening.last_ms &&
            gaps_have(&gaps, name.time_ms))
            rounds->witness.name = name;
    }
    return bucket_listing_end(&listing, failure);
}

static enum error witness_replace_await(struct procedure *self, struct rounds *rounds,
                                        struct failure *failure)
{
    struct witness *witness = &rounds->witness;
    enum error error = notes_update_await(self, rounds);
    if (error != ERROR_NONE)
        return failure_at(failure, error, "note which checkpoints are compared");
    checkpoint_free(witness->checkpoint);
    witness->checkpoint = NULL;
    witness->is_compared = false;
    witness->gap_before_ms = 0;

    struct origin origin;
    witness->is_origin = origin_of(rounds->broker->catalog, &origin);
    witness->name = origin.name;
    if (!witness->is_origin && gaps_of(rounds->broker->catalog).count > 0)
        error = gaps_search_await(self, rounds, failure);
    if (error != ERROR_NONE || witness->name.text[0] == '\0')
        return error;
    error = checkpoint_load_await(self, rounds->backup->bucket, &witness->name,
                                  &witness->checkpoint, failure);
    bool is_lost =
        error == ERROR_NOT_FOUND || error == ERROR_CORRUPT_MESSAGE || error == ERROR_TOO_LARGE;
    return is_lost ? ERROR_NONE : error;
}

static void witness_run(struct procedure *self)
{
    struct rounds *rounds = container_of(self, struct rounds, witness.procedure);
    struct witness *witness = &rounds->witness;
    struct failure failure = {0};
    enum error error = witness_replace_await(self, rounds, &failure);
    rounds_review_soon(rounds);
    if (procedure_error(self) != ERROR_NONE)
        return;
    if (error != ERROR_NONE) {
        retry_later(rounds, &witness->retry, rounds_pause_max_ms(rounds));
        status_settle(rounds, &failure, error == ERROR_NOT_PERMITTED);
        return;
    }
    witness->retry = (struct retry){0};
    witness->is_due = false;
    witness->has_looked = true;
}

bool witness_review(struct rounds *rounds)
{
    struct witness *witness = &rounds->witness;
    if (procedure_is_running(&witness->procedure))
        return false;
    if (witness->is_due && witness->retry.due_ms <= rounds_now_ms(rounds))
        procedure_start(&witness->procedure, rounds->executor, witness_run, NULL);
    return !witness->is_due;
}

/* ---- the generation opens and closes ---- */

static bool has_setback_since(const struct catalog *catalog, const struct catalog *image)
{
    catalog_for_held(topic, catalog) {
        const struct catalog_topic *saved = catalog_held_find_id(image, &topic->id);
        for (int32_t i = 0; i < (int32_t)topic->partition_count; i++) {
            struct catalog_partition then = {.leader_epoch = 0};
            if (saved != NULL)
                (void)catalog_partition_find(image, saved, i, &then);
            if (catalog_setback_epoch(catalog, topic, i) > then.leader_epoch)
                return true;
        }
    }
    return false;
}

/* Whether the bucket has gone back, or a log may have lost records since the last checkpoint. */
static bool leaves_gap(struct rounds *rounds)
{
    const struct checkpoint *base = rounds->opening.base;
    const char *last = rounds->backup->service.status.checkpoint;
    struct catalog *image = NULL;
    struct failure failure = {0};
    if (base == NULL)
        return uuid_equals(&rounds->opening.noted, &rounds->opening.generation);
    if (strcmp(last, base->name.text) > 0)
        return true;
    /* A gap too many costs only a listing with each check. */
    bool has_gap = checkpoint_image_open(rounds->executor, base, &image, &failure) != ERROR_NONE ||
                   has_setback_since(rounds->broker->catalog, image);
    if (image != NULL)
        catalog_free(image);
    return has_gap;
}

void witness_begin(struct rounds *rounds)
{
    struct witness *witness = &rounds->witness;
    witness->is_due = true;
    witness->retry = (struct retry){0};
    witness->gap_after_ms = rounds->opening.last_ms;
    witness->gap_before_ms = leaves_gap(rounds) ? executor_wall_clock_ms(rounds->executor) : 0;
}

void witness_close(struct rounds *rounds)
{
    struct witness *witness = &rounds->witness;
    procedure_cancel(&witness->procedure);
    checkpoint_free(witness->checkpoint);
    witness->checkpoint = NULL;
    witness->has_looked = witness->is_compared = witness->is_origin = false;
}

/* ---- rounds ---- */

const struct checkpoint_row *witness_row(const struct rounds *rounds, const struct uuid *topic_id,
                                         int32_t partition)
{
    const struct checkpoint *witness = rounds->round.witness;
    const struct checkpoint_row *row =
        witness == NULL ? NULL : checkpoint_row_find(witness, topic_id, partition);
    if (row == NULL || (rounds->witness.is_origin && !origin_has_more(row, rounds->opening.base)))
        return NULL;
    return row;
}

void witness_was_compared(struct rounds *rounds)
{
    struct witness *witness = &rounds->witness;
    if (rounds->round.witness != NULL || witness->is_origin)
        witness->is_compared = witness->is_due = true;
}
