/* SPDX-License-Identifier: Apache-2.0 */
/* Renders the reason at each open, so it follows the name service. */
#include "fs/kinds/status/refusal.h"

#include "base/admission.h"
#include "fs/kinds/values/small_file.h"

static void refusal_render(struct node_op *op)
{
    char reason[ADMISSION_REASON_BYTES];
    const struct applicant user = {.uid = (uid_t)op->op.inode->index};
    admission_explain(op->op.tree->admission, &user, reason);
    text_add(&op->text, "%s\n", reason);
    node_op_done(op, ERROR_NONE);
}

const struct inode_class refusal_class = {
    .name = "refusal",
    .mode = S_IFREG | 0444,
    .file = &report_file_ops,
    .render = refusal_render,
};
