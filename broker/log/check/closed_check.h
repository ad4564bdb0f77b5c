/* SPDX-License-Identifier: Apache-2.0 */
/* Looks for lost segments in a log that is not open. */
#ifndef BROKER_LOG_CHECK_CLOSED_CHECK_H
#define BROKER_LOG_CHECK_CLOSED_CHECK_H

#include "base/storage.h"

struct closed_check {
    bool is_suspect;   /* Only opening the log tells whether it is damaged. */
    uint32_t segments; /* How many were checked. */
};

/* Compares the sizes of the files with the list of segments (blocks). It writes nothing, so the log
 * may be opened or deleted meanwhile. */
struct closed_check log_closed_check(struct storage *storage, const char *directory);

#endif
