/* SPDX-License-Identifier: Apache-2.0 */
/* Gives each connection a session, and turns its requests into actions. */
#include "fs/door/command.h"

#include "base/memory.h"
#include "fs/door/current.h"
#include "fs/kinds/kinds.h"
#include "handle/security/quotas.h"
#include "wire/api_files.h"
#include "wire/user.h"

#include <errno.h>
#include <stdio.h>

struct command {
    struct session session;
    uint64_t connection_id;
    struct request *request; /* It waits for the result; NULL: none does. */
    struct timer pending;
    struct text input; /* A write may outlast its request. */
    size_t held_bytes; /* As counted at the end of the last action. */
};

static struct command *command_of(struct session *session)
{
    return container_of(session, struct command, session);
}

/* ---- answers ---- */

/* `reason` is a constant. */
static void files_refuse(struct request *request, int error_number, const char *reason)
{
    struct files_response *response = request->response;
    response->error_number = (int16_t)error_number;
    response->reason = slice_of(reason);
    request_complete(request);
}

static struct files_call *call_of(const struct request *request)
{
    return request->handler_state;
}

static struct request *request_take(struct command *command)
{
    struct request *request = command->request;
    command->request = NULL;
    executor_timer_stop(tree_executor(command->session.tree), &command->pending);
    return request;
}

static void pending_answer(struct request *request)
{
    struct files_response *response = request->response;
    struct command *command = call_of(request)->session;
    response->is_pending = true;
    /* A write has its input, and the batches that are made of it. */
    call_of(request)->held_bytes = command->held_bytes + 2 * command->input.size;
    request_complete(request_take(command));
}

static void pending_due(struct timer *timer)
{
    struct command *command = container_of(timer, struct command, pending);
    const char *stall = session_check_stall(&command->session);
    if (stall == NULL) {
        pending_answer(command->request);
        return;
    }
    files_refuse(request_take(command), EAGAIN, stall);
    session_cut(&command->session);
}

static void result_answer(struct session *session)
{
    struct command *command = command_of(session);
    if (command->request == NULL)
        return;
    struct request *request = request_take(command);
    struct files_response *response = request->response;
    const struct text *output = &session->output;
    response->error_number = (int16_t)session->error_number;
    response->reason = arena_copy(&request->arena, slice_of(session->reason));
    response->data = output->size == 0
                         ? SLICE_EMPTY
                         : arena_copy(&request->arena, slice_from(output->bytes, output->size));
    response->mode = (int32_t)session->stat.st_mode;
    response->size = session->stat.st_size;
    response->modified_ms =
        (int64_t)session->stat.st_mtim.tv_sec * 1000 + session->stat.st_mtim.tv_nsec / 1000000;
    bool is_whole = !slice_is_null(response->reason) && !slice_is_null(response->data);
    bool ends = !is_whole || session->error_number != 0 || session->action == FILES_CLOSE ||
                session->file == NULL;
    call_of(request)->held_bytes = command->held_bytes = ends ? 0 : session_bytes(session);
    request_end(request, is_whole);
    text_done(&command->input);
    if (ends)
        session_end(session);
    else
        session_clear(session);
}

static void command_free(struct session *session)
{
    struct command *command = command_of(session);
    if (command->request != NULL)
        files_refuse(request_take(command), EINTR, session_stop_reason(session));
    text_done(&command->input);
    memory_free(command);
}

_Static_assert(DOOR_SESSIONS_MAX == 128 && DOOR_VISITOR_SESSIONS_MAX == 64,
               "the reason names them");

static const struct front_end front_end = {
    .name = "topicfs files",
    .sessions_max = DOOR_SESSIONS_MAX,
    .visitor_sessions_max = DOOR_VISITOR_SESSIONS_MAX,
    .limit_reason = "a node serves 128 of these commands at a time, and 64 of one user and address",
    .serves_operators = true,
    .finished = result_answer,
    .ended = command_free,
};

/* ---- requests ---- */

