/* SPDX-License-Identifier: Apache-2.0 */
/* Rounds build on objects that they never read again. So the controller checks now and then that
 * the bucket still has them, and has the leaders upload again what their disks hold.
 *
 *   inventory --> note what is missing --> drop the manifests that need it --> a round --> again
 *
 * The note stays until a check finds nothing, and every node shows it. */
#include "backup/rounds/state.h"

#include "backup/restore.h"
#include "backup/tiers.h"

#include <stdio.h>

#define NOTE_MISSING "missing" /* A sentence for the operator. */

enum { FIRST_CHECK_MS = 300000, PAUSE_FIRST_MS = 1000, PROPOSAL_MS = 10000 };

static const char *noted_text(const struct rounds *rounds)
{
    return catalog_note_find(rounds->broker->catalog, catalog_cluster_note(NOTE_MISSING));
}

struct failure watch_losses(const struct rounds *rounds)
{
    struct failure failure = {0};
    const char *text = noted_text(rounds);
    if (text != NULL)
        (void)failure_because(&failure, ERROR_NOT_FOUND, "%s", text);
    return failure;
}

uint32_t watch_doubted_tails(const struct rounds *rounds)
{
    const struct checkpoint *base = rounds->opening.base;
    uint32_t count = base == NULL || rounds->watch.lost_tails.count == 0 ? 0 : base->tail_count;
    while (count > 0 && !id_set_has(&rounds->watch.lost_tails, &base->tails[count - 1].id))
        count--;
    return count;
}

/* ---- the end of a check ---- */

static void check_end(struct rounds *rounds)
{
    struct watch *watch = &rounds->watch;
    inventory_done(&watch->inventory);
    watch->is_running = false;
    watch->ended_ms = rounds_now_ms(rounds);
    watch->ended_round = rounds->rounds_begun;
    if (watch->failure.code == ERROR_NONE && noted_text(rounds) == NULL) {
        watch->retry = (struct retry){0};
    } else {
        if (watch->retry.pause_ms == 0)
            watch->retry.pause_ms = PAUSE_FIRST_MS / 2;
        retry_later(rounds, &watch->retry, rounds_setting(rounds, "topicfs.backup.check.ms"));
    }
    if (noted_text(rounds) != NULL) /* The repair does not wait for the interval. */
        rounds->round_begun_ms = INT64_MIN / 2;
    rounds_review_soon(rounds);
}

/* ---- repairs ---- */

/* NULL: the partition has left the object behind since the check began. */
static const struct catalog_topic *user_of(const struct catalog *catalog,
                                           const struct inventory_object *object)
{
    struct manifest_head head = manifest_head_of(catalog, &object->topic_id, object->partition);
    bool is_used = object->kind == OBJECT_MANIFEST ? uuid_equals(&head.id, &object->id)
                                                   : head.start_offset <= object->from_offset &&
                                                         object->to_offset <= head.end_offset;
    return is_used ? catalog_held_find_id(catalog, &object->topic_id) : NULL;
}

/* Without its manifest a leader uploads the whole log again. The other pieces of a tiered topic, or
 * of a partition without a leader, may be the only copy. */
static bool may_drop_manifest(const struct catalog *catalog, const struct inventory_object *object)
{
    const struct catalog_topic *topic = user_of(catalog, object);
    struct catalog_partition partition;
    return topic != NULL && !tiers_topic_is_tiered(topic) && !restore_has_topic(catalog, topic) &&
           catalog_partition_find(catalog, topic, object->partition, &partition) &&
           partition.leader >= 0 && !partition.recovering && !partition.comparing;
}

static void propose(struct rounds *rounds, struct catalog_note note, const char *value);

/* A command that has failed leaves its object missing, and the next check finds that. */
static void repair_next(struct proposal *proposal)
{
    struct rounds *rounds = container_of(proposal, struct rounds, watch.proposal);
    struct watch *watch = &rounds->watch;
    const struct inventory *inventory = &watch->inventory;
    if (proposal->outcome.error != ERROR_NONE &&
        proposal->outcome.error != ERROR_INVALID_UPDATE_VERSION)
        (void)failure_at(&watch->failure, proposal->outcome.error, "note the result of a check");
    /* Without its format object the whole generation may be away for a while. */
    while (inventory->has_format && !watch->is_cancelled && watch->failure.code == ERROR_NONE &&
           watch->next_repair < inventory->count) {
        const struct inventory_object *object = &inventory->objects[watch->next_repair++];
        if (object->kind != OBJECT_TAIL && may_drop_manifest(rounds->broker->catalog, object)) {
            propose(rounds,
                    (struct catalog_note){NOTE_MANIFEST, object->topic_id, object->partition},
                    NULL);
            return;
        }
    }
    check_end(rounds);
}

static void propose(struct rounds *rounds, struct catalog_note note, const char *value)
{
    struct catalog_command command =
        catalog_note_command(note, -1, catalog_note_find(rounds->broker->catalog, note), value);
    rounds->watch.proposal.done = repair_next;
    proposal_start(rounds->broker, &command, PROPOSAL_MS, &rounds->watch.proposal);
}

/* ---- the verdict ---- */

struct verdict {
    size_t count;
    char example[160];
    bool is_lasting; /* The example will not be uploaded again. */
};

