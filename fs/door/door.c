/* SPDX-License-Identifier: Apache-2.0 */
/* The life of the door's tree, and the session that each request belongs to. */
#include "fs/door/door.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "fs/door/session.h"
#include "fs/kinds/kinds.h"
#include "fs/tree/visitors.h"
#include "handle/security/user_origin.h"
#include "wire/api_files.h"

#include <errno.h>
#include <poll.h>

enum { FIRST_TRANSACTION = 1000000000, RESERVED_SESSIONS = 16, LOOK_MS = 1 };

struct files_door {
    struct files_service service;
    struct monitor *monitor;
    struct broker *broker;
    struct mount_options options;
    struct list sessions;
    struct visitors visitors;
    struct derived_cache *cache; /* Every node has a door, but not every node has a tree. */
    bool has_tree;
    struct tree tree;
};

static enum error tree_make(struct files_door *door)
{
    struct tree *tree = &door->tree;
    enum error error =
        kinds_init(tree, door->monitor, door->broker, &door->options, &session_kernel_ops);
    if (error != ERROR_NONE)
        return error;
    guard_start(tree, NULL, door->broker->access != NULL);
    tree->guard.visitors = &door->visitors;
    tree->guard.stricter_rows = visitor_rows;
    tree->guard.login_rows = login_rows;
    tree->first_transaction = FIRST_TRANSACTION;
    door->has_tree = true;
    return ERROR_NONE;
}

static struct session *session_find(const struct files_door *door, uint64_t connection_id)
{
    list_for_each(link, &door->sessions)
    {
        struct session *session = container_of(link, struct session, link);
        if (session->connection_id == connection_id && !session->is_cut)
            return session;
    }
    return NULL;
}

static bool has_room(const struct files_door *door, const struct principal *caller)
{
    uint32_t all = 0, own = 0;
    list_for_each(link, &door->sessions)
    {
        all++;
        own += container_of(link, struct session, link)->caller == caller;
    }
    /* Users without rights must not keep an operator out. */
    bool has_reserve =
        door->tree.guard.holds && access_allows_user(door->broker, principal_user(caller),
                                                     ACL_ALTER, ACL_CLUSTER, SLICE_NULL);
    return all < (has_reserve ? DOOR_SESSIONS_MAX + RESERVED_SESSIONS : DOOR_SESSIONS_MAX) &&
           own < DOOR_VISITOR_SESSIONS_MAX;
}

static enum error caller_find(struct files_door *door, const struct requester *requester,
                              struct principal **ret_caller)
{
    struct text user = {0};
    if (door->visitors.count > VISITORS_MAX / 16 && list_empty(&door->sessions) &&
        files_door_is_idle(door))
        visitors_clear(&door->visitors);
    requester_write_user(requester, &user);
    enum error error = user.failed ? ERROR_OUT_OF_MEMORY
                                   : visitors_admit(&door->visitors,
                                                    slice_from(user.bytes, user.size), ret_caller);
    text_done(&user);
    return error;
}

static enum error session_add(struct files_door *door, const struct requester *requester,
                              struct session **ret_session)
{
    struct principal *caller = NULL;
    enum error error = door->has_tree ? ERROR_NONE : tree_make(door);
    if (error == ERROR_NONE)
        error = caller_find(door, requester, &caller);
    if (error != ERROR_NONE)
        return error;
    if (!has_room(door, caller))
        return ERROR_TOO_MANY_OPEN_FILES;
    struct session *session = memory_allocate(sizeof *session);
    if (session == NULL)
        return ERROR_OUT_OF_MEMORY;
    session->tree = &door->tree;
    session->caller = caller;
    session->connection_id = requester->connection_id;
    list_init(&session->answer.link);
    list_push(&door->sessions, &session->link);
    *ret_session = session;
    return ERROR_NONE;
}

