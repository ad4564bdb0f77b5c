/* SPDX-License-Identifier: Apache-2.0 */
/* Logging in: every mechanism, who is let in, and what everybody else hears. */
#include "handle/security/login.h"

#include "base/memory.h"
#include "handle/broker_fixture.h"
#include "secure/oauth.h"
#include "secure/scram_client.h"
#include "secure/token_maker.h"
#include "tests/test.h"
#include "wire/api_sasl_authenticate.h"
#include "wire/api_sasl_handshake.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* A connection of a client. */
struct visit {
    struct broker_fixture *f;
    struct login *login;
    struct exchange exchange;
    bool closes;
};

static void visit_begin(struct visit *visit, struct broker_fixture *f)
{
    *visit = (struct visit){.f = f, .login = memory_allocate(sizeof *visit->login)};
    assert_non_null(visit->login);
    visit->login->encrypted = true;
}

static void visit_end(struct visit *visit)
{
    login_release(visit->login);
}

static bool is_answered(void *context)
{
    return ((const struct exchange *)context)->done > 0;
}

static void *ask(struct visit *visit)
{
    visit->exchange.request.login = visit->login;
    visit->exchange.request.requester.listener_name = "OUTSIDE";
    exchange_encode(&visit->exchange);
    handle_start(&visit->exchange.request);
    assert_true(
        simulated_executor_run_until(visit->f->executor, is_answered, &visit->exchange, 10000));
    void *answer = exchange_answer(&visit->exchange);
    visit->closes = visit->exchange.request.close_after || visit->exchange.request.close_connection;
    return answer;
}

static int16_t choose(struct visit *visit, const char *mechanism)
{
    struct sasl_handshake_request *body =
        exchange_begin(visit->f, &visit->exchange, API_SASL_HANDSHAKE, 1);
    body->mechanism = slice_of(mechanism);
    const struct sasl_handshake_response *answer = ask(visit);
    int16_t error = answer->error_code;
    exchange_done(&visit->exchange);
    return error;
}

/* exchange_done is owed. */
static const struct sasl_authenticate_response *say(struct visit *visit, struct slice message)
{
    struct sasl_authenticate_request *body =
        exchange_begin(visit->f, &visit->exchange, API_SASL_AUTHENTICATE, 2);
    body->auth_bytes = message;
    return ask(visit);
}

static enum error say_only(struct visit *visit, struct slice message)
{
    const struct sasl_authenticate_response *answer = say(visit, message);
    enum error error = answer->error_code == 0 ? ERROR_NONE : ERROR_SASL_AUTHENTICATION_FAILED;
    assert_int_equal(answer->error_code, error_to_kafka(error));
    exchange_done(&visit->exchange);
    return error;
}

static void add_credential(struct broker_fixture *f, const char *name,
                           const struct credential *credential)
{
    char text[CREDENTIAL_TEXT_BYTES];
    enum sasl_mechanism mechanism = credential->mechanism;
    credential_format(credential, text);
    struct catalog_pair pair = {slice_of(sasl_mechanism_name(mechanism)), slice_of(text)};
    struct catalog_command command = {.kind = CATALOG_CONFIG_SET,
                                      .resource = CATALOG_RESOURCE_USER,
                                      .resource_name = slice_of(name),
                                      .pairs = &pair,
                                      .pair_count = 1};
    assert_int_equal(fixture_propose(f, &command).error, ERROR_NONE);
}

static void add_user(struct broker_fixture *f, const char *name, enum sasl_mechanism mechanism,
                     const char *password)
{
    struct credential credential;
    assert_int_equal(credential_make(mechanism, slice_of(password), &credential), ERROR_NONE);
    add_credential(f, name, &credential);
}

