/* SPDX-License-Identifier: Apache-2.0 */
/* A follower's log made a prefix of its leader's: by epochs, never by the high watermark (KIP-101,
 * KIP-279), or begun anew where the leader's begins. */
#include "partition/replica.h"

#include "base/assertion.h"
#include "base/report.h"
#include "log/backlog.h"
#include "log/set_aside.h"
#include "partition/comparison.h"
#include "partition/stale_producers.h"

/* The copy of the records that a cut removes. The pool thread owns it during the loan. */
struct aside_copy {
    int64_t wall_clock_ms;
    enum error error;
    char path[SET_ASIDE_PATH_BYTES];
};

static void truncation_finished(struct task *task)
{
    struct partition_truncation *truncation = container_of(task, struct partition_truncation, task);
    struct partition *partition = truncation->partition;
    truncation->done(truncation); /* Which may free it. */
    partition_unref(partition);
}

static void truncation_end(struct partition_truncation *truncation, enum error error)
{
    struct partition *partition = truncation->partition;
    log_lookup_end(&truncation->lookup);
    memory_free(truncation->aside);
    truncation->aside = NULL;
    truncation->error = error;
    truncation->task.run = truncation_finished;
    executor_post(partition->table->options.executor, &truncation->task);
}

/* Kafka: AbstractFetcherThread.getOffsetTruncationState. */
static int64_t truncation_offset(const struct partition *partition,
                                 struct partition_divergence divergence)
{
    int64_t offset = log_end_offset(partition->log);
    int32_t own_epoch;
    int64_t own_end;
    log_epoch_end(partition->log, divergence.epoch, &own_epoch, &own_end);
    if (own_epoch >= 0 && own_end < offset)
        offset = own_end;
    /* An epoch the leader knows and we do not: what is left is asked about again. */
    bool common = own_epoch < 0 || own_epoch == divergence.epoch;
    if (common && divergence.end_offset < offset)
        offset = divergence.end_offset;
    return offset;
}

static void report_loss(struct partition *partition, int64_t offset, const char *why)
{
    if (partition->high_watermark <= log_start_offset(partition->log))
        return; /* The log has no committed record, as after a rewind to its start. */
    partition_report(partition, REPORT_WARNING, "committed_records_given_up",
                     "from=%lld high_watermark=%lld leader=%d leader_epoch=%d reason=\"%s\" "
                     "lost=\"records from that offset on, which the leader does not have\" "
                     "do=\"nothing after an unclean election; otherwise check the leader's disk\"",
                     (long long)offset, (long long)partition->high_watermark,
                     (int)partition->leader, (int)partition->leader_epoch, why);
}

/* ---- the loan ---- */

static struct partition_truncation *truncation_of(struct log_loan *loan)
{
    return container_of(loan, struct partition_truncation, loan);
}

static enum error cut_begin(struct log_loan *loan)
{
    struct partition_truncation *truncation = truncation_of(loan);
    if (truncation->aside == NULL && !truncation->is_set_aside &&
        truncation->offset < loan->partition->high_watermark)
        report_loss(loan->partition, truncation->offset, "the leader's log parts from ours there");
    return ERROR_NONE;
}

static enum error cut_run(struct log_loan *loan, struct log *log)
{
    const struct partition_truncation *truncation = truncation_of(loan);
    struct aside_copy *aside = truncation->aside;
    if (aside != NULL) {
        aside->error = set_aside_tail(log, truncation->offset, aside->wall_clock_ms, aside->path);
        if (aside->error != ERROR_NONE && aside->error != ERROR_NOT_FOUND)
            return aside->error;
    }
    /* Retention has passed the place where the logs part. The leader's new records lie below our
     * start then, and a log that kept that start would be in sync without them. */
    if (truncation->offset < log_start_offset(log))
        return log_reset(log, truncation->offset);
    return log_truncate(log, truncation->offset);
}

