/* SPDX-License-Identifier: Apache-2.0 */
/* TxnOffsetCommit: offsets of a group that become visible with a producer's transaction.
 *
 *   is the group's partition in the transaction? --> its coordinator --> one batch, as OffsetCommit
 */
#include "group/group.h"
#include "handle/handlers.h"
#include "handle/security/access.h"
#include "handle/transactions/enrolment.h"
#include "partition/state_log.h"
#include "wire/api_txn_offset_commit.h"

enum {
    VERIFIES_UNTIL = 4,      /* Later versions leave it to us to add the partition (KIP-890). */
    ABORTABLE_SINCE = 4,     /* TRANSACTION_ABORTABLE was INVALID_TXN_STATE before. */
    KNOWS_LOADING_SINCE = 2, /* Older producers may end at COORDINATOR_LOAD_IN_PROGRESS. */
    TOPIC_IDS_SINCE = 6,     /* It also brought the errors of groups with epochs (KIP-1319). */
};

struct txn_commit {
    struct group_commit commit;
    struct enrolment enrolment;
    struct transaction_partition partition; /* The group's, of __consumer_offsets. */
    struct partition_guard guard;
    enum error enrolled;
    struct request *request;
    int16_t **answers; /* Where each offset's error code goes. */
};

/* Kafka: CoordinatorOperationExceptionHelper, KafkaApis.handleTxnOffsetCommitRequest. */
static int16_t answer_code(const struct request *request, enum error error)
{
    if (error == ERROR_NETWORK)
        error = ERROR_COORDINATOR_LOAD_IN_PROGRESS;
    if (error == ERROR_COORDINATOR_LOAD_IN_PROGRESS && request->version < KNOWS_LOADING_SINCE)
        error = ERROR_COORDINATOR_NOT_AVAILABLE;
    if (error == ERROR_PRODUCER_FENCED)
        error = ERROR_INVALID_PRODUCER_EPOCH;
    if (error == ERROR_TRANSACTION_ABORTABLE && request->version < ABORTABLE_SINCE)
        error = ERROR_INVALID_TXN_STATE;
    return error_to_kafka(error);
}

static void commit_done(struct group_commit *commit)
{
    struct txn_commit *state = container_of(commit, struct txn_commit, commit);
    for (uint32_t i = 0; i < commit->offset_count; i++)
        *state->answers[i] = answer_code(state->request, commit->offsets[i].error);
    request_complete(state->request);
}

static void refuse(struct txn_commit *state, enum error error)
{
    for (uint32_t i = 0; i < state->commit.offset_count; i++) {
        if (state->commit.offsets[i].error == ERROR_NONE)
            state->commit.offsets[i].error = error;
    }
    commit_done(&state->commit);
}

static void enrolled(struct enrolment *enrolment)
{
    struct txn_commit *state = container_of(enrolment, struct txn_commit, enrolment);
    struct request *request = state->request;
    request->cancel = NULL;
    partition_guard_end(&state->guard);
    /* A marker may have ended the transaction meanwhile: the producer asks again. */
    if (state->enrolled == ERROR_NONE && state->guard.is_broken)
        state->enrolled = ERROR_COORDINATOR_LOAD_IN_PROGRESS;
    if (state->enrolled == ERROR_NONE)
        group_commit_start(request->broker->groups, &state->commit);
    else
        refuse(state, state->enrolled);
}

static void enrolment_give_up(struct request *request)
{
    struct txn_commit *state = request->handler_state;
    enrolment_cancel(request->broker, &state->enrolment);
}

static enum error access_check(const struct request *request,
                               const struct txn_offset_commit_request_topic *asked,
                               const struct catalog_topic *topic)
{
    const struct txn_offset_commit_request *body = request->body;
    if (!access_allowed(request, ACL_TRANSACTIONAL_ID, body->transactional_id))
        return ERROR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    if (!access_allowed(request, ACL_GROUP, body->group_id))
        return ERROR_GROUP_AUTHORIZATION_FAILED;
    if (topic == NULL && request->version >= TOPIC_IDS_SINCE)
        return ERROR_UNKNOWN_TOPIC_ID;
    struct slice name = topic == NULL ? asked->name : slice_of(topic->name);
    return access_allowed(request, ACL_TOPIC, name) ? ERROR_NONE : ERROR_TOPIC_AUTHORIZATION_FAILED;
}