static enum error scram(struct visit *visit, enum sasl_mechanism mechanism, const char *user,
                        const char *password)
{
    struct scram_client client = {.mechanism = mechanism, .user = user, .password = password};
    assert_kafka_error(choose(visit, sasl_mechanism_name(mechanism)), ERROR_NONE);
    scram_client_begin(&client);
    const struct sasl_authenticate_response *answer = say(visit, slice_of(client.first));
    assert_kafka_error(answer->error_code, ERROR_NONE); /* Whether there is such a user or not. */
    scram_client_prove(&client, answer->auth_bytes);
    exchange_done(&visit->exchange);
    answer = say(visit, slice_of(client.final));
    enum error error = answer->error_code == 0 ? ERROR_NONE : ERROR_SASL_AUTHENTICATION_FAILED;
    assert_int_equal(answer->error_code, error_to_kafka(error));
    if (error == ERROR_NONE)
        assert_slice(answer->auth_bytes, client.expected);
    else
        assert_int_equal(answer->auth_bytes.size, 0);
    exchange_done(&visit->exchange);
    return error;
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(who_knows_the_password_is_let_in)
{
    struct broker_fixture *f = *state;
    add_user(f, "ann", SASL_SCRAM_SHA_256, "secret");
    add_user(f, "bob", SASL_SCRAM_SHA_512, "secret2");
    static const struct {
        enum sasl_mechanism mechanism;
        const char *user, *password;
        enum error expected;
    } cases[] = {
        {SASL_SCRAM_SHA_256, "ann", "secret", ERROR_NONE},
        {SASL_SCRAM_SHA_256, "ann", "Secret", ERROR_SASL_AUTHENTICATION_FAILED},
        {SASL_SCRAM_SHA_512, "ann", "secret", ERROR_SASL_AUTHENTICATION_FAILED},
        {SASL_SCRAM_SHA_512, "bob", "secret2", ERROR_NONE},
        {SASL_SCRAM_SHA_512, "eve", "secret", ERROR_SASL_AUTHENTICATION_FAILED},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct visit visit;
        visit_begin(&visit, f);
        assert_false(login_admits(visit.login, API_METADATA, 0));
        assert_true(login_admits(visit.login, API_API_VERSIONS, 0));
        int64_t before_ms = executor_monotonic_ms(f->broker.executor);
        assert_int_equal(scram(&visit, cases[i].mechanism, cases[i].user, cases[i].password),
                         cases[i].expected);
        bool let_in = cases[i].expected == ERROR_NONE;
        assert_int_equal(login_admits(visit.login, API_METADATA, 0), let_in);
        assert_int_equal(visit.closes, !let_in);
        assert_int_equal(visit.login->refusal[0] == '\0', let_in);
        assert_null(strstr(visit.login->refusal, cases[i].password));
        if (let_in)
            assert_string_equal(visit.login->principal + 5, cases[i].user);
        else /* connection.failed.authentication.delay.ms */
            assert_true(executor_monotonic_ms(f->broker.executor) - before_ms >= 100);
        visit_end(&visit);
    }
}

#define PLAIN(text_)                                                                               \
    {                                                                                              \
        (const uint8_t *)(text_), sizeof(text_) - 1                                                \
    }

TEST(plain_goes_by_the_same_passwords)
{
    struct broker_fixture *f = *state;
    add_user(f, "ann", SASL_SCRAM_SHA_256, "secret");
    add_user(f, "bob", SASL_SCRAM_SHA_512, "secret2");
    fixture_set(f, "plain.sasl.jaas.config", "x required user_carl=\"secret3\";");
    static const struct {
        struct slice message;
        enum error expected;
    } cases[] = {
        {PLAIN("\0ann\0secret"), ERROR_NONE},
        {PLAIN("\0bob\0secret2"), ERROR_NONE},
        {PLAIN("\0carl\0secret3"), ERROR_NONE},
        {PLAIN("\0carl\0secret"), ERROR_SASL_AUTHENTICATION_FAILED},
        {PLAIN("\0ann\0secret2"), ERROR_SASL_AUTHENTICATION_FAILED},
        {PLAIN("\0eve\0secret"), ERROR_SASL_AUTHENTICATION_FAILED},
        {PLAIN("root\0ann\0secret"), ERROR_SASL_AUTHENTICATION_FAILED},
        {PLAIN(""), ERROR_SASL_AUTHENTICATION_FAILED},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct visit visit;
        visit_begin(&visit, f);
        assert_kafka_error(choose(&visit, "PLAIN"), ERROR_NONE);
        assert_int_equal(say_only(&visit, cases[i].message), cases[i].expected);
        assert_int_equal(visit.login->state,
                         cases[i].expected == ERROR_NONE ? LOGIN_DONE : LOGIN_FAILED);
        visit_end(&visit);
    }
}

TEST(a_refusal_takes_the_same_time_whatever_the_check_took)
{
    struct broker_fixture *f = *state;
    static const struct slice messages[] = {PLAIN("\0ann\0wrong"), PLAIN("\0eve\0wrong"),
                                            PLAIN("")};
    add_user(f, "ann", SASL_SCRAM_SHA_256, "secret");
    simulated_executor_work_takes(f->executor, 40);
    for (size_t i = 0; i < sizeof messages / sizeof messages[0]; i++) {
        struct visit visit;
        visit_begin(&visit, f);
        assert_kafka_error(choose(&visit, "PLAIN"), ERROR_NONE);
        int64_t begun_ms = executor_monotonic_ms(f->broker.executor);
        assert_int_equal(say_only(&visit, messages[i]), ERROR_SASL_AUTHENTICATION_FAILED);
        assert_int_equal(executor_monotonic_ms(f->broker.executor) - begun_ms, 100);
        visit_end(&visit);
    }
}

TEST(an_unknown_user_has_the_iterations_of_most_users)
{
    struct broker_fixture *f = *state;
    struct credential credential;
    struct visit visit;
    assert_int_equal(credential_make(SASL_SCRAM_SHA_256, slice_of("secret"), &credential),
                     ERROR_NONE);
    assert_int_equal(credential.iterations, 8192);
    add_credential(f, "ann", &credential);
    credential.iterations = 12345;
    add_credential(f, "bob", &credential);
    add_credential(f, "carl", &credential);
    visit_begin(&visit, f);
    assert_kafka_error(choose(&visit, "SCRAM-SHA-256"), ERROR_NONE);
    struct slice challenge = say(&visit, slice_of("n,,n=eve,r=nonce"))->auth_bytes;
    assert_non_null(memmem(challenge.data, challenge.size, ",i=12345", 8));
    exchange_done(&visit.exchange);
    visit_end(&visit);
}

/* A password in clear is not even asked for where others could read it. */
TEST(plain_wants_encryption)
{
    struct broker_fixture *f = *state;
    struct visit visit;
    visit_begin(&visit, f);
    visit.login->encrypted = false;
    assert_kafka_error(choose(&visit, "PLAIN"), ERROR_UNSUPPORTED_SASL_MECHANISM);
    assert_true(visit.closes);
    visit_end(&visit);
    fixture_set(f, "topicfs.insecure", "true");
    visit_begin(&visit, f);
    visit.login->encrypted = false;
    assert_kafka_error(choose(&visit, "PLAIN"), ERROR_NONE);
    visit_end(&visit);
}

/* ---- tokens ---- */

/* A listener whose provider has one key. */
struct provider {
    struct config_set *settings;
    struct oauth *oauth;
    struct token_key key;
    char path[40]; /* Of the published key. */
};

static void keys_told(const char *listener, const char *address, const char *why)
{
    fail_msg("%s: %s: %s", listener, address, why);
}

static struct provider provider_begin(struct broker_fixture *f)
{
    struct provider provider = {.key = token_key_make("ES256", "k"),
                                .path = "/tmp/topicfs-keys-XXXXXX"};
    char address[100];
    char *text = token_keys_publish(&provider.key, 1);
    int descriptor = mkstemp(provider.path);
    assert_int_equal(write(descriptor, text, strlen(text)), (ssize_t)strlen(text));
    assert_int_equal(close(descriptor), 0);
    free(text);
    (void)snprintf(address, sizeof address, "file://%s", provider.path);
    provider.settings = config_set_new();
    assert_int_equal(config_set_put_agreed(provider.settings, CONFIG_NODE,
                                           "sasl.oauthbearer.jwks.endpoint.url", address),
                     ERROR_NONE);
    assert_int_equal(
        oauth_open(provider.settings, "OUTSIDE", NULL, NULL, keys_told, &provider.oauth, NULL),
        ERROR_NONE);
    fixture_set(f, "sasl.enabled.mechanisms", "PLAIN,OAUTHBEARER");
    return provider;
}

static void provider_end(struct provider *provider)
{
    oauth_close(provider->oauth);
    assert_int_equal(unlink(provider->path), 0);
    config_set_free(provider->settings);
    token_key_done(&provider->key);
}

/* The client's message with a token of `user` that ends in a minute. */
static char *token_of(struct broker_fixture *f, const struct provider *provider, const char *user)
{
    char claims[200];
    long long now_s = executor_wall_clock_ms(f->broker.executor) / 1000;
    (void)snprintf(claims, sizeof claims, "{\"sub\":\"%s\",\"iat\":%lld,\"exp\":%lld}", user, now_s,
                   now_s + 60);
    char *token = token_make(&provider->key, NULL, claims);
    char *message = token_message(token);
    free(token);
    return message;
}

TEST(a_token_counts_until_it_ends)
{
    struct broker_fixture *f = *state;
    struct provider provider = provider_begin(f);
    struct visit visit;
    char *ann = token_of(f, &provider, "ann"), *bob = token_of(f, &provider, "bob");
    visit_begin(&visit, f);
    assert_kafka_error(choose(&visit, "OAUTHBEARER"), ERROR_UNSUPPORTED_SASL_MECHANISM);
    visit_end(&visit);

    visit_begin(&visit, f);
    visit.login->oauth = provider.oauth;
    for (int i = 0; i < 3; i++) {
        assert_kafka_error(choose(&visit, "OAUTHBEARER"), ERROR_NONE);
        int64_t now_ms = executor_monotonic_ms(f->broker.executor);
        const struct sasl_authenticate_response *answer = say(&visit, slice_of(ann));
        assert_kafka_error(answer->error_code, ERROR_NONE);
        assert_int_equal(answer->auth_bytes.size, 0);
        assert_string_equal(visit.login->principal, "User:ann");
        /* Whole seconds of the token, or what the listener allows. */
        assert_true(answer->session_lifetime_ms > 0 && answer->session_lifetime_ms <= 60000);
        assert_true(i < 1 || answer->session_lifetime_ms <= 5000);
        assert_true(i < 2 || answer->session_lifetime_ms <= 3000);
        assert_in_range(visit.login->ends_ms, now_ms + answer->session_lifetime_ms,
                        executor_monotonic_ms(f->broker.executor) + answer->session_lifetime_ms);
        exchange_done(&visit.exchange);
        if (i == 1) /* The mechanism's own value counts first. */
            assert_int_equal(
                config_set_put_agreed(f->config, CONFIG_NODE,
                                      "listener.name.outside.oauthbearer.connections.max.reauth.ms",
                                      "3000"),
                ERROR_NONE);
        fixture_set(f, "connections.max.reauth.ms", "5000");
    }
    assert_kafka_error(choose(&visit, "OAUTHBEARER"), ERROR_NONE);
    assert_int_equal(say_only(&visit, slice_of(bob)), ERROR_SASL_AUTHENTICATION_FAILED);
    assert_string_equal(visit.login->principal, "User:ann");
    visit_end(&visit);
    free(ann);
    free(bob);
    provider_end(&provider);
}

/* RFC 7628: the refusal is a challenge, the client answers it by a byte, and then it has failed. */
TEST(a_bad_token_is_refused_in_two_steps)
{
    struct broker_fixture *f = *state;
    struct provider provider = provider_begin(f);
    char *right = token_of(f, &provider, "ann");
    /* A wrong signature would wait for the keys' thread, which knows no simulated time. */
    char *wrong = token_of(f, &provider, "");
    const char *const answers[] = {"\1", right};
    for (size_t i = 0; i < 2; i++) {
        struct visit visit;
        visit_begin(&visit, f);
        visit.login->oauth = provider.oauth;
        assert_kafka_error(choose(&visit, "OAUTHBEARER"), ERROR_NONE);
        const struct sasl_authenticate_response *answer = say(&visit, slice_of(wrong));
        assert_kafka_error(answer->error_code, ERROR_NONE);
        assert_true(slice_equals_text(answer->auth_bytes, "{\"status\":\"invalid_token\"}"));
        exchange_done(&visit.exchange);
        assert_false(login_admits(visit.login, API_METADATA, 0));
        assert_non_null(strstr(visit.login->refusal, "OAUTHBEARER: the token names no user"));
        int64_t before_ms = executor_monotonic_ms(f->broker.executor);
        assert_int_equal(say_only(&visit, slice_of(answers[i])), ERROR_SASL_AUTHENTICATION_FAILED);
        assert_true(executor_monotonic_ms(f->broker.executor) - before_ms >= 100);
        assert_true(visit.closes);
        assert_int_equal(visit.login->state, LOGIN_FAILED);
        visit_end(&visit);
    }
    free(right);
    free(wrong);
    provider_end(&provider);
}

TEST(order_matters)
{
    struct broker_fixture *f = *state;
    struct visit visit;
    visit_begin(&visit, f);
    const struct sasl_authenticate_response *answer = say(&visit, slice_of("n,,n=a,r=1"));
    assert_kafka_error(answer->error_code, ERROR_ILLEGAL_SASL_STATE);
    assert_true(visit.closes);
    exchange_done(&visit.exchange);
    visit_end(&visit);

    visit_begin(&visit, f);
    assert_kafka_error(choose(&visit, "GSSAPI"), ERROR_UNSUPPORTED_SASL_MECHANISM);
    assert_true(visit.closes);
    visit_end(&visit);

    visit_begin(&visit, f);
    assert_kafka_error(choose(&visit, "SCRAM-SHA-256"), ERROR_NONE);
    assert_kafka_error(choose(&visit, "SCRAM-SHA-256"), ERROR_ILLEGAL_SASL_STATE);
    visit_end(&visit);

    /* Where nobody is asked who he is. */
    struct visit open = {.f = f};
    assert_kafka_error(choose(&open, "PLAIN"), ERROR_ILLEGAL_SASL_STATE);
    assert_false(open.closes);
}

/* KIP-368: within a time, on the same connection, the same user. */
TEST(it_has_to_be_proved_again)
{
    struct broker_fixture *f = *state;
    add_user(f, "ann", SASL_SCRAM_SHA_256, "secret");
    add_user(f, "bob", SASL_SCRAM_SHA_256, "secret");
    fixture_set(f, "connections.max.reauth.ms", "5000");
    struct visit visit;
    visit_begin(&visit, f);
    assert_int_equal(scram(&visit, SASL_SCRAM_SHA_256, "ann", "secret"), ERROR_NONE);
    int64_t ends_ms = visit.login->ends_ms;
    assert_int_equal(ends_ms, executor_monotonic_ms(f->broker.executor) + 5000);
    assert_true(login_admits(visit.login, API_METADATA, ends_ms - 1));
    assert_false(login_admits(visit.login, API_METADATA, ends_ms));
    assert_true(login_admits(visit.login, API_SASL_HANDSHAKE, ends_ms));
    assert_int_equal(scram(&visit, SASL_SCRAM_SHA_256, "ann", "secret"), ERROR_NONE);
    assert_int_equal(scram(&visit, SASL_SCRAM_SHA_256, "bob", "secret"),
                     ERROR_SASL_AUTHENTICATION_FAILED);
    assert_string_equal(visit.login->principal, "User:ann");
    assert_false(login_admits(visit.login, API_METADATA, 0));
    visit_end(&visit);
}

/* The client goes while its refusal waits. */
TEST(a_refusal_can_be_given_up)
{
    struct broker_fixture *f = *state;
    struct visit visit;
    visit_begin(&visit, f);
    assert_kafka_error(choose(&visit, "SCRAM-SHA-256"), ERROR_NONE);
    struct sasl_authenticate_request *body =
        exchange_begin(f, &visit.exchange, API_SASL_AUTHENTICATE, 2);
    body->auth_bytes = slice_of("nonsense");
    visit.exchange.request.login = visit.login;
    exchange_start(f, &visit.exchange);
    assert_int_equal(visit.exchange.done, 0);
    request_cancel(&visit.exchange.request);
    simulated_executor_run_until_idle(f->executor);
    assert_int_equal(visit.exchange.done, 1);
    exchange_done(&visit.exchange);
    visit_end(&visit);
}

/* Any allocation refused: let in or not, but never without the password. */
TEST(refused_memory_lets_nobody_in)
{
    struct broker_fixture *f = *state;
    add_user(f, "ann", SASL_SCRAM_SHA_256, "secret");
    bool fired = true;
    for (long countdown = 0; fired; countdown++) {
        struct visit visit;
        visit_begin(&visit, f);
        assert_kafka_error(choose(&visit, "PLAIN"), ERROR_NONE);
        struct sasl_authenticate_request *body =
            exchange_begin(f, &visit.exchange, API_SASL_AUTHENTICATE, 2);
        body->auth_bytes = (struct slice)PLAIN("\0ann\0wrong");
        exchange_encode(&visit.exchange);
        visit.exchange.request.login = visit.login;
        visit.exchange.request.requester.listener_name = "OUTSIDE";
        memory_fault_arm(countdown);
        handle_start(&visit.exchange.request);
        simulated_executor_run_for(f->executor, 1000);
        fired = memory_fault_fired() != 0;
        memory_fault_arm(-1);
        assert_int_equal(visit.exchange.done, 1);
        assert_int_not_equal(visit.login->state, LOGIN_DONE);
        assert_true(visit.exchange.request.close_connection || visit.exchange.request.close_after);
        exchange_done(&visit.exchange);
        visit_end(&visit);
        assert_true(countdown < 100);
    }
}

static void count_revocation(void *context)
{
    ++*(int *)context;
}

static void visit_begin_watched(struct visit *visit, struct broker_fixture *f, int *revocations)
{
    visit_begin(visit, f);
    visit->login->revoked = count_revocation;
    visit->login->context = revocations;
}

static void remove_password(struct broker_fixture *f, const char *name, const char *mechanism)
{
    struct catalog_pair pair = {slice_of(mechanism), SLICE_NULL};
    struct catalog_command command = {.kind = CATALOG_CONFIG_SET,
                                      .resource = CATALOG_RESOURCE_USER,
                                      .resource_name = slice_of(name),
                                      .pairs = &pair,
                                      .pair_count = 1};
    assert_int_equal(fixture_propose(f, &command).error, ERROR_NONE);
}

TEST(a_removed_password_revokes_its_logins)
{
    struct broker_fixture *f = *state;
    struct visit short_hash, long_hash, other;
    int revocations = 0;
    add_user(f, "ann", SASL_SCRAM_SHA_256, "secret");
    add_user(f, "ann", SASL_SCRAM_SHA_512, "secret");
    add_user(f, "bob", SASL_SCRAM_SHA_256, "secret");
    visit_begin_watched(&short_hash, f, &revocations);
    visit_begin_watched(&long_hash, f, &revocations);
    visit_begin_watched(&other, f, &revocations);
    assert_int_equal(scram(&short_hash, SASL_SCRAM_SHA_256, "ann", "secret"), ERROR_NONE);
    assert_int_equal(scram(&long_hash, SASL_SCRAM_SHA_512, "ann", "secret"), ERROR_NONE);
    assert_int_equal(scram(&other, SASL_SCRAM_SHA_256, "bob", "secret"), ERROR_NONE);
    add_user(f, "ann", SASL_SCRAM_SHA_256, "changed");
    assert_int_equal(revocations, 0);
    remove_password(f, "ann", "SCRAM-SHA-256");
    add_user(f, "ann", SASL_SCRAM_SHA_256, "again");
    assert_int_equal(revocations, 1);
    assert_false(login_admits(short_hash.login, API_FETCH, 0));
    assert_true(login_admits(long_hash.login, API_FETCH, 0));
    assert_true(login_admits(other.login, API_FETCH, 0));
    visit_end(&short_hash);
    visit_end(&long_hash);
    visit_end(&other);
}

TEST(a_login_under_way_fails_when_its_user_is_removed)
{
    struct broker_fixture *f = *state;
    struct scram_client client = {
        .mechanism = SASL_SCRAM_SHA_256, .user = "ann", .password = "secret"};
    struct visit visit;
    int revocations = 0;
    add_user(f, "ann", SASL_SCRAM_SHA_256, "secret");
    visit_begin_watched(&visit, f, &revocations);
    assert_kafka_error(choose(&visit, "SCRAM-SHA-256"), ERROR_NONE);
    scram_client_begin(&client);
    scram_client_prove(&client, say(&visit, slice_of(client.first))->auth_bytes);
    exchange_done(&visit.exchange);
    remove_password(f, "ann", "SCRAM-SHA-256");
    assert_int_equal(say_only(&visit, slice_of(client.final)), ERROR_SASL_AUTHENTICATION_FAILED);
    visit_end(&visit);
}
