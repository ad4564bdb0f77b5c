/* SPDX-License-Identifier: Apache-2.0 */
/* Carries the questions of a comparison in ReplicaFetch, and keeps its result in a note. */
#include "handle/nodes/replica_sums.h"

#include "base/report.h"
#include "catalog/differences.h"
#include "handle/handlers.h"
#include "handle/proposal.h"
#include "wire/api_replica_fetch.h"
#include "wire/call.h"

enum { ANSWER_MS = 10000, NOTE_BYTES = 1024 };

_Static_assert((int)PARTITION_REPLICAS_MAX == (int)CATALOG_REPLICAS_MAX, "the lists are copied");

static struct replica_sums *sums_of(struct scrub_peers *peers)
{
    return container_of(peers, struct replica_sums, peers);
}

/* ---- the wire ---- */

void replica_sums_handle(struct request *request)
{
    const struct replica_fetch_request *body = request->body;
    const struct replica_fetch_request_sums_question *asked = &body->sums;
    const struct sums_question question = {.step = (enum sums_step)asked->step,
                                           .session = asked->session,
                                           .leader_epoch = asked->leader_epoch,
                                           .visible_offset = asked->visible_offset,
                                           .range = {asked->from_offset, asked->to_offset,
                                                     asked->counted_to, asked->key_from,
                                                     asked->key_to}};
    struct replica_fetch_response *response = request_response(request);
    struct sums_answer *answer = arena_new(&request->arena, sizeof *answer);
    struct partition *partition = partition_table_find_id(request->broker->partitions,
                                                          &asked->topic_id, asked->partition_index);
    enum error error = partition == NULL
                           ? ERROR_UNKNOWN_TOPIC_ID
                           : partition_sums_answer(partition, body->node_id, &question, answer);
    response->error_code = error_to_kafka(error);
    response->sums = (struct replica_fetch_response_sums_answer){
        .is_given = error == ERROR_NONE,
        .is_pending = answer->is_pending,
        .start_offset = answer->start_offset,
        .stable_offset = answer->stable_offset,
        .end_offset = answer->end_offset,
        .open_offset = answer->open_offset,
        .has_too_many_keys = answer->has_too_many_keys,
        .was_cleaned = answer->was_cleaned,
        .has_gaps = answer->has_gaps,
        .parts = (int64_t *)answer->sums,
        .parts_count = question.step == SUMS_RANGE && !answer->is_pending ? DIGEST_PARTS : 0};
    request_complete(request);
}

static enum error answer_read(const struct replica_fetch_response *response, enum sums_step step,
                              struct sums_answer *ret_answer)
{
    const struct replica_fetch_response_sums_answer *said = &response->sums;
    if (response->error_code != 0) {
        enum error error = error_from_kafka(response->error_code);
        return error;
    }
    bool has_sums = step == SUMS_RANGE && !said->is_pending;
    if (!said->is_given || (has_sums && said->parts_count != DIGEST_PARTS))
        return ERROR_MALFORMED;
    *ret_answer = (struct sums_answer){.is_pending = said->is_pending,
                                       .start_offset = said->start_offset,
                                       .stable_offset = said->stable_offset,
                                       .end_offset = said->end_offset,
                                       .open_offset = said->open_offset,
                                       .has_too_many_keys = said->has_too_many_keys,
                                       .was_cleaned = said->was_cleaned,
                                       .has_gaps = said->has_gaps};
    if (has_sums)
        memcpy(ret_answer->sums, said->parts, sizeof ret_answer->sums);
    return ERROR_NONE;
}

struct awaited_call {
    struct call call;
    struct procedure *waiter;
};

static void call_ended(struct call *call)
{
    procedure_resume(container_of(call, struct awaited_call, call)->waiter);
}

static void call_interrupt(void *call)
{
    call_cancel(call);
}

enum error sums_ask_await(struct procedure *self, struct scrub_peers *peers,
                          const struct partition *partition, int32_t node_id,
                          const struct sums_question *question, struct sums_answer *ret_answer)
{
    struct broker *broker = sums_of(peers)->broker;
    const struct catalog_node *own = catalog_node_find(broker->catalog, broker->node_id);
    struct awaited_call awaited = {.waiter = self};
    struct replica_fetch_request body;
    replica_fetch_request_init(&body);
    body.node_id = broker->node_id;
    body.node_epoch = own == NULL ? -1 : own->epoch;
    body.session_id = -1;
    body.sums =
        (struct replica_fetch_request_sums_question){.step = (int8_t)question->step,
                                                     .topic_id = partition_topic_id(partition),
                                                     .partition_index = partition_index(partition),
                                                     .leader_epoch = question->leader_epoch,
                                                     .session = question->session,
                                                     .visible_offset = question->visible_offset,
                                                     .from_offset = question->range.from,
                                                     .to_offset = question->range.to,
                                                     .counted_to = question->range.counted_to,
                                                     .key_from = question->range.key_from,
                                                     .key_to = question->range.key_to};
    call_init(&awaited.call, broker->caller, api_find(API_REPLICA_FETCH), node_id, CALL_READ,
              ANSWER_MS);
    awaited.call.body = &body;
    awaited.call.done = call_ended;
    sums_of(peers)->under_way++;
    call_start(broker->executor, &awaited.call);
    enum error error = operation_await(self, call_interrupt, &awaited.call);
    sums_of(peers)->under_way--;
    if (error == ERROR_NONE)
        error = awaited.call.error;
    if (error == ERROR_NONE)
        error = answer_read(awaited.call.response, question->step, ret_answer);
    call_done(&awaited.call);
    return error;
}

