/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces the damaged records of a replica with empty batches.
 *
 *   check --> measure, check again --> a note for the backup --> a setback --> patch the log
 *
 * The setback makes the registry skip ids, and ends transactions whose marker is lost. It and the
 * note come first, so that no crash leaves a patched log without them. */
#include "handle/records/accept_loss.h"

#include "base/procedure.h"
#include "catalog/loss_notes.h"
#include "catalog/lost_nodes.h"
#include "catalog/note_kinds.h"
#include "catalog/setback.h"
#include "handle/handlers.h"
#include "handle/proposal.h"
#include "handle/security/access.h"
#include "handle/security/audit_request.h"
#include "log/lookup_await.h"
#include "partition/repair/dispute.h"
#include "partition/repair/loss.h"
#include "partition/repair/repairing.h"
#include "wire/api_delete_records.h"

#include <stdio.h>

enum { PROPOSAL_MS = 10000, VERDICT_MS = 10000, POLL_MS = 50 };

struct acceptance {
    struct procedure procedure;
    struct request *request;
    struct partition *partition; /* Counted. */
    struct loss_extent loss;
    struct text why; /* Explains `error`. */
    enum error error;
};

static bool place_find(const struct broker *broker, const struct partition *partition,
                       struct catalog_partition *ret_place)
{
    struct uuid id = partition_topic_id(partition);
    const struct catalog_topic *topic = catalog_held_find_id(broker->catalog, &id);
    return topic != NULL &&
           catalog_partition_find(broker->catalog, topic, partition_index(partition), ret_place);
}

static bool is_for_leader(const struct partition *partition)
{
    return partition_role(partition) == PARTITION_FOLLOWER && partition_leader(partition) >= 0 &&
           repair_is_incomplete(partition);
}

bool accept_loss_has_doubt(const struct broker *broker, const struct partition *partition,
                           struct text *why)
{
    struct catalog_partition place;
    if (!place_find(broker, partition, &place)) {
        text_add(why, "its topic is being deleted");
        return true;
    }
    if (is_for_leader(partition)) {
        text_add(why, "the leader lacks these records too; read .health on node %d", place.leader);
        return true;
    }
    if (repair_awaits_order(partition)) {
        text_add(why, "its leader differs from it; give the order copy-anew to the wrong one of "
                      "them, or to this one if no right replica is in sync");
        return true;
    }
    if (place.leader != broker->node_id) {
        text_add(why, "it is copied from another replica when a sound one leads");
        return true;
    }
    if (repair_needs_restart(partition)) {
        text_add(why, "a sync has failed too, and more may be lost; check the disk, restart this "
                      "node, and read .health again");
        return true;
    }
    int32_t down = catalog_replica_down(broker->catalog, &place);
    if (down >= 0) {
        text_add(why, "node %d is down and may have the records; start it, or replace it", down);
        return true;
    }
    bool may_yield = !repair_is_incomplete(partition) &&
                     catalog_partition_is_held_without(broker->catalog, &place, broker->node_id);
    if (place.replica_count == 1 || (repair_is_exhausted(partition) && !may_yield))
        return false;
    if (repair_needs_election(partition))
        text_add(why, "the end of the lost log is not known, and another replica has records; "
                      "stop this node, hold an unclean election, and start the node again");
    else
        text_add(why, "the other replicas are being asked for the records");
    return true;
}

/* The lead can move between replicas with the same holes, and each new leader asks the others anew.
 */
static bool verdict_is_near(const struct broker *broker, const struct partition *partition)
{
    struct catalog_partition place;
    return partition_role(partition) == PARTITION_LEADER && repair_is_incomplete(partition) &&
           !repair_is_exhausted(partition) && place_find(broker, partition, &place) &&
           catalog_replica_down(broker->catalog, &place) < 0;
}

static enum error check_await(struct procedure *self, struct acceptance *acceptance)
{
    const struct delete_records_request *body = acceptance->request->body;
    struct awaited_lookup awaited = {0};
    enum error error;
    for (int ms = 0;
         ms < VERDICT_MS && verdict_is_near(acceptance->request->broker, acceptance->partition);
         ms += POLL_MS)
        (void)pause_await(self, POLL_MS);
    do
        error = partition_need_log(acceptance->partition, &awaited.lookup);
    while (log_lookup_await(self, &awaited));
    acceptance->loss = loss_extent_of(acceptance->partition);
    if (acceptance->loss.count == 0) {
        if (error != ERROR_NONE)
            return error;
        text_add(&acceptance->why, "no damage is known in this replica");
        return ERROR_INVALID_REQUEST;
    }
    if (accept_loss_has_doubt(acceptance->request->broker, acceptance->partition, &acceptance->why))
        return ERROR_POLICY_VIOLATION;
    if (acceptance->loss.offset >= body->loss_offset &&
        acceptance->loss.end_offset <= body->loss_end_offset)
        return procedure_error(self);
    text_add(&acceptance->why, "the damage is at %lld:%lld, and the order must name all of it",
             (long long)acceptance->loss.offset, (long long)acceptance->loss.end_offset);
    return ERROR_INVALID_REQUEST;
}