/* False: the records could not be copied, and the log was left as it is. */
static bool report_aside(struct partition *partition, const struct partition_truncation *truncation)
{
    const struct aside_copy *aside = truncation->aside;
    long long end = partition->lent.position.end_offset;
    if (aside->error == ERROR_NOT_FOUND) /* Compaction has left no record there. */
        return true;
    if (aside->error != ERROR_NONE) {
        partition_report(partition, REPORT_ERROR, "set_aside_failed",
                         "from=%lld end=%lld error=\"%s\" lost=nothing do=\"free space or check "
                         "the disk: this replica stays out of sync until it can copy the records "
                         "that the leader lacks\"",
                         (long long)truncation->offset, end, error_text(aside->error));
        return false;
    }
    partition_report(partition, REPORT_WARNING, "records_set_aside",
                     "from=%lld end=%lld committed_until=%lld file=%s lost=\"these records, until "
                     "they are put back\" do=\"see AFTER A DISASTER in topicfs-cluster(7)\"",
                     (long long)truncation->offset, end, (long long)partition->high_watermark,
                     aside->path);
    return true;
}

static void cut_done(struct log_loan *loan, struct partition *partition, enum error error)
{
    struct partition_truncation *truncation = truncation_of(loan);
    if (truncation->aside != NULL && !report_aside(partition, truncation)) {
        if (error == ERROR_CORRUPT_MESSAGE)
            partition_suspect(partition, truncation->offset, SIZE_MAX);
        truncation_end(truncation, error);
        return;
    }
    int64_t end = log_end_offset(partition->log);
    if (end < partition->high_watermark)
        partition->high_watermark = end;
    followers_begin_anew(partition);
    partition_report(partition, REPORT_INFO, "truncated", "offset=%lld end=%lld leader_epoch=%d",
                     (long long)end, (long long)partition->lent.position.end_offset,
                     (int)partition->leader_epoch);
    renewal_check_log(partition, error, "truncation_failed");
    if (error == ERROR_CORRUPT_MESSAGE) /* Anywhere: a cut reads the producers' batches again. */
        partition_suspect(partition, log_start_offset(partition->log), SIZE_MAX);
    truncation_end(truncation, error);
}

static enum error reset_begin(struct log_loan *loan)
{
    struct partition *partition = loan->partition;
    int64_t offset = truncation_of(loan)->offset;
    if (offset < partition->high_watermark)
        report_loss(partition, offset, "the leader's log ends there");
    partition_report(partition, REPORT_INFO, "begun_anew",
                     "offset=%lld before=%lld reason=\"the leader's log begins there\"",
                     (long long)offset, (long long)log_end_offset(partition->log));
    return ERROR_NONE;
}

static enum error reset_run(struct log_loan *loan, struct log *log)
{
    return log_reset(log, truncation_of(loan)->offset);
}

static void reset_done(struct log_loan *loan, struct partition *partition, enum error error)
{
    partition->high_watermark = log_visible_offset(partition->log);
    if (partition_mirrors(partition)) {
        followers_begin_anew(partition);
        partition_tell(partition, PARTITION_NEWS_END | PARTITION_NEWS_START);
    }
    renewal_check_log(partition, error, "truncation_failed");
    truncation_end(truncation_of(loan), error);
}

/* A cut may take the marker of an older transaction, which is then open too. */
static enum error unwind_run(struct log_loan *loan, struct log *log)
{
    enum { CUTS_MAX = 16 };
    struct log_producer open;
    enum error error = ERROR_NONE;
    for (int cuts = 0; error == ERROR_NONE && log_oldest_transaction(log, &open); cuts++) {
        if (cuts == CUTS_MAX || open.current_transaction_start_offset <= log_local_start(log))
            return reset_run(loan, log);
        error = log_truncate(log, open.current_transaction_start_offset);
    }
    return error;
}

/* The records come back with other text positions, which open files must learn. */
static void retreat_done(struct log_loan *loan, struct partition *partition, enum error error)
{
    renewal_readers_detach(partition);
    reset_done(loan, partition, error);
}

static struct partition_adoption *adoption_of(struct partition_truncation *truncation)
{
    return container_of(truncation, struct partition_adoption, truncation);
}

static enum error adopt_run(struct log_loan *loan, struct log *log)
{
    const struct partition_adoption *adoption = adoption_of(truncation_of(loan));
    return log_pieces_adopt(log, adoption->pieces, adoption->piece_count, adoption->start_offset,
                            adoption->last_payload);
}

