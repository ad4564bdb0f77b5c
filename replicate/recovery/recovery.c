/* SPDX-License-Identifier: Apache-2.0 */
/* Planning a recovery, and carrying it out. */
#include "replicate/recovery/recovery.h"

#include "base/assertion.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "catalog/restoring.h"
#include "catalog/survivors.h"
#include "replicate/engine/engine_quorum.h"
#include "replicate/recovery/changeover.h"

#include <inttypes.h>
#include <stdio.h>

/* ---- the disk ---- */

static enum error state_read(struct recovery *recovery, struct failure *failure)
{
    struct founding *founding = &recovery->founding;
    enum error error = founding_load(recovery->storage, founding, failure);
    if (error == ERROR_NOT_FOUND || (error == ERROR_NONE && !founding->agreed))
        return failure_because(failure, ERROR_INVALID_REQUEST,
                               "this data directory has never been part of a cluster: give the "
                               "configuration of a surviving node");
    if (error != ERROR_NONE || founding->step == FOUNDING_SWITCHING)
        return error;
    struct failure reason = {0};
    error = stored_metadata_read(recovery->storage, CHANGEOVER_LOG, NULL, recovery->catalog,
                                 &recovery->stored, &reason);
    if (error != ERROR_NONE && error != ERROR_NOT_FOUND)
        return failure_because(failure, error, "%s", reason.where);
    const struct catalog_node *self = catalog_node_find(recovery->catalog, founding->node_id);
    if (self == NULL || !uuid_equals(&self->directory_id, &founding->node_uuid))
        return failure_because(failure, ERROR_INVALID_REQUEST,
                               "node %d has no metadata that lists it as a member: recover on "
                               "another survivor, or, after an upgrade, start this node once first",
                               (int)founding->node_id);
    return ERROR_NONE;
}

enum error recovery_open(struct storage *storage, struct executor *executor,
                         struct recovery **ret_recovery, struct failure *failure)
{
    struct recovery *recovery = memory_allocate(sizeof *recovery);
    if (recovery == NULL || catalog_new(executor, &recovery->catalog) != ERROR_NONE) {
        memory_free(recovery);
        return failure_at(failure, ERROR_OUT_OF_MEMORY, "read the metadata");
    }
    recovery->storage = storage;
    recovery->executor = executor;
    enum error error = state_read(recovery, failure);
    if (error == ERROR_NONE)
        *ret_recovery = recovery;
    else
        recovery_free(recovery);
    return error;
}

void recovery_free(struct recovery *recovery)
{
    if (recovery == NULL)
        return;
    ASSERT(recovery->survey.calls == 0);
    catalog_free(recovery->catalog);
    memory_free(recovery);
}

/* ---- the other nodes ---- */

void recovery_ask(struct recovery *recovery, struct caller *caller,
                  const struct bootstrap_address *addresses, uint32_t address_count,
                  void (*done)(void *context), void *context)
{
    struct survey *survey = &recovery->survey;
    survey->executor = recovery->executor;
    survey->caller = caller;
    survey->founding = &recovery->founding;
    survey->done = done;
    survey->context = context;
    catalog_for_nodes(node, recovery->catalog) {
        struct bootstrap_address address = {.port = (uint16_t)node->port};
        (void)snprintf(address.host, sizeof address.host, "%s", node->host);
        if (node->id != recovery->founding.node_id)
            survey_ask(survey, &address);
    }
    for (uint32_t i = 0; i < address_count; i++)
        survey_ask(survey, &addresses[i]);
    survey_wait(survey);
}

const struct survey_place *recovery_answer_of(const struct recovery *recovery,
                                              const struct catalog_node *node)
{
    for (uint32_t i = 0; i < recovery->survey.count; i++) {
        const struct survey_place *place = &recovery->survey.places[i];
        if (place->is_member && place->verdict == LINEAGE_SAME && place->node_id == node->id &&
            uuid_equals(&place->node_uuid, &node->directory_id))
            return place;
    }
    return NULL;
}

/* ---- the plan ---- */

