/* SPDX-License-Identifier: Apache-2.0 */
/* Whether the user who calls may do it: the access rules that Kafka clients have, for files.
 *
 *   operation --> what it needs of the inode --> guard_rows.c: operations on topic, group, cluster
 *                                                       '--> the node's authorizer
 *
 * Every operation of the kernel passes here: node_op_run and what answers without it say what they
 * need. A file without a row of its own has that of the directory it lies in. Reading and writing
 * an open file is checked again as soon as a rule has changed.
 *
 * What an operation asks of handlers, here or on another node, they check too: it goes there in the
 * user's name (handle/ask/request.h). They alone decide what has no inode yet: a topic or a group
 * that is made or removed.
 *
 * Without an authorizer, and for the mount's owner (but with -o root_squash), the caller is NULL
 * and may do everything. The audit names him all the same: guard_user. A visitor (visitors.h) is
 * never NULL. Inside the monitor, except where said. */
#ifndef FS_ACCESS_GUARD_H
#define FS_ACCESS_GUARD_H

#include "catalog/catalog.h"
#include "fs/tree/principals.h"
#include "secure/acl.h"

#include <sys/stat.h>

struct fuse_req;
struct inode;
struct op;
struct open_file;
struct tree;

/* Of a tree. */
struct guard {
    const struct guard_row *rows; /* Ended by a NULL name. */
    /* These take the place of `rows` for their own classes. May be NULL. */
    const struct guard_row *stricter_rows;
    /* Without an authorizer, only a caller with a login meets these demands. May be NULL. */
    const struct guard_row *login_rows;
    struct principals *principals;
    struct visitors *visitors;         /* The door's tree has these in place of principals. */
    bool holds;                        /* There is an authorizer. */
    const struct rehearser *rehearser; /* It is set while rehearse.c calls a class's `allows`. */
    struct catalog_watcher watcher;
    struct timer timer; /* Readers that wait are looked at after a change of the rules. */
};

/* What operations need. */
enum need {
    NEED_SEE,    /* Names and attributes. Without it there is nothing. */
    NEED_LIST,   /* What a directory holds. */
    NEED_READ,   /* What a file holds. */
    NEED_WRITE,  /* To change that. */
    NEED_CHANGE, /* To make and remove what a directory holds. */
    NEED_COUNT
};

/* From now on users are known and, if it `holds`, rules too; `principals` stays the caller's. */
void guard_start(struct tree *tree, struct principals *principals, bool holds);
void guard_stop(struct tree *tree);

/* Who calls. Outside the monitor: it may wait a moment for a name service. */
struct principal *guard_caller(struct tree *tree, struct fuse_req *request);

/* The caller that `uid` would be if the rules held. NULL: it would need no rule. Outside the
 * monitor. */
struct principal *guard_account(struct tree *tree, struct fuse_req *request, uid_t uid);

/* The same as guard_caller for a file that the previous program had open for `user`. Today's
 * settings decide. */
struct principal *guard_caller_resume(struct tree *tree, struct slice user, uid_t uid,
                                      pid_t opener);

/* The caller for the audit: also him who may do everything. NULL only where users are not known. */
struct principal *guard_user(struct tree *tree, struct fuse_req *request);

/* The user whose principal_user is the inode's name. */
struct principal *guard_user_of(struct tree *tree, const struct inode *inode);

/* The user's address as access rules have it. Accepts NULL. */
struct slice guard_host(const struct principal *user);

bool guard_allows(struct tree *tree, const struct principal *caller, const struct inode *inode,
                  enum need need);

/* Whether a topic is there for him that has no inode yet. */
bool guard_sees_topic(struct tree *tree, const struct principal *caller,
                      const struct catalog_topic *topic);

/* Whether he may describe the cluster. Its metrics and events name every topic. */
bool guard_sees_cluster(struct tree *tree, const struct principal *caller);

/* Counts the topics that he may see. Leaders and replicas are those on node `node_id`. */
struct guard_totals {
    uint32_t topics, partitions, leaders, replicas;
};
struct guard_totals guard_totals(struct tree *tree, const struct principal *caller,
                                 int32_t node_id);

/* NONE, or what it is refused with; NOT_FOUND: it may not even be seen. Then `ret_reason` names the
 * rule that is missing, and the command that makes it. */
enum { GUARD_REASON_BYTES = 1000 };
enum error guard_check(struct tree *tree, const struct principal *caller, const struct inode *inode,
                       enum need need, char ret_reason[GUARD_REASON_BYTES]);

/* Whether an open file may still be read or written. Outside the monitor: it is entered only when
 * the rules have changed since the last time. */
bool guard_file_allows(struct tree *tree, struct open_file *file, enum need need);

/* Of an op that a handler refused its caller: the same, from the request that was made. NULL: it
 * was refused for something else. */
const char *guard_explain(const struct op *op, char ret_reason[GUARD_REASON_BYTES]);

/* Where the rules are not known: puts the right that the mount's user lacks before `reason`, which
 * may be NULL. A broker's own words seldom name it. */
const char *guard_explain_refusal(const struct op *op, const char *reason,
                                  char ret_reason[GUARD_REASON_BYTES]);

/* stat(2), with the permissions that the caller has. */
void guard_stat(struct tree *tree, const struct principal *caller, struct inode *inode,
                struct stat *ret_stat);

/* Keeps a failure for `.errors`: for the owner, and for the caller in his own. */
void guard_note(struct tree *tree, struct principal *caller, const char *verb, const char *path,
                enum error error, const char *reason);

/* Keeps a failure only for the caller's own `.errors`. */
void guard_note_own(struct tree *tree, struct principal *caller, const char *verb, const char *path,
                    enum error error, const char *reason);

/* The op is about to fail as absent, because its caller may not see `hidden`. This tells the owner,
 * the audit and the roster the true reason. `hidden` is NULL if a handler has refused the op. */
void guard_note_hidden(struct op *op, const struct inode *hidden);

/* Completes the op with what guard_check has said about `inode`. */
void guard_refuse(struct op *op, const struct inode *inode, enum error error, const char *reason);

/* Tells the audit of a change that an op has made without a handler, which would do that itself. */
void guard_audit(const struct op *op, const char *resource_type, struct slice resource,
                 struct slice change, enum error outcome);

/* ---- the table ---- */

/* 0 as the resource: it is allowed, or left to the handler that is asked. */
struct guard_demand {
    enum acl_resource resource;
    enum acl_operation operation;
};

/* Names the rule that the caller lacks, as guard_check does. Returns `ret_reason`. */
const char *guard_explain_lack(struct tree *tree, const struct principal *caller,
                               struct guard_demand demand, struct slice name,
                               char ret_reason[GUARD_REASON_BYTES]);

enum { GUARD_DEMANDS_MAX = 2 };

struct guard_row {
    const char *class_name; /* inode_class.name. */
    struct guard_demand demands[NEED_COUNT][GUARD_DEMANDS_MAX];
};

/* The row that holds for an inode: its class's, or that of the nearest directory around it. */
const struct guard_row *guard_row_of(const struct guard_row *rows, const struct inode *inode);
/* The same from the rows of this tree. */
const struct guard_row *guard_row_for(const struct tree *tree, const struct inode *inode);

/* The topic or group that an inode is, or lies in; null: none. */
struct slice guard_name_around(const struct inode *inode, enum acl_resource resource);
/* The same for an op, which may make or remove that name. `out` has FILE_NAME_BYTES_MAX + 1 bytes.
 */
struct slice guard_name_of_op(const struct op *op, enum acl_resource resource, char *out);

#endif
