/* SPDX-License-Identifier: Apache-2.0 */
/* Requests from a few fields, and answers as text. */
#include "share/member_fixture.h"

#include "base/memory.h"
#include "client/share_link.h"
#include "wire/api_delete_records.h"
#include "wire/api_delete_share_group_state.h"
#include "wire/api_initialize_share_group_state.h"
#include "wire/api_read_share_group_state.h"

#include <cmocka.h>
#include <stdio.h>

enum { ANSWER_MS_MAX = 120000 };

#define APPEND(text, ...)                                                                          \
    (void)snprintf((text) + strlen(text), sizeof(text) - strlen(text), __VA_ARGS__)

static bool is_answered(void *context)
{
    return ((const struct exchange *)context)->done > 0;
}

static void *exchange_wait(struct broker_fixture *f, struct exchange *exchange)
{
    assert_true(simulated_executor_run_until(f->executor, is_answered, exchange, ANSWER_MS_MAX));
    long countdown = memory_fault_pause();
    void *answer = exchange_answer(exchange);
    memory_fault_resume(countdown);
    return answer;
}

/* ---- the state ---- */

void rig_initialize(struct share_rig *rig, int32_t partition, int32_t state_epoch, int64_t start)
{
    struct initialize_share_group_state_request_partition_data data = {partition, state_epoch,
                                                                       start};
    struct initialize_share_group_state_request_initialize_state_data topic = {rig->topic_id, &data,
                                                                               1};
    enum error error;
    int tries = 0;
    do { /* The first request makes the state's topic, and the next may find it loading. */
        struct exchange exchange;
        struct initialize_share_group_state_request *body =
            exchange_begin(rig->f, &exchange, API_INITIALIZE_SHARE_GROUP_STATE, 0);
        *body = (struct initialize_share_group_state_request){slice_of("g"), &topic, 1};
        const struct initialize_share_group_state_response *answer =
            exchange_run(rig->f, &exchange);
        error = error_from_kafka(answer->results[0].partitions[0].error_code);
        exchange_done(&exchange);
        if (error != ERROR_NONE)
            rig_run_for(rig, 100);
    } while (error_is_retriable(error) && ++tries < 5);
    assert_int_equal(error, ERROR_NONE);
}

void rig_delete_state(struct share_rig *rig, int32_t partition)
{
    struct exchange exchange;
    struct delete_share_group_state_request_partition_data data = {partition};
    struct delete_share_group_state_request_delete_state_data topic = {rig->topic_id, &data, 1};
    struct delete_share_group_state_request *body =
        exchange_begin(rig->f, &exchange, API_DELETE_SHARE_GROUP_STATE, 0);
    *body = (struct delete_share_group_state_request){slice_of("g"), &topic, 1};
    const struct delete_share_group_state_response *answer = exchange_run(rig->f, &exchange);
    assert_kafka_error(answer->results[0].partitions[0].error_code, ERROR_NONE);
    exchange_done(&exchange);
}

void expect_state(struct share_rig *rig, const char *expected)
{
    char text[200] = "";
    struct exchange exchange;
    struct read_share_group_state_request_partition_data data = {.leader_epoch = -1};
    struct read_share_group_state_request_read_state_data topic = {rig->topic_id, &data, 1};
    simulated_executor_run_until_idle(rig->f->executor);
    struct read_share_group_state_request *body =
        exchange_begin(rig->f, &exchange, API_READ_SHARE_GROUP_STATE, 0);
    *body = (struct read_share_group_state_request){slice_of("g"), &topic, 1};
    const struct read_share_group_state_response *answer = exchange_run(rig->f, &exchange);
    const struct read_share_group_state_response_partition_result *state =
        &answer->results[0].partitions[0];
    assert_kafka_error(state->error_code, ERROR_NONE);
    APPEND(text, "%ld", state->start_offset);
    for (uint32_t i = 0; i < state->state_batches_count; i++) {
        const struct read_share_group_state_response_state_batch *batch = &state->state_batches[i];
        APPEND(text, " %ld-%ldx%d=%d", batch->first_offset, batch->last_offset,
               batch->delivery_count, batch->delivery_state);
    }
    exchange_done(&exchange);
    assert_string_equal(text, expected);
}

