/* SPDX-License-Identifier: Apache-2.0 */
/* Produce: admit (what is each batch allowed?), prepare (is each batch sound?), start (append all),
 * answer when the last append is done. The checks are numbered in handle/produce_checks.md.
 *
 *   produce_admit -> produce_prepare -> handle_produce -> append_done ... append_done -> answer
 *                                         |       ^
 *                                         '-turns-'  others get into the monitor between them
 *
 * Before the first turn a request may wait for schemas, and then for the transaction coordinator.
 */
#include "base/assertion.h"
#include "handle/handlers.h"
#include "handle/records/produce_answer.h"
#include "handle/records/produce_effort.h"
#include "handle/records/produce_state.h"
#include "handle/records/produce_target.h"
#include "handle/security/access.h"
#include "partition/back_pressure.h"
#include "partition/mirrored.h"
#include "record/build.h"
#include "record/record_limit.h"
#include "wire/produce_batch.h"

enum {
    /* Appended in one go: the monitor is held for all of them. */
    PARTS_IN_A_TURN = 50,
    TURN_PAUSE_MS = 1
};

static void refuse(struct produce_part *part, enum error error)
{
    part->error = error;
    partition_unref(part->partition);
    part->partition = NULL;
}

static void part_admit(struct produce_part *part,
                       const struct produce_request_topic_produce_data *topic,
                       const struct produce_request_partition_produce_data *data)
{
    struct request *request = part->produce->request;
    const struct produce_request *body = request->body;
    part->records = produce_batch(data);
    part->conditions = data->conditions;
    part->answer->knows_conditions = data->conditions.size > 0;
    part->error = part->produce->transactional &&
                          (body->transactional_id.data == NULL ||
                           !access_allowed(request, ACL_TRANSACTIONAL_ID, body->transactional_id))
                      ? ERROR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED
                      : produce_target_find(request, topic, data, part->answer, &part->partition);
    if (part->error != ERROR_NONE)
        return;
    (void)partition_ref(part->partition);
    if (partition_is_mirrored(part->partition)) {
        part->answer->error_message = produce_answer_mirrored(request, part->partition);
        refuse(part, ERROR_MIRRORED);
        return;
    }
    const struct partition_config *config = partition_config(part->partition);
    part->record_limit = config->max_decompressed_message_bytes;
    part->compression_codec = config->compression_codec;
    part->compression_level = config->compression_level;
    size_t decompressed_max = request->broker->decompressed_bytes_max;
    part->limits = (struct batch_limits){
        .produce_version = request->version,
        .size_bytes_max = (size_t)config->max_message_bytes,
        .segment_bytes_max = (size_t)config->log.segment_bytes,
        .decompressed_bytes_max =
            decompressed_max > 0 ? decompressed_max : CODEC_DECOMPRESSED_BYTES_MAX,
        .is_compacted = config->compacted,
        .timestamp_type = config->log_append_time ? TIMESTAMP_APPEND : TIMESTAMP_CREATE,
        .now_ms = executor_wall_clock_ms(request->broker->executor),
        .timestamp_before_max_ms = config->timestamp_before_max_ms,
        .timestamp_after_max_ms = config->timestamp_after_max_ms,
    };
    part->is_unchecked = write_checks_apply(request->broker, part->partition);
    part->produce->has_checks |= part->is_unchecked;
}

/* Check 1 looks at the first batch of every partition (Kafka:
 * RequestUtils.hasTransactionalRecords).
 */
static bool has_transactional(const struct produce_request_topic_produce_data *topic)
{
    for (uint32_t i = 0; i < topic->partition_data_count; i++) {
        struct slice records = produce_batch(&topic->partition_data[i]);
        if (records.size >= BATCH_HEADER_BYTES && records.data[BATCH_MAGIC_AT] == BATCH_MAGIC &&
            (load_be16(records.data + BATCH_ATTRIBUTES_AT) & BATCH_TRANSACTIONAL) != 0)
            return true;
    }
    return false;
}

