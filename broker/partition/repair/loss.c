/* SPDX-License-Identifier: Apache-2.0 */
/* Sums up the holes of a replica, and gives their records up. */
#include "partition/repair/loss.h"

#include "base/report.h"
#include "log/check/damage.h"
#include "partition/repair/reopening.h"
#include "partition/replica.h"

static void extent_add(struct loss_extent *loss, int64_t offset, int64_t end_offset)
{
    bool is_first = loss->count == 0;
    bool joins = !is_first && offset <= loss->end_offset && end_offset > loss->end_offset;
    loss->lost_offsets += end_offset - (joins ? loss->end_offset : offset);
    loss->count += !joins;
    if (is_first || offset < loss->offset)
        loss->offset = offset;
    if (end_offset > loss->end_offset)
        loss->end_offset = end_offset;
}

/* Only the checkpoints know what a log held that cannot be opened. */
static struct loss_extent offline_extent(const struct partition *partition)
{
    const struct log_directory *directory = partition->table->options.directory;
    struct loss_extent loss = {0};
    struct partition_glance glance;
    partition_glance(partition, &glance);
    int64_t end =
        log_directory_recovery_point(directory, partition->topic->directory, partition->index);
    extent_add(&loss, glance.log_start_offset,
               end > glance.high_watermark ? end : glance.high_watermark);
    return loss;
}

struct loss_extent loss_extent_of(const struct partition *partition)
{
    struct loss_extent loss = {0};
    if (!partition_is_damaged(partition))
        return loss;
    if (partition->role == PARTITION_OFFLINE)
        return offline_extent(partition);
    /* Damage that was found since the opening is no hole of the log yet. */
    struct log_damage found = partition->damage;
    bool is_listed = false;
    for (int64_t offset = 0; partition->log != NULL;) {
        struct log_damage hole = log_damage_from(partition->log, offset);
        if (hole.offset < 0)
            break;
        extent_add(&loss, hole.offset, hole.end_offset);
        is_listed |= hole.offset < found.end_offset && found.offset < hole.end_offset;
        offset = hole.end_offset;
    }
    if (!is_listed)
        extent_add(&loss, found.offset, found.end_offset);
    return loss;
}

struct emptying {
    struct partition_reopening reopening;
    struct log_patch patch;
};

static enum error holes_empty(struct partition_reopening *reopening,
                              struct log_open_options *options, struct failure *failure)
{
    const struct log_patch *patch = &container_of(reopening, struct emptying, reopening)->patch;
    /* A log whose directory is gone ends there, so that no offset is given twice. */
    if (options->recovery_point < patch->end_offset)
        options->recovery_point = patch->end_offset;
    return log_patch(options, patch, failure);
}

enum error loss_measure_await(struct procedure *self, struct partition *partition)
{
    struct partition_reopening reopening = {0};
    if (!partition_is_damaged(partition) || partition->role == PARTITION_OFFLINE ||
        partition->repair.stage == DAMAGE_MEASURED)
        return ERROR_NONE;
    return reopening_await(self, partition, &reopening);
}

enum error loss_accept_await(struct procedure *self, struct partition *partition,
                             struct loss_extent loss, struct text *why)
{
    struct emptying emptying = {.reopening.change = holes_empty,
                                .patch = {.offset = loss.offset, .end_offset = loss.end_offset}};
    enum error error = reopening_await(self, partition, &emptying.reopening);
    if (error != ERROR_NONE) {
        if (emptying.reopening.failure.code != ERROR_NONE)
            text_add(why, "%s: %s", emptying.reopening.failure.where, error_text(error));
        return error;
    }
    partition_report(partition, REPORT_WARNING, "loss_accepted",
                     "offset=%lld end_offset=%lld lost=\"the records of %lld offsets\"",
                     (long long)loss.offset, (long long)loss.end_offset,
                     (long long)loss.lost_offsets);
    if (!partition_is_damaged(partition))
        return ERROR_NONE;
    text_add(why, "the log has more damage than was known: see .health again");
    return ERROR_CORRUPT_MESSAGE;
}
