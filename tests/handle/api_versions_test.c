/* SPDX-License-Identifier: Apache-2.0 */
/* ApiVersions: what is advertised is what is served. */
#include "handle/broker_fixture.h"
#include "tests/test.h"
#include "wire/api_api_versions.h"

static const struct api_versions_response *ask(struct broker_fixture *f, struct exchange *exchange,
                                               int16_t version, const char *name)
{
    struct api_versions_request *body = exchange_begin(f, exchange, API_API_VERSIONS, version);
    body->client_software_name = slice_of(name);
    body->client_software_version = slice_of("1.0");
    return exchange_run(f, exchange);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

/* Every row has a handler, in the order of keys, each once; none of our own between nodes. Produce
 * says 0 for librdkafka's sake (KAFKA-18659). */
TEST(what_is_served_is_advertised)
{
    struct broker_fixture *f = *state;
    for (int16_t version = 0; version <= 5; version++) {
        struct exchange exchange;
        const struct api_versions_response *answer = ask(f, &exchange, version, "client");
        assert_kafka_error(answer->error_code, ERROR_NONE);
        assert_true(answer->api_keys_count >= 30);
        for (uint32_t i = 0; i < answer->api_keys_count; i++) {
            const struct api_versions_response_api_version *row = &answer->api_keys[i];
            const struct api *api = api_find(row->api_key);
            assert_true(handle_supports(row->api_key));
            assert_true(row->api_key < 10000);
            assert_true(i == 0 || row->api_key > answer->api_keys[i - 1].api_key);
            assert_int_equal(row->min_version, row->api_key == API_PRODUCE ? 0 : api->version_min);
            assert_int_equal(row->max_version, api->version_max);
        }
        exchange_done(&exchange);
    }
}

TEST(only_our_own_client_is_told_of_text)
{
    struct exchange exchange;
    const struct api_versions_response *answer = ask(*state, &exchange, 4, "topicfs");
    assert_true(answer->api_keys[answer->api_keys_count - 4].api_key < API_KEY_OWN_MIN);
    assert_int_equal(answer->api_keys[answer->api_keys_count - 3].api_key, API_TEXT_READ);
    assert_int_equal(answer->api_keys[answer->api_keys_count - 2].api_key, API_TEXT_STAT);
    assert_int_equal(answer->api_keys[answer->api_keys_count - 1].api_key, API_MIRROR);
    exchange_done(&exchange);
}

/* KIP-511: a name is letters and digits, with - and . inside. */
TEST(odd_software_names_are_refused)
{
    struct broker_fixture *f = *state;
    static const struct {
        const char *name;
        enum error error;
    } names[] = {{"a", ERROR_NONE},
                 {"apache-kafka-java", ERROR_NONE},
                 {"a.b-2", ERROR_NONE},
                 {"", ERROR_INVALID_REQUEST},
                 {"-a", ERROR_INVALID_REQUEST},
                 {"a.", ERROR_INVALID_REQUEST},
                 {"a b", ERROR_INVALID_REQUEST},
                 {"\xc3\xa9", ERROR_INVALID_REQUEST}};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        struct exchange exchange;
        const struct api_versions_response *answer = ask(f, &exchange, 3, names[i].name);
        assert_kafka_error(answer->error_code, names[i].error);
        assert_int_equal(answer->api_keys_count == 0, names[i].error != ERROR_NONE);
        exchange_done(&exchange);
    }
}

TEST(a_client_at_the_wrong_node_bootstraps_again)
{
    struct broker_fixture *f = *state;
    struct cluster_name own = broker_cluster_id(&f->broker);
    int32_t node_id = f->broker.node_id;
    const struct {
        const char *cluster_id;
        int32_t node_id;
        enum error error;
    } cases[] = {{own.text, node_id, ERROR_NONE},
                 {own.text, node_id + 1, ERROR_REBOOTSTRAP_REQUIRED},
                 {"other", node_id, ERROR_REBOOTSTRAP_REQUIRED},
                 {own.text, -1, ERROR_INVALID_REQUEST},
                 {NULL, node_id, ERROR_INVALID_REQUEST}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct exchange exchange;
        struct api_versions_request *body = exchange_begin(f, &exchange, API_API_VERSIONS, 5);
        body->client_software_name = body->client_software_version = slice_of("a");
        body->cluster_id = slice_of(cases[i].cluster_id);
        body->node_id = cases[i].node_id;
        const struct api_versions_response *answer = exchange_run(f, &exchange);
        assert_kafka_error(answer->error_code, cases[i].error);
        exchange_done(&exchange);
    }
}