/* Lays out the answer beside the request: same topics, same partitions, same order. */
static bool produce_lay_out(struct produce *produce)
{
    struct request *request = produce->request;
    const struct produce_request *body = request->body;
    struct produce_response *response = request_response(request);
    uint32_t count = 0;
    for (uint32_t i = 0; i < body->topic_data_count; i++) {
        count += body->topic_data[i].partition_data_count;
        produce->transactional |= has_transactional(&body->topic_data[i]);
    }
    produce->parts = arena_allocate_array(&request->arena, count, sizeof *produce->parts);
    if (produce->parts == NULL)
        return false;
    response->responses =
        arena_allocate_array(&request->arena, body->topic_data_count, sizeof *response->responses);
    if (response->responses == NULL)
        return false;
    response->responses_count = body->topic_data_count;
    for (uint32_t i = 0; i < body->topic_data_count; i++) {
        const struct produce_request_topic_produce_data *topic = &body->topic_data[i];
        struct produce_response_topic_produce_response *answer = &response->responses[i];
        produce_response_topic_produce_response_init(answer);
        answer->name = topic->name;
        answer->topic_id = topic->topic_id;
        answer->partition_responses = arena_allocate_array(
            &request->arena, topic->partition_data_count, sizeof *answer->partition_responses);
        if (answer->partition_responses == NULL)
            return false;
        answer->partition_responses_count = topic->partition_data_count;
        for (uint32_t j = 0; j < topic->partition_data_count; j++) {
            struct produce_part *part = &produce->parts[produce->parts_count++];
            part->produce = produce;
            part->topic = topic;
            part->answer = &answer->partition_responses[j];
            produce_response_partition_produce_response_init(part->answer);
            part->answer->index = topic->partition_data[j].index;
            part_admit(part, topic, &topic->partition_data[j]);
        }
    }
    return true;
}

static bool produce_make(struct request *request)
{
    struct produce *produce = arena_new(&request->arena, sizeof *produce);
    produce->request = request;
    request->handler_state = produce;
    if (!produce_lay_out(produce)) {
        for (uint32_t i = 0; i < produce->parts_count; i++)
            refuse(&produce->parts[i], ERROR_OUT_OF_MEMORY);
        produce->parts = NULL;
        return false;
    }
    return true;
}

/* Only here do batches get inspectors: a request that was not admitted is prepared in the monitor.
 */
bool produce_admit(struct request *request)
{
    if (!produce_make(request))
        return false;
    struct produce *produce = request->handler_state;
    struct write_checks *checks = request->broker->write_checks;
    for (uint32_t i = 0; produce->has_checks && i < produce->parts_count; i++) {
        struct produce_part *part = &produce->parts[i];
        if (part->is_unchecked)
            part->limits.inspector = checks->begin(checks, part->partition, &request->arena);
    }
    return true;
}

/* A topic's own compression, or offsets a client left out of order, make the batch anew. */
static enum error rewrite(struct produce_part *part, struct codec_context *context)
{
    const struct batch_header *header = &part->facts.header;
    enum codec codec = part->compression_codec >= 0 ? (enum codec)part->compression_codec
                                                    : (enum codec)batch_codec(header);
    if (codec == (enum codec)batch_codec(header) && part->facts.offsets_in_order)
        return ERROR_NONE;
    int level = part->compression_codec >= 0 ? part->compression_level : codec_level_default(codec);
    enum error error = batch_recompress(header, codec, level, part->limits.decompressed_bytes_max,
                                        context, &part->rewritten);
    if (error == ERROR_NONE)
        error = produce_rewritten_keep(&part->rewritten, part->limits.size_bytes_max);
    if (error != ERROR_NONE)
        return error;
    error = batch_header_read(part->rewritten->data, part->rewritten->size, &part->facts.header);
    ASSERT(error == ERROR_NONE);
    return ERROR_NONE;
}

