/* SPDX-License-Identifier: Apache-2.0 */
/* From frame to request, from response to chunks. */
#include "net/exchange.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "handle/cluster/files_request.h"
#include "handle/security/login.h"
#include "handle/security/user_origin.h"
#include "net/budget.h"
#include "net/connection.h"
#include "net/local_user.h"
#include "net/loop.h"
#include "net/mute.h"
#include "secure/user_groups.h"
#include "wire/api_api_versions.h"
#include "wire/api_sasl_authenticate.h"

/* On whatever thread ends the request, inside the monitor. */
static void exchange_request_done(struct request *request)
{
    struct exchange *exchange = container_of(request, struct exchange, request);
    ASSERT(exchange->state == EXCHANGE_STARTED);
    loop_exchange_done(exchange->loop, exchange);
}

/* Drops the request but keeps its frame, when nobody else has it, and its arena for the next. */
static void request_drop(struct exchange *exchange)
{
    struct buffer *frame = exchange->request.frame;
    exchange->request.frame = NULL;
    struct arena arena = exchange->request.arena;
    arena_init(&exchange->request.arena, 0);
    request_done(&exchange->request);
    buffer_unref(exchange->groups);
    exchange->groups = NULL;
    arena_reset(&arena);
    exchange->request.arena = arena;
    loop_buffer_drop(exchange->loop, frame);
}

/* Kafka answers an ApiVersions it cannot read in version 0, with the one row a client needs to try
 * again (RequestContext.isUnsupportedApiVersionsRequest). */
static enum error answer_unsupported(struct exchange *exchange, const struct frame_request *head)
{
    struct api_versions_response_api_version row = {
        .api_key = API_API_VERSIONS,
        .min_version = head->api->version_min,
        .max_version = head->api->version_max,
    };
    struct api_versions_response response;
    api_versions_response_init(&response);
    response.error_code = error_to_kafka(ERROR_UNSUPPORTED_VERSION);
    response.api_keys = &row;
    response.api_keys_count = 1;
    return frame_response_encode(head->api, 0, head->correlation_id, &response,
                                 &exchange->outgoing);
}

/* ---- SASL ---- */

static bool logs_in(const struct connection *connection, const struct api *api)
{
    return connection->login != NULL &&
           (api->key == API_SASL_HANDSHAKE || api->key == API_SASL_AUTHENTICATE);
}

/* Whether the peer may ask this now. */
static bool login_allows(const struct connection *connection, const struct api *api)
{
    if (connection->login == NULL || connection_peer(connection) != PEER_CLIENT)
        return true;
    struct executor *executor = monitor_executor(connection->loop->net->monitor);
    return login_admits(connection->login, (int16_t)api->key, executor_monotonic_ms(executor));
}

/* A message of the mechanism alone, as old clients send it, is a SaslAuthenticate without its
 * header. */
static enum error head_decode(const struct connection *connection, struct reader *reader,
                              struct frame_request *ret_head)
{
    if (connection->login == NULL || !connection->login->bare_tokens)
        return frame_request_decode(reader, ret_head);
    *ret_head = (struct frame_request){.api = api_find(API_SASL_AUTHENTICATE), .supported = true};
    return ERROR_NONE;
}

static enum error bare_body_fill(struct request *request, struct slice message)
{
    struct sasl_authenticate_request *body =
        arena_allocate(&request->arena, request->api->request.size);
    if (body == NULL)
        return ERROR_OUT_OF_MEMORY;
    body->auth_bytes = message;
    request->body = body;
    return ERROR_NONE;
}

/* A refusal has no form there: the connection is closed. */
static enum error bare_answer(const struct sasl_authenticate_response *response,
                              struct outgoing *ret_outgoing)
{
    if (response->error_code != 0)
        return ERROR_SASL_AUTHENTICATION_FAILED;
    struct writer writer;
    writer_init_frame(&writer);
    write_raw(&writer, response->auth_bytes);
    return writer_finish(&writer, ret_outgoing);
}

/* By its login, else by its certificate. */
static struct slice principal_of(const struct connection *connection)
{
    const char *known =
        connection->login != NULL ? connection->login->principal : connection->principal;
    return slice_of(known != NULL && known[0] != '\0' ? known : "User:ANONYMOUS");
}

static void requester_fill(struct exchange *exchange, const struct frame_request *head,
                           struct requester *ret_requester)
{
    struct connection *connection = exchange->connection;
    const struct login *login = connection->login;
    int32_t peer_node_id = connection_peer(connection);
    exchange->groups = login == NULL || login->groups == NULL ? NULL : buffer_ref(login->groups);
    *ret_requester = (struct requester){
        .principal = principal_of(connection),
        .groups = user_groups_of(exchange->groups),
        .client_id = head->client_id,
        .client_host = slice_of(connection->client_host),
        .listener_name = connection->listener->name,
        .listener_host = connection->local_host[0] != '\0' ? connection->local_host
                                                           : connection->listener->advertised_host,
        .listener_port = connection->listener->advertised_port,
        .connection_id = connection->id,
        .nodes_only = connection->listener->nodes_only || connection->is_node,
        .peer_node_id = peer_node_id,
        .is_patient = peer_node_id == PEER_CLIENT && !connection->is_of_mount,
        .retries_are_few = peer_node_id == PEER_CLIENT && !connection->retries_for_long,
    };
    if (peer_node_id >= 0 && !slice_is_null(head->user))
        requester_ask_for(ret_requester, (struct user_parts){.principal = head->user,
                                                             .groups = head->groups,
                                                             .origin = head->origin});
}