/* ---- the rig ---- */

static void rig_report(struct partition_reporter *reporter, int level, const char *event,
                       const char *topic, int32_t partition, const char *detail)
{
    struct share_rig *rig = container_of(reporter, struct share_rig, reporter);
    (void)level;
    APPEND(rig->reports, "%s %s-%d %s\n", event, topic, partition, detail);
}

void expect_report(const struct share_rig *rig, const char *part)
{
    if (strstr(rig->reports, part) == NULL)
        fail_msg("no report with \"%s\" among:\n%s", part, rig->reports);
}

static struct share_rig *current;

static enum error rig_ask(struct share_link *link, const struct share_key *key, int16_t api_key,
                          void *body, struct share_call *call)
{
    current->reads += api_key == API_READ_SHARE_GROUP_STATE;
    if (api_key == API_WRITE_SHARE_GROUP_STATE && current->write_error != ERROR_NONE)
        return current->write_error;
    return current->real.ask(link, key, api_key, body, call);
}

static void leader_begin(struct share_rig *rig)
{
    share_link_new(&rig->f->broker, &rig->reporter);
    rig->real = *rig->f->broker.share_leader->link;
    rig->f->broker.share_leader->link->ask = rig_ask;
    current = rig;
}

static void leader_end(struct share_rig *rig)
{
    share_link_stop(&rig->f->broker);
    simulated_executor_run_until_idle(rig->f->executor);
    assert_true(share_link_idle(&rig->f->broker));
    assert_int_equal(rig->f->broker.share_leader->session_bytes, 0);
    share_link_free(&rig->f->broker);
}

void rig_new_leader(struct share_rig *rig)
{
    leader_end(rig);
    leader_begin(rig);
}

int share_rig_setup(void **state)
{
    struct share_rig *rig = memory_allocate(sizeof *rig);
    assert_int_equal(broker_fixture_setup(state), 0);
    rig->f = *state;
    rig->reporter.report = rig_report;
    *state = rig;
    fixture_set(rig->f, "share.coordinator.state.topic.num.partitions", "2");
    fixture_raise_level(rig->f);
    rig->topic_id = fixture_topic(rig->f, "orders", MEMBER_PARTITIONS_MAX)->id;
    for (int32_t i = 0; i < MEMBER_PARTITIONS_MAX; i++)
        rig_initialize(rig, i, 1, 0);
    leader_begin(rig);
    return 0;
}

int share_rig_teardown(void **state)
{
    struct share_rig *rig = *state;
    leader_end(rig);
    *state = rig->f;
    memory_free(rig);
    return broker_fixture_teardown(state);
}

void rig_configure(struct share_rig *rig, enum catalog_resource resource, const char *name,
                   const char *key, const char *value)
{
    struct catalog_pair pair = {slice_of(key), slice_of(value)};
    struct catalog_command command = {.kind = CATALOG_CONFIG_SET,
                                      .resource = resource,
                                      .resource_name = slice_of(name),
                                      .pairs = &pair,
                                      .pair_count = 1};
    assert_int_equal(fixture_propose(rig->f, &command).error, ERROR_NONE);
}

void rig_set(struct share_rig *rig, const char *group_key, const char *value)
{
    rig_configure(rig, CATALOG_RESOURCE_GROUP, "g", group_key, value);
}

