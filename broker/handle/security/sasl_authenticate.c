/* SPDX-License-Identifier: Apache-2.0 */
/* SaslAuthenticate: the messages of the mechanism that SaslHandshake has chosen. Kafka's
 * SaslServerAuthenticator.
 *
 *   SCRAM        greet -> credential -> challenge ... proof checked      in the monitor
 *   PLAIN        password -> hashed as each credential was               by the pool: milliseconds
 *   OAUTHBEARER  token -> signature and claims checked                   by the pool
 *                an unknown key: checked again with fresh keys
 *                a refusal in JSON, which the client answers by a byte
 *   GSSAPI       ticket -> proof ... offer ... choice                    by the pool
 *
 * A refusal is told connection.failed.authentication.delay.ms after the message came. The check is
 * part of that time, so that its length says nothing about the user. */
#include "base/memory.h"
#include "handle/handlers.h"
#include "handle/security/access.h"
#include "handle/security/audit_request.h"
#include "handle/security/login.h"
#include "secure/gssapi.h"
#include "secure/hashing.h"
#include "secure/oauth.h"
#include "secure/plain.h"
#include "wire/api_sasl_authenticate.h"

#include <stdio.h>

/* One message of the client and what becomes of it. */
struct attempt {
    struct request *request;
    int64_t begun_ms;
    struct timer timer;  /* Of a refusal, or of the wait for keys. */
    struct work work;    /* For tokens and tickets. */
    struct slice answer; /* Only GSSAPI has one here. */
    enum error error;
    struct bearer_user user; /* These three are OAUTHBEARER's. */
    struct oauth_wait wait;
    struct failure failure;
    struct plain plain; /* The rest is PLAIN's. */
    struct password_check check;
};

/* Passwords do not stay in the connection's buffers. */
static void attempt_end(struct attempt *attempt)
{
    const struct sasl_authenticate_request *body = attempt->request->body;
    if (body->auth_bytes.size > 0)
        secret_wipe((void *)(uintptr_t)body->auth_bytes.data, body->auth_bytes.size);
    struct request *request = attempt->request;
    buffer_unref(attempt->user.groups);
    secret_wipe(attempt, sizeof *attempt);
    request_complete(request);
}

static void refusal_due(struct timer *timer)
{
    attempt_end(container_of(timer, struct attempt, timer));
}

static void refusal_cancel(struct request *request)
{
    struct attempt *attempt = request->handler_state;
    executor_timer_stop(request->broker->executor, &attempt->timer);
    attempt_end(attempt);
}

/* After a while the client is told `message`, and the connection closed. */
static void refuse_with(struct attempt *attempt, enum error error, struct slice user,
                        struct slice message)
{
    struct request *request = attempt->request;
    struct sasl_authenticate_response *response = request->response;
    response->error_code = error_to_kafka(error);
    response->error_message = message;
    audit_refusal(request, "USER", user, error);
    request->login->state = LOGIN_FAILED;
    request->close_after = true;
    request->handler_state = attempt;
    request->cancel = refusal_cancel;
    attempt->timer.fire = refusal_due;
    struct executor *executor = request->broker->executor;
    int64_t left_ms =
        attempt->begun_ms - executor_monotonic_ms(executor) +
        config_node_number(request->broker->config, "connection.failed.authentication.delay.ms");
    executor_timer_start(executor, &attempt->timer, left_ms > 0 ? left_ms : 0);
}

/* The client is told the same whether there is such a user or not. */
static void refuse(struct attempt *attempt, enum error error, struct slice user)
{
    struct login *login = attempt->request->login;
    const char *name = sasl_mechanism_name(login->mechanism);
    (void)snprintf(login->refusal, sizeof login->refusal, "%s, user %.*s: %s", name,
                   SLICE_PRINT(user),
                   login->again ? "not the one who was there before, or a wrong password"
                                : "no such user, or a wrong password");
    refuse_with(attempt, error, user,
                arena_format(&attempt->request->arena,
                             error == ERROR_ILLEGAL_SASL_STATE
                                 ? "SaslHandshake has to come first"
                                 : "Authentication failed due to invalid credentials with SASL "
                                   "mechanism %s",
                             name));
}

