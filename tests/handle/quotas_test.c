/* SPDX-License-Identifier: Apache-2.0 */
/* Client quotas: what may be set, what is found, and how long clients wait by the simulated clock.
 */
#include "handle/security/quotas.h"

#include "handle/memory_sweep.h"
#include "handle/produce_fixture.h"
#include "handle/security/quota_entity.h"
#include "tests/test.h"
#include "wire/api_alter_client_quotas.h"
#include "wire/api_create_topics.h"
#include "wire/api_describe_client_quotas.h"
#include "wire/api_heartbeat.h"

#include <math.h>

/* Not part of the entity; NULL names the default. */
static const char absent[] = "absent";

static int quotas_setup(void **state)
{
    int result = broker_fixture_setup(state);
    fixture_raise_level(*state);
    return result;
}

FIXTURE(quotas_setup, broker_fixture_teardown);

/* ---- asking ---- */

static void ask_change(struct arena *arena, struct alter_client_quotas_request *body,
                       const char *const names[QUOTA_PARTS], const char *key, double value)
{
    struct alter_client_quotas_request_entry_data *entry = arena_allocate(arena, sizeof *entry);
    entry->entity = arena_allocate_array(arena, QUOTA_PARTS, sizeof *entry->entity);
    for (int i = 0; i < QUOTA_PARTS; i++)
        if (names[i] != absent)
            entry->entity[entry->entity_count++] = (struct alter_client_quotas_request_entity_data){
                slice_of(quota_part_name((enum quota_part)i)), slice_of(names[i])};
    entry->ops = arena_allocate(arena, sizeof *entry->ops);
    entry->ops[0] = (struct alter_client_quotas_request_op_data){
        .key = slice_of(key), .value = value, .remove = value == 0};
    entry->ops_count = 1;
    body->entries = entry;
    body->entries_count = 1;
}

/* Value 0 removes. Returns Kafka's error code. */
static int16_t alter(struct broker_fixture *f, const char *user, const char *client_id,
                     const char *ip, const char *key, double value)
{
    struct exchange exchange;
    const char *const names[] = {user, client_id, ip};
    struct alter_client_quotas_request *body =
        exchange_begin(f, &exchange, API_ALTER_CLIENT_QUOTAS, 1);
    ask_change(&exchange.arena, body, names, key, value);
    const struct alter_client_quotas_response *answer = exchange_run(f, &exchange);
    assert_int_equal(answer->entries_count, 1);
    int16_t code = answer->entries[0].error_code;
    assert_int_equal(code == 0, slice_is_null(answer->entries[0].error_message));
    exchange_done(&exchange);
    return code;
}

static void set(struct broker_fixture *f, const char *user, const char *client_id, const char *key,
                double value)
{
    assert_int_equal(alter(f, user, client_id, absent, key, value), 0);
}

/* As a client of another machine, with a request of that size. */
static void as_client(struct exchange *exchange, const char *user, const char *client_id,
                      uint32_t size)
{
    struct requester *requester = &exchange->request.requester;
    requester->principal = slice_of(user);
    requester->client_id = slice_of(client_id);
    requester->client_host = slice_of("/10.0.0.7");
    requester->listener_name = "OUTSIDE";
    requester->peer_node_id = PEER_CLIENT;
    exchange->request.started_ns = 1;
    exchange->request.size_bytes = size;
}

/* An empty Produce of so many bytes: how long its client has to wait. */
static int32_t produce(struct broker_fixture *f, const char *user, const char *client_id,
                       uint32_t size)
{
    struct exchange exchange;
    (void)exchange_begin(f, &exchange, API_PRODUCE, 9);
    ((struct produce_request *)exchange.body)->acks = 1;
    as_client(&exchange, user, client_id, size);
    const struct produce_response *answer = exchange_run(f, &exchange);
    int32_t ms = answer->throttle_time_ms;
    assert_int_equal(exchange.request.throttle_ms, ms);
    exchange_done(&exchange);
    return ms;
}

/* ---- setting ---- */