void rig_delete_records(struct share_rig *rig, int64_t below)
{
    struct exchange exchange;
    struct delete_records_request_delete_records_partition partition = {0, below};
    struct delete_records_request_delete_records_topic topic = {slice_of("orders"), &partition, 1};
    struct delete_records_request *body = exchange_begin(rig->f, &exchange, API_DELETE_RECORDS, 2);
    *body =
        (struct delete_records_request){.topics = &topic, .topics_count = 1, .timeout_ms = 1000};
    exchange_start(rig->f, &exchange);
    const struct delete_records_response *answer = exchange_wait(rig->f, &exchange);
    assert_kafka_error(answer->topics[0].partitions[0].error_code, ERROR_NONE);
    exchange_done(&exchange);
}

void rig_run_for(struct share_rig *rig, int64_t ms)
{
    simulated_executor_run_for(rig->f->executor, ms);
}

/* ---- requests ---- */

struct member member_of(struct share_rig *rig, const char *id, uint64_t connection_id)
{
    return (struct member){
        .rig = rig,
        .id = id,
        .connection_id = connection_id,
        .partition_count = 1,
        .asked = {.min_bytes = 1, .max_bytes = 1 << 20, .max_records = 500, .batch_size = 500}};
}

void member_note(struct member *member, int32_t partition, int64_t first, int64_t last, int8_t type)
{
    assert_true(member->ack_count < MEMBER_ACKS_MAX);
    member->acks[member->ack_count++] = (struct ack){partition, first, last, type};
}

/* The topics of the two requests differ only in the names of their types. */
#define TOPICS_FILL(member, body, arena)                                                           \
    do {                                                                                           \
        (body)->group_id = slice_of("g");                                                          \
        (body)->member_id = slice_of((member)->id);                                                \
        (body)->share_session_epoch = (member)->epoch++;                                           \
        (body)->topics = arena_allocate(arena, sizeof *(body)->topics);                            \
        (body)->topics_count = 1;                                                                  \
        (body)->topics->topic_id = (member)->rig->topic_id;                                        \
        (body)->topics->partitions_count = (member)->partition_count;                              \
        __typeof__((body)->topics->partitions) parts = (body)->topics->partitions =                \
            arena_allocate_array(arena, (member)->partition_count, sizeof *parts);                 \
        for (uint32_t i = 0; i < (member)->partition_count; i++) {                                 \
            parts[i].partition_index = (member)->repeats ? 0 : (int32_t)i;                         \
            parts[i].acknowledgement_batches = arena_allocate_array(                               \
                arena, MEMBER_ACKS_MAX, sizeof *parts->acknowledgement_batches);                   \
        }                                                                                          \
        for (struct ack *ack = (member)->acks; (member)->ack_count > 0;                            \
             (member)->ack_count--, ack++)                                                         \
            parts[ack->partition]                                                                  \
                .acknowledgement_batches[parts[ack->partition].acknowledgement_batches_count++] =  \
                (__typeof__(*parts->acknowledgement_batches)){.first_offset = ack->first,          \
                                                              .last_offset = ack->last,            \
                                                              .acknowledge_types = &ack->type,     \
                                                              .acknowledge_types_count = 1};       \
    } while (false)

void member_start(struct member *member, enum api_key key)
{
    struct exchange *exchange = &member->exchange;
    long countdown = memory_fault_pause();
    void *body = exchange_begin(member->rig->f, exchange, (int16_t)key, 2);
    struct share_fetch_request *fetch = body;
    struct share_acknowledge_request *acknowledge = body;
    exchange->request.requester.connection_id = member->connection_id;
    exchange->request.requester.listener_name = member->connection_id != 0 ? "PLAINTEXT" : NULL;
    exchange->request.requester.principal = slice_of("User:ann");
    exchange->request.requester.client_id = slice_of("client");
    exchange->request.requester.client_host = slice_of("/127.0.0.1");
    exchange->request.started_ns = 1;
    if (key == API_SHARE_FETCH) {
        *fetch = member->asked;
        TOPICS_FILL(member, fetch, &exchange->arena);
    } else {
        acknowledge->is_renew_ack = member->asked.is_renew_ack;
        TOPICS_FILL(member, acknowledge, &exchange->arena);
    }
    exchange_encode(exchange);
    memory_fault_resume(countdown);
    handle_start(&exchange->request);
}

