/* SPDX-License-Identifier: Apache-2.0 */
/* What a refused user may still ask, and the file that says why. */
#include "fs/kernel/gate.h"

#include "base/admission.h"
#include "base/assertion.h"
#include "fs/kernel/device.h"
#include "fs/kernel/ops.h"
#include "fs/kinds/kinds.h"

#include <errno.h>
#include <linux/fuse.h>

/* Newer than the headers of Debian 12. */
enum { OPCODE_STATX = 52, OPCODE_COPY_FILE_RANGE_64 = 53 };

/* ---- the file with the reason ---- */

static void refusal_find(struct node_op *op)
{
    int32_t uid = (int32_t)fuse_req_ctx(op->op.fuse)->uid;
    struct inode_key key = {&refusal_class, op->op.inode, NULL, uid, slice_of(op->name), NULL};
    node_op_found(op, inode_get(&op->op.tree->inodes, &key));
}

static bool tells_reason(fuse_ino_t parent, struct slice name)
{
    return parent == FUSE_ROOT_ID &&
           (slice_equals_text(name, ".help") || slice_equals_text(name, ".errors"));
}

gate_finder *gate_finder_of(fuse_req_t request, fuse_ino_t parent, const char *name)
{
    struct admission *admission = tree_of(request)->admission;
    bool is_refused = admission != NULL && tells_reason(parent, slice_of(name)) &&
                      !admission_admits(admission, fuse_req_ctx(request)->uid);
    return is_refused ? refusal_find : NULL;
}

/* ---- reads that wait ---- */

static bool has_guest(const struct tree *tree)
{
    list_each(struct file_owner, owner, &tree->file_owners, link) {
        uid_t uid = owner->uid;
        if (!admission_is_owner(tree->admission, uid))
            return true;
    }
    return false;
}

static bool is_refused_now(const struct tree *tree, uid_t uid)
{
    return admission_judge(tree->admission, &(struct applicant){.uid = uid}) == ADMISSION_REFUSED;
}

static bool is_open_for(const struct tree *tree, const struct inode *inode, uid_t uid)
{
    list_each(const struct open_file, file, &tree->open_files, link)
        if (file->inode == inode && file->owner->uid == uid)
            return true;
    return false;
}

static struct op *reader_refused(struct tree *tree)
{
    list_each(struct op, op, &tree->parked, link) {
        if (!op->is_interruptible || op->fuse == NULL)
            continue;
        uid_t uid = fuse_req_ctx(op->fuse)->uid;
        if (is_refused_now(tree, uid) && is_open_for(tree, op->inode, uid))
            return op;
    }
    return NULL;
}

/* A read that is cancelled fails with EINTR, and its repetition with EACCES. */
static void readers_check(struct timer *timer)
{
    struct gate *gate = container_of(timer, struct gate, timer);
    for (struct op *op; (op = reader_refused(gate->tree)) != NULL;)
        op->cancel(op);
    gate->is_watching = has_guest(gate->tree);
    if (gate->is_watching)
        executor_timer_start(tree_executor(gate->tree), timer, ADMISSION_CHECK_MS);
}

static void readers_watch(struct gate *gate)
{
    if (gate->is_watching)
        return;
    monitor_enter(gate->tree->monitor);
    gate->timer.fire = readers_check;
    if (!atomic_exchange(&gate->is_watching, true))
        executor_timer_start(tree_executor(gate->tree), &gate->timer, ADMISSION_CHECK_MS);
    monitor_leave(gate->tree->monitor);
}

void gate_stop(struct gate *gate)
{
    if (atomic_exchange(&gate->is_watching, false))
        executor_timer_stop(tree_executor(gate->tree), &gate->timer);
}

/* ---- requests ---- */

/* They only end something, or tell nothing about the cluster. */
static bool is_free(uint32_t opcode)
{
    switch (opcode) {
    case FUSE_INIT:
    case FUSE_DESTROY:
    case FUSE_INTERRUPT:
    case FUSE_FORGET:
    case FUSE_BATCH_FORGET:
    case FUSE_NOTIFY_REPLY:
    case FUSE_FLUSH:
    case FUSE_RELEASE:
    case FUSE_RELEASEDIR:
    case FUSE_STATFS:
    /* The mount lacks these, and the kernel does without them only after ENOSYS. */
    case FUSE_IOCTL:
    case FUSE_LSEEK:
    case FUSE_COPY_FILE_RANGE:
    case OPCODE_COPY_FILE_RANGE_64:
    case OPCODE_STATX:
        return true;
    default:
        return false;
    }
}

