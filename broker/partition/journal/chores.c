/* SPDX-License-Identifier: Apache-2.0 */
/* Does one chore on the journal's files at a time, in the pacer's pieces. care.c chooses.
 *
 * meta.properties names a file only while it is whole. After a failed attempt to change the number
 * there, the disk may have either number. So the files in question are neither used nor removed,
 * and the same chore comes again. */
#include "partition/journal/internal.h"

#include "base/assertion.h"
#include "base/report.h"
#include "log/properties.h"

static struct partition_table *table_of(struct journal_chore *chore)
{
    return container_of(chore, struct partition_table, journal.chore);
}

/* ---- on a pool thread ---- */

static struct journal_header next_header(struct journal_chore *chore)
{
    return (struct journal_header){chore->mark.id, chore->mark.file_count,
                                   table_of(chore)->journal.ring.file_bytes};
}

static enum error mark_store(struct journal_chore *chore)
{
    return properties_store(table_of(chore)->options.storage, &chore->identity, &chore->mark);
}

static enum error witness_begin(struct journal_chore *chore)
{
    struct partition_table *table = table_of(chore);
    if (chore->mark.file_count > 0 || !journal_has_own_disk(table))
        return ERROR_NONE;
    return journal_witness_store(table->options.storage,
                                 (struct journal_witness){.id = chore->mark.id});
}

/* Takes `opened`. */
static void file_add(struct journal_chore *chore, struct storage_file *opened, bool is_erased)
{
    struct journal_file *file = memory_new(sizeof *file);
    file->file = opened;
    file->used_bytes = file->turn_bytes = is_erased ? JOURNAL_BLOCK_BYTES : next_header(chore).size;
    file->index = chore->mark.file_count++;
    list_push(&chore->files, &file->link);
}

static enum error files_name(struct journal_chore *chore)
{
    if (list_empty(&chore->files))
        return ERROR_NONE;
    enum error error = storage_sync_directory(table_of(chore)->journal.ring.storage, "");
    return error == ERROR_NONE ? mark_store(chore) : error;
}

/* All files are named at once, so a journal never lies beside files with another id. */
static enum error reuse_run(struct journal_chore *chore)
{
    struct journal_kept *kept = log_directory_kept_journal(table_of(chore)->options.directory);
    enum error removal = ERROR_NONE;
    bool may_reuse = chore->files_max > 0 && witness_begin(chore) == ERROR_NONE;
    for (uint32_t i = 0; i < kept->count; i++) {
        struct storage_file *file;
        bool is_erased;
        if (may_reuse && chore->mark.file_count < chore->files_max &&
            journal_kept_reuse(kept, i, next_header(chore), &file, &is_erased) == ERROR_NONE) {
            file_add(chore, file, is_erased);
            continue;
        }
        enum error error = journal_kept_remove(kept, i);
        removal = removal != ERROR_NONE ? removal : error;
    }
    kept->count = 0;
    memset(kept->used_bytes, 0, sizeof kept->used_bytes);
    return removal != ERROR_NONE ? removal : files_name(chore);
}

static enum error grow_run(struct journal_chore *chore)
{
    if (!list_empty(&chore->files))
        return files_name(chore);
    enum error error = chore->at == 0 ? witness_begin(chore) : ERROR_NONE;
    if (error == ERROR_NONE)
        error = journal_file_make(table_of(chore)->journal.ring.storage, next_header(chore),
                                  chore->at, chore->piece_end, &chore->making);
    if (error != ERROR_NONE || chore->piece_end < chore->end)
        return error;
    file_add(chore, chore->making, true);
    chore->making = NULL;
    return mark_store(chore);
}

static enum error erase_run(struct journal_chore *chore)
{
    enum error error = journal_file_zero(chore->erasing->file, chore->at, chore->piece_end);
    return error == ERROR_NONE && chore->piece_end == chore->end
               ? storage_sync(chore->erasing->file)
               : error;
}

static enum error shrink_run(struct journal_chore *chore)
{
    enum error error = mark_store(chore);
    /* A full disk has no room for the new meta.properties until a file has given up its blocks. */
    list_each(struct journal_file, file, &chore->files, link)
        if ((error == ERROR_DISK_FULL || error == ERROR_DISK_QUOTA) &&
            journal_file_empty(file->file, chore->mark.id, file->index) == ERROR_NONE)
            error = mark_store(chore);
    list_each_safe(struct journal_file, file, &chore->files, link) {
        if (error == ERROR_NONE)
            error = journal_file_remove(table_of(chore)->journal.ring.storage, file->index);
        if (error == ERROR_NONE)
            journal_file_free(file);
    }
    return error;
}

static void piece_run(struct work *work)
{
    static enum error (*const runs[])(struct journal_chore *) = {[CHORE_REUSE] = reuse_run,
                                                                 [CHORE_GROW] = grow_run,
                                                                 [CHORE_ERASE] = erase_run,
                                                                 [CHORE_SHRINK] = shrink_run};
    struct journal_chore *chore = container_of(work, struct journal_chore, work);
    chore->error = runs[chore->kind](chore);
}

/* ---- inside the monitor ---- */

