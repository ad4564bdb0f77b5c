/* SPDX-License-Identifier: Apache-2.0 */
/* A connection's open file, and its one action under way. An action is a chain of steps. Each step
 * makes one call of the tree on a thread of the pool, with the session as the kernel's request.
 *
 *   action_begin --> session_step --> [pool] call --> the tree answers --> then --> session_finish
 *                         ^--------------------------------------------------'
 *
 * Inside the monitor, except the calls. */
#ifndef FS_DOOR_SESSION_H
#define FS_DOOR_SESSION_H

#include "fs/tree/tree.h"
#include "handle/cluster/files_request.h"

struct session;
typedef void session_function(struct session *session);

struct session {
    struct list link;
    struct tree *tree;
    uint64_t connection_id;
    struct principal *caller;
    struct request *request; /* It waits for the result; NULL: none does. */
    struct timer pending;
    enum { SESSION_IDLE, SESSION_BUSY, SESSION_HAS_RESULT } state;
    bool is_cut;     /* The connection has ended. */
    bool is_stopped; /* The door closes: no further step begins. */

    /* The step. */
    session_function *call, *then;
    struct work work;
    struct task answer;
    bool is_working, is_answered;
    bool is_change; /* It goes on without the connection, so that it is not applied in part. */

    /* The action. */
    enum files_action action;
    char path[FILES_PATH_BYTES_MAX + 1], new_path[FILES_PATH_BYTES_MAX + 1];
    char *name, *rest; /* The name that is looked up, and the path behind it. */
    const char *new_name;
    struct inode *directory, *found, *new_directory; /* Each is referenced, or NULL. */
    struct text input;
    size_t input_used, written, read_size;
    struct listing listing;

    /* The result. */
    int error_number;
    char reason[GUARD_REASON_BYTES];
    struct text output;
    struct stat stat;

    struct open_file *file;
    size_t held_bytes; /* As counted at the end of the last action. */
    uint64_t position;
    uint64_t page_end; /* A large directory goes on behind this position. 0: it does not. */
    bool appends;
};

extern const struct kernel_ops session_kernel_ops;

static inline struct fuse_req *session_as_request(struct session *session)
{
    return (struct fuse_req *)session;
}

static inline struct session *session_of(struct fuse_req *request)
{
    return (struct session *)request;
}

/* Takes a request, while no other waits. A session frees itself when it holds nothing any more. */
void session_serve(struct session *session, struct request *request);
void session_cut(struct session *session);
/* Fails the request that waits, and frees the session. No step is under way. */
void session_end(struct session *session);

void session_step(struct session *session, session_function *call, session_function *then);
/* These end the action. */
void session_finish(struct session *session);
void session_fail(struct session *session, int error_number, const char *reason);

/* Completes a request that no session takes. `reason` is a constant. */
void files_refuse(struct request *request, int error_number, const char *reason);

void action_begin(struct session *session); /* fs/door/actions.c */

#endif
