/* SPDX-License-Identifier: Apache-2.0 */
/* Users' passwords as administrators set, see and remove them. */
#include "handle/broker_fixture.h"
#include "handle/memory_sweep.h"
#include "secure/credential.h"
#include "tests/test.h"
#include "wire/api_alter_user_scram_credentials.h"
#include "wire/api_describe_user_scram_credentials.h"

static const uint8_t salted[64] = {1, 2, 3};

static void upsert(struct alter_user_scram_credentials_request *body, struct arena *arena,
                   const char *name, int8_t mechanism, int32_t iterations)
{
    if (body->upsertions_count == 0)
        body->upsertions = arena_allocate_array(arena, 8, sizeof *body->upsertions);
    assert_non_null(body->upsertions);
    body->upsertions[body->upsertions_count++] =
        (struct alter_user_scram_credentials_request_scram_credential_upsertion){
            .name = slice_of(name),
            .mechanism = mechanism,
            .iterations = iterations,
            .salt = slice_of("salt"),
            .salted_password = slice_from(salted, mechanism == SASL_SCRAM_SHA_512 ? 64 : 32),
        };
}

static void take_away(struct alter_user_scram_credentials_request *body, struct arena *arena,
                      const char *name, int8_t mechanism)
{
    body->deletions = arena_allocate_array(arena, 1, sizeof *body->deletions);
    assert_non_null(body->deletions);
    body->deletions_count = 1;
    body->deletions[0].name = slice_of(name);
    body->deletions[0].mechanism = mechanism;
}

static int mechanisms_of(struct broker_fixture *f, const char *name)
{
    struct exchange exchange;
    struct describe_user_scram_credentials_request *body =
        exchange_begin(f, &exchange, API_DESCRIBE_USER_SCRAM_CREDENTIALS, 0);
    body->users = arena_allocate_array(&exchange.arena, 1, sizeof *body->users);
    body->users_count = 1;
    body->users[0].name = slice_of(name);
    const struct describe_user_scram_credentials_response *answer = exchange_run(f, &exchange);
    int count = (int)answer->results[0].credential_infos_count;
    assert_kafka_error(answer->results[0].error_code,
                       count > 0 ? ERROR_NONE : ERROR_RESOURCE_NOT_FOUND);
    exchange_done(&exchange);
    return count;
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(users_come_and_go)
{
    struct broker_fixture *f = *state;
    fixture_raise_level(f);
    struct exchange exchange;
    struct alter_user_scram_credentials_request *body =
        exchange_begin(f, &exchange, API_ALTER_USER_SCRAM_CREDENTIALS, 0);
    upsert(body, &exchange.arena, "ann", SASL_SCRAM_SHA_256, 4096);
    upsert(body, &exchange.arena, "bob", SASL_SCRAM_SHA_512, 8192);
    upsert(body, &exchange.arena, "few", SASL_SCRAM_SHA_512, 4095);
    upsert(body, &exchange.arena, "many", SASL_SCRAM_SHA_512, 16385);
    upsert(body, &exchange.arena, "odd", SASL_PLAIN, 4096);
    upsert(body, &exchange.arena, "", SASL_SCRAM_SHA_512, 4096);
    upsert(body, &exchange.arena, "twice", SASL_SCRAM_SHA_256, 4096);
    upsert(body, &exchange.arena, "twice", SASL_SCRAM_SHA_512, 4096);
    static const enum error expected[] = {
        ERROR_NONE,
        ERROR_NONE,
        ERROR_UNACCEPTABLE_CREDENTIAL,
        ERROR_UNACCEPTABLE_CREDENTIAL,
        ERROR_UNSUPPORTED_SASL_MECHANISM,
        ERROR_UNACCEPTABLE_CREDENTIAL,
        ERROR_DUPLICATE_RESOURCE,
    };
    const struct alter_user_scram_credentials_response *answer = exchange_run(f, &exchange);
    assert_int_equal(answer->results_count, 7);
    for (uint32_t i = 0; i < 7; i++)
        assert_kafka_error(answer->results[i].error_code, expected[i]);
    exchange_done(&exchange);
    assert_int_equal(mechanisms_of(f, "ann"), 1);
    assert_int_equal(mechanisms_of(f, "twice"), 0);

    /* Without names: everybody, never what his password is. */
    (void)exchange_begin(f, &exchange, API_DESCRIBE_USER_SCRAM_CREDENTIALS, 0);
    const struct describe_user_scram_credentials_response *all = exchange_run(f, &exchange);
    assert_int_equal(all->results_count, 2);
    assert_slice(all->results[1].user, "bob");
    assert_int_equal(all->results[1].credential_infos[0].mechanism, SASL_SCRAM_SHA_512);
    assert_int_equal(all->results[1].credential_infos[0].iterations, 8192);
    exchange_done(&exchange);

    for (int i = 0; i < 2; i++) {
        body = exchange_begin(f, &exchange, API_ALTER_USER_SCRAM_CREDENTIALS, 0);
        take_away(body, &exchange.arena, "ann", SASL_SCRAM_SHA_256);
        answer = exchange_run(f, &exchange);
        assert_kafka_error(answer->results[0].error_code,
                           i == 0 ? ERROR_NONE : ERROR_RESOURCE_NOT_FOUND);
        exchange_done(&exchange);
    }
    assert_int_equal(mechanisms_of(f, "ann"), 0);
}

static void fill_change(struct broker_fixture *f, struct arena *arena, void *body)
{
    (void)f;
    upsert(body, arena, "ann", SASL_SCRAM_SHA_256, 4096);
    upsert(body, arena, "bob", SASL_SCRAM_SHA_256, 4096);
}

static int16_t change_error(const void *answer)
{
    const struct alter_user_scram_credentials_response *response = answer;
    for (uint32_t i = 0; i < response->results_count; i++)
        if (response->results[i].error_code != 0)
            return response->results[i].error_code;
    return 0;
}

TEST_WITH(refused_memory_leaves_nothing_out, NULL, NULL)
{
    sweep_handler(&(struct swept){.key = API_ALTER_USER_SCRAM_CREDENTIALS,
                                  .prepare = fixture_raise_level,
                                  .fill = fill_change,
                                  .error = change_error});
}