TEST(wrong_quotas_are_refused)
{
    struct broker_fixture *f = *state;
    const int16_t invalid = error_to_kafka(ERROR_INVALID_REQUEST);
    assert_int_equal(alter(f, absent, absent, absent, "producer_byte_rate", 1), invalid);
    assert_int_equal(alter(f, "", absent, absent, "producer_byte_rate", 1), invalid);
    assert_int_equal(alter(f, "a\nuser", absent, absent, "producer_byte_rate", 1), invalid);
    assert_int_equal(alter(f, "ann", absent, "10.0.0.7", "producer_byte_rate", 1), invalid);
    assert_int_equal(alter(f, "ann", absent, absent, "connection_creation_rate", 1), invalid);
    assert_int_equal(alter(f, absent, absent, "10.0.0.7", "producer_byte_rate", 1), invalid);
    assert_int_equal(alter(f, absent, absent, "host", "connection_creation_rate", 1), invalid);
    assert_int_equal(alter(f, absent, absent, "2001:DB8::1", "connection_creation_rate", 1),
                     invalid);
    assert_int_equal(alter(f, "ann", absent, absent, "producer_byte_rate", 1.5), invalid);
    assert_int_equal(alter(f, "ann", absent, absent, "producer_byte_rate", 1e30), invalid);
    assert_int_equal(alter(f, "ann", absent, absent, "producer_byte_rate", -1), invalid);
    assert_int_equal(alter(f, "ann", absent, absent, "request_percentage", NAN), invalid);
    assert_int_equal(alter(f, "ann", absent, absent, "nothing", 1), invalid);
    assert_int_equal(alter(f, absent, absent, "2001:db8::1", "connection_creation_rate", 1), 0);
    assert_int_equal(alter(f, "ann", absent, absent, "request_percentage", 0.1), 0);
}

struct asked {
    const char *type;
    int8_t match;
    const char *name;
};

static void fill_filter(struct arena *arena, struct describe_client_quotas_request *body,
                        const struct asked *asked, uint32_t count, bool strict)
{
    body->components = arena_allocate_array(arena, count, sizeof *body->components);
    body->components_count = count;
    body->strict = strict;
    for (uint32_t i = 0; i < count; i++)
        body->components[i] = (struct describe_client_quotas_request_component_data){
            slice_of(asked[i].type), asked[i].match, slice_of(asked[i].name)};
}

/* How many entities; -1: refused. */
static int found(struct broker_fixture *f, const struct asked *asked, uint32_t count, bool strict)
{
    struct exchange exchange;
    fill_filter(&exchange.arena, exchange_begin(f, &exchange, API_DESCRIBE_CLIENT_QUOTAS, 1), asked,
                count, strict);
    const struct describe_client_quotas_response *answer = exchange_run(f, &exchange);
    int entities = answer->error_code == 0 ? (int)answer->entries_count : -1;
    exchange_done(&exchange);
    return entities;
}

TEST(a_filter_finds_what_it_names)
{
    struct broker_fixture *f = *state;
    const struct asked ann = {"user", 0, "ann"};
    const struct asked default_user = {"user", 1, NULL};
    const struct asked users = {"user", 2, NULL};
    const struct asked ips = {"ip", 2, NULL};
    const struct asked both[] = {users, {"client-id", 0, "x"}};
    assert_int_equal(found(f, NULL, 0, false), 0);
    set(f, "ann", absent, "producer_byte_rate", 1000);
    set(f, "ann", "x", "producer_byte_rate", 1000);
    set(f, NULL, absent, "producer_byte_rate", 1000);
    set(f, absent, "x", "producer_byte_rate", 1000);
    assert_int_equal(alter(f, absent, absent, NULL, "connection_creation_rate", 5), 0);
    assert_int_equal(found(f, NULL, 0, false), 5);
    assert_int_equal(found(f, NULL, 0, true), 0);
    assert_int_equal(found(f, &ann, 1, false), 2);
    assert_int_equal(found(f, &ann, 1, true), 1);
    assert_int_equal(found(f, &default_user, 1, false), 1);
    assert_int_equal(found(f, &users, 1, false), 3);
    assert_int_equal(found(f, both, 2, true), 1);
    assert_int_equal(found(f, &ips, 1, true), 1);
    assert_int_equal(found(f, (struct asked[]){ann, ann}, 2, true), -1);
    assert_int_equal(found(f, (struct asked[]){ann, ips}, 2, true), -1);
    assert_int_equal(found(f, &(struct asked){"user", 0, NULL}, 1, true), -1);
    assert_int_equal(found(f, &(struct asked){"host", 2, NULL}, 1, true), -1);
    set(f, absent, "x", "producer_byte_rate", 0);
    assert_int_equal(found(f, NULL, 0, false), 4);
}