static void failure_report(struct journal_chore *chore)
{
    uint32_t count = table_of(chore)->journal.ring.mark.file_count;
    if (chore->kind == CHORE_ERASE || chore->kind == CHORE_SHRINK)
        report(REPORT_WARNING, "journal_not_erased", "",
               "error=\"%s\" files=%u lost=nothing do=\"%s; until then the journal may keep its "
               "size, and deleted records\"",
               error_text(chore->error), count, error_advice(chore->error));
    else
        report(REPORT_WARNING, "journal_not_grown", "",
               "error=\"%s\" files=%u lost=nothing do=\"%s; until then more partitions are synced "
               "one by one\"",
               error_text(chore->error), count, error_advice(chore->error));
}

static void result_take(struct journal_chore *chore)
{
    struct partition_table *table = table_of(chore);
    struct journal_file *erased = chore->erasing;
    if (erased != NULL) {
        erased->used_bytes = erased->turn_bytes = chore->from;
        return;
    }
    table->journal.ring.mark = chore->mark;
    for (struct list *link; (link = list_take(&chore->files)) != NULL;) {
        journal_file_at(link)->turn_ms = executor_monotonic_ms(table->options.executor);
        list_push(&table->journal.ring.spare, link);
    }
}

static void piece_done(struct work *work)
{
    struct journal_chore *chore = container_of(work, struct journal_chore, work);
    struct partition_table *table = table_of(chore);
    if (!care_is_idle(table))
        sync_choice_note(&table->journal.choice, NULL,
                         (struct sync_bytes){.overhead = chore->piece_end - chore->at},
                         chore->job.begun_ms, executor_monotonic_ms(table->options.executor));
    pacer_done(&table->pacer, &chore->job);
    chore->at = chore->piece_end;
    if (chore->error == ERROR_NONE && chore->at < chore->end) {
        pacer_ask(&table->pacer, &chore->job);
        return;
    }
    if (chore->error == ERROR_NONE)
        result_take(chore);
    else if (!table->closing) /* The stop erases or removes the files itself. */
        failure_report(chore);
    chore->erasing = NULL;
    chore->is_under_way = false;
    table->works_under_way--;
    care_chore_ended(table, chore->error);
}

static void piece_start(struct paced_job *job, uint32_t bytes)
{
    struct journal_chore *chore = container_of(job, struct journal_chore, job);
    chore->piece_end = chore->end - chore->at < bytes ? chore->end : chore->at + bytes;
    chore->work = (struct work){.run = piece_run, .done = piece_done};
    executor_work_as(table_of(chore)->options.executor, WORK_LOG, &chore->work);
}

static uint32_t urgency_ask(struct paced_job *job)
{
    return care_urgency(table_of(container_of(job, struct journal_chore, job)));
}

static void chore_start(struct partition_table *table, enum chore_kind kind, uint32_t from,
                        uint32_t end)
{
    struct journal_chore *chore = &table->journal.chore;
    ASSERT(!chore->is_under_way);
    chore->kind = kind;
    chore->from = chore->at = from;
    chore->end = end;
    chore->identity = *log_directory_identity(table->options.directory);
    if (chore->mark.id == 0)
        chore->mark.id = executor_random(table->options.executor) | 1;
    log_directory_expect_journal(table->options.directory);
    chore->job = (struct paced_job){.turn = piece_start, .urgency = urgency_ask};
    chore->is_under_way = true;
    table->works_under_way++;
    pacer_ask(&table->pacer, &chore->job);
}

bool chore_repeat(struct partition_table *table)
{
    struct journal_chore *chore = &table->journal.chore;
    if (list_empty(&chore->files))
        return false;
    chore_start(table, chore->kind == CHORE_SHRINK ? CHORE_SHRINK : CHORE_GROW, 0, 0);
    return true;
}

void chore_reuse(struct partition_table *table, uint32_t files_max)
{
    ASSERT(table->journal.ring.mark.file_count == 0 && files_max <= table->journal.ring.files_max);
    table->journal.chore.files_max = files_max;
    chore_start(table, CHORE_REUSE, 0, 0);
}

void chore_grow(struct partition_table *table)
{
    ASSERT(table->journal.chore.mark.file_count == table->journal.ring.mark.file_count);
    ASSERT(table->journal.ring.mark.file_count < table->journal.ring.files_max);
    chore_start(table, CHORE_GROW, 0, table->journal.ring.file_bytes);
}

void chore_erase(struct partition_table *table, struct journal_file *file, uint32_t from)
{
    ASSERT(file != ring_active(&table->journal.ring) && from < file->used_bytes);
    table->journal.chore.erasing = file;
    chore_start(table, CHORE_ERASE, from, file->used_bytes);
}

void chore_shrink(struct partition_table *table, uint32_t count)
{
    struct journal *journal = &table->journal;
    list_each_safe(struct journal_file, file, &journal->ring.spare, link) {
        if (file->index < count)
            continue;
        list_remove(&file->link);
        list_push(&journal->chore.files, &file->link);
        journal->ring.mark.file_count--;
    }
    ASSERT(journal->ring.mark.file_count == count);
    journal->chore.mark = journal->ring.mark;
    chore_start(table, CHORE_SHRINK, 0, 0);
}