/* The open file that the request is for; NULL: it is for an inode. */
static struct open_file *file_asked(const struct tree *tree, uint32_t opcode, struct slice body)
{
    struct fuse_file_info info = {.fh = 0};
    uint32_t flags = 0;
    size_t place = 0;
    if (body.size < 2 * sizeof info.fh)
        return NULL;
    memcpy(&flags, body.data, sizeof flags);
    switch (opcode) {
    case FUSE_GETATTR:
    case FUSE_SETATTR:
        if (!(flags & (opcode == FUSE_GETATTR ? FUSE_GETATTR_FH : FATTR_FH)))
            return NULL;
        place = offsetof(struct fuse_getattr_in, fh);
        _Static_assert(offsetof(struct fuse_getattr_in, fh) == offsetof(struct fuse_setattr_in, fh),
                       "both have their file at one place");
        break;
    case FUSE_READ:
    case FUSE_WRITE:
    case FUSE_FSYNC:
    case FUSE_POLL:
    case FUSE_SETLK:
    case FUSE_SETLKW:
    case FUSE_READDIR:
    case FUSE_READDIRPLUS:
    case FUSE_FSYNCDIR:
        break;
    default:
        return NULL;
    }
    memcpy(&info.fh, body.data + place, sizeof info.fh);
    return file_of(tree, &info);
}

/* What a refused user may ask. A file has no cached name, so only its holders can stat it. */
static bool is_harmless(struct tree *tree, const struct fuse_in_header *header, struct slice body)
{
    const struct inode *inode = inode_of(tree, header->nodeid);
    if (inode->class == &refusal_class)
        return header->opcode != FUSE_SETATTR && header->opcode != FUSE_LINK;
    switch (header->opcode) {
    case FUSE_LOOKUP: /* The name ends in a NUL. */
        return body.size > 0 && tells_reason(header->nodeid, slice_from(body.data, body.size - 1));
    case FUSE_GETATTR:
        return inode == tree->root || (S_ISREG(inode->class->mode) && inode->open_files > 0);
    case FUSE_GETXATTR: /* ls -l asks for these. */
    case FUSE_LISTXATTR:
        return inode == tree->root && inode_ops_of(inode)->xattrs == NULL &&
               inode_ops_of(inode)->getxattr == NULL;
    default:
        return false;
    }
}

/* The close must not store the first part of a line or a value whose rest is refused. */
static void write_refuse(struct tree *tree, struct open_file *file, struct slice body)
{
    size_t head = sizeof(struct fuse_write_in);
    if (file->ops->write_refused != NULL && body.size >= head)
        file->ops->write_refused(tree, file, slice_from(body.data + head, body.size - head));
    else if (file->ops->abandon != NULL)
        file->ops->abandon(tree, file);
}

bool gate_passes(struct gate *gate, struct fuse_session *session, struct slice request)
{
    struct tree *tree = gate->tree;
    struct admission *admission = tree->admission;
    struct fuse_in_header header;
    if (admission == NULL)
        return true;
    ASSERT(request.size >= sizeof header); /* The mount never lets libfuse splice a request. */
    memcpy(&header, request.data, sizeof header);
    if (admission_is_owner(admission, header.uid) || is_free(header.opcode))
        return true;
    struct slice body = slice_from(request.data + sizeof header, request.size - sizeof header);
    struct open_file *file = file_asked(tree, header.opcode, body);
    const struct applicant user = {.uid = file != NULL ? file->owner->uid : header.uid};
    if (is_harmless(tree, &header, body) && (file == NULL || file->inode->class == &refusal_class))
        return true;
    if (admission_admits(admission, user.uid)) {
        if (file != NULL && !admission_is_owner(admission, user.uid))
            readers_watch(gate);
        return true;
    }
    if (header.opcode == FUSE_WRITE && file != NULL)
        write_refuse(tree, file, body);
    admission_report(admission, &user, "mount");
    device_answer_error(fuse_session_fd(session), header.unique, EACCES);
    return false;
}

/* ---- the whole ---- */

void gate_start(struct gate *gate, struct tree *tree, struct admission *admission)
{
    gate->tree = tree;
    if (!tree->options.allow_other || !admission_applies(admission))
        return;
    admission_learn_group(admission);
    tree->admission = admission;
}

void gate_show_owners(const struct tree *tree, struct stat *stat)
{
    if (tree->admission == NULL)
        return;
    gid_t group = admission_group(tree->admission);
    stat->st_mode &= ~(mode_t)(group == ADMIT_NO_GROUP ? S_IRWXG | S_IRWXO : S_IRWXO);
    stat->st_gid = group == ADMIT_NO_GROUP ? tree->gid : group;
}