/* A client takes a refusal as final, but tries again after a connection that just closes. */
static void close_without_verdict(struct attempt *attempt)
{
    attempt->request->login->state = LOGIN_FAILED;
    attempt->request->close_connection = true;
    attempt_end(attempt);
}

static void succeed(struct attempt *attempt, struct slice user, int64_t lasts_ms)
{
    struct request *request = attempt->request;
    struct sasl_authenticate_response *response = request->response;
    if (login_accept(request, user, lasts_ms) != ERROR_NONE) {
        response->auth_bytes = SLICE_EMPTY;
        refuse(attempt, ERROR_SASL_AUTHENTICATION_FAILED, user);
        return;
    }
    buffer_unref(request->login->groups);
    request->login->groups = attempt->user.groups;
    attempt->user.groups = NULL;
    int64_t now_ms = executor_monotonic_ms(request->broker->executor);
    if (request->login->ends_ms != 0)
        response->session_lifetime_ms = request->login->ends_ms - now_ms;
    attempt_end(attempt);
}

/* ---- PLAIN ---- */

static void password_checked(struct password_check *check, enum error error)
{
    struct attempt *attempt = container_of(check, struct attempt, check);
    if (error == ERROR_CLOSING)
        close_without_verdict(attempt);
    else if (error == ERROR_NONE)
        succeed(attempt, attempt->plain.user, INT64_MAX);
    else if (error == ERROR_OUT_OF_MEMORY)
        request_fail(attempt->request);
    else
        refuse(attempt, error, attempt->plain.user);
}

static void plain_start(struct attempt *attempt, struct slice message)
{
    struct request *request = attempt->request;
    if (!plain_parse(message, &attempt->plain)) {
        refuse(attempt, ERROR_SASL_AUTHENTICATION_FAILED, SLICE_EMPTY);
        return;
    }
    struct slice user = attempt->plain.user;
    const char *jaas = config_listener_value(
        request->broker->config, request->requester.listener_name, "plain.sasl.jaas.config");
    struct password_check *check = &attempt->check;
    check->is_configured = jaas != NULL && plain_configured_password(jaas, user, check->configured);
    if (login_credential(request, SASL_SCRAM_SHA_256, user, &check->credentials[0]) != ERROR_NONE ||
        login_credential(request, SASL_SCRAM_SHA_512, user, &check->credentials[1]) != ERROR_NONE) {
        request_fail(request);
        return;
    }
    check->password = attempt->plain.password;
    check->is_needless = &request->is_cancelled;
    check->done = password_checked;
    hashing_check(request->broker->hashing, request->broker->executor, check);
}

/* ---- SCRAM ---- */

static void scram_end(struct login *login)
{
    secret_wipe(login->scram, sizeof *login->scram);
    memory_free(login->scram);
    login->scram = NULL;
}

static enum error scram_step(struct attempt *attempt, struct slice message,
                             struct scram_answer *ret_answer)
{
    struct request *request = attempt->request;
    struct login *login = request->login;
    if (login->state == LOGIN_CHALLENGED)
        return scram_finish(login->scram, message, ret_answer);
    login->scram = memory_new(sizeof *login->scram);
    struct credential credential;
    enum error error = scram_greet(login->scram, message);
    if (error == ERROR_NONE)
        error =
            login_credential(request, login->mechanism, slice_of(login->scram->user), &credential);
    if (error == ERROR_NONE)
        error = scram_challenge(login->scram, &credential, ret_answer);
    secret_wipe(&credential, sizeof credential);
    return error;
}