TEST(a_quota_is_described_as_it_was_set)
{
    struct broker_fixture *f = *state;
    struct exchange exchange;
    set(f, "ann", NULL, "request_percentage", 0.1);
    (void)exchange_begin(f, &exchange, API_DESCRIBE_CLIENT_QUOTAS, 0);
    const struct describe_client_quotas_response *answer = exchange_run(f, &exchange);
    assert_int_equal(answer->entries_count, 1);
    assert_int_equal(answer->entries[0].entity_count, 2);
    assert_slice(answer->entries[0].entity[0].entity_type, "user");
    assert_slice(answer->entries[0].entity[0].entity_name, "ann");
    assert_slice(answer->entries[0].entity[1].entity_type, "client-id");
    assert_true(slice_is_null(answer->entries[0].entity[1].entity_name));
    assert_int_equal(answer->entries[0].values_count, 1);
    assert_slice(answer->entries[0].values[0].key, "request_percentage");
    assert_true(answer->entries[0].values[0].value == 0.1);
    exchange_done(&exchange);
}

/* ---- holding ---- */

/* Kafka's default windows: ten seconds' worth may be taken at once. */
TEST(a_producer_waits_for_what_it_took_beyond_its_rate)
{
    struct broker_fixture *f = *state;
    assert_int_equal(produce(f, "User:ann", "x", 1000000), 0);
    set(f, "ann", absent, "producer_byte_rate", 1000);
    assert_int_equal(produce(f, "User:ann", "x", 10000), 0);
    assert_int_equal(produce(f, "User:ann", "y", 2000), 2000);
    assert_int_equal(produce(f, "User:bob", "x", 1000000), 0);
    simulated_executor_run_for(f->executor, 2000);
    assert_int_equal(produce(f, "User:ann", "x", 500), 500);
    simulated_executor_run_for(f->executor, 60000);
    assert_int_equal(produce(f, "User:ann", "x", 10000), 0);
    assert_int_equal(produce(f, "User:ann", "x", 1000), 1000);
    set(f, "ann", absent, "producer_byte_rate", 0);
    assert_int_equal(produce(f, "User:ann", "x", 1000000), 0);
}

TEST(a_flood_is_forgotten_and_a_rate_is_not)
{
    struct broker_fixture *f = *state;
    set(f, "ann", absent, "producer_byte_rate", 1000);
    assert_int_equal(produce(f, "User:ann", "x", 1000000), 990000);
    simulated_executor_run_for(f->executor, 22000);
    assert_int_equal(produce(f, "User:ann", "x", 1000), 12000);
    /* A client that never waits sends at the rate, after another flood. */
    int32_t ms = produce(f, "User:ann", "x", 1000000);
    for (int i = 0; i < 30; i++) {
        simulated_executor_run_for(f->executor, 1000);
        ms = produce(f, "User:ann", "x", 1000);
    }
    assert_in_range(ms, 11000, 12000);
    /* One that waits gets exactly the rate, also with batches of more than all windows. */
    for (int i = 0; i < 20; i++) {
        simulated_executor_run_for(f->executor, ms);
        ms = produce(f, "User:ann", "x", 3000 * (uint32_t)(i + 1));
        assert_int_equal(ms, 3000 * (i + 1));
    }
}

/* The first of these that has the key counts; each step sets one before the last. */
TEST(the_most_specific_entity_counts)
{
    struct broker_fixture *f = *state;
    const char *const order[][2] = {{absent, NULL}, {absent, "x"},   {NULL, absent}, {NULL, NULL},
                                    {NULL, "x"},    {"ann", absent}, {"ann", NULL},  {"ann", "x"}};
    for (int i = 0; i < 8; i++) {
        set(f, order[i][0], order[i][1], "producer_byte_rate", 100 * (i + 1));
        /* Ten seconds are free, the other ten are waited for. */
        assert_int_equal(produce(f, "User:ann", "x", 2000 * (uint32_t)(i + 1)), 10000);
    }
    set(f, "ann", "x", "consumer_byte_rate", 1);
    set(f, "ann", "x", "producer_byte_rate", 0);
    assert_int_equal(produce(f, "User:ann", "x", 700), 11000);
}

TEST(many_clients_take_no_more_memory)
{
    struct broker_fixture *f = *state;
    set(f, absent, NULL, "producer_byte_rate", 1000);
    char name[32];
    (void)produce(f, "User:ann", "greedy", 3600000);
    for (int i = 0; i < 20000; i++) {
        (void)snprintf(name, sizeof name, "client-%d", i);
        assert_int_equal(produce(f, "User:ann", name, 10000), 0);
    }
    /* Who owes most is not forgotten for those who owe nothing. */
    assert_true(produce(f, "User:ann", "greedy", 1) > 3500000);
}

