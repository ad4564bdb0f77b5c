/* SPDX-License-Identifier: Apache-2.0 */
/* A round compares the logs with the last checkpoint. A witness is another checkpoint that may have
 * records which the logs lack: the cluster's origin, or one that has appeared in a gap. The
 * controller finds it between rounds, and ahead.c reports its records.
 *
 *   note a new gap --> note that the last witness is compared --> origin, or list --> load */
#include "backup/rounds/state.h"

#include "backup/gaps.h"
#include "backup/origin.h"
#include "catalog/restoring.h"
#include "catalog/setback.h"

enum { PROPOSAL_MS = 10000 };

static void step(struct rounds *rounds);

static void finish(struct rounds *rounds, const struct failure *failure)
{
    struct witness *witness = &rounds->witness;
    witness->is_running = false;
    rounds_review_soon(rounds);
    if (witness->is_cancelled)
        return;
    if (failure != NULL) {
        retry_later(rounds, &witness->retry, rounds_pause_max_ms(rounds));
        status_settle(rounds, failure, failure->code == ERROR_NOT_PERMITTED);
        return;
    }
    witness->retry = (struct retry){0};
    witness->is_due = false;
    witness->has_looked = true;
}

/* ---- notes ---- */

static void was_noted(struct proposal *proposal)
{
    struct rounds *rounds = container_of(proposal, struct rounds, witness.proposal);
    struct failure failure = {0};
    enum error error = rounds->witness.is_cancelled ? ERROR_INTERRUPTED : proposal->outcome.error;
    if (error == ERROR_NONE) {
        step(rounds);
        return;
    }
    (void)failure_at(&failure, error, "note which checkpoints are compared");
    finish(rounds, &failure);
}

/* False: the note has that value already. */
static bool note_change(struct rounds *rounds, const char *kind, const char *value)
{
    struct catalog_note note = catalog_cluster_note(kind);
    const char *present = catalog_note_find(rounds->broker->catalog, note);
    if (slice_equals(slice_of(present), slice_of(value)))
        return false;
    struct catalog_command command = catalog_note_command(note, -1, present, value);
    rounds->witness.proposal.done = was_noted;
    proposal_start(rounds->broker, &command, PROPOSAL_MS, &rounds->witness.proposal);
    return true;
}

/* False: no proposal was needed. */
static bool notes_change(struct rounds *rounds)
{
    struct witness *witness = &rounds->witness;
    struct gaps gaps = gaps_of(rounds->broker->catalog);
    char text[GAPS_NOTE_BYTES];
    if (witness->is_compared && witness->is_origin && note_change(rounds, NOTE_ORIGIN, NULL))
        return true;
    if (witness->is_compared && !witness->is_origin)
        gaps_pass(&gaps, witness->name.time_ms);
    if (witness->gap_before_ms > 0)
        gaps_add(&gaps, (struct gap){witness->gap_after_ms, witness->gap_before_ms});
    gaps_write(&gaps, text);
    return gaps.count > 0 && note_change(rounds, NOTE_GAPS, text);
}

/* ---- finding it ---- */

static void loaded(struct checkpoint_load *load)
{
    struct rounds *rounds = container_of(load, struct rounds, witness.load);
    struct witness *witness = &rounds->witness;
    bool is_lost = load->error == ERROR_NOT_FOUND || load->error == ERROR_CORRUPT_MESSAGE ||
                   load->error == ERROR_TOO_LARGE;
    if (witness->is_cancelled)
        checkpoint_free(load->checkpoint);
    else
        witness->checkpoint = load->checkpoint;
    finish(rounds, load->error == ERROR_NONE || is_lost ? NULL : &load->failure);
}

static void load_start(struct rounds *rounds)
{
    struct witness *witness = &rounds->witness;
    witness->load = (struct checkpoint_load){
        .bucket = rounds->backup->bucket, .name = witness->name, .done = loaded};
    checkpoint_load_start(&witness->load);
}

