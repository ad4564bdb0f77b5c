/* SPDX-License-Identifier: Apache-2.0 */
/* TextStat from ListOffsets. A ListOffsets names a partition only once, so each question is a
 * request of its own. They are sent together, and take one round trip. */
#include "foreign/text.h"

#include "base/numbers.h"
#include "catalog/catalog.h"
#include "handle/broker.h"
#include "wire/api_list_offsets.h"

enum {
    PLACES_MAX = 3,
    COUNTS_MAX = 32, /* Partitions of one request whose last records are fetched. */
    /* With this id a Kafka broker tells where its own log ends. It needs only DESCRIBE. */
    DEBUGGING_REPLICA_ID = -2,
};

/* In the order in which they are asked. Offsets only grow, so the answers are in that order too. */
enum question {
    ASK_TIME,
    ASK_START = PLACES_MAX,
    ASK_STABLE,
    ASK_HIGH,
    ASK_LOG_END, /* A follower answers it too, but has then refused ASK_HIGH. */
    ASK_NEWEST,
    QUESTIONS,
};

typedef struct list_offsets_request_list_offsets_topic asked_topic;
typedef struct list_offsets_request_list_offsets_partition asked_partition;
typedef struct list_offsets_response_list_offsets_partition_response listed_partition;

struct slot {
    struct uuid topic_id;
    struct slice name; /* Null: the topic is deleted. */
    const struct text_stat_request_partition *asked;
    struct text_stat_response_partition_answer *answer;
    bool has_epochs;
    unsigned awaited; /* A bit for each question that was sent and has no answer. */
    int64_t found[QUESTIONS];
};

struct stating {
    const struct text_stat_request *body;
    struct slot *slots;
    uint32_t count;
    uint32_t pending; /* Requests. */
    struct list_offsets_request questions[QUESTIONS];
};

/* ---- the response ---- */

static bool slot_init(struct exchange *exchange, struct slot *slot)
{
    struct catalog *catalog = exchange->broker->catalog;
    struct catalog_partition partition;
    struct text_stat_response_partition_answer *answer = slot->answer;
    const struct catalog_topic *topic = catalog_topic_find_id(catalog, &slot->topic_id);
    text_stat_response_partition_answer_init(answer);
    answer->partition_index = slot->asked->partition_index;
    answer->log_size_bytes = answer->max_timestamp = -1;
    answer->places_count = slot->asked->places_count;
    answer->places =
        arena_allocate_array(&exchange->asked->arena, answer->places_count, sizeof *answer->places);
    if (topic == NULL ||
        !catalog_partition_find(catalog, topic, answer->partition_index, &partition)) {
        answer->error_code = error_to_kafka(ERROR_UNKNOWN_TOPIC_OR_PARTITION);
        return answer->places != NULL;
    }
    if (answer->places_count > PLACES_MAX)
        answer->error_code = error_to_kafka(ERROR_INVALID_REQUEST);
    /* ListOffsets 0 would answer a time with the start of a segment. */
    for (uint32_t i = 0; i < answer->places_count; i++)
        if (slot->asked->places[i].kind == PLACE_TIME &&
            exchange_version(exchange, API_LIST_OFFSETS, LIST_OFFSETS_NEWEST) == 0)
            answer->error_code = error_to_kafka(ERROR_UNSUPPORTED_VERSION);
    slot->has_epochs = partition.leader_epoch >= 0;
    answer->leader_epoch = slot->has_epochs ? partition.leader_epoch : 0;
    slot->name = arena_copy(&exchange->arena, slice_of(topic->name));
    return answer->places != NULL && !slice_is_null(slot->name);
}

/* Makes the response, and a slot for each of its partitions. False: out of memory. */
static bool slots_make(struct exchange *exchange, struct stating *stat,
                       struct text_stat_response *response)
{
    const struct text_stat_request *body = stat->body;
    struct arena *arena = &exchange->asked->arena;
    size_t count = 0;
    for (uint32_t i = 0; i < body->topics_count; i++)
        count += body->topics[i].partitions_count;
    stat->slots = arena_allocate_array(&exchange->arena, count, sizeof *stat->slots);
    response->topics = arena_allocate_array(arena, body->topics_count, sizeof *response->topics);
    if (stat->slots == NULL || response->topics == NULL)
        return false;
    for (uint32_t i = 0; i < body->topics_count; i++) {
        const struct text_stat_request_topic *asked = &body->topics[i];
        struct text_stat_response_topic_answer *topic = &response->topics[response->topics_count++];
        topic->topic_id = asked->topic_id;
        topic->partitions =
            arena_allocate_array(arena, asked->partitions_count, sizeof *topic->partitions);
        if (topic->partitions == NULL)
            return false;
        for (uint32_t k = 0; k < asked->partitions_count; k++) {
            struct slot *slot = &stat->slots[stat->count++];
            *slot = (struct slot){.topic_id = asked->topic_id,
                                  .asked = &asked->partitions[k],
                                  .answer = &topic->partitions[topic->partitions_count++]};
            if (!slot_init(exchange, slot))
                return false;
        }
    }
    return true;
}

