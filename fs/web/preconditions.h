/* SPDX-License-Identifier: Apache-2.0 */
/* If-Match and If-None-Match. A key's ETag is its version. Inside the monitor. */
#ifndef FS_WEB_PRECONDITIONS_H
#define FS_WEB_PRECONDITIONS_H

#include "fs/formats/version.h"
#include "fs/web/transfer.h"

/* Gives the response this ETag. Returns the status of a read: 200, 304 or 412. */
int precondition_check_read(struct transfer *transfer, const char *tag);

enum { KEY_TAG_BYTES = VERSION_TEXT_BYTES + 2 };

/* False: the open file is no key, or has no version. */
bool precondition_key_tag(const struct transfer *transfer, char ret_tag[KEY_TAG_BYTES]);

/* Turns a change with a precondition into a write to `.keys/.versioned`, or refuses it. False: it
 * has none, and the transfer goes on. Without `stored` it is always refused. */
bool precondition_takes_change(struct transfer *transfer);

/* Whether the action has failed because of a condition, in a header, a name or a line. */
bool precondition_has_failed(const struct session *session);

#endif