/* sarama retries a batch three times. It gives its name here, or sends no ApiVersions at all. */
static void client_note(struct connection *connection, const struct api_versions_request *body)
{
    connection->retries_for_long = !slice_equals_text(body->client_software_name, "sarama");
    connection->is_of_mount |= slice_equals_text(body->client_software_name, "topicfs");
}

static bool knocks(const struct api *api)
{
    return api->key == API_PEER_HELLO || api->key == API_PEER_PROOF;
}

static enum error exchange_fill(struct exchange *exchange, struct buffer *buffer,
                                struct reader *reader, struct slice frame,
                                const struct frame_request *head)
{
    struct net *net = exchange->loop->net;
    struct request *request = &exchange->request;
    struct arena arena = request->arena; /* Kept from the exchange before. */
    request_init(request, net->broker, head->api, head->version);
    arena.limit_bytes = request->arena.limit_bytes;
    request->arena = arena;
    budget_limit_arena(exchange);
    request->frame = buffer_ref(buffer);
    request->done = exchange_request_done;
    /* A mount sends its ApiVersions on only one of its connections to a broker. */
    exchange->connection->is_of_mount |= slice_equals_text(head->client_id, "topicfs-mount");
    requester_fill(exchange, head, &request->requester);
    request->size_bytes = (uint32_t)frame.size;
    if (request->requester.peer_node_id == PEER_CLIENT)
        request->started_ns = executor_monotonic_ns(monitor_executor(net->monitor));
    if (knocks(head->api)) {
        request->door = connection_door(exchange->connection);
        if (request->door == NULL) {
            request_drop(exchange);
            return ERROR_OUT_OF_MEMORY;
        }
    }
    if (exchange->logs_in)
        request->login = exchange->connection->login;
    enum error error = exchange->is_bare
                           ? bare_body_fill(request, frame)
                           : frame_body_decode(reader, head, &request->arena, &request->body);
    if (error == ERROR_OUT_OF_MEMORY || error == ERROR_TOO_LARGE)
        budget_request_failed(exchange);
    if (error != ERROR_NONE)
        request_drop(exchange);
    else if (head->api->key == API_API_VERSIONS)
        client_note(exchange->connection, request->body);
    return error;
}

enum error exchange_decode(struct connection *connection, struct buffer *buffer, struct slice frame,
                           struct exchange **ret_exchange)
{
    struct io_loop *loop = connection->loop;
    struct reader reader;
    struct frame_request head;
    reader_init(&reader, frame);
    enum error error = head_decode(connection, &reader, &head);
    if (error != ERROR_NONE)
        return error;
    if (!login_allows(connection, head.api))
        return ERROR_ILLEGAL_SASL_STATE;
    /* Nodes begin in clear, and then encrypt with a key that only they have: a hello that comes by
     * a client's TLS may be passed on by somebody between them. */
    if (knocks(head.api) && connection->tls != NULL)
        return ERROR_INVALID_REQUEST;
    if (!knocks(head.api) && !connection_admits_client(connection))
        return ERROR_POLICY_VIOLATION;
    bool versions = head.api->key == API_API_VERSIONS;
    if (!versions && !loop->net->handler.supports((int16_t)head.api->key))
        return ERROR_INVALID_REQUEST;
    if (!versions && !head.supported)
        return ERROR_UNSUPPORTED_VERSION;

    struct exchange *exchange = loop_exchange_take(loop);
    exchange->connection = connection;
    exchange->correlation_id = head.correlation_id;
    exchange->frame_bytes = frame.size;
    exchange->logs_in = logs_in(connection, head.api);
    exchange->is_bare = exchange->logs_in && connection->login->bare_tokens;
    if (head.supported) {
        error = exchange_fill(exchange, buffer, &reader, frame, &head);
    } else {
        error = answer_unsupported(exchange, &head);
        exchange->state = EXCHANGE_ANSWERED;
    }
    if (error != ERROR_NONE) {
        loop_exchange_give(loop, exchange);
        return error;
    }
    if (exchange->logs_in) {
        connection->login_under_way = true;
        if (head.api->key == API_SASL_HANDSHAKE)
            connection->login_ms = loop_now_ms(loop);
    }
    *ret_exchange = exchange;
    return ERROR_NONE;
}

void exchange_admit(struct exchange *exchange)
{
    ASSERT(exchange->state == EXCHANGE_WAITING);
    roster_request_begin(&exchange->connection->seat, &exchange->request);
    exchange->prepares =
        !local_user_is_refused(exchange) && exchange->loop->net->handler.admit(&exchange->request);
}