void produce_part_prepare(struct produce_part *part, struct codec_context *context)
{
    struct arena *arena = &part->produce->request->arena;
    part->refusal = NULL;
    struct batch_refusal refusal = {0};
    part->error = batch_validate_produce(part->records.data, part->records.size, &part->limits,
                                         context, &part->facts, &refusal);
    if (part->error == ERROR_NONE && !record_limit_allows_batch(part->record_limit, &part->facts)) {
        part->error = ERROR_RECORD_TOO_LARGE;
        refusal.text = error_text(part->error);
    }
    if (part->error == ERROR_NONE)
        part->error = rewrite(part, context);
    if (part->error == ERROR_NONE) {
        uint8_t *batch = (uint8_t *)part->facts.header.bytes;
        batch_set_max_timestamp(batch, part->facts.header.size, part->limits.timestamp_type,
                                part->facts.max_timestamp);
        part->facts.header.max_timestamp = part->facts.max_timestamp;
        return;
    }
    if (refusal.text != NULL)
        part->refusal = arena_allocate(arena, sizeof *part->refusal);
    if (part->refusal != NULL)
        *part->refusal = refusal;
}

bool produce_prepare_within(struct request *request, struct codec_context *context,
                            size_t *effort_left)
{
    struct produce *produce = request->handler_state;
    for (; produce->parts_prepared < produce->parts_count; produce->parts_prepared++) {
        struct produce_part *part = &produce->parts[produce->parts_prepared];
        struct produce_effort effort = {.left = effort_left, .limits = &part->limits};
        if (part->error != ERROR_NONE)
            continue;
        if (!produce_effort_begin(&effort, part->records, part->compression_codec))
            return false;
        produce_part_prepare(part, context);
        if (!produce_effort_end(&effort, context, &part->error))
            return false;
    }
    return true;
}

static void part_answer(struct produce_part *part)
{
    struct produce_response_partition_produce_response *answer = part->answer;
    answer->error_code = error_to_kafka(part->error);
    if (part->error == ERROR_NONE) {
        answer->base_offset = part->append.base_offset;
        answer->log_append_time_ms = part->append.log_append_time_ms;
        answer->log_start_offset = part->append.log_start_offset;
    } else {
        answer->base_offset = -1;
        part->produce->failed = true;
        produce_answer_refusal(answer, part->refusal, part->produce->request);
        if (part->error == ERROR_NOT_LEADER_OR_FOLLOWER)
            produce_answer_leader(answer, part->topic, part->produce->request);
    }
    partition_unref(part->partition);
    part->partition = NULL;
    produce_rewritten_drop(&part->rewritten);
}

static void produce_release(struct produce *produce)
{
    ASSERT(produce->pending > 0);
    if (--produce->pending > 0)
        return;
    struct request *request = produce->request;
    const struct produce_request *body = request->body;
    if (body->acks == 0) {
        request->no_response = true;
        request->close_connection = produce->failed;
    } else if (produce->failed) {
        produce_answer_endpoints(request, produce->parts_count);
    }
    request_complete(request);
}

static void append_done(struct partition_append *append)
{
    struct produce_part *part = container_of(append, struct produce_part, append);
    part->error = append->error;
    if (part->conditions.size > 0 && part->error != ERROR_NONE)
        part->answer->refuting_offset = append->refuting_offset;
    part_answer(part);
    produce_release(part->produce);
}

static void part_start(struct produce_part *part)
{
    struct produce *produce = part->produce;
    const struct produce_request *body = produce->request->body;
    if (produce->enrolled != NULL)
        part->error = produce_enrolment_admit(
            produce->request, &produce->enrolled[part - produce->parts], part->error);
    if (part->error != ERROR_NONE) {
        partition_table_refused(produce->request->broker->partitions, part->answer->index,
                                part->records, part->error);
        part_answer(part);
        return;
    }
    part->append = (struct partition_append){
        .buffer = part->rewritten != NULL ? part->rewritten : part->produce->request->frame,
        .batch = (uint8_t *)part->facts.header.bytes,
        .size = part->facts.header.size,
        .facts = part->facts,
        .conditions = part->conditions,
        .is_of_client = produce->request->requester.peer_node_id < 0,
        .retries_are_few = produce->request->requester.retries_are_few,
        /* The check of conditions may wait for other writers, and needs the timeout. */
        .is_patient = produce->request->requester.is_patient && part->conditions.size == 0,
        .acks = (int8_t)body->acks,
        .timeout_ms = body->timeout_ms < 0 ? 0 : body->timeout_ms,
        .done = append_done,
    };
    part->produce->pending++;
    partition_append(part->partition, &part->append);
    if (part->append.is_patient && partition_is_congested(part->partition))
        produce->request->is_congested = true;
}