/* Why the answer from one address rules a recovery out; NULL: it does not. */
static const char *objection_of(const struct recovery *recovery, const struct survey_place *place)
{
    if (place->error == ERROR_CLUSTER_AUTHORIZATION_FAILED)
        return "runs and refuses this node, so its cluster may be alive: give both the same token "
               "and release, or stop it";
    if (!place->is_member)
        return NULL;
    if (uuid_equals(&place->node_uuid, &recovery->founding.node_uuid))
        return "runs on a copy of this data directory: stop it";
    switch (place->verdict) {
    case LINEAGE_SURVIVOR:
        return "has recovered the cluster already: start this node, and it follows";
    case LINEAGE_GIVEN_UP:
        return "has recovered the cluster without this node: start this one with an empty log.dirs";
    case LINEAGE_AHEAD:
    case LINEAGE_APART:
        return NULL;
    case LINEAGE_SAME:
        break;
    }
    if (place->leads)
        return "is the controller, so the cluster has its majority: start this node";
    return place->metadata_index < 0 ? "runs an older release: upgrade it, or stop it to give it up"
                                     : NULL;
}

/* With `current`, only those whose disk is not old. A voter need not be registered yet. */
static uint32_t voters_alive(const struct recovery *recovery, bool current)
{
    uint32_t alive = 0;
    for (uint32_t v = 0; v < recovery->stored.voter_count; v++) {
        int32_t id = engine_id_to_node(recovery->stored.voters[v]);
        bool counts = id == recovery->founding.node_id && !(current && recovery->stored.is_old);
        for (uint32_t i = 0; i < recovery->survey.count; i++) {
            const struct survey_place *place = &recovery->survey.places[i];
            counts = counts || (place->is_member && place->verdict == LINEAGE_SAME &&
                                place->node_id == id && !(current && place->is_old));
        }
        alive += counts;
    }
    return alive;
}

bool recovery_is_newer(const struct recovery *recovery, const struct survey_place *place)
{
    int32_t term = catalog_applied_term(recovery->catalog);
    return place->metadata_term > term ||
           (place->metadata_term == term &&
            place->metadata_index > catalog_applied_index(recovery->catalog));
}

/* A node whose disk is not old, and whose metadata is newer or not known yet. NULL: none answers.
 */
static const struct survey_place *current_find(const struct recovery *recovery)
{
    for (uint32_t i = 0; i < recovery->survey.count; i++) {
        const struct survey_place *place = &recovery->survey.places[i];
        if (place->is_member && place->verdict == LINEAGE_SAME && !place->is_old &&
            (place->metadata_index == 0 || recovery_is_newer(recovery, place)))
            return place;
    }
    return NULL;
}

static void code_make(struct recovery *recovery)
{
    const struct founding *founding = &recovery->founding;
    uint64_t image[] = {catalog_hash(recovery->catalog),
                        (uint64_t)catalog_applied_index(recovery->catalog)};
    uint32_t code = crc32c(0, founding->node_uuid.bytes, UUID_BYTES);
    code = crc32c(code, founding->lineage.id.bytes, UUID_BYTES);
    code = crc32c(code, image, sizeof image);
    code = crc32c(code, recovery->survivors, recovery->survivor_count * sizeof(int32_t));
    code ^= recovery->refills;
    (void)snprintf(recovery->code, sizeof recovery->code, "%08" PRIx32, code);
}

