/* SPDX-License-Identifier: Apache-2.0 */
/* The server, the guards against browsers, and the life of a call. The event thread enters the
 * monitor as the loops of the Kafka port do, so a known id is answered without a change of thread.
 */
#include "base/monitor.h"
#include "base/report.h"
#include "handle/clients/requests.h"
#include "handle/security/audit.h"
#include "handle/security/quotas.h"
#include "http/server.h"
#include "registry/rest/call.h"
#include "schema/json_print.h"
#include "secure/tls_context.h"

#include <stdarg.h>
#include <stdio.h>
#include <strings.h>
#include <unistd.h>

#define REST_TYPE "application/vnd.schemaregistry.v1+json"

enum { MESSAGE_BYTES = 16 << 10 };

/* ---- answers ---- */

void rest_print_text(struct text *text, struct slice bytes)
{
    if (text_is_utf8(bytes)) {
        json_print_string(text, bytes);
        return;
    }
    char *copy = memory_copy_text(bytes.data, bytes.size);
    if (copy == NULL) {
        text->failed = true;
        return;
    }
    for (size_t i = 0; i < bytes.size; i++)
        copy[i] = bytes.data[i] < 0x80 ? copy[i] : '?';
    json_print_string(text, slice_from(copy, bytes.size));
    memory_free(copy);
}

static void response_refuse(struct http_response *response, int32_t code, const char *message)
{
    text_done(&response->body);
    response->type = REST_TYPE;
    response->status = code < 1000 ? code : code / 100;
    text_add(&response->body, "{\"error_code\":%d,\"message\":", code);
    rest_print_text(&response->body, slice_of(message));
    json_print_word(&response->body, "}");
}

static int64_t now_ns(const struct rest *rest)
{
    return executor_monotonic_ns(monitor_executor(rest->options.monitor));
}

void rest_suspend(struct rest_call *call)
{
    call->request.busy_ns += now_ns(call->rest) - call->step_began_ns;
}

void rest_answer(struct rest_call *call)
{
    struct http_response *response = call->response;
    struct request *request = &call->request;
    if (!call->rest->is_stopped && response->status != HTTP_CONTINUE) {
        rest_suspend(call);
        if (!slice_is_null(request->requester.principal))
            quotas_charge(request);
        response->delay_ms += request->throttle_ms;
        latency_add(&request->broker->latencies[TIMED_REGISTRY],
                    now_ns(call->rest) - request->started_ns);
    }
    arena_done(&request->arena);
    memory_free(call);
    http_server_answer(response);
}

/* Users search for these words, and programs match them. */
static const char *words_of(int32_t code)
{
    switch (code) {
    case CODE_BAD_SCHEMA:
        return "Invalid schema: ";
    case CODE_BAD_LEVEL:
        return "Invalid compatibility level: ";
    case CODE_BAD_MODE:
        return "Invalid mode: ";
    case CODE_BAD_SUBJECT:
        return "The specified subject is not valid: ";
    case CODE_BAD_RULES:
        return "Invalid ruleset: ";
    case CODE_REFERENCED:
        return "One or more references exist to the schema: ";
    default:
        return "";
    }
}

void rest_refuse(struct rest_call *call, int32_t code, const char *format, ...)
{
    char message[MESSAGE_BYTES];
    va_list arguments;
    size_t size = (size_t)snprintf(message, sizeof message, "%s", words_of(code));
    va_start(arguments, format);
    (void)vsnprintf(message + size, sizeof message - size, format, arguments);
    va_end(arguments);
    response_refuse(call->response, code, message);
    rest_answer(call);
}

void rest_refuse_for_store(struct rest_call *call, enum error error)
{
    rest_refuse(call, error == ERROR_REQUEST_TIMED_OUT ? CODE_STORE_TIMED_OUT : CODE_STORE_FAILED,
                "The schemas could not be read: %s", error_text(error));
}

bool rest_resume(struct rest_call *call)
{
    call->step_began_ns = now_ns(call->rest);
    if (!call->rest->is_stopped)
        return true;
    rest_refuse(call, CODE_UNAVAILABLE, "The node is stopping");
    return false;
}

static void work_done(struct work *work)
{
    struct rest_call *call = container_of(work, struct rest_call, work);
    if (rest_resume(call))
        call->after_work(call);
}

void rest_work(struct rest_call *call, void (*run)(struct work *work), rest_step *after)
{
    rest_suspend(call);
    call->work = (struct work){.run = run, .done = work_done};
    call->after_work = after;
    executor_work(call->request.broker->executor, &call->work);
}

/* ---- rights ---- */

