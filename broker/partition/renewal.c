/* SPDX-License-Identifier: Apache-2.0 */
/* A replica that cannot keep its promise gives up its place, and one that no patch can mend then
 * begins anew.
 *
 *   open, scrub, a read, a follower's word --> damage known --.
 *   a leader's disk fails ------------------------------------+--> REPLICA_YIELD
 *                                                                       | applied
 *                          another leads, if it led <-------------------+
 *                          repair/repair.c mends the log, or has it copied
 *
 * Damage is remembered on disk before that is proposed. The quorum refuses where nobody else is up
 * who has every committed record: then what is sound is served on, and this is asked again. A crash
 * at any moment finds the damage again, or no log. */
#include "partition/replica.h"

#include "base/assertion.h"
#include "base/report.h"
#include "log/check/damage.h"
#include "partition/check/found.h"
#include "partition/cleaner.h"

/* A leader whose disk failed, and who leads again, handed on to one no better off, or to one that
 * is gone. Two such would hand the partition to each other without end. */
enum { YIELD_REST_MS = 10000 };

bool partition_is_damaged(const struct partition *partition)
{
    if (partition->damage.offset < 0)
        return false;
    /* Or retention, or a deletion of records, has taken it away. */
    int64_t start = loan_position(partition).log_start_offset;
    return partition->damage.offset >= start || partition->damage.end_offset > start;
}

int64_t partition_damage(const struct partition *partition)
{
    if (!partition_is_damaged(partition))
        return -1;
    int64_t start = loan_position(partition).log_start_offset;
    return partition->damage.offset > start ? partition->damage.offset : start;
}

static void damage_note(struct partition *partition, const struct log_damage *damage)
{
    struct partition_repair *repair = &partition->repair;
    const struct log *log = partition->log;
    struct log_damage last = *damage;
    for (struct log_damage next; (next = log_damage_from(log, last.end_offset)).offset >= 0;)
        last = next;
    bool is_new =
        damage->offset != partition->damage.offset || last.end_offset > repair->damage_end;
    partition->damage = *damage;
    repair->damage_end = last.end_offset;
    repair->stage = log_damage(log).offset == damage->offset ? DAMAGE_MEASURED : DAMAGE_FOUND;
    if (damage->offset < 0 || log_epoch_at(log, last.end_offset - 1) < 0)
        repair->place = DAMAGE_WITHOUT_EPOCH;
    else
        repair->place = last.end_offset < log_end_offset(log) ? DAMAGE_INSIDE : DAMAGE_AT_END;
    repair->findings++;
    repair->wants_measure = false;
    if (is_new) {
        repair->verdict = VERDICT_OPEN;
        repair->backup_lacks = false;
        condition_step(partition, ON_NEW_DAMAGE);
    }
}

void renewal_found(struct partition *partition, const struct log_damage *damage)
{
    damage_note(partition, damage);
    partition_report(partition, REPORT_ERROR, "log_damaged",
                     "offset=%lld segment=%lld position=%llu lost=\"nothing that another replica "
                     "has\" do=\"check the disk; the records are fetched from another replica or "
                     "the backup; where none has them, see .health\"",
                     (long long)damage->offset, (long long)damage->segment_base_offset,
                     (unsigned long long)damage->position);
}

void renewal_opened(struct partition *partition)
{
    struct log_damage damage = log_damage(partition->log);
    if (damage.offset >= 0 && damage.offset != partition->damage.offset)
        renewal_found(partition, &damage);
    else
        damage_note(partition, &damage);
}

/* A change that stopped half way has left files that only opening the log puts right. */
bool renewal_check_log(struct partition *partition, enum error error, const char *event)
{
    if (!log_has_failed(partition->log) || partition_log_is_stopped(partition))
        return false;
    bool is_shortage = error_is_shortage(error);
    partition_report(partition, REPORT_ERROR, event, "error=\"%s\" lost=nothing do=\"%s\"",
                     error_text(error),
                     is_shortage ? error_advice(error)
                                 : "check the disk; this replica takes no writes until it is "
                                   "copied from another, or the node restarts");
    condition_fail(partition, is_shortage ? LOG_HALF_CHANGED : LOG_FAILED);
    if (is_shortage)
        isr_retry_later(partition); /* The end of the loan still needs the log. */
    else
        isr_consider(partition);
    return true;
}