static void scram_start(struct attempt *attempt, struct slice message)
{
    struct request *request = attempt->request;
    struct login *login = request->login;
    struct sasl_authenticate_response *response = request->response;
    struct scram_answer *answer = arena_new(&request->arena, sizeof *answer);
    enum error error = scram_step(attempt, message, answer);
    if (error == ERROR_OUT_OF_MEMORY) {
        request_fail(request);
        return;
    }
    char user[USER_NAME_BYTES_MAX + 1];
    memcpy(user, login->scram->user, sizeof user);
    if (error == ERROR_NONE)
        response->auth_bytes = slice_from(answer->text, answer->size);
    if (error == ERROR_NONE && login->state == LOGIN_CHOSEN) {
        login->state = LOGIN_CHALLENGED;
        attempt_end(attempt);
        return;
    }
    scram_end(login);
    if (error == ERROR_NONE)
        succeed(attempt, slice_of(user), INT64_MAX);
    else
        refuse(attempt, error, slice_of(user));
}

/* ---- OAUTHBEARER ---- */

/* As Apache Kafka has it. */
static const char token_refusal[] = "{\"status\":\"invalid_token\"}";

static void token_check(struct work *work)
{
    struct attempt *attempt = container_of(work, struct attempt, work);
    const struct request *request = attempt->request;
    const struct sasl_authenticate_request *body = request->body;
    attempt->error = oauth_check(request->login->oauth, body->auth_bytes,
                                 executor_system_clock_ms(request->broker->executor),
                                 &attempt->wait, &attempt->user, &attempt->failure);
}

static void keys_wait_cancel(struct request *request)
{
    struct attempt *attempt = request->handler_state;
    executor_timer_stop(request->broker->executor, &attempt->timer);
    close_without_verdict(attempt);
}

static void keys_wait(struct timer *timer)
{
    struct attempt *attempt = container_of(timer, struct attempt, timer);
    struct request *request = attempt->request;
    request->cancel = NULL;
    if (request->is_cancelled) {
        close_without_verdict(attempt);
    } else if (oauth_wait_is_over(request->login->oauth, &attempt->wait)) {
        executor_work(request->broker->executor, &attempt->work);
    } else {
        request->handler_state = attempt;
        request->cancel = keys_wait_cancel;
        timer->fire = keys_wait;
        executor_timer_start(request->broker->executor, timer, OAUTH_POLL_MS);
    }
}

static void token_checked(struct work *work)
{
    struct attempt *attempt = container_of(work, struct attempt, work);
    struct request *request = attempt->request;
    struct login *login = request->login;
    struct sasl_authenticate_response *response = request->response;
    int64_t lasts_ms = attempt->user.ends_ms - executor_system_clock_ms(request->broker->executor);
    if (attempt->error == ERROR_PENDING) {
        keys_wait(&attempt->timer);
        return;
    }
    if (attempt->error == ERROR_NONE)
        attempt->error =
            access_token_check(request->broker, &attempt->user.groups, &attempt->failure);
    if (attempt->error == ERROR_NONE) {
        succeed(attempt, slice_of(attempt->user.name), lasts_ms > 0 ? lasts_ms : 1);
        return;
    }
    if (attempt->error == ERROR_OUT_OF_MEMORY) {
        request_fail(request);
        return;
    }
    (void)snprintf(login->refusal, sizeof login->refusal, "OAUTHBEARER: %s%s",
                   attempt->failure.where, attempt->user.description);
    if (attempt->error == ERROR_NETWORK) {
        close_without_verdict(attempt);
        return;
    }
    if (attempt->error == ERROR_MALFORMED) {
        refuse_with(attempt, ERROR_SASL_AUTHENTICATION_FAILED, SLICE_EMPTY,
                    slice_of(token_refusal));
        return;
    }
    login->state = LOGIN_CHALLENGED;
    response->auth_bytes = slice_of(token_refusal);
    attempt_end(attempt);
}