static void adopt_done(struct log_loan *loan, struct partition *partition, enum error error)
{
    if (error == ERROR_NONE) {
        partition_report(partition, REPORT_INFO, "begun_behind_pieces",
                         "log_start_offset=%lld local_start=%lld",
                         (long long)log_start_offset(partition->log),
                         (long long)log_local_start(partition->log));
        followers_begin_anew(partition);
        unsettled_adopted(partition);
    }
    reset_done(loan, partition, error);
    if (partition->role == PARTITION_LEADER)
        partition_tell(partition, PARTITION_NEWS_END | PARTITION_NEWS_START);
}

static const struct log_loan_kind adopt = {NULL, adopt_run, adopt_done, .cuts = true};
static const struct log_loan_kind cut = {cut_begin, cut_run, cut_done, .cuts = true};
static const struct log_loan_kind recut = {cut_begin, cut_run, cut_done, .cuts = true};
static const struct log_loan_kind reset = {reset_begin, reset_run, reset_done, .cuts = true};
static const struct log_loan_kind restart = {NULL, reset_run, reset_done, .cuts = true};
static const struct log_loan_kind forget = {NULL, reset_run, reset_done, .cuts = true};
static const struct log_loan_kind unwind = {NULL, unwind_run, retreat_done, .cuts = true};
static const struct log_loan_kind retreat = {NULL, reset_run, retreat_done, .cuts = true};

/* ---- before it ---- */

static void truncation_attempt(struct task *task);

static void truncation_looked_up(struct log_lookup *lookup)
{
    truncation_attempt(&container_of(lookup, struct partition_truncation, lookup)->task);
}

static void truncation_checkpointed(struct checkpoint_wait *wait, enum error error)
{
    struct partition_truncation *truncation =
        container_of(wait, struct partition_truncation, checkpoint);
    struct partition *partition = truncation->partition;
    partition->cuts_expected--;
    partition->checkpoint_owed = error != ERROR_NONE || partition->cuts_expected > 0;
    if (error == ERROR_NONE)
        truncation_attempt(&truncation->task);
    else
        truncation_end(truncation, error);
}

/* The next open would take what is cut now for damage, and the cleaner what comes in its place for
 * compacted. The offsets that say so are lowered: a checkpoint is owed then. */
static enum error checkpoint_lower(struct partition *partition, int64_t offset)
{
    struct log_directory *directory = partition->table->options.directory;
    const char *topic = partition->topic->directory;
    bool compacted = log_directory_cleaned_offset(directory, topic, partition->index) > offset;
    bool synced = log_directory_recovery_point(directory, topic, partition->index) > offset;
    enum error error = ERROR_NONE;
    partition->checkpoint_owed = partition->checkpoint_owed || synced || compacted;
    if (synced)
        error = log_directory_set(directory, topic, partition->index, offset, -1, -1);
    if (error == ERROR_NONE && compacted)
        error = log_directory_note_cleaned(directory, topic, partition->index, offset);
    return error;
}

/* The same for a follower's log start: the next open would raise it over the leader's records. */
static enum error checkpoint_lower_start(const struct partition_truncation *truncation)
{
    struct partition *partition = truncation->partition;
    int64_t offset = truncation->offset;
    struct log_directory *directory = partition->table->options.directory;
    const char *topic = partition->topic->directory;
    bool follows = partition->role == PARTITION_FOLLOWER || partition_mirrors(partition);
    if ((!follows && truncation->kind != &recut) ||
        log_directory_start_offset(directory, topic, partition->index) <= offset)
        return ERROR_NONE;
    partition->checkpoint_owed = true;
    return log_directory_set(directory, topic, partition->index, -1, offset, -1);
}

/* The leader has already counted the log's end. If a crash interrupts the reset, the stored log
 * start makes the next opening return to that end. */
static enum error checkpoint_raise_start(struct partition *partition, int64_t offset)
{
    struct log_directory *directory = partition->table->options.directory;
    const char *topic = partition->topic->directory;
    if (log_directory_start_offset(directory, topic, partition->index) >= offset)
        return ERROR_NONE;
    partition->checkpoint_owed = true;
    return log_directory_set(directory, topic, partition->index, -1, offset, -1);
}