void rest_audit_refusal(const struct rest_call *call, const char *resource_type, struct slice name,
                        enum error error)
{
    struct slice principal = call->request.requester.principal;
    audit_tell(call->request.broker,
               &(struct audit_event){
                   .principal = slice_is_null(principal) ? slice_of("User:ANONYMOUS") : principal,
                   .host = call->http->client,
                   .operation = call->route->operation,
                   .resource_type = resource_type,
                   .resource = name,
                   .outcome = error});
}

void rest_deny(struct rest_call *call, enum registry_right right, struct slice subject)
{
    struct registry_demand demand = registry_demand_of(right, subject);
    const char *type = acl_word_name(ACL_WORD_RESOURCE, (int)demand.resource);
    rest_audit_refusal(call, type, demand.name,
                       demand.resource == ACL_TOPIC ? ERROR_TOPIC_AUTHORIZATION_FAILED
                                                    : ERROR_CLUSTER_AUTHORIZATION_FAILED);
    rest_refuse(call, CODE_DENIED, "%.*s needs %s on %s %.*s",
                SLICE_PRINT(call->request.requester.principal),
                acl_word_name(ACL_WORD_OPERATION, (int)demand.operation), type,
                SLICE_PRINT(demand.name));
}

struct registry_user rest_rehearsed(const struct rest_call *call)
{
    struct registry_user user = call->user;
    user.is_rehearsed = rehearsal_generation(user.broker) != 0;
    return user;
}

void rest_rehearse(const struct rest_call *call, enum registry_right right, struct slice subject)
{
    const struct registry_user user = rest_rehearsed(call);
    if (!user.is_rehearsed || registry_allows(&user, right, subject))
        return;
    const struct roster_client client =
        roster_http_client(user.client, http_request_header(call->http, "User-Agent"));
    rehearsal_note(user.broker, user.client, roster_visit(user.broker->roster, &client),
                   registry_question_of(right, subject));
}

bool rest_demand(struct rest_call *call, enum registry_right right, struct slice subject)
{
    rest_rehearse(call, right, subject);
    if (registry_allows(&call->user, right, subject))
        return true;
    rest_deny(call, right, subject);
    return false;
}

/* ---- new calls ---- */

static bool is_json(struct slice type)
{
    static const char *const types[] = {REST_TYPE, "application/vnd.schemaregistry+json",
                                        "application/json", "application/octet-stream"};
    size_t size = 0;
    while (size < type.size && type.data[size] != ';' && type.data[size] != ' ')
        size++;
    for (size_t i = 0; i < sizeof types / sizeof *types; i++) {
        if (strlen(types[i]) == size && strncasecmp(types[i], (const char *)type.data, size) == 0)
            return true;
    }
    return false;
}

/* A browser sends Origin with every request that could change something, also from a page whose
 * name was redirected to this machine. The types of forms are refused for those that do not. */
static bool guards_pass(const struct http_request *http, struct http_response *response)
{
    if (http->has_foreign_host)
        response_refuse(response, CODE_DENIED,
                        "On this machine only: use localhost or 127.0.0.1 as the host");
    else if (!slice_is_null(http->headers[HTTP_ORIGIN]))
        response_refuse(response, CODE_DENIED, "Requests of web pages are refused");
    else if ((http->method == HTTP_METHOD_POST || http->method == HTTP_METHOD_PUT) &&
             http->body.size > 0 && !is_json(http->headers[HTTP_CONTENT_TYPE]))
        response_refuse(response, CODE_BAD_MEDIA_TYPE,
                        "Content-Type must be application/json or " REST_TYPE);
    else
        return true;
    return false;
}

static bool is_anonymous(void *context, const struct http_request *http)
{
    return !((const struct rest *)context)->options.needs_login && http->certificate == NULL;
}

/* Outside the monitor. With SASL only the login names a client, as on the Kafka port. */
static enum error identify(struct rest_call *call)
{
    const struct web_listener *options = &call->rest->options;
    struct requester *requester = &call->request.requester;
    if (options->needs_login)
        return ERROR_NONE;
    if (call->http->certificate == NULL) {
        requester->principal = slice_of("User:ANONYMOUS");
        return ERROR_NONE;
    }
    return web_login_by_certificate(options, call->http->certificate, &call->request);
}

static struct rest_call *call_new(struct rest *rest, const struct http_request *http,
                                  struct http_response *response)
{
    struct rest_call *call = memory_new(sizeof *call);
    call->rest = rest;
    call->http = http;
    call->response = response;
    /* Quotas charge only the time of a request of this API. */
    request_init(&call->request, rest->options.broker, api_find(API_METADATA), 0);
    call->request.started_ns = now_ns(rest);
    call->request.requester = (struct requester){.client_host = http->client,
                                                 .listener_name = rest->options.listener_name,
                                                 .peer_node_id = PEER_CLIENT};
    call->user =
        (struct registry_user){.broker = rest->options.broker, .client = &call->request.requester};
    return call;
}