/* ---- answers ---- */

static const char *name_of(int16_t code)
{
    return error_name(error_from_kafka(code));
}

static void records_count(struct member *member, struct slice bytes)
{
    struct batch_header header;
    for (size_t at = 0; at < bytes.size; at += header.size) {
        assert_int_equal(batch_header_read(bytes.data + at, bytes.size - at, &header), ERROR_NONE);
        assert_true(batch_crc_valid(bytes.data + at, header.size));
        member->records += header.record_count;
    }
}

static void fetched_tell(struct member *member, const struct share_fetch_response *answer)
{
    assert_true(answer->responses_count <= 1);
    for (uint32_t i = 0; answer->responses_count > 0 && i < answer->responses->partitions_count;
         i++) {
        const struct share_fetch_response_partition_data *data = &answer->responses->partitions[i];
        if (data->acknowledge_error_code != 0)
            APPEND(member->text, " %d:ack=%s", data->partition_index,
                   name_of(data->acknowledge_error_code));
        if (data->error_code != 0 || data->acquired_records_count > 0)
            APPEND(member->text, " %d:%s", data->partition_index,
                   data->error_code != 0 ? name_of(data->error_code) : "");
        for (uint32_t k = 0; k < data->acquired_records_count; k++)
            APPEND(member->text, "%s%ld-%ldx%d", k > 0 ? "," : "",
                   data->acquired_records[k].first_offset, data->acquired_records[k].last_offset,
                   data->acquired_records[k].delivery_count);
        records_count(member, data->records.data);
        member->leader_id = data->current_leader.leader_id;
        assert_int_not_equal(member->leader_id, 0); /* There is no such node. */
    }
    member->endpoint_id = answer->node_endpoints_count > 0 ? answer->node_endpoints->node_id : -1;
    if (answer->error_code != 0)
        APPEND(member->text, " %s", name_of(answer->error_code));
}

static void acknowledged_tell(struct member *member,
                              const struct share_acknowledge_response *answer)
{
    for (uint32_t i = 0; answer->responses_count > 0 && i < answer->responses->partitions_count;
         i++) {
        const struct share_acknowledge_response_partition_data *data =
            &answer->responses->partitions[i];
        if (data->error_code != 0)
            APPEND(member->text, " %d:ack=%s", data->partition_index, name_of(data->error_code));
        member->leader_id = data->current_leader.leader_id;
        assert_int_not_equal(member->leader_id, 0); /* There is no such node. */
    }
    member->endpoint_id = answer->node_endpoints_count > 0 ? answer->node_endpoints->node_id : -1;
    if (answer->error_code != 0)
        APPEND(member->text, " %s", name_of(answer->error_code));
}

const char *member_answer(struct member *member)
{
    const void *answer = exchange_wait(member->rig->f, &member->exchange);
    member->records = 0;
    memset(member->text, 0, sizeof member->text);
    if (answer == NULL)
        APPEND(member->text, " closed");
    else if (member->exchange.request.api->key == API_SHARE_FETCH)
        fetched_tell(member, answer);
    else
        acknowledged_tell(member, answer);
    exchange_done(&member->exchange);
    return member->text + 1;
}

const char *member_fetch(struct member *member)
{
    member_start(member, API_SHARE_FETCH);
    return member_answer(member);
}

const char *member_ack(struct member *member, int64_t first, int64_t last, int8_t type)
{
    member_note(member, 0, first, last, type);
    member_start(member, API_SHARE_ACKNOWLEDGE);
    return member_answer(member);
}

const char *member_close(struct member *member)
{
    member->epoch = -1;
    member_start(member, API_SHARE_ACKNOWLEDGE);
    return member_answer(member);
}
