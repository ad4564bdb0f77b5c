/* SPDX-License-Identifier: Apache-2.0 */
/* A leader that was elected from outside the ISR may run on an old copy of its disk. It serves no
 * client until the other replicas have compared their logs with its own.
 *
 *   follower fetches --its log is a prefix of the leader's--> counts as compared
 *        '--its log goes further--> LEADER_CLAIM: it leads, and compares in turn
 *   all have compared, or the time is over --> the leader's first ISR_CHANGE: it serves
 *
 * A claim always comes from a log with a higher (last epoch, end offset), so claims end. A replica
 * that comes too late sets its conflicting records aside (truncation.c). */
#include "partition/comparison.h"

#include "base/assertion.h"
#include "base/report.h"
#include "log/check/damage.h"
#include "partition/check/inquest.h"
#include "partition/replica.h"
#include "partition/step_back.h"

enum {
    /* Nodes that lost their power together do not come back in the same instant. */
    AWAY_WAIT_MS = 2000,
    /* A replica with a full or damaged disk is up and never fetches. */
    UP_WAIT_MS = 10000,
    /* A log that may have lost its end waits so long for the first other replica. */
    FIRST_WAIT_MS = 30000
};

bool partition_leads(const struct partition *partition)
{
    return partition->role == PARTITION_LEADER && !partition->comparing &&
           !partition->is_restoring && !partition->awaits_pieces;
}

static bool any_has_compared(const struct followers *followers)
{
    for (uint32_t i = 0; i < followers->count; i++) {
        if (followers->each[i].end_offset >= 0)
            return true;
    }
    return false;
}

bool comparison_waits(const struct partition *partition)
{
    const struct partition_table_options *options = &partition->table->options;
    struct partition_quorum *quorum = options->quorum;
    const struct followers *followers = partition->followers;
    int64_t waited_ms = executor_monotonic_ms(options->executor) - partition->epoch_begun_ms;
    ASSERT(partition->role == PARTITION_LEADER && partition->comparing);
    if (opening_inquest(partition) != NULL)
        return true;
    /* An unclean election has given up the records of the replicas that are down. */
    bool may_lack_end = partition->may_lack_end || partition->opening != NULL;
    if (may_lack_end && !partition->recovering && followers != NULL &&
        !any_has_compared(followers) && waited_ms < FIRST_WAIT_MS)
        return true;
    for (uint32_t i = 0; followers != NULL && i < followers->count; i++) {
        int32_t id = followers->each[i].node_id;
        if (id == options->node_id || followers->each[i].end_offset >= 0 ||
            quorum->node_epoch(quorum, id) < 0)
            continue;
        bool is_away = !quorum->may_join_isr(quorum, id) || step_back_is_for_link(partition, id);
        if (waited_ms < (is_away ? AWAY_WAIT_MS : UP_WAIT_MS))
            return true;
    }
    return false;
}

/* After a crash, the holes end at the last checkpoint. If they were filled up to there after the
 * comparison, a follower would cut the committed records behind them. */
bool comparison_invites(const struct partition *partition, int32_t last_epoch, int64_t offset,
                        struct partition_divergence *ret_divergence)
{
    int64_t end = log_end_offset(partition->log);
    int32_t epoch = log_epoch_latest(partition->log);
    if (log_damage(partition->log).offset < 0 || last_epoch < 0 || last_epoch < epoch ||
        offset <= end)
        return false;
    /* A hole at the end may have taken its epochs along. */
    if (epoch < 0 || log_damage_from(partition->log, end - 1).offset >= 0)
        epoch = last_epoch;
    *ret_divergence = (struct partition_divergence){.epoch = epoch, .end_offset = end};
    return true;
}

/* A higher last epoch alone is not enough. A leader can commit records of an older epoch, which a
 * replica outside the ISR lacks although it holds uncommitted records of a newer one. */
static bool is_better(const struct partition *partition, struct partition_divergence divergence,
                      int64_t offset)
{
    /* A mirror's switch has left these records of its source out. They could open a transaction. */
    if (partition->mirroring.sealed_epoch > 0 &&
        log_epoch_latest(partition->log) < partition->mirroring.sealed_epoch &&
        offset >= partition->mirroring.sealed_offset && offset >= partition->high_watermark)
        return false;
    /* This node led last, and committed nothing above its high watermark. Those records could not
     * cross the bad link, so after a claim this node would only give the leadership up again. */
    if (partition->ceded_epoch > 0 && partition->ceded_epoch == partition->leader_epoch &&
        offset >= partition->high_watermark)
        return false;
    /* Otherwise the leader has records of an epoch after our last. */
    bool goes_further = divergence.end_offset == divergence.leader_end_offset;
    bool contains_leaders = offset == divergence.leader_end_offset;
    return goes_further && offset < log_end_offset(partition->log) &&
           (contains_leaders || offset < partition->high_watermark || partition->is_eligible ||
            partition->recovering);
}

bool comparison_claims(struct partition *partition, struct partition_divergence divergence,
                       int64_t offset)
{
    struct partition_quorum *quorum = partition->table->options.quorum;
    if (!partition->comparing)
        return false;
    if (partition->isr_changing) /* A claim under way relies on the log as it is. */
        return true;
    if (!is_better(partition, divergence, offset))
        return false;
    if (partition_disk_fails(partition)) /* It cannot lead now, and may be able to in time. */
        return true;
    /* The new leader vouches for the committed records, so it needs them on stable storage. */
    if (partition_own_vote(partition) < log_end_offset(partition->log)) {
        partition_sync_vote(partition);
        return true;
    }
    bool leader_is_sound = offset >= partition->high_watermark;
    if (quorum->claim(quorum, partition, leader_is_sound) != ERROR_NONE)
        return true; /* The next fetch tries again. */
    partition->isr_changing = true;
    partition_report(partition, REPORT_INFO, "leadership_claimed",
                     "end=%lld high_watermark=%lld leader=%d leader_end=%lld",
                     (long long)log_end_offset(partition->log),
                     (long long)partition->high_watermark, (int)partition->leader,
                     (long long)divergence.leader_end_offset);
    return true;
}

void partition_claim_ended(struct partition *partition, enum error error)
{
    (void)error; /* After a refusal the next fetch meets the same divergence. */
    ASSERT(partition->isr_changing);
    partition->isr_changing = false;
    isr_consider(partition);
}

/* The epochs of a mirror's batches do not tell when they were written here. */
bool comparison_is_doubted(const struct partition *partition)
{
    return partition->doubted_epoch > 0 &&
           log_epoch_latest(partition->log) < partition->doubted_epoch &&
           (!partition_is_mirrored(partition) ||
            partition->agreed_epoch < partition->doubted_epoch);
}

/* The high watermark lags behind the acknowledgements, after a crash by a checkpoint interval. So
 * records above it count too, if a doubted leader has taken over since they were written. */
bool comparison_keeps(const struct partition *partition, int64_t offset)
{
    if (offset >= log_end_offset(partition->log))
        return false;
    if (partition_mirrors(partition)) /* It is rewound. */
        return true;
    return offset < partition->high_watermark || comparison_is_doubted(partition);
}