/* ---- looking for damage, and storing where it is ---- */

/* One of a partition at a time. */
struct inspection {
    struct partition *partition; /* Counted. */
    struct log_loan loan;
    struct checkpoint_wait checkpoint;
    int64_t offset;
    size_t bytes;
    struct log_damage damage;
};

static struct inspection *inspection_of(struct log_loan *loan)
{
    return container_of(loan, struct inspection, loan);
}

/* NULL: another is under way. */
static struct inspection *inspection_begin(struct partition *partition,
                                           const struct log_loan_kind *kind)
{
    if (partition->inspecting)
        return NULL;
    struct inspection *inspection = memory_new(sizeof *inspection);
    partition->inspecting = true;
    inspection->partition = partition_ref(partition);
    inspection->damage = partition->damage;
    loan_ask(partition, &inspection->loan, kind);
    return inspection;
}

static void inspection_end(struct inspection *inspection, bool has_news)
{
    struct partition *partition = inspection->partition;
    memory_free(inspection);
    partition->inspecting = false;
    if (has_news)
        isr_consider(partition);
    partition_unref(partition);
}

static enum error verify_run(struct log_loan *loan, struct log *log)
{
    struct inspection *inspection = inspection_of(loan);
    return log_verify(log, inspection->offset, inspection->bytes, &inspection->damage);
}

static void verify_done(struct log_loan *loan, struct partition *partition, enum error error)
{
    struct inspection *inspection = inspection_of(loan);
    bool found = error == ERROR_NONE && inspection->damage.offset >= 0 && !partition->deleted;
    bool was_damaged = partition_is_damaged(partition);
    if (found && was_damaged) {
        int64_t hole = log_damage_from(partition->log, inspection->damage.offset).offset;
        found = hole < 0 || hole >= inspection->damage.end_offset;
    }
    if (found)
        renewal_found(partition, &inspection->damage);
    struct partition_repair *repair = &partition->repair;
    bool is_unreadable =
        error == ERROR_STORAGE && partition->log != NULL && !partition->deleted && !was_damaged;
    if (is_unreadable && repair->unreadable_offset < 0) {
        repair->unreadable_offset = inspection->offset;
        partition_report(partition, REPORT_ERROR, "log_unreadable",
                         "offset=%lld lost=nothing do=\"%s\"", (long long)inspection->offset,
                         error_advice(error));
    }
    if (error == ERROR_NONE && inspection->offset == repair->unreadable_offset)
        repair->unreadable_offset = -1;
    condition_review(partition);
    inspection_end(inspection, found || is_unreadable);
}

static void inspect(struct partition *partition, int64_t offset, size_t bytes)
{
    static const struct log_loan_kind kind = {.run = verify_run, .done = verify_done};
    if ((partition->log == NULL && partition->lent.log == NULL) || partition->table->closing)
        return;
    struct inspection *inspection = inspection_begin(partition, &kind);
    if (inspection == NULL)
        return; /* The next reader of the batch asks again. */
    inspection->offset = offset;
    inspection->bytes = bytes;
}

void partition_suspect(struct partition *partition, int64_t offset, size_t bytes)
{
    if (!partition_is_damaged(partition))
        inspect(partition, offset, bytes);
}

/* A partition keeps one finding beside the holes of its log. So an earlier finding must first
 * become a hole. */
void renewal_measure(struct partition *partition, int64_t offset)
{
    if (partition_is_damaged(partition) && partition->repair.stage != DAMAGE_MEASURED)
        partition->repair.wants_measure = true;
    else if (partition->repair.reopening == NULL)
        inspect(partition, offset, SUSPECT_BYTES);
}

/* Holes that no other replica fills may stay for long, so further damage must be found beside them.
 */
static void suspected(void *context, int64_t offset)
{
    struct partition *partition = context;
    if (partition->repair.is_replicated && partition->condition != REPLICA_INCOMPLETE)
        partition_suspect(partition, offset, SUSPECT_BYTES);
    else
        renewal_measure(partition, offset);
}

