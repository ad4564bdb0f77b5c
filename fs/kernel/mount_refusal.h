/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out why the system refuses a FUSE mount, and what the user can do about it. */
#ifndef FS_MOUNT_REFUSAL_H
#define FS_MOUNT_REFUSAL_H

#include "base/error.h"

#include <stdbool.h>

/* Call it in the process whose mount has failed. Returns NOT_PERMITTED, with the text
 * "cannot mount PATH: CAUSE; REMEDY". The text leaves room for MOUNT_REFUSAL_ALTERNATIVE. */
enum error mount_refusal_explain(const char *path, bool allow_other, struct failure *failure);

#define MOUNT_REFUSAL_ALTERNATIVE "; or use --no-mount"

/* Cuts the remedy off such a text, and returns it. NULL: it is another failure. */
const char *mount_refusal_take_remedy(struct failure *failure);

#endif