static const char *reason_of_limit(enum error error)
{
    _Static_assert(DOOR_SESSIONS_MAX == 128 && DOOR_VISITOR_SESSIONS_MAX == 64 &&
                       VISITORS_MAX == 16384,
                   "the reason names them");
    if (error == ERROR_TOO_MANY_OPEN_FILES)
        return "a node serves 128 of these commands at a time, and 64 of one user and address";
    if (error == ERROR_QUOTA_EXCEEDED)
        return "a node remembers at most 16384 users and addresses: end the running commands, or "
               "ask another node";
    return "";
}

static void request_start(struct files_service *service, struct request *request)
{
    struct files_door *door = container_of(service, struct files_door, service);
    const struct files_request *body = request->body;
    struct session *session = session_find(door, request->requester.connection_id);
    enum error error =
        session != NULL ? ERROR_NONE : session_add(door, &request->requester, &session);
    if (error != ERROR_NONE) {
        files_refuse(request, error_to_errno(error), reason_of_limit(error));
    } else if (!slice_equals(user_split(principal_user(session->caller)).groups,
                             request->requester.groups)) {
        files_refuse(request, EACCES, "the renewed login has other groups: run the command again");
        session_cut(session);
    } else if (session->request != NULL ||
               (session->state != SESSION_IDLE && body->action != FILES_WAIT)) {
        files_refuse(request, EBUSY, "the connection has an operation under way");
        session_cut(session);
    } else {
        session_serve(session, request);
    }
}

static void connection_end(struct files_service *service, uint64_t connection_id)
{
    struct session *session =
        session_find(container_of(service, struct files_door, service), connection_id);
    if (session != NULL)
        session_cut(session);
}

enum error files_door_open(struct monitor *monitor, struct broker *broker,
                           const struct mount_options *options, struct files_door **ret_door)
{
    struct files_door *door = memory_allocate(sizeof *door);
    if (door == NULL)
        return ERROR_OUT_OF_MEMORY;
    door->service = (struct files_service){request_start, connection_end};
    door->monitor = monitor;
    door->broker = broker;
    door->options = *options;
    list_init(&door->sessions);
    visitors_init(&door->visitors);
    monitor_enter(monitor);
    door->cache = derived_cache_ref(broker, options);
    if (door->cache != NULL)
        broker->files = &door->service;
    monitor_leave(monitor);
    if (door->cache == NULL) {
        memory_free(door);
        return ERROR_OUT_OF_MEMORY;
    }
    derived_cache_resume(door->cache, monitor);
    *ret_door = door;
    return ERROR_NONE;
}

/* False: a step still runs on the pool. */
static bool sessions_stop(struct files_door *door)
{
    bool is_working = false;
    monitor_enter(door->monitor);
    door->broker->files = NULL;
    list_for_each(link, &door->sessions)
    {
        struct session *session = container_of(link, struct session, link);
        session->is_stopped = true;
        is_working = is_working || session->is_working;
    }
    if (!is_working && door->has_tree)
        op_cancel_all(&door->tree);
    monitor_leave(door->monitor); /* The cancelled ops end here, and still need their files. */
    return !is_working;
}

void files_door_close(struct files_door *door)
{
    if (door == NULL)
        return;
    while (!sessions_stop(door))
        (void)poll(NULL, 0, LOOK_MS);
    monitor_enter(door->monitor);
    for (struct list *link; (link = list_take(&door->sessions)) != NULL;)
        session_end(container_of(link, struct session, link));
    monitor_leave(door->monitor);
    if (!door->has_tree)
        return;
    kinds_finish(&door->tree);
    monitor_enter(door->monitor);
    kinds_close(&door->tree);
    monitor_leave(door->monitor);
}

bool files_door_is_idle(const struct files_door *door)
{
    return atomic_load(&door->tree.operations) == 0;
}

void files_door_free(struct files_door *door)
{
    if (door == NULL)
        return;
    ASSERT(list_empty(&door->sessions));
    while (!files_door_is_idle(door))
        (void)poll(NULL, 0, LOOK_MS);
    monitor_enter(door->monitor);
    if (door->has_tree)
        kinds_done(&door->tree);
    derived_cache_unref(door->cache);
    monitor_leave(door->monitor);
    visitors_clear(&door->visitors);
    memory_free(door);
}