enum error partition_read_failed(struct partition *partition, int64_t offset, enum error error)
{
    if ((error != ERROR_CORRUPT_MESSAGE && error != ERROR_STORAGE) ||
        offset < log_local_start(partition->log))
        return error;
    partition_suspect(partition, offset, SUSPECT_BYTES);
    return partition_client_error(partition, error);
}

void renewal_take_findings(struct partition *partition)
{
    struct log *log = partition->log;
    log_watch(log, suspected, partition);
    uint32_t rebuilt = log_rebuilt_take(log);
    if (rebuilt > 0)
        partition_report(
            partition, REPORT_WARNING, "index_damaged",
            "files=%u lost=nothing do=\"check the disk; the files were rebuilt from the records\"",
            rebuilt);
    /* Retention may have removed one hole of several. */
    if (!partition_is_damaged(partition))
        renewal_opened(partition);
    int64_t offset = partition->inspecting ? -1 : log_suspicion_take(log);
    if (offset >= 0)
        suspected(partition, offset);
}

static enum error remember_run(struct log_loan *loan, struct log *log)
{
    return log_damage_remember(log, &inspection_of(loan)->damage);
}

static void remember_checkpointed(struct checkpoint_wait *wait, enum error error)
{
    struct inspection *inspection = container_of(wait, struct inspection, checkpoint);
    (void)error; /* See remember_done. */
    if (inspection->partition->repair.stage == DAMAGE_FOUND)
        inspection->partition->repair.stage = DAMAGE_STORED;
    inspection_end(inspection, true);
}

/* The recovery point goes along: damage above it may be taken for a write that a crash cut off.
 * A disk that stores nothing must not keep this replica in the lead. Reads find the damage again.
 */
static void remember_done(struct log_loan *loan, struct partition *partition, enum error error)
{
    if (partition->log != NULL)
        (void)renewal_check_log(partition, error, "sync_failed");
    if (error == ERROR_NONE)
        error = partition_note_checkpoint(partition);
    if (error == ERROR_NONE)
        checkpoint_await(partition->table, &inspection_of(loan)->checkpoint, remember_checkpointed);
    else
        remember_checkpointed(&inspection_of(loan)->checkpoint, error);
}

/* ---- giving up the place ---- */

/* Whether the next open will find the damage. If not, that is seen to. */
static bool remember(struct partition *partition)
{
    static const struct log_loan_kind kind = {
        .run = remember_run, .done = remember_done, .rewrites = true};
    bool is_offline = partition->log == NULL && partition->lent.log == NULL;
    if (is_offline || partition->repair.stage != DAMAGE_FOUND)
        return true;
    (void)inspection_begin(partition, &kind);
    return false;
}

static void yield(struct partition *partition)
{
    struct partition_quorum *quorum = partition->table->options.quorum;
    bool damaged = partition_is_damaged(partition);
    bool is_lost = damaged || condition_forfeits_place(partition);
    if ((damaged && !remember(partition)) ||
        quorum->yield(quorum, partition, !is_lost) != ERROR_NONE) {
        isr_retry_later(partition);
        return;
    }
    partition->yields_damaged = is_lost;
    partition->isr_changing = true;
    list_remove(&partition->isr_link);
}

/* ---- beginning anew ---- */

bool renewal_log_is_used(const struct partition *partition)
{
    return partition->syncing || partition->journal.is_member || partition->journal.is_rewritten ||
           queue_is_busy(partition) || !list_empty(&partition->queue.waiting) ||
           partition->inspecting || partition->rewind_check.runs ||
           partition->advance.partition != NULL || partition_is_being_cleaned(partition);
}

void renewal_log_drop(struct partition *partition)
{
    if (partition->log != NULL) {
        text_shifts_note(&partition->text_shifts, partition->log);
        partition->text_start = log_text_start(partition->log);
        partition->text_left_out =
            partition->text_start - log_view_start(partition->log, LOG_VIEW_COMMITTED);
    }
    log_discard(partition->log);
    partition->log = NULL;
}

void renewal_readers_detach(struct partition *partition)
{
    partition->copies++;
    partition->text_shifts = (struct text_shifts){0};
}