static void place_fill(const struct slot *slot, uint32_t index)
{
    const struct text_stat_request_place *asked = &slot->asked->places[index];
    struct text_stat_response_place_answer *place = &slot->answer->places[index];
    int64_t start = slot->answer->text_start, end = slot->answer->text_end;
    int64_t offset = asked->value;
    text_stat_response_place_answer_init(place);
    if (asked->kind == PLACE_BEFORE_END)
        offset = end - clamp(asked->value, 0, end);
    else if (asked->kind == PLACE_TIME)
        offset = slot->found[ASK_TIME + index] < 0 ? end : slot->found[ASK_TIME + index];
    place->offset = clamp(offset, start, end);
    /* The caller measures by this kind how positions differ between leaders. Offsets never do. */
    place->position = asked->kind == PLACE_COMMITTED ? asked->value : place->offset;
    if (asked->kind == PLACE_BEFORE_END && place->offset == end)
        place->records = 0;
}

static void answer_fill(const struct stating *stat, const struct slot *slot)
{
    struct text_stat_response_partition_answer *answer = slot->answer;
    int64_t high = slot->found[ASK_HIGH];
    if (answer->error_code == 0 && slot->awaited != 0)
        answer->error_code = error_to_kafka(ERROR_NETWORK);
    if (answer->error_code != 0)
        return;
    answer->log_start_offset = clamp(slot->found[ASK_START], 0, high);
    answer->last_stable_offset = clamp(slot->found[ASK_STABLE], answer->log_start_offset, high);
    answer->high_watermark = answer->log_end_offset = high;
    if (stat->body->with_log_end)
        answer->log_end_offset = slot->found[ASK_LOG_END] >= high ? slot->found[ASK_LOG_END] : -1;
    answer->text_start = answer->log_start_offset;
    answer->text_end = stat->body->read_uncommitted ? high : answer->last_stable_offset;
    for (uint32_t i = 0; i < answer->places_count; i++)
        place_fill(slot, i);
}

/* ---- places before the end ---- */

static void count_ended(struct exchange *exchange)
{
    struct stating *stat = exchange->state;
    if (--stat->pending == 0)
        exchange_end(exchange, ERROR_NONE);
}

static struct last_records *count_new(struct exchange *exchange, const struct slot *slot,
                                      uint32_t index)
{
    const struct stating *stat = exchange->state;
    struct last_records *last = arena_new(&exchange->arena, sizeof *last);
    fetch_one_init(&last->fetch, slot->topic_id, slot->name, slot->asked->partition_index,
                   LAST_BYTES_MAX, stat->body->read_uncommitted);
    last->wanted = slot->asked->places[index].value;
    last->start = slot->answer->text_start;
    last->end = slot->answer->text_end;
    last->place = &slot->answer->places[index];
    last->error_code = &slot->answer->error_code;
    last->done = count_ended;
    return last;
}

static bool is_countable(const struct stating *stat, const struct slot *slot, uint32_t index)
{
    const struct text_stat_request_place *place = &slot->asked->places[index];
    const struct text_stat_response_partition_answer *answer = slot->answer;
    return answer->error_code == 0 && place->kind == PLACE_BEFORE_END &&
           place->value <= LAST_RECORDS_MAX && stat->count <= COUNTS_MAX &&
           answer->places[index].offset < answer->text_end;
}

static void counts_start(struct exchange *exchange)
{
    struct stating *stat = exchange->state;
    stat->pending = 1;
    for (uint32_t i = 0; i < stat->count; i++) {
        const struct slot *slot = &stat->slots[i];
        answer_fill(stat, slot);
        for (uint32_t k = 0; k < slot->asked->places_count; k++) {
            if (!is_countable(stat, slot, k))
                continue;
            struct last_records *last = count_new(exchange, slot, k);
            stat->pending++;
            last_records_start(exchange, last);
        }
    }
    count_ended(exchange);
}

/* ---- ListOffsets ---- */

static void slot_answer(struct slot *slot, enum question question, const listed_partition *listed)
{
    enum error error = fetched_error(listed->error_code);
    bool is_end = question >= ASK_START && question <= ASK_LOG_END;
    slot->awaited &= ~(1U << question);
    slot->found[question] = listed->offset;
    if (error == ERROR_NONE && is_end && (listed->offset < 0 || listed->offset > INT64_MAX / 2))
        error = ERROR_OFFSET_NOT_AVAILABLE;
    /* The catalog may lag. A reader would take the offsets of a later epoch for lost ones. */
    if (question == ASK_HIGH && error == ERROR_NONE && slot->has_epochs &&
        listed->leader_epoch > slot->answer->leader_epoch)
        slot->answer->leader_epoch = listed->leader_epoch;
    if (question == ASK_NEWEST) /* The time stays unknown if a broker refuses it. */
        slot->answer->max_timestamp = error == ERROR_NONE ? listed->timestamp : -1;
    else if (question == ASK_LOG_END)
        slot->found[question] = error == ERROR_NONE ? listed->offset : -1;
    else if (slot->answer->error_code == 0)
        slot->answer->error_code = error_to_kafka(error);
}