/* Whether compaction may have used committed records that the leader lacks. It has then removed
 * values that are the newest of their keys again. A crash can lose the cleaned offset, so every
 * sealed segment counts. */
static bool may_lack_values(const struct partition *partition, int64_t offset)
{
    const struct log *log = partition->log;
    return partition->role == PARTITION_FOLLOWER && partition->topic->config.compacted &&
           log_start_offset(log) < offset && offset < log_sealed_offset(log, log_end_offset(log)) &&
           (offset < partition->high_watermark || comparison_is_doubted(partition));
}

/* Sets the offset to cut at; the recovery point must not lie above *ret_end. */
static enum error cut_find(struct partition_truncation *truncation, int64_t *ret_end)
{
    struct log *log = truncation->partition->log;
    struct partition_divergence divergence = truncation->divergence;
    truncation->offset = truncation_offset(truncation->partition, divergence);
    bool shorter =
        truncation->offset < log_end_offset(log) || log_epoch_latest(log) > divergence.epoch;
    /* An answer that changes nothing would come again and again. */
    if (divergence.epoch < 0 || divergence.end_offset < 0 || !shorter)
        return ERROR_CORRUPT_MESSAGE;
    if (comparison_claims(truncation->partition, divergence, truncation->offset))
        return ERROR_LEADER_NOT_AVAILABLE;
    if (may_lack_values(truncation->partition, truncation->offset)) {
        /* An empty replica must not be elected. The repair gives up its place first. */
        if (role_may_be_elected(truncation->partition)) {
            repair_outdated(truncation->partition);
            return ERROR_STORAGE;
        }
        truncation->offset = log_start_offset(log);
    }
    *ret_end = log_truncation_floor(log, truncation->offset, &truncation->lookup);
    return ERROR_NONE;
}

static void aside_prepare(struct partition_truncation *truncation)
{
    struct partition *partition = truncation->partition;
    if ((truncation->kind != &cut && truncation->kind != &recut) || truncation->is_set_aside ||
        !comparison_keeps(partition, truncation->offset))
        return;
    truncation->aside = memory_new(sizeof *truncation->aside);
    truncation->aside->wall_clock_ms = executor_wall_clock_ms(partition->table->options.executor);
}

static enum error log_await(struct partition_truncation *truncation)
{
    struct partition *partition = truncation->partition;
    if (truncation->kind == &recut) /* Everybody else waits for this cut. */
        return partition->log == NULL || partition->deleted ||
                       partition_log_is_stopped(partition) || partition->table->closing
                   ? ERROR_STORAGE
                   : ERROR_NONE;
    enum error error = replica_follows(partition, truncation->leader_epoch);
    return error == ERROR_NONE ? partition_need_log(partition, &truncation->lookup) : error;
}

/* Damaged records cannot be set aside, and a patch for them may be under way. */
static enum error damage_respect(const struct partition_truncation *truncation)
{
    struct partition *partition = truncation->partition;
    if (truncation->kind == &recut || !partition_is_damaged(partition) ||
        (truncation->kind != &adopt && truncation->offset >= partition->repair.damage_end))
        return ERROR_NONE;
    condition_step(partition, ON_MISFIT);
    isr_retry_later(partition);
    return ERROR_STORAGE;
}

/* From the top after every wait: the role is checked in the same stay in which the loan begins. */
static void truncation_attempt(struct task *task)
{
    struct partition_truncation *truncation = container_of(task, struct partition_truncation, task);
    struct partition *partition = truncation->partition;
    int64_t end = 0;
    if (queue_is_busy(partition)) {
        queue_behind(partition, task);
        return;
    }
    enum error error = log_await(truncation);
    if (error == ERROR_NONE && truncation->kind == &cut)
        error = cut_find(truncation, &end);
    if (log_lookup_wait(&truncation->lookup, partition->table->options.executor,
                        truncation_looked_up))
        return;
    if (error == ERROR_NONE)
        error = damage_respect(truncation);
    if (error == ERROR_NONE)
        error = checkpoint_lower(partition, end);
    if (error == ERROR_NONE && truncation->kind != &adopt)
        error = checkpoint_lower_start(truncation);
    if (error == ERROR_NONE && truncation->kind == &forget)
        error = checkpoint_raise_start(partition, truncation->offset);
    if (error == ERROR_NONE && !partition->checkpoint_owed)
        aside_prepare(truncation);
    if (error != ERROR_NONE) {
        truncation_end(truncation, error);
    } else if (partition->checkpoint_owed) {
        partition->cuts_expected++;
        checkpoint_await(partition->table, &truncation->checkpoint, truncation_checkpointed);
    } else {
        partition->leader_start = partition->advance_start = 0;
        loan_now(partition, &truncation->loan, truncation->kind);
    }
}

