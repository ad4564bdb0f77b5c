/* SPDX-License-Identifier: Apache-2.0 */
/* Finds what a switch would leave behind. Unlike an obstacle, the operator can accept it. */
#include "mirror/control/order.h"

#include <inttypes.h>

/* Below min.insync.replicas the high watermark stands still, and acks=1 is still acknowledged. */
void mirror_doubts_of_ends(const struct mirror_job *job, struct doubts *doubts)
{
    for (uint32_t i = 0; i < job->ends.stats.count; i++) {
        const struct client_stat *stat = &job->ends.stats.each[i];
        const char *name = job->ends.topics[i]->name;
        int64_t high = stat->answer->high_watermark, end = stat->answer->log_end_offset;
        if (end > high)
            doubt_add(doubts, "records",
                      "%s/%d: the source's leader has the offsets %" PRId64 " to %" PRId64
                      ", but shows them to no reader until enough replicas are in sync",
                      name, stat->index, high, end - 1);
        else if (end < high)
            doubt_add(doubts, "comparison",
                      "%s/%d: the source's leader does not tell where its log ends, so records "
                      "that it has acknowledged with acks=1 may be missing",
                      name, stat->index);
    }
}

void mirror_doubts_find(const struct mirror_job *job, const char *patterns, struct doubts *doubts)
{
    (void)patterns;
    for (size_t i = 0; i < MIRROR_PASS_KINDS; i++)
        doubts_add_all(doubts, &job->passes[i].doubts);
}