/* Pieces stay until retention passes them, unless the topic is compacted. Tails are replaced. */
static enum error backup_tell_await(struct procedure *self, const struct acceptance *acceptance)
{
    struct broker *broker = acceptance->request->broker;
    struct catalog_note place = {NOTE_MANIFEST, partition_topic_id(acceptance->partition),
                                 partition_index(acceptance->partition)};
    struct manifest_head head;
    if (catalog_note_find(broker->catalog, catalog_cluster_note(NOTE_GENERATION)) == NULL ||
        (!partition_config(acceptance->partition)->compacted &&
         note_find(broker->catalog, place, &head) == NOTE_FOUND &&
         head.end_offset >= acceptance->loss.end_offset))
        return ERROR_NONE;
    place.kind = NOTE_ACCEPTED;
    const char *present = catalog_note_find(broker->catalog, place);
    struct accepted_note earlier;
    struct accepted_note note = {acceptance->loss.offset, acceptance->loss.end_offset,
                                 ACCEPTED_UNNAMED};
    char text[NOTE_SHORT_BYTES];
    if (note_read(present, &earlier) == NOTE_FOUND) {
        note.offset = earlier.offset < note.offset ? earlier.offset : note.offset;
        note.end_offset =
            earlier.end_offset > note.end_offset ? earlier.end_offset : note.end_offset;
    }
    struct catalog_command command =
        catalog_note_command(place, -1, present, note_write(&note, text, sizeof text));
    return proposal_await(self, broker, &command, PROPOSAL_MS, NULL);
}

/* An accepted loss moves byte positions. The setback cannot tell that to a later reader, because a
 * crash that loses nothing may be a setback too. */
static enum error files_tell_await(struct procedure *self, const struct acceptance *acceptance)
{
    struct broker *broker = acceptance->request->broker;
    struct catalog_note place = {NOTE_EMPTIED, partition_topic_id(acceptance->partition),
                                 partition_index(acceptance->partition)};
    char text[NOTE_SHORT_BYTES];
    (void)snprintf(text, sizeof text, "%d", partition_leader_epoch(acceptance->partition));
    struct catalog_command command =
        catalog_note_command(place, -1, catalog_note_find(broker->catalog, place), text);
    return proposal_await(self, broker, &command, PROPOSAL_MS, NULL);
}

static enum error setback_await(struct procedure *self, const struct acceptance *acceptance)
{
    struct broker *broker = acceptance->request->broker;
    struct uuid id = partition_topic_id(acceptance->partition);
    struct catalog_command command = catalog_setback_command(
        &id, partition_index(acceptance->partition), partition_leader_epoch(acceptance->partition));
    enum error error = files_tell_await(self, acceptance); /* Files read it at the setback. */
    return error != ERROR_NONE ? error : proposal_await(self, broker, &command, PROPOSAL_MS, NULL);
}

static void acceptance_run(struct procedure *self)
{
    struct acceptance *acceptance = container_of(self, struct acceptance, procedure);
    enum error error = check_await(self, acceptance);
    if (error == ERROR_NONE)
        error = loss_measure_await(self, acceptance->partition);
    if (error == ERROR_NONE)
        error = check_await(self, acceptance);
    if (error == ERROR_NONE)
        error = backup_tell_await(self, acceptance);
    if (error == ERROR_NONE)
        error = setback_await(self, acceptance);
    if (error == ERROR_NONE &&
        partition_leader(acceptance->partition) != acceptance->request->broker->node_id)
        error = ERROR_NOT_LEADER_OR_FOLLOWER;
    if (error == ERROR_NONE)
        error = loss_accept_await(self, acceptance->partition, acceptance->loss, &acceptance->why);
    acceptance->error = error;
}

static void answer(struct request *request, enum error error, const char *why)
{
    struct delete_records_response *response = request->response;
    struct slice message = arena_copy(&request->arena, slice_of(why));
    response->loss_error_code = error_to_kafka(error);
    if (!slice_is_null(message))
        response->loss_error_message = message;
    request->cancel = NULL;
    request_complete(request);
}

static void acceptance_ended(struct procedure *procedure)
{
    struct acceptance *acceptance = container_of(procedure, struct acceptance, procedure);
    const struct delete_records_request *body = acceptance->request->body;
    struct text why = acceptance->why; /* The answer frees the acceptance. */
    char change[96];
    (void)snprintf(change, sizeof change, "accept-loss %d@%lld:%lld", body->loss_partition,
                   (long long)acceptance->loss.offset, (long long)acceptance->loss.end_offset);
    if (acceptance->error == ERROR_NONE)
        audit_done(acceptance->request, "TOPIC", body->loss_topic, slice_of(change));
    struct delete_records_response *response = acceptance->request->response;
    if (acceptance->error != ERROR_NONE && is_for_leader(acceptance->partition))
        response->loss_leader = partition_leader(acceptance->partition);
    partition_unref(acceptance->partition);
    answer(acceptance->request, acceptance->error,
           why.size > 0 && !why.failed ? why.bytes : error_text(acceptance->error));
    text_done(&why);
}

static void acceptance_cancel(struct request *request)
{
    procedure_cancel(request->handler_state);
}

void accept_loss_handle(struct request *request)
{
    const struct delete_records_request *body = request->body;
    struct acceptance *acceptance = arena_new(&request->arena, sizeof *acceptance);
    (void)request_response(request);

    if (!access_allowed(request, ACL_TOPIC, body->loss_topic)) {
        answer(request, ERROR_TOPIC_AUTHORIZATION_FAILED, "it needs the right Delete on the topic");
        return;
    }
    struct partition *partition =
        partition_table_find(request->broker->partitions, body->loss_topic, body->loss_partition);
    if (partition == NULL) {
        answer(request, ERROR_INVALID_REQUEST, "this node has no replica of such a partition");
        return;
    }
    *acceptance = (struct acceptance){.request = request, .partition = partition_ref(partition)};
    request->handler_state = &acceptance->procedure;
    request->cancel = acceptance_cancel;
    procedure_start(&acceptance->procedure, request->broker->executor, acceptance_run,
                    acceptance_ended);
}