/* ---- the metadata ---- */

static bool replicas_find(struct scrub_peers *peers, const struct partition *partition,
                          struct replica_set *ret_replicas)
{
    const struct catalog *catalog = sums_of(peers)->broker->catalog;
    struct uuid id = partition_topic_id(partition);
    const struct catalog_topic *topic = catalog_topic_find_id(catalog, &id);
    struct catalog_partition place;
    ret_replicas->count = 0;
    if (topic == NULL ||
        !catalog_partition_find(catalog, topic, partition_index(partition), &place))
        return false;
    ret_replicas->count = place.replica_count;
    memcpy(ret_replicas->nodes, place.replicas, place.replica_count * sizeof *place.replicas);
    return place.leader >= 0 && place.isr_count == place.replica_count &&
           place.partition_epoch == partition_epoch(partition);
}

static struct catalog_note note_place(const struct partition *partition)
{
    return (struct catalog_note){NOTE_DIFFERS, partition_topic_id(partition),
                                 partition_index(partition)};
}

static int64_t noted_offset(struct scrub_peers *peers, const struct partition *partition)
{
    struct difference_note note;
    const struct catalog *catalog = sums_of(peers)->broker->catalog;
    return note_find(catalog, note_place(partition), &note) == NOTE_ABSENT ? -1 : note.offset;
}

static bool leader_differs(struct scrub_peers *peers, const struct partition *partition)
{
    const struct broker *broker = sums_of(peers)->broker;
    struct uuid id = partition_topic_id(partition);
    return difference_between(broker->catalog, &id, partition_index(partition),
                              partition_leader(partition), broker->node_id) == SIDES_OPPOSITE;
}

static void result_report(struct partition_reporter *reporter, const struct partition *partition,
                          const struct difference_note *note)
{
    const char *topic = partition_topic(partition);
    int32_t index = partition_index(partition);
    struct text detail = {0};
    if (note == NULL) {
        reporter->report(reporter, REPORT_NOTICE, "replicas_differ_over", topic, index, "");
        return;
    }
    text_add(&detail, "offset=%lld reason=\"", (long long)note->offset);
    difference_describe(note, &detail);
    text_add(&detail, "\" do=\"have the wrong replica copied anew: see .health\"");
    reporter->report(reporter, REPORT_ERROR, "replicas_differ", topic, index,
                     detail.failed ? "" : detail.bytes);
    text_done(&detail);
}

enum error difference_note_await(struct procedure *self, struct scrub_peers *peers,
                                 const struct partition *partition,
                                 const struct difference *difference)
{
    struct replica_sums *sums = sums_of(peers);
    struct difference_note note = {0};
    char text[NOTE_BYTES];
    const char *value = NULL;
    if (difference != NULL) {
        note = (struct difference_note){.offset = difference->offset,
                                        .is_open_transaction = difference->is_open_transaction,
                                        .having_count = difference->having.count,
                                        .lacking_count = difference->lacking.count};
        memcpy(note.having, difference->having.nodes, sizeof note.having);
        memcpy(note.lacking, difference->lacking.nodes, sizeof note.lacking);
        value = note_write(&note, text, sizeof text);
    }
    const char *present = catalog_note_find(sums->broker->catalog, note_place(partition));
    if (slice_equals(slice_of(present), slice_of(value)))
        return ERROR_NONE;
    struct catalog_command command = catalog_note_command(
        note_place(partition), partition_leader_epoch(partition), present, value);
    sums->under_way++;
    enum error error = proposal_await(self, sums->broker, &command, ANSWER_MS, NULL);
    sums->under_way--;
    /* A proposal without an answer may still be applied, and the next one would be no news. */
    if ((error == ERROR_NONE || error == ERROR_REQUEST_TIMED_OUT) && sums->reporter != NULL)
        result_report(sums->reporter, partition, difference != NULL ? &note : NULL);
    return error;
}

void replica_sums_start(struct replica_sums *sums, struct broker *broker,
                        struct partition_reporter *reporter)
{
    *sums = (struct replica_sums){.peers = {replicas_find, sums_ask_await, noted_offset,
                                            difference_note_await, leader_differs},
                                  .broker = broker,
                                  .reporter = reporter};
    partition_table_scrub_peers(broker->partitions, &sums->peers);
}

void replica_sums_stop(struct replica_sums *sums)
{
    if (sums->broker != NULL)
        partition_table_scrub_peers(sums->broker->partitions, NULL);
}
