/* SPDX-License-Identifier: Apache-2.0 */
/* Sums up where the sealed segments end, and how large they are. */
#include "log/layout.h"

#include "base/crc32c.h"
#include "log/log_state.h"

uint32_t log_layout_checksum(struct log *log)
{
    struct log_front *front = &log->front;
    for (; front->layout_count + 1 < log->segment_count; front->layout_count++) {
        uint32_t i = front->layout_count;
        const uint64_t facts[] = {(uint64_t)log->segments[i + 1]->place.base_offset,
                                  log->segments[i]->size_bytes};
        front->layout_checksum = crc32c(front->layout_checksum, facts, sizeof facts);
    }
    return front->layout_checksum;
}
