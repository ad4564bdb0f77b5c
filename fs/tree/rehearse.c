/* SPDX-License-Identifier: Apache-2.0 */
/* Turns the guard's rows and the handlers' rows into questions for the node's rehearsal. */
#include "fs/tree/rehearse.h"

#include "fs/formats/name.h"
#include "fs/tree/activity.h"
#include "handle/security/user_origin.h"

/* An open file is tried again this often, so that its finding has a recent time. */
enum { FILE_AGAIN_MS = 2000 };

const struct principal *rehearse_user(struct tree *tree, struct fuse_req *request)
{
    if (request == NULL || rehearsal_generation(tree->broker) == 0)
        return NULL;
    struct request_origin origin = tree->kernel->origin(request);
    return origin.visitor != NULL ? origin.visitor : guard_account(tree, request, origin.uid);
}

struct rehearser rehearser_of(const struct op *op)
{
    bool has_thread = op->rehearsed != NULL && op->fuse != NULL && !op->complete;
    return (struct rehearser){op->tree, op->rehearsed, op->roster_id,
                              has_thread ? request_thread(op->tree, op->fuse) : 0};
}

void rehearse_ask(const struct rehearser *who, struct rehearsal_question question)
{
    struct requester user = {0};
    if (who == NULL || who->user == NULL)
        return;
    requester_ask_for_user(&user, principal_user(who->user));
    if (!rehearsal_refuses(who->tree->broker, &user, question))
        return;
    uint64_t id = who->roster_id != 0 || who->tree->guard.visitors != NULL
                      ? who->roster_id
                      : activity_visit(who->tree, who->user, who->thread);
    rehearsal_note(who->tree->broker, &user, id, question);
}

void rehearse_shown_topic(const struct op *op, struct slice topic)
{
    const struct rehearser who = rehearser_of(op);
    rehearse_ask(&who, (struct rehearsal_question){ACL_DESCRIBE, ACL_TOPIC, topic, 0});
}

/* True: the class knows its rights better than its row, and has asked its own question. */
static bool class_asks(const struct rehearser *who, const struct inode *inode, enum need need)
{
    if (inode->class->allows == NULL)
        return false;
    who->tree->guard.rehearser = who;
    bool has_asked = inode->class->allows(who->tree, principal_user(who->user), inode, (int)need);
    who->tree->guard.rehearser = NULL;
    return has_asked;
}

void rehearse_need(struct rehearser who, const struct inode *inode, enum need need)
{
    if (who.user == NULL || class_asks(&who, inode, need))
        return;
    const struct guard_row *row = guard_row_for(who.tree, inode);
    for (int i = 0; row != NULL && i < GUARD_DEMANDS_MAX; i++) {
        const struct guard_demand *demand = &row->demands[need][i];
        struct slice name =
            demand->resource == 0 ? SLICE_NULL : guard_name_around(inode, demand->resource);
        if (!slice_is_null(name))
            rehearse_ask(&who,
                         (struct rehearsal_question){demand->operation, demand->resource, name, 0});
    }
}

void rehearse_request(const struct op *op)
{
    char bytes[FILE_NAME_BYTES_MAX + 1];
    if (op->rehearsed == NULL || op->asked == NULL)
        return;
    const struct rehearser who = rehearser_of(op);
    for (const struct access_row *row = access_rows; row < access_rows + access_row_count; row++) {
        /* A handler asks for the cluster only for some of its requests, unless its gate does. */
        bool applies = row->resource == ACL_TOPIC || row->resource == ACL_GROUP ||
                       (row->resource == ACL_CLUSTER && row->gates);
        struct slice name = row->api == op->asked->key && applies
                                ? guard_name_of_op(op, row->resource, bytes)
                                : SLICE_NULL;
        bool cluster_serves = row->api == API_CREATE_TOPICS || row->api == API_DELETE_TOPICS;
        if (!slice_is_null(name))
            rehearse_ask(&who, (struct rehearsal_question){row->operation, row->resource, name,
                                                           cluster_serves ? row->operation : 0});
    }
}

void rehearse_file(struct tree *tree, struct fuse_req *request, struct open_file *file,
                   enum need need)
{
    uint64_t generation = rehearsal_generation(tree->broker);
    if (generation == 0)
        return;
    /* The guard does not use these two fields while the node is open. */
    atomic_uint_fast64_t *known = need == NEED_READ ? &file->may_read : &file->may_write;
    uint64_t mark =
        (generation << 32) + (uint64_t)(executor_monotonic_ms(tree_executor(tree)) / FILE_AGAIN_MS);
    if (atomic_exchange(known, mark) == mark)
        return;
    /* The roster's entry of the file may have the user's name from before the principals file. */
    const struct rehearser who = {tree, guard_account(tree, request, file->owner->uid), 0,
                                  request_thread(tree, request)};
    if (who.user == NULL)
        return;
    monitor_enter(tree->monitor);
    rehearse_need(who, file->inode, need);
    monitor_leave(tree->monitor);
}