void exchange_prepare(struct exchange *exchange, struct codec_context *codecs, size_t *effort_left)
{
    ASSERT(exchange->state == EXCHANGE_WAITING);
    if (exchange->prepares)
        exchange->prepares =
            !exchange->loop->net->handler.prepare(&exchange->request, codecs, effort_left);
}

void exchange_dispatch(struct exchange *exchange)
{
    ASSERT(exchange->state == EXCHANGE_WAITING);
    exchange->state = EXCHANGE_STARTED;
    exchange->connection->holds++;
    if (exchange->request.api->key == API_SHARE_FETCH || exchange->request.api->key == API_FILES)
        exchange->connection->has_sessions = true;
    budget_limit_arena(exchange);
    if (local_user_is_refused(exchange))
        local_user_refuse(exchange);
    else
        exchange->loop->net->handler.start(&exchange->request);
    if (exchange->is_cancelled)
        request_cancel(&exchange->request);
    budget_count_request(exchange);
    exchange->is_congested = exchange->request.is_congested;
    exchange->connection->congested_count += exchange->is_congested;
    if (exchange->request.throttle_ms > 0) /* Before more is read that would have to wait. */
        connection_mute(exchange->connection, exchange->request.throttle_ms);
}

static void exchange_encode(struct exchange *exchange)
{
    ASSERT(exchange->state == EXCHANGE_STARTED);
    struct request *request = &exchange->request;
    enum error error = ERROR_NONE;
    exchange->outgoing = (struct outgoing){0};
    exchange->closes = request->close_after;
    exchange->throttle_ms = request->throttle_ms;
    exchange->knocked = request->door != NULL;
    if (request->close_connection)
        error = ERROR_INVALID_REQUEST;
    if (error == ERROR_NONE && !request->no_response) {
        if (request->response == NULL) {
            error = ERROR_OUT_OF_MEMORY; /* The handler could not even make an answer. */
        } else {
            request->response_taken = true;
            error = exchange->is_bare
                        ? bare_answer(request->response, &exchange->outgoing)
                        : frame_response_encode(request->api, request->version,
                                                exchange->correlation_id, request->response,
                                                &exchange->outgoing);
        }
    }
    for (struct chunk *chunk = exchange->outgoing.first; chunk != NULL; chunk = chunk->next) {
        exchange->answer_bytes += sizeof *chunk;
        if (chunk->data != NULL)
            exchange->answer_bytes += chunk->size;
        else
            chunk->cuts = chunk->file->cuts;
    }
    exchange->encode_error = error;
    exchange->is_encoded = true;
}

struct encoding {
    struct loop_errand errand;
    struct exchange *exchange;
};

static void encoding_run(struct work *work)
{
    exchange_encode(container_of(work, struct encoding, errand.work)->exchange);
}

static void encoding_back(struct loop_errand *errand)
{
    struct encoding *encoding = container_of(errand, struct encoding, errand);
    list_push(&errand->loop->done, &encoding->exchange->step);
}

bool exchange_encode_on_pool(struct exchange *exchange)
{
    enum { HUGE_BYTES = 4 << 20 };
    struct arena *arena = &exchange->request.arena;
    if (exchange->is_encoded || arena->used_bytes < HUGE_BYTES ||
        connection_peer(exchange->connection) != PEER_CLIENT)
        return false;
    struct encoding *encoding = arena_new(arena, sizeof *encoding);
    *encoding = (struct encoding){{.work.run = encoding_run, .back = encoding_back}, exchange};
    budget_count_request(exchange);
    loop_errand_start(exchange->loop, WORK_REQUEST, &encoding->errand);
    return true;
}

enum error exchange_respond(struct exchange *exchange)
{
    if (!exchange->is_encoded)
        exchange_encode(exchange);
    if (exchange->request.api->key == API_FILES && exchange->request.handler_state != NULL) {
        const struct files_call *call = exchange->request.handler_state;
        exchange->connection->file_bytes = call->held_bytes;
    }
    if (exchange->request.close_connection && exchange->request.response == NULL)
        budget_request_failed(exchange);
    exchange->state = EXCHANGE_ANSWERED;
    request_drop(exchange);
    return exchange->encode_error;
}

void exchange_free(struct exchange *exchange)
{
    ASSERT(exchange->state != EXCHANGE_STARTED);
    outgoing_done(&exchange->outgoing);
    if (exchange->state == EXCHANGE_WAITING)
        request_drop(exchange);
    loop_exchange_give(exchange->loop, exchange);
}

void exchanges_disconnect(const struct connection *connection)
{
    struct net *net = connection->loop->net;
    if (!connection->has_sessions || net->handler.disconnect == NULL)
        return;
    monitor_enter(net->monitor);
    net->handler.disconnect(net->broker, connection->id);
    monitor_leave(net->monitor);
}

bool exchange_outlives_sender(const struct exchange *exchange)
{
    return exchange->request.api->key == API_PRODUCE;
}
