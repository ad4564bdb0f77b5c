/* SPDX-License-Identifier: Apache-2.0 */
/* Look-ups in the table of fs/kinds/foreign_rows.c, and the words for failures. */
#include "fs/tree/foreign.h"

#include "base/report.h"
#include "handle/broker.h"

#include <errno.h>
#include <stdio.h>

/* NULL: it has none. `ret_is_ruled`: the directory has rows. */
static const struct foreign_row *row_find(const struct tree *tree, const struct inode *directory,
                                          const char *name, bool *ret_is_ruled)
{
    *ret_is_ruled = false;
    for (const struct foreign_row *row = tree->foreign_rows; row->name != NULL; row++) {
        if (strcmp(row->directory, directory->class->name) != 0)
            continue;
        *ret_is_ruled = true;
        if (strcmp(row->name, name) == 0)
            return row;
    }
    return NULL;
}

enum presence foreign_presence(const struct tree *tree, const struct inode *directory,
                               const struct fixed_entry *entry)
{
    enum presence on_node = entry->unlisted ? PRESENCE_BY_NAME : PRESENCE_LISTED;
    bool is_ruled;
    if (tree->broker->foreign == NULL)
        return on_node;
    const struct foreign_row *row = row_find(tree, directory, entry->name, &is_ruled);
    if (row == NULL)
        return is_ruled ? PRESENCE_ABSENT : on_node;
    if (row->needs_registry && tree->broker->registry == NULL)
        return PRESENCE_ABSENT;
    return tree->options.read_only ? row->read_only : on_node;
}

void foreign_lookup_refuse(struct node_op *op)
{
    bool is_ruled;
    const struct foreign_row *row = row_find(op->op.tree, op->op.inode, op->name, &is_ruled);
    op->op.verb = op->op.verb != NULL ? op->op.verb : "lookup";
    node_op_fail(op, ERROR_NOT_FOUND, "%s",
                 row != NULL ? "this needs a schema registry: mount with -o registry=URL"
                             : "only the mount of a node has this: see topicfs-mount(1)");
}

const char foreign_too_old[] = "the cluster's brokers are too old for this, or do not offer it";

const char *foreign_verb(const struct op *op)
{
    int number = error_to_errno(op->error);
    if (op->tree->broker->foreign == NULL ||
        (number != ETIMEDOUT && number != EACCES && number != EIO &&
         op->error != ERROR_UNSUPPORTED_VERSION))
        return NULL;
    return op->name != NULL ? "lookup" : "stat";
}

const char *foreign_refusal_explain(const struct op *op, const char *reason,
                                    char out[GUARD_REASON_BYTES])
{
    char right[GUARD_REASON_BYTES];
    bool names_right = reason != NULL && strstr(reason, "the mount's user") != NULL;
    if (names_right || guard_explain_foreign(op, right) == NULL)
        return reason;
    (void)snprintf(out, GUARD_REASON_BYTES, "%.400s%s%.500s", right, reason == NULL ? "" : ": ",
                   reason == NULL ? "" : reason);
    return out;
}

const char *read_only_reason(const struct tree *tree)
{
    return tree->broker->foreign != NULL
               ? "this mount is read-only, so it changes nothing and joins no group: mount with "
                 "-o write"
               : "mounted with -o ro: nothing can be changed here";
}

void foreign_failure_report(const char *verb, const char *path, enum error error,
                            const char *reason)
{
    char subject[REPORT_LINE_BYTES / 4], said[REPORT_LINE_BYTES];
    char shown[sizeof subject - 20];
    if (reason == NULL)
        reason = error_text(error);
    (void)report_escape(path, strlen(path), shown, sizeof shown);
    (void)snprintf(subject, sizeof subject, "call=%.10s errno=%.15s", verb,
                   strerrorname_np(error_to_errno(error)));
    report(REPORT_NOTICE, "call_failed", subject, "reason=\"%s: %s\"", shown,
           report_escape(reason, strlen(reason), said, sizeof said));
}
