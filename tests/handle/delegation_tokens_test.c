/* SPDX-License-Identifier: Apache-2.0 */
/* Requests about delegation tokens are refused with Kafka's codes. */
#include "handle/memory_sweep.h"
#include "tests/test.h"
#include "wire/api_create_delegation_token.h"
#include "wire/api_describe_delegation_token.h"
#include "wire/api_expire_delegation_token.h"
#include "wire/api_renew_delegation_token.h"

/* Each of the four responses begins with its error code. */
static int16_t error_of(const void *answer)
{
    return *(const int16_t *)answer;
}

static void *ask(struct broker_fixture *f, struct exchange *exchange, const char *user)
{
    exchange->request.requester.principal = slice_of(user);
    exchange->request.requester.listener_name = "OUTSIDE";
    exchange->request.requester.peer_node_id = PEER_CLIENT;
    return exchange_run(f, exchange);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(the_code_depends_on_the_login)
{
    struct broker_fixture *f = *state;
    for (int key = API_CREATE_DELEGATION_TOKEN; key <= API_DESCRIBE_DELEGATION_TOKEN; key++) {
        for (int16_t version = 1; version <= 2; version++) {
            struct exchange exchange;
            (void)exchange_begin(f, &exchange, (int16_t)key, version);
            assert_int_equal(error_of(ask(f, &exchange, "User:ANONYMOUS")), 64);
            exchange_done(&exchange);
            (void)exchange_begin(f, &exchange, (int16_t)key, version);
            assert_int_equal(error_of(ask(f, &exchange, "User:ann")), 61);
            exchange_done(&exchange);
        }
    }
}

static void create(struct broker_fixture *f, const char *owner, const char *renewer_type,
                   int16_t expected)
{
    struct exchange exchange;
    struct create_delegation_token_request *body =
        exchange_begin(f, &exchange, API_CREATE_DELEGATION_TOKEN, 3);
    body->owner_principal_type = slice_of("User");
    body->owner_principal_name = slice_of(owner);
    body->renewers = arena_allocate(&exchange.arena, sizeof *body->renewers);
    body->renewers[body->renewers_count++].principal_type = slice_of(renewer_type);
    const struct create_delegation_token_response *answer = ask(f, &exchange, "User:ann");
    assert_int_equal(answer->error_code, expected);
    assert_slice(answer->principal_name, owner[0] == '\0' ? "ann" : owner);
    assert_slice(answer->token_requester_principal_name, "ann");
    assert_int_equal(answer->hmac.size, 0);
    exchange_done(&exchange);
}

TEST(owner_and_renewers_are_checked_first)
{
    struct broker_fixture *f = *state;
    fixture_raise_level(f);
    create(f, "bob", "User", 61);
    fixture_set(f, "authorizer.class.name",
                "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    create(f, "", "User", 61);
    create(f, "ann", "Team", 67);
    create(f, "bob", "User", 65);
}

static void fill_nothing(struct broker_fixture *f, struct arena *arena, void *body)
{
    (void)f;
    (void)arena;
    (void)body;
}

static int16_t other_error(const void *answer)
{
    return error_of(answer) == 64 ? 0 : error_of(answer);
}

TEST_WITH(memory_may_run_out, NULL, NULL)
{
    for (int key = API_CREATE_DELEGATION_TOKEN; key <= API_DESCRIBE_DELEGATION_TOKEN; key++)
        sweep_handler(&(struct swept){
            .key = (enum api_key)key, .version = 2, .fill = fill_nothing, .error = other_error});
}