static void token_start(struct attempt *attempt)
{
    struct request *request = attempt->request;
    if (request->login->state == LOGIN_CHALLENGED) {
        refuse_with(attempt, ERROR_SASL_AUTHENTICATION_FAILED, SLICE_EMPTY,
                    slice_of(token_refusal));
        return;
    }
    attempt->work.run = token_check;
    attempt->work.done = token_checked;
    executor_work(request->broker->executor, &attempt->work);
}

/* ---- GSSAPI ---- */

static void ticket_check(struct work *work)
{
    struct attempt *attempt = container_of(work, struct attempt, work);
    const struct sasl_authenticate_request *body = attempt->request->body;
    attempt->error = gssapi_step(attempt->request->login->gssapi_session, body->auth_bytes,
                                 &attempt->answer, &attempt->failure);
}

static void ticket_refuse(struct attempt *attempt)
{
    struct request *request = attempt->request;
    struct login *login = request->login;
    (void)snprintf(login->refusal, sizeof login->refusal, "GSSAPI: %s", attempt->failure.where);
    if (attempt->error == ERROR_SASL_AUTHENTICATION_FAILED) {
        refuse_with(
            attempt, attempt->error, SLICE_EMPTY,
            slice_of(
                "Authentication failed due to invalid credentials with SASL mechanism GSSAPI"));
        return;
    }
    close_without_verdict(attempt);
}

static void ticket_checked(struct work *work)
{
    struct attempt *attempt = container_of(work, struct attempt, work);
    struct request *request = attempt->request;
    struct login *login = request->login;
    struct sasl_authenticate_response *response = request->response;
    struct gssapi_session *session = login->gssapi_session;
    if (attempt->error != ERROR_NONE) {
        ticket_refuse(attempt);
    } else if (gssapi_user(session) != NULL) {
        login->gssapi_session = NULL;
        request->no_response = login->bare_tokens; /* Such clients read no last answer. */
        succeed(attempt, slice_of(gssapi_user(session)), INT64_MAX);
        gssapi_session_free(session);
    } else {
        login->state = LOGIN_CHALLENGED;
        response->auth_bytes = arena_copy(&request->arena, attempt->answer);
        request->close_connection = slice_is_null(response->auth_bytes);
        attempt_end(attempt);
    }
}

static void ticket_start(struct attempt *attempt)
{
    struct request *request = attempt->request;
    struct login *login = request->login;
    if (login->gssapi_session == NULL)
        login->gssapi_session = gssapi_session_new(login->gssapi);
    attempt->work.run = ticket_check;
    attempt->work.done = ticket_checked;
    executor_work(request->broker->executor, &attempt->work);
}

void handle_sasl_authenticate(struct request *request)
{
    const struct sasl_authenticate_request *body = request->body;
    struct sasl_authenticate_response *response = request_response(request);
    struct attempt *attempt = arena_new(&request->arena, sizeof *attempt);
    struct login *login = request->login;
    response->auth_bytes = SLICE_EMPTY;
    response->error_message = SLICE_NULL;
    attempt->request = request;
    attempt->begun_ms = executor_monotonic_ms(request->broker->executor);
    if (login == NULL || login->state == LOGIN_DONE) {
        response->error_code = error_to_kafka(ERROR_ILLEGAL_SASL_STATE);
        response->error_message =
            slice_of("SaslAuthenticate request received after successful authentication");
        request_complete(request);
    } else if (login->state != LOGIN_CHOSEN && login->state != LOGIN_CHALLENGED) {
        refuse(attempt, ERROR_ILLEGAL_SASL_STATE, SLICE_EMPTY);
    } else if (login->mechanism == SASL_PLAIN) {
        plain_start(attempt, body->auth_bytes);
    } else if (login->mechanism == SASL_OAUTHBEARER) {
        token_start(attempt);
    } else if (login->mechanism == SASL_GSSAPI) {
        ticket_start(attempt);
    } else {
        scram_start(attempt, body->auth_bytes);
    }
}