enum error recovery_plan(struct recovery *recovery, struct failure *failure)
{
    for (uint32_t i = 0; i < recovery->survey.count; i++) {
        const struct survey_place *place = &recovery->survey.places[i];
        const char *objection = objection_of(recovery, place);
        if (objection != NULL)
            return failure_because(failure, ERROR_INVALID_REQUEST, "the node at %.100s:%u %s",
                                   place->address.host, place->address.port, objection);
    }
    /* As in an election: the vote of an old disk counts only when all voters agree. */
    uint32_t alive = voters_alive(recovery, false);
    if (alive == recovery->stored.voter_count ||
        2 * voters_alive(recovery, true) > recovery->stored.voter_count)
        return failure_because(failure, ERROR_INVALID_REQUEST,
                               "the cluster has its majority (%u of %u voters, this node "
                               "included): start this node",
                               alive, recovery->stored.voter_count);
    const struct survey_place *current = recovery->stored.is_old ? current_find(recovery) : NULL;
    if (current != NULL)
        return failure_because(failure, ERROR_INVALID_REQUEST,
                               "this node's disk is old: start this node, and recover on node %d "
                               "(%.100s:%u)",
                               (int)current->node_id, current->address.host, current->address.port);
    recovery->survivor_count = 0;
    catalog_for_nodes(node, recovery->catalog) {
        if (node->id != recovery->founding.node_id && recovery_answer_of(recovery, node) == NULL)
            continue;
        ASSERT(recovery->survivor_count < LINEAGE_SURVIVORS_MAX);
        recovery->survivors[recovery->survivor_count++] = node->id;
    }
    recovery->refills =
        !recovery->lacks_backup &&
        (catalog_note_find(recovery->catalog, catalog_cluster_note(NOTE_GENERATION)) != NULL ||
         catalog_note_find(recovery->catalog, catalog_cluster_note(NOTE_ORIGIN)) != NULL);
    code_make(recovery);
    return ERROR_NONE;
}

/* ---- carrying it out ---- */

/* Raft wants distinct addresses, and nodes may have traded theirs. A survivor that is left out is
 * added by the controller. */
static uint32_t members_make(const struct recovery *recovery, struct engine_member *ret_members)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i <= recovery->survivor_count; i++) {
        int32_t id = i == 0 ? recovery->founding.node_id : recovery->survivors[i - 1];
        const struct catalog_node *node = catalog_node_find(recovery->catalog, id);
        struct engine_member member = {.id = engine_id_of_node(id),
                                       .role = i == 0 ? ENGINE_VOTER : ENGINE_STANDBY};
        (void)snprintf(member.address, sizeof member.address, "%s:%d", node->host, node->port);
        bool taken = false;
        for (uint32_t k = 0; k < count; k++)
            taken = taken || strcmp(ret_members[k].address, member.address) == 0;
        if (!taken)
            ret_members[count++] = member;
    }
    return count;
}

static enum error log_write(struct recovery *recovery, struct failure *failure)
{
    struct engine_member *members =
        memory_allocate_array(recovery->survivor_count, sizeof *members);
    enum error error = members == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    if (error == ERROR_NONE && recovery->refills)
        error = survivors_await_refill(recovery->catalog);
    if (error == ERROR_NONE)
        error = survivors_take_over(recovery->catalog, recovery->survivors,
                                    recovery->survivor_count, (int64_t)recovery->stored.term);
    if (error == ERROR_NONE)
        error = stored_metadata_write(recovery->storage, CHANGEOVER_NEXT_LOG, recovery->catalog,
                                      members, members_make(recovery, members), failure);
    memory_free(members);
    return error == ERROR_NONE ? error : failure_at(failure, error, "make the new metadata log");
}

enum error recovery_carry_out(struct recovery *recovery, struct failure *failure)
{
    struct storage *storage = recovery->storage;
    struct founding *founding = &recovery->founding;
    struct lineage lineage = {.id = uuid_random(recovery->executor),
                              .parent = founding->lineage.id,
                              .count = founding->lineage.count + 1,
                              .survivor_count = recovery->survivor_count};
    ASSERT(recovery->survivor_count > 0);
    for (uint32_t i = 0; i < recovery->survivor_count; i++)
        lineage.survivors[i] =
            catalog_node_find(recovery->catalog, recovery->survivors[i])->directory_id;
    enum error error = changeover_clear(storage, failure);
    if (error == ERROR_NONE)
        error = log_write(recovery, failure);
    if (error == ERROR_NONE)
        error = changeover_commit(storage, founding, &lineage, failure);
    if (error == ERROR_NONE)
        error = founding_load(storage, founding, failure);
    return error == ERROR_NONE ? changeover_finish(storage, founding, failure) : error;
}
