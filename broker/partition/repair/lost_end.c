/* SPDX-License-Identifier: Apache-2.0 */
/* A leader has lost its log, and does not know where that ended. It asks its followers, one after
 * the other, whether they have any records. */
#include "partition/repair/peer_read.h"
#include "partition/replica.h"

struct inquiry {
    struct peer_read read; /* Counts its partition. */
    int32_t leader_epoch;
    uint32_t next_follower;
    bool has_records;
    bool has_missed_peer;
};

/* False: the inquiry is over. */
static bool follower_ask(struct inquiry *inquiry)
{
    struct partition *partition = inquiry->read.partition;
    struct partition_peers *peers = partition->table->repairs.peers;
    const struct followers *followers = partition->followers;
    if (partition->deleted || partition->table->closing || peers == NULL || followers == NULL ||
        partition->leader_epoch != inquiry->leader_epoch)
        return false;
    while (!inquiry->has_records && inquiry->next_follower < followers->count) {
        inquiry->read.node_id = followers->each[inquiry->next_follower++].node_id;
        if (inquiry->read.node_id != partition->table->options.node_id)
            return peers->read(peers, &inquiry->read) == ERROR_NONE;
    }
    partition->repair.verdict = inquiry->has_records       ? VERDICT_NEEDS_ELECTION
                                : inquiry->has_missed_peer ? VERDICT_OPEN
                                                           : VERDICT_EXHAUSTED;
    return false;
}

static void inquiry_proceed(struct inquiry *inquiry)
{
    struct partition *partition = inquiry->read.partition;
    if (follower_ask(inquiry))
        return;
    repair_ended(partition, false);
    memory_free(inquiry);
    partition->table->works_under_way--;
    partition_unref(partition);
}

static void follower_answered(struct peer_read *read, enum error error,
                              const struct peer_answer *answer, struct slice records)
{
    (void)records;
    struct inquiry *inquiry = container_of(read, struct inquiry, read);
    struct partition_quorum *quorum = read->partition->table->options.quorum;
    inquiry->has_records = error == ERROR_NONE && answer->end_offset > 0;
    inquiry->has_missed_peer |= error != ERROR_NONE && error != ERROR_CORRUPT_MESSAGE &&
                                quorum->node_epoch(quorum, read->node_id) >= 0;
    inquiry_proceed(inquiry);
}

void lost_end_inquire(struct partition *partition)
{
    struct inquiry *inquiry = memory_allocate(sizeof *inquiry);
    if (inquiry == NULL) {
        repair_ended(partition, false);
        return;
    }
    /* No records come from behind the end of a log, and its holes cause no error. */
    inquiry->read =
        (struct peer_read){.partition = partition_ref(partition),
                           .question = {.offset = INT64_MAX - 1, .epoch = -1, .fills_hole = true},
                           .done = follower_answered};
    inquiry->leader_epoch = partition->leader_epoch;
    partition->table->works_under_way++;
    inquiry_proceed(inquiry);
}
