/* SPDX-License-Identifier: Apache-2.0 */
/* A leader has lost its log, and does not know where that ended. It asks its followers, one after
 * the other, whether they have any records. */
#include "partition/repair/attempt.h"
#include "partition/replica.h"

void lost_end_run(struct procedure *self)
{
    /* No records come from behind the end of a log, and its holes cause no error. */
    const struct peer_question question = {
        .offset = INT64_MAX - 1, .epoch = -1, .fills_hole = true};
    struct attempt *attempt = attempt_of(self);
    struct partition_quorum *quorum = attempt->partition->table->options.quorum;
    int32_t peers[PARTITION_REPLICAS_MAX];
    uint32_t count = attempt_peers(attempt, peers);
    enum repair_verdict verdict = VERDICT_EXHAUSTED;
    for (uint32_t i = 0; i < count && verdict != VERDICT_NEEDS_ELECTION; i++) {
        enum error error = attempt_ask_await(attempt, peers[i], question);
        if (error == ERROR_INTERRUPTED)
            return;
        if (error == ERROR_NONE && attempt->answer.end_offset > 0)
            verdict = VERDICT_NEEDS_ELECTION;
        else if (error != ERROR_NONE && error != ERROR_CORRUPT_MESSAGE &&
                 quorum->node_epoch(quorum, peers[i]) >= 0)
            verdict = VERDICT_OPEN;
    }
    if (!attempt_is_void(attempt))
        attempt->partition->repair.verdict = verdict;
}