static enum error checkpoint_found(struct bucket_listing *listing, const struct bucket_entry *entry)
{
    struct rounds *rounds = container_of(listing, struct rounds, witness.listing);
    struct gaps gaps = gaps_of(rounds->broker->catalog);
    struct checkpoint_name name;
    if (checkpoint_key_read(entry->key, &name) && name.time_ms < rounds->opening.last_ms &&
        gaps_have(&gaps, name.time_ms))
        rounds->witness.name = name;
    return ERROR_NONE;
}

static void listed(struct bucket_listing *listing)
{
    struct rounds *rounds = container_of(listing, struct rounds, witness.listing);
    if (listing->error != ERROR_NONE)
        finish(rounds, &listing->failure);
    else if (rounds->witness.name.text[0] == '\0' || rounds->witness.is_cancelled)
        finish(rounds, NULL);
    else
        load_start(rounds);
}

static void step(struct rounds *rounds)
{
    struct witness *witness = &rounds->witness;
    struct origin origin;
    if (notes_change(rounds))
        return;
    checkpoint_free(witness->checkpoint);
    witness->checkpoint = NULL;
    witness->is_compared = false;
    witness->gap_before_ms = 0;
    witness->is_origin = origin_of(rounds->broker->catalog, &origin);
    witness->name = origin.name;
    if (witness->is_origin) {
        load_start(rounds);
    } else if (gaps_of(rounds->broker->catalog).count > 0) {
        witness->listing = (struct bucket_listing){
            .bucket = rounds->backup->bucket, .each = checkpoint_found, .done = listed};
        object_folder(OBJECT_CHECKPOINT, &rounds->opening.generation, witness->listing.folder);
        bucket_listing_start(&witness->listing);
    } else {
        finish(rounds, NULL);
    }
}

bool witness_review(struct rounds *rounds)
{
    struct witness *witness = &rounds->witness;
    if (witness->is_due && !witness->is_running && witness->retry.due_ms <= rounds_now_ms(rounds)) {
        witness->is_running = true;
        witness->is_cancelled = false;
        step(rounds);
    }
    return !witness->is_due && !witness->is_running;
}

/* ---- the generation opens and closes ---- */

struct setback_search {
    const struct catalog *catalog, *image;
    bool is_found;
};

static bool setback_find(void *context, const struct catalog_topic *topic)
{
    struct setback_search *search = context;
    const struct catalog_topic *saved = catalog_held_find_id(search->image, &topic->id);
    for (int32_t i = 0; i < (int32_t)topic->partition_count && !search->is_found; i++) {
        struct catalog_partition then = {.leader_epoch = 0};
        if (saved != NULL)
            (void)catalog_partition_find(search->image, saved, i, &then);
        search->is_found = catalog_setback_epoch(search->catalog, topic, i) > then.leader_epoch;
    }
    return !search->is_found;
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
    struct setback_search search = {.catalog = rounds->broker->catalog, .is_found = true};
    if (checkpoint_image_open(rounds->executor, base, &image, &failure) == ERROR_NONE) {
        search = (struct setback_search){.catalog = search.catalog, .image = image};
        catalog_held_each(search.catalog, setback_find, &search);
    }
    if (image != NULL)
        catalog_free(image);
    return search.is_found;
}

void witness_begin(struct rounds *rounds)
{
    struct witness *witness = &rounds->witness;
    witness->is_due = true;
    witness->retry = (struct retry){0};
    witness->gap_after_ms = rounds->opening.last_ms;
    witness->gap_before_ms = leaves_gap(rounds) ? executor_wall_clock_ms(rounds->executor) : 0;
}

void witness_cancel(struct rounds *rounds)
{
    struct witness *witness = &rounds->witness;
    witness->is_cancelled = true;
    bucket_listing_cancel(&witness->listing);
    checkpoint_load_cancel(&witness->load);
}

void witness_close(struct rounds *rounds)
{
    struct witness *witness = &rounds->witness;
    witness_cancel(rounds);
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
    /* A node of an earlier release does not compare. */
    if (catalog_level(rounds->broker->catalog) >= CATALOG_LEVEL_SET_ASIDE &&
        (rounds->round.witness != NULL || witness->is_origin))
        witness->is_compared = witness->is_due = true;
}