/* False: the log is still in use, and the partition is considered again later. */
static bool log_let_go(struct partition *partition)
{
    if (renewal_log_is_used(partition)) {
        isr_retry_later(partition);
        return false;
    }
    renewal_log_drop(partition);
    return true;
}

/* The files are as after a crash in that change, which had made the journal's entries void. */
static void reopen(struct partition *partition)
{
    if (!log_let_go(partition))
        return;
    pins_release(partition);
    condition_forgive(partition, LOG_HALF_CHANGED);
    partition->leader_start = partition->advance_start = 0;
    partition->epoch_start = -1;
    (void)partition_open(partition); /* If that fails, the next use does it. */
    /* The log may open with another start and end, and idle followers do not ask by themselves. */
    if (partition->role == PARTITION_LEADER)
        partition_tell(partition, PARTITION_NEWS_END | PARTITION_NEWS_START);
}

void renewal_begin_anew(struct partition *partition)
{
    if (!log_let_go(partition))
        return;
    partition->failure = LOG_WORKS;
    partition->queue.error = ERROR_NONE;
    partition->repair.unreadable_offset = -1;
    partition->repair.keeps_copy |= repair_is_distrusted(partition);
    partition->repair.was_outdated =
        (partition->repair.copy_reasons & COPY_OUTDATED) != 0 && partition->damage.offset < 0;
    partition->repair.copy_reasons = 0;
    renewal_readers_detach(partition);
    partition->high_watermark = 0;
    partition->damage = (struct log_damage){.offset = -1};
    partition->leader_start = partition->advance_start = 0;
    partition->nothing_stored = true;
    condition_step(partition, ON_LOG_DROPPED);
    list_remove(&partition->isr_link);
    role_renewed(partition);
    (void)partition_open(partition); /* Moves the old log away; if that fails, the next use does. */
    partition_wake_waits(partition);
}

/* ---- when ---- */

bool renewal_consider(struct partition *partition)
{
    struct partition_quorum *quorum = partition->table->options.quorum;
    bool leads = partition->leader == partition->table->options.node_id;
    struct partition_repair *repair = &partition->repair;
    if (repair->reopening != NULL)
        return true;
    if (partition->failure == LOG_HALF_CHANGED) {
        reopen(partition);
        isr_retry_later(partition);
        return true;
    }
    condition_review(partition);
    if (partition->condition == REPLICA_RELEASED) {
        repair_replace_soon(partition);
        return true;
    }
    bool fails = leads ? partition_disk_fails(partition) || repair->unreadable_offset >= 0
                       : partition->failure != LOG_WORKS && repair->is_in_isr;
    if (partition->condition == REPLICA_SOUND && !fails)
        return false;
    int64_t now_ms = executor_monotonic_ms(partition->table->options.executor);
    bool yields =
        condition_forfeits_place(partition) || (fails && now_ms >= partition->yield_rests_ms);
    if (yields && quorum->may_yield(quorum, partition)) {
        yield(partition);
        return true;
    }
    /* The last replica in sync has none to copy, and the others may be waiting to copy it. */
    if (leads)
        repair->copy_reasons &= ~(unsigned)COPY_DISTRUSTED;
    condition_step(partition, ON_CHECK_VOID);
    /* Also a replica that stays: its next records must not go into a file that is gone. */
    if (!partition_is_damaged(partition) || remember(partition))
        repair_attempt(partition);
    /* A leader that cannot write, or may lack its end, adds nobody to the ISR. */
    return partition_disk_fails(partition) || partition->log == NULL ||
           found_holes_block(partition);
}

void partition_yield_ended(struct partition *partition, enum error error)
{
    ASSERT(partition->isr_changing);
    partition->isr_changing = false;
    if (partition->deleted || partition->table->closing)
        return;
    if (error != ERROR_NONE) {
        isr_refused(partition, error);
        return;
    }
    /* Damage that was found meanwhile the quorum has not heard of: it still counts upon this copy.
     */
    if (partition->yields_damaged && !role_may_be_elected(partition))
        condition_step(partition, ON_YIELDED);
    if (!partition->yields_damaged)
        partition->yield_rests_ms =
            executor_monotonic_ms(partition->table->options.executor) + YIELD_REST_MS;
    isr_consider(partition);
}