static void object_judge(struct rounds *rounds, const struct inventory_object *object,
                         struct verdict *verdict)
{
    const struct catalog *catalog = rounds->broker->catalog;
    const struct catalog_topic *topic =
        object->kind == OBJECT_TAIL ? NULL : user_of(catalog, object);
    char key[BUCKET_KEY_BYTES];
    if (object->kind == OBJECT_TAIL &&
        id_set_add(&rounds->watch.lost_tails, &object->id) != ERROR_NONE)
        (void)failure_at(&rounds->watch.failure, ERROR_OUT_OF_MEMORY, "note a missing tail");
    if (object->kind != OBJECT_TAIL && topic == NULL)
        return;
    bool is_lasting = topic != NULL && !may_drop_manifest(catalog, object);
    if (verdict->count++ > 0 && (verdict->is_lasting || !is_lasting))
        return;
    verdict->is_lasting = is_lasting;
    object_key(object->kind, &object->generation, &object->id, key);
    if (topic == NULL)
        (void)snprintf(verdict->example, sizeof verdict->example, "%.80s", key);
    else
        (void)snprintf(verdict->example, sizeof verdict->example, "%.80s of %.60s/%d", key,
                       topic->name, object->partition);
}

/* Writes "" if nothing is missing. */
static void verdict_write(struct rounds *rounds, char *ret_text, size_t capacity)
{
    struct watch *watch = &rounds->watch;
    const struct inventory *inventory = &watch->inventory;
    struct verdict verdict = {.count = 0};
    char key[BUCKET_KEY_BYTES];
    id_set_done(&watch->lost_tails);
    watch->reopens = !inventory->has_format || !inventory->has_checkpoint;
    if (watch->reopens) {
        checkpoint_key(&inventory->checkpoint, key);
        if (!inventory->has_format)
            object_folder(OBJECT_FORMAT, &inventory->checkpoint.generation, key);
        (void)snprintf(verdict.example, sizeof verdict.example, "%.80s", key);
        verdict.count = (size_t)!inventory->has_format + (size_t)!inventory->has_checkpoint;
    }
    for (size_t i = 0; i < inventory->count; i++)
        object_judge(rounds, &inventory->objects[i], &verdict);
    ret_text[0] = '\0';
    if (verdict.count > 0)
        (void)snprintf(ret_text, capacity, "the bucket lacks %zu object%s%s; %s", verdict.count,
                       verdict.count == 1 ? ", " : "s, such as ", verdict.example,
                       verdict.is_lasting ? "put it back" : "it is uploaded again");
}

static void inventory_ended(struct inventory *inventory)
{
    struct rounds *rounds = container_of(inventory, struct rounds, watch.inventory);
    struct watch *watch = &rounds->watch;
    char text[sizeof watch->failure.where];
    watch->failure = watch->is_cancelled ? (struct failure){0} : inventory->failure;
    /* After so long the collector may have removed what the check began with. */
    if (!watch->is_cancelled && inventory->error == ERROR_NONE && inventory->count > 0 &&
        rounds_now_ms(rounds) - watch->begun_ms >
            rounds_setting(rounds, "topicfs.backup.grace.ms") / 4)
        (void)failure_because(&watch->failure, ERROR_REQUEST_TIMED_OUT,
                              "it took more than a quarter of topicfs.backup.grace.ms");
    if (watch->is_cancelled || watch->failure.code != ERROR_NONE) {
        check_end(rounds);
        return;
    }
    verdict_write(rounds, text, sizeof text);
    const char *noted = noted_text(rounds);
    watch->next_repair = 0;
    watch->proposal.outcome.error = ERROR_NONE;
    if (strcmp(text, noted == NULL ? "" : noted) != 0)
        propose(rounds, catalog_cluster_note(NOTE_MISSING), text[0] == '\0' ? NULL : text);
    else
        repair_next(&watch->proposal);
}

/* ---- when ---- */

void watch_begin(struct rounds *rounds)
{
    int64_t period_ms = rounds_setting(rounds, "topicfs.backup.check.ms");
    /* A controller that changes more often than the period must not put the check off for ever. */
    int64_t first_ms = period_ms / 12 > FIRST_CHECK_MS ? period_ms / 12 : FIRST_CHECK_MS;
    rounds->watch.ended_ms =
        rounds_now_ms(rounds) - (period_ms > first_ms ? period_ms - first_ms : 0);
    rounds->watch.ended_round = rounds->rounds_begun;
}

static bool is_due(const struct rounds *rounds)
{
    const struct watch *watch = &rounds->watch;
    int64_t now_ms = rounds_now_ms(rounds);
    if (now_ms - watch->ended_ms >= rounds_setting(rounds, "topicfs.backup.check.ms"))
        return true;
    /* Until a round has saved everything, the newest checkpoint still needs what was missing. */
    return watch->retry.due_ms <= now_ms &&
           (noted_text(rounds) != NULL ? rounds->complete_round > watch->ended_round
                                       : watch->failure.code != ERROR_NONE);
}

void watch_cancel(struct rounds *rounds)
{
    rounds->watch.failure = (struct failure){0};
    rounds->watch.is_cancelled = true;
    if (rounds->watch.is_running)
        inventory_cancel(&rounds->watch.inventory);
}

void watch_review(struct rounds *rounds)
{
    struct watch *watch = &rounds->watch;
    const struct checkpoint *base = rounds_newest(rounds->backup);
    struct failure losses = watch_losses(rounds);
    backup_trouble(rounds->backup, BACKUP_JOB_CHECK,
                   losses.code != ERROR_NONE ? &losses : &watch->failure);
    if (watch->is_running || watch->reopens || base == NULL || !is_due(rounds))
        return;
    watch->is_running = true;
    watch->is_cancelled = false;
    watch->begun_ms = rounds_now_ms(rounds);
    watch->inventory = (struct inventory){.bucket = rounds->backup->bucket,
                                          .catalog = rounds->broker->catalog,
                                          .done = inventory_ended};
    inventory_start(&watch->inventory, base);
}