static int16_t create(struct broker_fixture *f, const char *name, int16_t version,
                      int32_t *ret_throttle_ms)
{
    struct exchange exchange;
    struct create_topics_request *body = exchange_begin(f, &exchange, API_CREATE_TOPICS, version);
    body->topics = arena_allocate(&exchange.arena, sizeof *body->topics);
    create_topics_request_creatable_topic_init(&body->topics[0]);
    body->topics[0].name = slice_of(name);
    body->topics[0].num_partitions = 12;
    body->topics[0].replication_factor = 1;
    body->topics_count = 1;
    body->timeout_ms = 1000;
    as_client(&exchange, "User:ann", "x", 100);
    const struct create_topics_response *answer = exchange_run(f, &exchange);
    int16_t code = answer->topics[0].error_code;
    *ret_throttle_ms = answer->throttle_time_ms;
    exchange_done(&exchange);
    return code;
}

/* Eleven seconds' worth at once, and the one that goes beyond it (KIP-599). */
TEST(topics_are_made_at_a_rate)
{
    struct broker_fixture *f = *state;
    int32_t ms;
    set(f, "ann", absent, "controller_mutation_rate", 1);
    assert_int_equal(create(f, "first", 7, &ms), 0);
    assert_int_equal(ms, 0);
    assert_kafka_error(create(f, "second", 7, &ms), ERROR_THROTTLING_QUOTA_EXCEEDED);
    assert_in_range(ms, 900, 1000); /* Making the first took a moment. */
    assert_null(catalog_topic_find(f->broker.catalog, slice_of("second")));
    /* An older client does not know the error: it is served and waits. */
    assert_int_equal(create(f, "third", 5, &ms), 0);
    assert_in_range(ms, 12900, 13000);
}

TEST(addresses_connect_at_a_rate)
{
    struct broker_fixture *f = *state;
    const struct slice near = slice_of("10.0.0.7");
    int without_quota = 0;
    for (int i = 0; i < 20 * QUOTA_REMOTE_CONNECTION_RATE; i++) {
        without_quota += quotas_admit_connection(&f->broker, near, true);
        assert_true(quotas_admit_connection(&f->broker, slice_of("127.0.0.1"), false));
    }
    assert_int_equal(without_quota, 10 * QUOTA_REMOTE_CONNECTION_RATE + 1);
    assert_false(quotas_limit_connections(&f->broker));
    assert_int_equal(alter(f, absent, absent, NULL, "connection_creation_rate", 1), 0);
    assert_true(quotas_limit_connections(&f->broker));
    int admitted = 0;
    for (int i = 0; i < 100; i++)
        admitted += quotas_admit_connection(&f->broker, near, true);
    assert_int_equal(admitted, 11);
    assert_true(quotas_admit_connection(&f->broker, slice_of("10.0.0.8"), true));
    simulated_executor_run_for(f->executor, 1000);
    assert_true(quotas_admit_connection(&f->broker, near, true));
    assert_false(quotas_admit_connection(&f->broker, near, true));
    assert_int_equal(alter(f, absent, absent, "10.0.0.7", "connection_creation_rate", 1000), 0);
    assert_true(quotas_admit_connection(&f->broker, near, true));
}

/* ---- without memory ---- */

static void fill_change(struct broker_fixture *f, struct arena *arena, void *body)
{
    (void)f;
    const char *const names[] = {"ann", NULL, absent};
    ask_change(arena, body, names, "producer_byte_rate", 1000);
}

static int16_t change_error(const void *answer)
{
    return ((const struct alter_client_quotas_response *)answer)->entries[0].error_code;
}

static void prepare_description(struct broker_fixture *f)
{
    fixture_raise_level(f);
    set(f, "ann", "x", "producer_byte_rate", 1000);
}

static void fill_description(struct broker_fixture *f, struct arena *arena, void *body)
{
    (void)f;
    fill_filter(arena, body, &(struct asked){"user", 0, "ann"}, 1, false);
}

static int16_t description_error(const void *answer)
{
    return ((const struct describe_client_quotas_response *)answer)->entries_count != 1;
}

TEST_WITH(refused_memory_leaves_nothing_out, NULL, NULL)
{
    sweep_handler(&(struct swept){.key = API_ALTER_CLIENT_QUOTAS,
                                  .prepare = fixture_raise_level,
                                  .fill = fill_change,
                                  .error = change_error});
    sweep_handler(&(struct swept){.key = API_DESCRIBE_CLIENT_QUOTAS,
                                  .prepare = prepare_description,
                                  .fill = fill_description,
                                  .error = description_error});
}