static bool lay_out_topic(struct txn_commit *state,
                          const struct txn_offset_commit_request_topic *asked,
                          struct txn_offset_commit_response_topic *answer)
{
    struct request *request = state->request;
    struct group_commit *commit = &state->commit;
    const struct catalog_topic *topic =
        request->version >= TOPIC_IDS_SINCE
            ? catalog_topic_find_id(request->broker->catalog, &asked->topic_id)
            : catalog_topic_find(request->broker->catalog, asked->name);
    txn_offset_commit_response_topic_init(answer);
    answer->name = asked->name;
    answer->topic_id = asked->topic_id;
    answer->partitions =
        arena_allocate_array(&request->arena, asked->partitions_count, sizeof *answer->partitions);
    if (answer->partitions == NULL)
        return false;
    answer->partitions_count = asked->partitions_count;
    struct slice kept =
        topic == NULL ? asked->name : arena_copy(&request->arena, slice_of(topic->directory));
    if (slice_is_null(kept))
        return false;
    enum error refused = access_check(request, asked, topic);
    for (uint32_t i = 0; i < asked->partitions_count; i++) {
        const struct txn_offset_commit_request_partition *partition = &asked->partitions[i];
        bool exists = topic != NULL && partition->partition_index >= 0 &&
                      (uint32_t)partition->partition_index < topic->partition_count;
        answer->partitions[i].partition_index = partition->partition_index;
        state->answers[commit->offset_count] = &answer->partitions[i].error_code;
        commit->offsets[commit->offset_count++] = (struct group_offset){
            .topic = kept,
            .partition = partition->partition_index,
            .offset = partition->committed_offset,
            .leader_epoch = partition->committed_leader_epoch,
            .metadata = partition->committed_metadata.data == NULL ? SLICE_EMPTY
                                                                   : partition->committed_metadata,
            .error = refused != ERROR_NONE ? refused
                     : exists              ? ERROR_NONE
                                           : ERROR_UNKNOWN_TOPIC_OR_PARTITION,
        };
    }
    return true;
}

static bool lay_out(struct txn_commit *state)
{
    struct request *request = state->request;
    const struct txn_offset_commit_request *body = request->body;
    struct txn_offset_commit_response *response = request_response(request);
    uint32_t count = 0;
    for (uint32_t i = 0; i < body->topics_count; i++)
        count += body->topics[i].partitions_count;
    state->commit.offsets =
        arena_allocate_array(&request->arena, count, sizeof *state->commit.offsets);
    state->answers = arena_allocate_array(&request->arena, count, sizeof *state->answers);
    response->topics =
        arena_allocate_array(&request->arena, body->topics_count, sizeof *response->topics);
    if (response->topics == NULL || state->commit.offsets == NULL || state->answers == NULL)
        return false;
    response->topics_count = body->topics_count;
    for (uint32_t i = 0; i < body->topics_count; i++) {
        if (!lay_out_topic(state, &body->topics[i], &response->topics[i]))
            return false;
    }
    return true;
}

/* Nothing is written without one. */
static bool has_valid_offset(const struct group_commit *commit)
{
    for (uint32_t i = 0; i < commit->offset_count; i++) {
        if (commit->offsets[i].error == ERROR_NONE)
            return true;
    }
    return false;
}

/* Whether these are the first offsets of a transaction in the group's partition, as far as can be
 * told here: then the coordinator is asked. */
static bool begins_transaction(struct txn_commit *state)
{
    struct request *request = state->request;
    const struct txn_offset_commit_request *body = request->body;
    if (group_coordinator_check_named(request->broker->groups, body->group_id) != ERROR_NONE)
        return false;
    state->partition = (struct transaction_partition){
        .topic = slice_of("__consumer_offsets"),
        .partition = group_coordinator_partition(request->broker->groups, body->group_id)};
    struct partition *partition = partition_table_find(
        request->broker->partitions, state->partition.topic, state->partition.partition);
    struct batch_header first = {.attributes = BATCH_TRANSACTIONAL,
                                 .producer_id = body->producer_id,
                                 .producer_epoch = body->producer_epoch,
                                 .base_sequence = SEQUENCE_NONE};
    if (partition == NULL)
        return false;
    state->guard.error = partition_need_log(partition, &request->lookup);
    if (state->guard.error == ERROR_NONE && partition_guard_begin(partition, &first, &state->guard))
        return true;
    partition_guard_end(&state->guard);
    return false;
}

static void enrol(struct txn_commit *state)
{
    struct request *request = state->request;
    const struct txn_offset_commit_request *body = request->body;
    state->enrolment = (struct enrolment){.transactional_id = body->transactional_id,
                                          .producer_id = body->producer_id,
                                          .producer_epoch = body->producer_epoch,
                                          .verify_only = request->version <= VERIFIES_UNTIL,
                                          .partitions = &state->partition,
                                          .partition_count = 1,
                                          .errors = &state->enrolled,
                                          .done = enrolled};
    request->handler_state = state;
    request->cancel = enrolment_give_up;
    enrolment_start(request->broker, &state->enrolment);
}

void handle_txn_offset_commit(struct request *request)
{
    const struct txn_offset_commit_request *body = request->body;
    struct txn_commit *state = arena_new(&request->arena, sizeof *state);
    state->request = request;
    state->commit = (struct group_commit){
        .group_id = body->group_id,
        .member_id = body->member_id,
        .instance_id = body->group_instance_id,
        .generation_id = body->generation_id_or_member_epoch,
        .knows_epochs = request->version >= TOPIC_IDS_SINCE,
        .is_transactional = true,
        .producer_id = body->producer_id,
        .producer_epoch = body->producer_epoch,
        .done = commit_done,
    };
    if (!lay_out(state)) {
        request_fail(request);
        return;
    }
    if (!has_valid_offset(&state->commit))
        commit_done(&state->commit);
    else if (begins_transaction(state))
        enrol(state);
    else if (request_wait_for_disk(request, handle_txn_offset_commit))
        request->response = NULL;
    else if (state->guard.error != ERROR_NONE)
        refuse(state, state_log_answer(state->guard.error));
    else
        group_commit_start(request->broker->groups, &state->commit);
}