/* Brokers mostly answer in the order of the request, so the search begins at `*at`. */
static struct slot *slot_find(const struct stating *stat, enum question question, struct slice name,
                              int32_t index, uint32_t *at)
{
    for (uint32_t i = 0; i < stat->count; i++, *at = (*at + 1) % stat->count) {
        struct slot *slot = &stat->slots[*at];
        if ((slot->awaited & (1U << question)) != 0 && slot->asked->partition_index == index &&
            slice_equals(slot->name, name))
            return slot;
    }
    return NULL;
}

static void question_answered(struct exchange *exchange, struct call *sent)
{
    struct stating *stat = exchange->state;
    const struct list_offsets_response *response = sent->response;
    enum question question =
        (enum question)((const struct list_offsets_request *)sent->body - stat->questions);
    uint32_t at = 0;
    for (uint32_t i = 0; i < response->topics_count; i++) {
        for (uint32_t k = 0; k < response->topics[i].partitions_count; k++) {
            const listed_partition *listed = &response->topics[i].partitions[k];
            struct slot *slot =
                slot_find(stat, question, response->topics[i].name, listed->partition_index, &at);
            if (slot == NULL) {
                exchange_end(exchange, ERROR_MALFORMED);
                return;
            }
            slot_answer(slot, question, listed);
        }
    }
    if (--stat->pending == 0)
        counts_start(exchange);
}

/* False: the partition has no such question. */
static bool timestamp_of(const struct slot *slot, enum question question, int64_t *ret_timestamp)
{
    if (slot->answer->error_code != 0)
        return false;
    if (question >= ASK_START) {
        *ret_timestamp = question == ASK_START    ? OFFSET_EARLIEST
                         : question == ASK_NEWEST ? OFFSET_NEWEST
                                                  : OFFSET_LATEST;
        return true;
    }
    uint32_t index = question - ASK_TIME;
    if (index >= slot->asked->places_count || slot->asked->places[index].kind != PLACE_TIME)
        return false;
    *ret_timestamp = clamp(slot->asked->places[index].value, 0, INT64_MAX);
    return true;
}

/* The request has no topics if no partition has the question. False: out of memory. */
static bool question_make(struct exchange *exchange, enum question question)
{
    struct stating *stat = exchange->state;
    struct list_offsets_request *body = &stat->questions[question];
    asked_topic *topic = NULL;
    if (question == ASK_LOG_END && !stat->body->with_log_end)
        return true;
    asked_partition *next = arena_allocate_array(&exchange->arena, stat->count, sizeof *next);
    list_offsets_request_init(body);
    body->replica_id = question == ASK_LOG_END ? DEBUGGING_REPLICA_ID : -1;
    body->isolation_level = question != ASK_HIGH && question != ASK_LOG_END;
    if (question < ASK_START)
        body->isolation_level = !stat->body->read_uncommitted;
    body->topics =
        arena_allocate_array(&exchange->arena, stat->body->topics_count, sizeof *body->topics);
    if (next == NULL || body->topics == NULL)
        return false;
    for (struct slot *slot = stat->slots; slot < stat->slots + stat->count; slot++) {
        int64_t timestamp;
        if (!timestamp_of(slot, question, &timestamp))
            continue;
        if (topic == NULL || !slice_equals(topic->name, slot->name)) {
            topic = &body->topics[body->topics_count++];
            list_offsets_request_list_offsets_topic_init(topic);
            topic->name = slot->name;
            topic->partitions = next;
        }
        list_offsets_request_list_offsets_partition_init(next);
        next->partition_index = slot->asked->partition_index;
        next++->timestamp = timestamp;
        topic->partitions_count++;
        slot->awaited |= 1U << question;
    }
    return true;
}

void text_stat_translate(struct exchange *exchange)
{
    const struct text_stat_request *body = exchange->asked->body;
    struct text_stat_response *response = exchange_response(exchange, NULL);
    struct stating *stat = exchange->state = arena_new(&exchange->arena, sizeof *stat);
    int16_t version = exchange_version(exchange, API_LIST_OFFSETS, LIST_OFFSETS_NEWEST);
    if (body->sync) { /* No request of Kafka's waits for a broker's disk. */
        exchange_end(exchange, ERROR_NONE);
        return;
    }
    stat->body = body;
    bool is_made = slots_make(exchange, stat, response);
    /* The newest time costs the broker a read of its disk, so only `.info` gets it. */
    enum question last =
        body->with_replicas && version >= LIST_OFFSETS_NEWEST ? ASK_NEWEST : ASK_LOG_END;
    for (enum question question = ASK_TIME; is_made && question <= last; question++) {
        is_made = question_make(exchange, question);
        stat->pending += stat->questions[question].topics_count > 0;
    }
    if (!is_made || stat->pending == 0) {
        exchange_end(exchange, is_made ? ERROR_NONE : ERROR_OUT_OF_MEMORY);
        return;
    }
    for (enum question question = ASK_TIME; question <= last; question++) {
        if (stat->questions[question].topics_count > 0)
            exchange_send(exchange, API_LIST_OFFSETS, version, &stat->questions[question],
                          question_answered);
    }
}
