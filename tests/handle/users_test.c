/* SPDX-License-Identifier: Apache-2.0 */
/* Users: none has a password for SCRAM. */
#include "handle/broker_fixture.h"
#include "handle/memory_sweep.h"
#include "tests/test.h"
#include "wire/api_describe_user_scram_credentials.h"

static void fill_users(struct broker_fixture *f, struct arena *arena, void *body)
{
    (void)f;
    static const char *const names[] = {"ann", "bob", "bob"};
    struct describe_user_scram_credentials_request *request = body;
    request->users = arena_allocate_array(arena, 3, sizeof *request->users);
    request->users_count = 3;
    for (int i = 0; i < 3; i++)
        request->users[i].name = slice_of(names[i]);
}

TEST_WITH(nobody_has_a_password, broker_fixture_setup, broker_fixture_teardown)
{
    struct broker_fixture *f = *state;
    struct exchange exchange;
    (void)exchange_begin(f, &exchange, API_DESCRIBE_USER_SCRAM_CREDENTIALS, 0);
    const struct describe_user_scram_credentials_response *answer = exchange_run(f, &exchange);
    assert_kafka_error(answer->error_code, ERROR_NONE);
    assert_int_equal(answer->results_count, 0);
    exchange_done(&exchange);

    fill_users(f, &exchange.arena,
               exchange_begin(f, &exchange, API_DESCRIBE_USER_SCRAM_CREDENTIALS, 0));
    answer = exchange_run(f, &exchange);
    assert_int_equal(answer->results_count, 2);
    assert_kafka_error(answer->results[0].error_code, ERROR_RESOURCE_NOT_FOUND);
    assert_slice(answer->results[0].error_message,
                 "Attempt to describe a user credential that does not exist: ann");
    assert_kafka_error(answer->results[1].error_code, ERROR_DUPLICATE_RESOURCE);
    exchange_done(&exchange);
}

static int16_t error_of(const void *answer)
{
    return ((const struct describe_user_scram_credentials_response *)answer)->results_count != 2;
}

/* Any allocation refused: no answer, or all of it. */
TEST(refused_memory_leaves_nothing_out)
{
    sweep_handler(&(struct swept){
        .key = API_DESCRIBE_USER_SCRAM_CREDENTIALS, .fill = fill_users, .error = error_of});
}