/* ---- turns ---- */

static void parts_start(struct produce *produce)
{
    for (uint32_t i = 0; i < PARTS_IN_A_TURN && produce->parts_started < produce->parts_count &&
                         !produce_part_waits(&produce->parts[produce->parts_started]);
         i++) {
        produce->retry_pause_ms = 0;
        part_start(&produce->parts[produce->parts_started++]);
    }
}

/* The first one of that connection that has turns to take; a producer's batches must not overtake
 * each other. */
static struct produce *produce_before(const struct broker *broker, uint64_t connection_id)
{
    struct produce *produce = broker->produces;
    while (produce != NULL && produce->request->requester.connection_id != connection_id)
        produce = produce->next;
    return produce;
}

static void turn_due(struct timer *timer)
{
    struct produce *produce = container_of(timer, struct produce, turn_timer);
    struct broker *broker = produce->request->broker;
    uint64_t connection_id = produce->request->requester.connection_id;
    parts_start(produce);
    if (produce->parts_started < produce->parts_count) {
        if (produce_part_waits(&produce->parts[produce->parts_started]))
            produce_retry(produce);
        else
            executor_timer_start(broker->executor, timer, TURN_PAUSE_MS);
        return;
    }
    struct produce **link = &broker->produces;
    while (*link != produce)
        link = &(*link)->next;
    *link = produce->next;
    produce_release(produce);
    struct produce *next = produce_before(broker, connection_id);
    if (next != NULL)
        executor_timer_start(broker->executor, &next->turn_timer, 0);
}

static void produce_cancel(struct request *request)
{
    struct produce *produce = request->handler_state;
    enrolment_cancel(request->broker, &produce->enrolment.enrolment);
}

static void produce_enrolled(struct produce_enrolment *enrolment)
{
    struct produce *produce = container_of(enrolment, struct produce, enrolment);
    if (!enrolment->is_early)
        turn_due(&produce->turn_timer);
    else if (produce->is_turn_delayed)
        produce_turns_begin(&produce->turn_timer);
}

/* Whether the first turn has to wait for the coordinator. */
static bool produce_enrol(struct produce *produce, bool is_early)
{
    struct request *request = produce->request;
    uint32_t count = produce->parts_count;
    if (!produce->transactional)
        return false;
    if (produce->enrolled == NULL)
        produce->enrolled = arena_allocate_array(&request->arena, count, sizeof *produce->enrolled);
    for (uint32_t i = 0; i < count; i++) {
        struct produce_part *part = &produce->parts[i];
        if (produce->enrolled != NULL) {
            produce->enrolled[i].partition = part->error == ERROR_NONE ? part->partition : NULL;
            produce->enrolled[i].header = &part->facts.header;
        } else if (part->error == ERROR_NONE) {
            part->error = ERROR_OUT_OF_MEMORY;
        }
    }
    produce->enrolment.is_early = is_early;
    produce->enrolment.done = produce_enrolled;
    if (produce->enrolled == NULL ||
        !produce_enrolment_start(request, produce->enrolled, count, &produce->enrolment))
        return false;
    request->cancel = produce_cancel;
    return true;
}

/* Only its log knows whether a batch begins a transaction. */
static void logs_await(struct request *request)
{
    struct produce *produce = request->handler_state;
    for (uint32_t i = 0; produce->transactional && i < produce->parts_count; i++) {
        struct produce_part *part = &produce->parts[i];
        enum error error = part->error != ERROR_NONE
                               ? part->error
                               : partition_need_log(part->partition, &request->lookup);
        if (error != ERROR_PENDING)
            part->error = error;
    }
    if (!request_wait_for_disk(request, logs_await) && !produce_enrol(produce, false))
        turn_due(&produce->turn_timer);
}