static void admit(struct rest_call *call)
{
    if (call->http->awaits_body) {
        call->response->status = HTTP_CONTINUE;
        rest_answer(call);
    } else {
        rest_route(call);
    }
}

static void login_refused(const char *fields)
{
    report(REPORT_WARNING, "registry_login_refused", "",
           "%s lost=nothing do=\"check the client's login\"", fields);
}

static void login_done(struct web_login *login, enum error error)
{
    struct rest_call *call = container_of(login, struct rest_call, login);
    if (!rest_resume(call))
        return;
    if (error == ERROR_NONE)
        admit(call);
    else if (error == ERROR_NOT_FOUND)
        rest_refuse(call, CODE_NO_LOGIN, "This registry needs a login, as the Kafka listener does");
    else if (error == ERROR_OUT_OF_MEMORY)
        rest_refuse(call, CODE_UNAVAILABLE, "Out of memory");
    else if (error == ERROR_NETWORK)
        rest_refuse(call, CODE_UNAVAILABLE,
                    "The keys to check the token with cannot be fetched now");
    else
        rest_refuse(call, CODE_NO_LOGIN, "The login is refused");
}

static void log_in(struct rest_call *call)
{
    call->login = (struct web_login){.http = call->http,
                                     .response = call->response,
                                     .request = &call->request,
                                     .done = login_done};
    rest_suspend(call);
    web_login_check(call->rest->logins, &call->login);
}

static void begin(struct rest_call *call, enum error error)
{
    call->registry = call->request.broker->registry;
    if (error == ERROR_OUT_OF_MEMORY)
        rest_refuse(call, CODE_UNAVAILABLE, "Out of memory");
    else if (error != ERROR_NONE)
        rest_refuse(call, CODE_NO_LOGIN,
                    "ssl.principal.mapping.rules gives the certificate no user");
    else if (call->rest->options.needs_login)
        log_in(call);
    else
        admit(call);
}

static void take(void *context, const struct http_request *http, struct http_response *response)
{
    struct rest *rest = context;
    response->type = REST_TYPE;
    if (!guards_pass(http, response)) {
        http_server_answer(response);
        return;
    }
    struct rest_call *call = call_new(rest, http, response);
    enum error error = identify(call);
    monitor_enter(rest->options.monitor);
    if (rest_resume(call))
        begin(call, error);
    monitor_leave(rest->options.monitor);
}

/* ---- the server ---- */

static SSL *tls_new(void *context)
{
    struct rest *rest = context;
    return tls_context_session(rest->options.tls);
}

enum error rest_open(const struct web_listener *options, struct rest **ret_rest)
{
    struct rest *rest = memory_new(sizeof *rest);
    if (options->needs_login && web_logins_new(&rest->options, "RegistryLogin", login_refused,
                                               &rest->logins) != ERROR_NONE) {
        (void)close(options->socket);
        memory_free(rest);
        return ERROR_OUT_OF_MEMORY;
    }
    rest->options = *options;
    const struct http_server_options server = {
        .listener = options->socket,
        .api = HTTP_API_REGISTRY,
        .admission = options->needs_login ? NULL : options->admission,
        .application = {.take = take,
                        .judges_heads = true,
                        .is_anonymous = is_anonymous,
                        .write_refusal = response_refuse,
                        .tls_new = options->tls == NULL ? NULL : tls_new,
                        .context = rest},
        .limits = {REST_BODY_BYTES_MAX,
                   http_connections_allowed(HTTP_API_REGISTRY, REST_CONNECTIONS_MAX),
                   REST_REQUEST_SECONDS, REST_IDLE_SECONDS}};
    enum error error = http_server_open(&server, &rest->server);
    if (error == ERROR_NONE)
        *ret_rest = rest;
    else
        rest_close(rest);
    return error;
}

void rest_stop(struct rest *rest)
{
    if (rest == NULL)
        return;
    rest->is_stopped = true;
    web_logins_stop(rest->logins);
}

void rest_close(struct rest *rest)
{
    if (rest == NULL)
        return;
    http_server_close(rest->server);
    /* The step that gave the last answer may still be running. */
    monitor_enter(rest->options.monitor);
    web_logins_free(rest->logins);
    monitor_leave(rest->options.monitor);
    memory_free(rest);
}
