/* SPDX-License-Identifier: Apache-2.0 */
/* Tells whether the positions in a log's text still hold behind its holes. */
#ifndef BROKER_LOG_REPAIR_HOLE_TEXT_H
#define BROKER_LOG_REPAIR_HOLE_TEXT_H

#include "log/log.h"

/* Whether a hole between the two offsets may have another size in this view than its records had.
 * Inside the monitor. */
bool log_holes_move_text(const struct log *log, enum log_view view, int64_t offset,
                         int64_t end_offset);

#endif