void produce_turns_begin(struct timer *timer)
{
    struct produce *produce = container_of(timer, struct produce, turn_timer);
    produce->is_turn_delayed = produce->checks_running > 0 || produce->enrolment.is_running;
    if (produce->is_turn_delayed)
        return;
    timer->fire = turn_due;
    logs_await(produce->request);
}

static void turns_take(struct produce *produce)
{
    struct broker *broker = produce->request->broker;
    bool first = produce_before(broker, produce->request->requester.connection_id) == NULL;
    struct produce **link = &broker->produces;
    while (*link != NULL)
        link = &(*link)->next;
    *link = produce;
    produce->turn_timer = (struct timer){.fire = produce_turns_begin};
    if (first)
        produce_turns_begin(&produce->turn_timer);
    else if (produce->checks_running == 0)
        (void)produce_enrol(produce, true);
}

/* ---- schemas ---- */

/* The requests of this node itself share the id 0, and have no order among them. One that waits for
 * a schema must not hold up the registry's own. */
static bool has_connection(const struct produce *produce)
{
    return produce->request->requester.connection_id != 0;
}

static void part_checked(struct write_check *check, enum error error,
                         const struct batch_refusal *refusal)
{
    struct produce_part *part = container_of(check, struct produce_part, check);
    struct produce *produce = part->produce;
    part->error = error;
    if (refusal != NULL)
        part->refusal = batch_refusal_copy(refusal, &produce->request->arena);
    if (--produce->checks_running > 0)
        return;
    produce->request->cancel = NULL;
    if (!has_connection(produce))
        turns_take(produce);
    else if (produce->is_turn_delayed)
        produce_turns_begin(&produce->turn_timer);
}

static void checks_cancel(struct request *request)
{
    struct produce *produce = request->handler_state;
    for (uint32_t i = 0; i < produce->parts_count; i++)
        request->broker->write_checks->cancel(&produce->parts[i].check);
}

void produce_part_check(struct produce_part *part)
{
    struct produce *produce = part->produce;
    struct write_checks *checks = produce->request->broker->write_checks;
    if (!part->is_unchecked || part->error != ERROR_NONE)
        return;
    part->check = (struct write_check){.partition = part->partition,
                                       .header = &part->facts.header,
                                       .sibling_count = produce->parts_count - 1,
                                       .done = part_checked};
    part->error = checks->start(checks, &part->check);
    if (part->error != ERROR_NONE)
        return;
    produce->checks_running++;
    produce->request->cancel = checks_cancel;
}

/* Checks 24 to 27. They begin before the request's turn, so that requests wait side by side. */
static void checks_start(struct produce *produce)
{
    struct write_checks *checks = produce->request->broker->write_checks;
    for (uint32_t i = 0; i < produce->parts_count; i++) {
        struct produce_part *part = &produce->parts[i];
        if (part->limits.inspector != NULL && checks->end(part->limits.inspector))
            part->is_unchecked = false;
        produce_part_check(part);
    }
}

void handle_produce(struct request *request)
{
    if (request->handler_state == NULL && !produce_make(request)) {
        request_fail(request);
        return;
    }
    struct produce *produce = request->handler_state;
    if (produce->parts == NULL) {
        request_fail(request);
        return;
    }
    if (produce->parts_prepared < produce->parts_count) {
        struct codec_context context;
        codec_context_init(&context);
        produce_prepare(request, &context);
        codec_context_done(&context);
    }
    produce->pending = 1; /* Our own hold, so that the answer waits for the last part's start. */
    if (produce->has_checks)
        checks_start(produce);
    if (produce->checks_running > 0 && !has_connection(produce))
        return;
    if (produce->parts_count > PARTS_IN_A_TURN || request->broker->produces != NULL ||
        produce->transactional || produce->checks_running > 0) {
        turns_take(produce);
        return;
    }
    parts_start(produce);
    if (produce->parts_started < produce->parts_count)
        turns_take(produce);
    else
        produce_release(produce);
}