static bool path_copy(struct slice path, char out[FILES_PATH_BYTES_MAX + 1])
{
    (void)snprintf(out, FILES_PATH_BYTES_MAX + 1, "%.*s", SLICE_PRINT(path));
    return strlen(out) == path.size;
}

static void action_take(struct command *command, const struct files_request *body)
{
    struct session *session = &command->session;
    int64_t allowed = quotas_fetch_bytes(command->request, FILES_DATA_BYTES_MAX);
    session->read_size = allowed > 0 ? (size_t)allowed : 1;
    if (body->action < 0 || body->action >= FILES_ACTIONS) {
        session_fail(session, EOPNOTSUPP, "this node does not know the operation");
    } else if (!path_copy(body->path, session->path) ||
               !path_copy(body->new_path, session->new_path)) {
        session_fail(session, ENAMETOOLONG, "a path has at most 2047 bytes, and no NUL");
    } else if (body->data.size > FILES_DATA_BYTES_MAX) {
        session_fail(session, EMSGSIZE, "a request writes at most 512 KiB");
    } else {
        if (body->data.size > 0)
            text_add_bytes(&command->input, body->data.data, body->data.size);
        session->input = slice_from(command->input.bytes, command->input.size);
        if (session->file == NULL)
            session->accepts_stale = slice_equals_text(body->data, FILES_STALE);
        if (command->input.failed)
            session_fail(session, ENOMEM, "");
        else
            session_act(session, (enum files_action)body->action);
    }
}

static void command_serve(struct command *command, struct request *request)
{
    struct session *session = &command->session;
    command->request = request;
    call_of(request)->session = command;
    request->cancel = pending_answer;
    command->pending.fire = pending_due;
    executor_timer_start(tree_executor(session->tree), &command->pending, FILES_PENDING_MS);
    if (session->state == SESSION_IDLE)
        action_take(command, request->body);
    else if (session->state == SESSION_HAS_RESULT)
        result_answer(session);
}

static struct files_door *door_of(struct files_service *service)
{
    return container_of(service, struct command_service, service)->door;
}

static struct command *command_find(struct files_door *door, uint64_t connection_id)
{
    const struct list *sessions = door_sessions(door);
    list_each(struct session, session, sessions, link)
        if (session->front_end == &front_end && !session->is_cut &&
            command_of(session)->connection_id == connection_id)
            return command_of(session);
    return NULL;
}

static void command_begin(struct files_door *door, struct request *request)
{
    const char *reason = "";
    struct command *command = memory_new(sizeof *command);
    enum error error =
        door_admit(door, &front_end, &request->requester, &command->session, &reason);
    if (error != ERROR_NONE) {
        memory_free(command);
        files_refuse(request, error_to_errno(error), reason);
        return;
    }
    command->connection_id = request->requester.connection_id;
    command_serve(command, request);
}

static void request_start(struct files_service *service, struct request *request)
{
    const struct files_request *body = request->body;
    struct command *command = command_find(door_of(service), request->requester.connection_id);
    if (body->action == FILES_RELAYED_ACK && request->requester.asks_for_user) {
        ack_relay_serve(door_tree(door_of(service)), request);
    } else if (command == NULL) {
        command_begin(door_of(service), request);
    } else if (!slice_equals(user_split(principal_user(command->session.caller)).groups,
                             request->requester.groups)) {
        files_refuse(request, EACCES, "the renewed login has other groups: run the command again");
        session_cut(&command->session);
    } else if (command->request != NULL ||
               (command->session.state != SESSION_IDLE && body->action != FILES_WAIT)) {
        files_refuse(request, EBUSY, "the connection has an operation under way");
        session_cut(&command->session);
    } else {
        command_serve(command, request);
    }
}

static void connection_end(struct files_service *service, uint64_t connection_id)
{
    struct command *command = command_find(door_of(service), connection_id);
    if (command != NULL)
        session_cut(&command->session);
}

void command_service_init(struct command_service *commands, struct files_door *door)
{
    *commands = (struct command_service){{request_start, connection_end, NULL}, door};
}