static void truncation_begin(struct partition *partition, int32_t leader_epoch,
                             struct partition_truncation *truncation,
                             const struct log_loan_kind *kind)
{
    list_init(&truncation->task.link);
    truncation->task.run = truncation_attempt;
    truncation->partition = partition_ref(partition);
    truncation->leader_epoch = leader_epoch;
    truncation->kind = kind;
    truncation->aside = NULL;
    truncation->lookup = (struct log_lookup){0};
    truncation_attempt(&truncation->task);
}

void partition_truncate_replica(struct partition *partition, int32_t leader_epoch,
                                struct partition_divergence divergence,
                                struct partition_truncation *truncation)
{
    truncation->divergence = divergence;
    truncation_begin(partition, leader_epoch, truncation, &cut);
}

void partition_reset_replica(struct partition *partition, int32_t leader_epoch, int64_t offset,
                             struct partition_truncation *truncation)
{
    ASSERT(offset >= 0);
    truncation->offset = offset;
    truncation_begin(partition, leader_epoch, truncation, &reset);
}

void truncation_restart(struct partition *partition, int32_t leader_epoch, int64_t offset,
                        struct partition_truncation *truncation)
{
    truncation->offset = offset;
    truncation_begin(partition, leader_epoch, truncation, &restart);
}

void truncation_retreat(struct partition *partition, int32_t leader_epoch, int64_t offset,
                        bool keeps_front, struct partition_truncation *truncation)
{
    truncation->offset = offset;
    truncation_begin(partition, leader_epoch, truncation, keeps_front ? &unwind : &retreat);
}

void truncation_rewind(struct partition *partition, int64_t offset,
                       struct partition_truncation *truncation)
{
    truncation->offset = offset;
    truncation_begin(partition, partition->leader_epoch, truncation, &recut);
}

void partition_adopt(struct partition *partition, int32_t leader_epoch,
                     struct partition_adoption *adoption)
{
    truncation_begin(partition, leader_epoch, &adoption->truncation, &adopt);
}

/* ---- producer state that no epoch vouches for ---- */

static void producer_found(void *context, const struct log_producer *producer)
{
    (void)producer;
    *(bool *)context = true;
}

bool partition_may_have_stale_producers(const struct partition *partition, int64_t leader_start)
{
    if (partition->agreed_epoch >= partition->leader_epoch)
        return false;
    struct partition_position own = loan_position(partition);
    if (own.end_offset == 0 || own.last_epoch == partition->leader_epoch)
        return false;
    bool lacks_epochs = own.end_offset == leader_start ||
                        (own.end_offset == own.log_start_offset && own.last_epoch < 0);
    /* Only a leader from outside the ISR can lack committed records. */
    bool is_doubted = partition->doubted_epoch > 0 && own.last_epoch < partition->doubted_epoch &&
                      partition->agreed_epoch < partition->doubted_epoch;
    if (!lacks_epochs || (own.high_watermark >= own.end_offset && !is_doubted))
        return false;
    if (partition->log == NULL) /* It is lent, and cannot be asked. */
        return true;
    bool has_producers = false;
    log_producer_each(partition->log, producer_found, &has_producers);
    return has_producers;
}

void partition_drop_stale_producers(struct partition *partition, int32_t leader_epoch,
                                    struct partition_truncation *truncation)
{
    truncation->offset = loan_position(partition).end_offset;
    truncation_begin(partition, leader_epoch, truncation, &forget);
}
