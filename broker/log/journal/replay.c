/* SPDX-License-Identifier: Apache-2.0 */
/* Replaying the journal: after a crash, or for logs whose sync has failed.
 *
 *   find the live records (search.c) --> write each entry --> sync the segments
 *
 * Only the last record can be torn: the next one is written after its sync. Any other record that
 * is missing or fails its checksum has rotted. */
#include "log/journal/journal.h"

#include "base/account.h"
#include "base/assertion.h"
#include "base/byteorder.h"
#include "base/crc32c.h"
#include "base/numbers.h"
#include "base/page_size.h"
#include "base/report.h"
#include "base/table.h"
#include "log/checkpoint_table.h"
#include "log/directory.h"
#include "log/journal/format.h"
#include "log/journal/search.h"
#include "log/partition_name.h"
#include "log/segment.h"
#include "log/set_aside.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    COMPARED_BYTES = 16 << 10, /* At a time. */
    /* With fewer free bytes than so many times the journal's, the replay spares space. */
    FREE_SPACE_FACTOR = 8,
    TAILS_BYTES_MAX = 16 << 20, /* For the pages that all targets hold back. */
    TAILS_PART_OF_SHARE = 4,
};

/* A segment that entries name. */
struct target {
    uint8_t key[ENTRY_POSITION_AT]; /* The ticket and the base offset, as in an entry. */
    bool is_void;                   /* It was cut, replaced or deleted since. */
    bool has_ticket;                /* The log's directory still has that ticket. */
    bool has_gap;
    bool is_uncached; /* Reads show what the disk has, and the writes of this replay. */
    uint64_t size;
    struct storage_file *file; /* Open until its sync: a close could lose a write error. */
    char path[FILE_PATH_BYTES];
    UT_hash_handle hh;
    bool holds_tail;
    uint64_t tail_position;
    size_t tail_size;
    uint8_t tail[]; /* With `holds_tail`, a page for bytes that are not written yet. */
};

struct replay {
    struct storage *storage;
    struct journal_search search;
    const struct journal_rewrite *rewrite; /* NULL: after a crash, for all logs. */
    struct checkpoint_table *synced;       /* Result, after a crash. */
    struct checkpoint_table *unowned;      /* The same for entries whose ticket is gone. */
    struct failure *failure;
    bool spares_space; /* Bytes that the disk has are not written again. */
    struct target *targets;
    uint64_t entry_count;
    uint64_t void_count; /* Entries that were skipped. */
    uint64_t faults;     /* Damaged headers, records and tickets, and segments with a gap. */
    bool is_tail_cut;    /* The last record fails a checksum, or may be one whose header does. */
    char subject[sizeof "journal=0123456789abcdef"];
};

/* ---- segments ---- */

/* While the node runs, the next topic of that name may take the path. Its ticket is another. */
static enum error target_confirm(struct replay *replay, const struct target *target)
{
    char directory[FILE_PATH_BYTES];
    uint64_t ticket = 0;
    (void)snprintf(directory, sizeof directory, "%.*s", (int)strcspn(target->path, "/"),
                   target->path);
    enum error error = journal_ticket_read(replay->storage, directory, &ticket);
    return error == ERROR_NONE && ticket != load_be64(target->key) ? ERROR_STORAGE : error;
}

static enum error target_open(struct replay *replay, struct target *target)
{
    enum error error = storage_open(replay->storage, target->path,
                                    STORAGE_WRITE | STORAGE_ONE_OF_MANY, &target->file);
    return error == ERROR_NONE && replay->rewrite != NULL ? target_confirm(replay, target) : error;
}

/* The entries cannot be replayed from here on. */
static void target_give_up(struct replay *replay, struct target *target, const char *reason)
{
    char subject[sizeof replay->subject + sizeof " file=" + FILE_PATH_BYTES];
    target->has_gap = true;
    replay->faults++;
    (void)snprintf(subject, sizeof subject, "%s file=%s", replay->subject, target->path);
    report(REPORT_ERROR, "journal_gap", subject,
           "reason=\"%s\" lost=\"its newest records may be missing\" do=\"see journal_damaged\"",
           reason);
}

static bool is_wanted(const struct journal_rewrite *rewrite, uint64_t ticket)
{
    for (uint32_t i = 0; rewrite != NULL && i < rewrite->ticket_count; i++) {
        if (rewrite->tickets[i] == ticket)
            return true;
    }
    return rewrite == NULL;
}

static enum error target_check(struct replay *replay, struct target *target, const char *directory)
{
    uint64_t ticket;
    target->is_void = !is_wanted(replay->rewrite, load_be64(target->key));
    if (target->is_void)
        return ERROR_NONE;
    struct file_place place = {replay->storage, directory,
                               (int64_t)load_be64(target->key + ENTRY_BASE_OFFSET_AT)};
    file_path(&place, LOG_SUFFIX, target->path);
    enum error error = journal_ticket_read(replay->storage, directory, &ticket);
    target->has_ticket = error == ERROR_NONE && ticket == load_be64(target->key);
    target->is_void = !target->has_ticket;
    if (error == ERROR_MALFORMED) {
        target_give_up(replay, target, TICKET_FILE_NAME " is damaged");
        return ERROR_NONE;
    }
    if (target->is_void)
        return error;
    error = target_open(replay, target);
    target->is_void = error == ERROR_NOT_FOUND; /* Retention has removed it. */
    if (target->is_void) /* A power cut must not bring it back without its entries. */
        return storage_sync_directory(replay->storage, directory);
    return error == ERROR_NONE ? storage_size(target->file, &target->size) : error;
}

static enum error target_get(struct replay *replay, const uint8_t *entry, const char *directory,
                             struct target **ret_target)
{
    struct target *target = NULL;
    HASH_FIND(hh, replay->targets, entry, sizeof target->key, target);
    *ret_target = target;
    if (target != NULL)
        return ERROR_NONE;
    int64_t tails_bytes =
        smaller((int64_t)account_share(ACCOUNT_UPKEEP) / TAILS_PART_OF_SHARE, TAILS_BYTES_MAX);
    bool holds_tail = HASH_COUNT(replay->targets) < (size_t)tails_bytes / page_bytes();
    target = memory_allocate(sizeof *target + (holds_tail ? page_bytes() : 0));
    if (target == NULL)
        return ERROR_OUT_OF_MEMORY;
    target->holds_tail = holds_tail;
    memcpy(target->key, entry, sizeof target->key);
    HASH_ADD(hh, replay->targets, key, sizeof target->key, target);
    if (target->hh.tbl == NULL) {
        memory_free(target);
        return ERROR_OUT_OF_MEMORY;
    }
    *ret_target = target;
    return target_check(replay, target, directory);
}

/* After a failed sync the page cache has bytes that the disk lacks. */
static enum error target_uncache(struct replay *replay, struct target *target)
{
    struct storage_file *file = NULL;
    if (target->is_uncached)
        return ERROR_NONE;
    enum error error = storage_sync(target->file);
    if (error == ERROR_NONE)
        error = storage_open(replay->storage, target->path, STORAGE_READ | STORAGE_UNCACHED, &file);
    storage_close(file);
    target->is_uncached = error == ERROR_NONE;
    return error;
}

static bool file_has(struct storage_file *file, uint64_t position, struct slice bytes)
{
    uint8_t found[COMPARED_BYTES];
    for (size_t at = 0; at < bytes.size; at += sizeof found) {
        size_t size = bytes.size - at < sizeof found ? bytes.size - at : sizeof found, got = 0;
        if (storage_read(file, position + at, found, size, &got) != ERROR_NONE || got != size ||
            memcmp(found, bytes.data + at, size) != 0)
            return false;
    }
    return true;
}

/* Overwriting is faster than asking the disk what it has. But it needs space on btrfs and ZFS. */
static enum error target_restore(struct replay *replay, struct target *target, uint64_t position,
                                 struct slice batches)
{
    enum error error;
    ASSERT(target->file != NULL && position <= target->size);
    if (!replay->spares_space) {
        error = storage_write(target->file, position, batches.data, batches.size);
        /* A node that runs can try later, and its readers need the cached pages. */
        if ((error != ERROR_DISK_FULL && error != ERROR_DISK_QUOTA) || replay->rewrite != NULL)
            return error;
        replay->spares_space = true;
    }
    error = target_uncache(replay, target);
    if (error != ERROR_NONE || file_has(target->file, position, batches))
        return error;
    return storage_write(target->file, position, batches.data, batches.size);
}

static enum error tail_write(struct replay *replay, struct target *target)
{
    struct slice tail = slice_from(target->tail, target->tail_size);
    target->tail_size = 0;
    return tail.size > 0 ? target_restore(replay, target, target->tail_position, tail) : ERROR_NONE;
}

/* The kernel reads an uncached page before it overwrites a part of it. That would cost a read for
 * each entry. So the end of an entry waits until the next entry has filled its page. */
static enum error pages_write(struct replay *replay, struct target *target, uint64_t position,
                              struct slice bytes)
{
    bool follows = position == target->tail_position + target->tail_size;
    enum error error = follows ? ERROR_NONE : tail_write(replay, target);
    for (size_t at = 0, size; error == ERROR_NONE && at < bytes.size; at += size) {
        size_t left = bytes.size - at, room = page_bytes() - (position + at) % page_bytes();
        if (room == page_bytes() && left >= page_bytes()) {
            size = left - left % page_bytes();
            error =
                target_restore(replay, target, position + at, slice_from(bytes.data + at, size));
            continue;
        }
        size = left < room ? left : room;
        ASSERT(target->tail_size + size <= page_bytes());
        memcpy(target->tail + target->tail_size, bytes.data + at, size);
        target->tail_position = position + at - target->tail_size;
        target->tail_size += size;
        if (size == room)
            error = tail_write(replay, target);
    }
    return error;
}

static enum error tails_write(struct replay *replay)
{
    for (struct target *target = replay->targets; target != NULL; target = target->hh.next) {
        enum error error = tail_write(replay, target);
        if (error != ERROR_NONE)
            return failure_at(replay->failure, error, "replay the journal into %s", target->path);
    }
    return ERROR_NONE;
}

static enum error target_write(struct replay *replay, struct target *target, uint64_t position,
                               struct slice batches)
{
    if (!target->is_void && !target->has_gap && position > target->size)
        target_give_up(replay, target, "it ends before the journal's entry begins");
    if (target->is_void || target->has_gap) {
        replay->void_count++;
        return ERROR_NONE;
    }
    if (position + batches.size > target->size)
        target->size = position + batches.size;
    replay->entry_count++;
    return target->holds_tail ? pages_write(replay, target, position, batches)
                              : target_restore(replay, target, position, batches);
}

/* An entry proves that the log was durable up to its end, so no crash explains damage before it.
 * If the entry was written, the start of its last batch is enough. At its end the segment may have
 * rolled, and a recovery point there would also vouch for the indexes. */
static enum error synced_note(struct replay *replay, const struct target *target,
                              const char *directory, struct slice batches)
{
    char topic[PARTITION_TOPIC_BYTES];
    int32_t partition;
    int64_t point = -1;
    bool is_written = !target->is_void && !target->has_gap;
    struct checkpoint_table *table = target->has_ticket ? replay->synced : replay->unowned;
    if (table == NULL || !partition_name_parse(directory, topic, &partition))
        return ERROR_NONE;
    struct batch_header header;
    for (size_t at = 0; at < batches.size; at += header.size) {
        if (batch_header_peek(batches.data + at, batches.size - at, &header) != ERROR_NONE ||
            header.base_offset < 0 || header.base_offset > INT64_MAX / 2)
            break;
        point = is_written ? header.base_offset : batch_last_offset(&header) + 1;
    }
    return checkpoint_table_raise(table, topic, partition, point);
}

enum target_step { WRITE_BACK_START, WRITE_BACK_WAIT, SYNC_FILE };

static enum error targets_run(struct replay *replay, enum target_step step)
{
    for (struct target *target = replay->targets; target != NULL; target = target->hh.next) {
        if (target->is_void)
            continue;
        enum error error = step == SYNC_FILE
                               ? storage_sync(target->file)
                               : storage_write_back(target->file, step == WRITE_BACK_WAIT);
        if (error != ERROR_NONE)
            return failure_at(replay->failure, error, "sync %s", target->path);
    }
    return ERROR_NONE;
}

static enum error targets_sync(struct replay *replay)
{
    /* A sync of the whole storage could take the error that another one is owed. */
    bool at_once = replay->rewrite == NULL &&
                   storage_can_sync_all(replay->storage, HASH_COUNT(replay->targets));
    enum error error = targets_run(replay, WRITE_BACK_START);
    if (error == ERROR_NONE)
        error = targets_run(replay, at_once ? WRITE_BACK_WAIT : SYNC_FILE);
    return error == ERROR_NONE && at_once ? storage_sync_all(replay->storage) : error;
}

/* ---- records ---- */

/* An entry names a directory in the data directory, and nothing else. */
static bool name_take(struct slice name, char ret_directory[LOG_DIRECTORY_NAME_BYTES])
{
    if (name.size >= LOG_DIRECTORY_NAME_BYTES || memchr(name.data, '/', name.size) != NULL ||
        memchr(name.data, '-', name.size) == NULL || memchr(name.data, '\0', name.size) != NULL)
        return false;
    memcpy(ret_directory, name.data, name.size);
    ret_directory[name.size] = '\0';
    return true;
}

static enum error entries_write(struct replay *replay, const uint8_t *entry, size_t left)
{
    while (left >= ENTRY_HEADER_BYTES) {
        char directory[LOG_DIRECTORY_NAME_BYTES];
        struct slice name =
            slice_from(entry + ENTRY_HEADER_BYTES, load_be16(entry + ENTRY_NAME_SIZE_AT));
        uint64_t size = ENTRY_HEADER_BYTES + name.size + (uint64_t)load_be32(entry + ENTRY_SIZE_AT);
        if (size > left || !name_take(name, directory) ||
            (int64_t)load_be64(entry + ENTRY_BASE_OFFSET_AT) < 0)
            break;
        struct slice batches = slice_from(name.data + name.size, load_be32(entry + ENTRY_SIZE_AT));
        struct target *target;
        enum error error = target_get(replay, entry, directory, &target);
        if (error == ERROR_NONE)
            error = target_write(replay, target, load_be32(entry + ENTRY_POSITION_AT), batches);
        if (error == ERROR_NONE)
            error = synced_note(replay, target, directory, batches);
        if (error != ERROR_NONE)
            return failure_at(replay->failure, error, "replay the journal into %s", directory);
        entry += size;
        left -= size;
    }
    replay->faults += left > 0;
    return ERROR_NONE;
}

static enum error record_replay(struct replay *replay, const struct found_record *record,
                                bool is_last)
{
    struct journal_search *search = &replay->search;
    enum error error = journal_search_load(search, record->file);
    size_t body_at = record->position + JOURNAL_RECORD_HEADER_BYTES;
    if (error != ERROR_NONE)
        return error;
    ASSERT(search->loaded == record->file && record->position >= JOURNAL_BLOCK_BYTES);
    if (body_at + record->body_size <= search->size &&
        crc32c(0, search->bytes + body_at, record->body_size) == record->body_crc)
        return entries_write(replay, search->bytes + body_at, record->body_size);
    replay->is_tail_cut = replay->is_tail_cut || is_last;
    replay->faults += !is_last;
    return ERROR_NONE;
}

static enum error records_replay(struct replay *replay)
{
    const struct journal_search *search = &replay->search;
    if (search->record_count == 0)
        return ERROR_NONE;
    const struct found_record *last = &search->records[search->record_count - 1];
    uint64_t expected = last->live_from;
    enum error error = ERROR_NONE;
    for (const struct found_record *at = search->records; error == ERROR_NONE && at <= last; at++) {
        if (at->sequence < expected) /* From an earlier turn of the ring. */
            continue;
        replay->faults += at->sequence > expected;
        expected = at->sequence + 1;
        error = record_replay(replay, at, at == last && at->sequence > search->witnessed);
    }
    return error == ERROR_NONE ? tails_write(replay) : error;
}

/* A copy, so that a crash meanwhile leaves the journal whole. */
static enum error journal_set_aside(struct replay *replay)
{
    struct journal_search *search = &replay->search;
    char path[FILE_PATH_BYTES];
    enum error error = set_aside_make(replay->storage);
    for (uint32_t i = 0; error == ERROR_NONE && i < search->mark->file_count; i++) {
        (void)snprintf(path, sizeof path, SET_ASIDE_DIRECTORY "/journal-%016" PRIx64 ".%" PRIu32,
                       search->mark->id, i);
        error = journal_search_load(search, i);
        if (error == ERROR_NONE)
            error = storage_write_whole(replay->storage, path, search->bytes, search->size);
    }
    if (error != ERROR_NONE)
        return failure_at(replay->failure, error,
                          "copy the damaged journal to " SET_ASIDE_DIRECTORY);
    report(REPORT_ERROR, "journal_damaged", replay->subject,
           "faults=%" PRIu64 " file=" SET_ASIDE_DIRECTORY "/journal-%016" PRIx64 ".* lost=\"the "
           "newest records of some partitions may be missing on this node\" do=\"check the disk; "
           "then remove the copy. Only partitions with other replicas get their records back\"",
           replay->faults, search->mark->id);
    return ERROR_NONE;
}

static bool space_is_scarce(const struct replay *replay)
{
    struct storage_space space;
    return storage_space(replay->storage, &space) == ERROR_NONE &&
           space.free_bytes / FREE_SPACE_FACTOR < replay->search.journal_bytes;
}

static enum error replay_run(struct replay *replay)
{
    (void)snprintf(replay->subject, sizeof replay->subject, "journal=%016" PRIx64,
                   replay->search.mark->id);
    enum error error = journal_search_run(&replay->search);
    replay->faults = replay->search.faults;
    replay->is_tail_cut = replay->search.has_rotten_header;
    replay->spares_space = replay->rewrite == NULL && space_is_scarce(replay);
    if (error == ERROR_NONE)
        error = records_replay(replay);
    if (error == ERROR_NONE)
        error = targets_sync(replay);
    return error;
}

static void replay_done(struct replay *replay)
{
    struct target *target = replay->targets;
    HASH_CLEAR(hh, replay->targets);
    for (struct target *next; target != NULL; target = next) {
        next = target->hh.next;
        storage_close(target->file);
        memory_free(target);
    }
    journal_search_done(&replay->search);
}

enum error journal_replay(struct storage *storage, struct storage *files,
                          const struct journal_mark *mark, struct checkpoint_table *synced,
                          struct checkpoint_table *unowned, bool *ret_is_damaged,
                          struct failure *failure)
{
    struct replay replay = {.storage = storage,
                            .search = {.files = files, .mark = mark, .failure = failure},
                            .synced = synced,
                            .unowned = unowned,
                            .failure = failure};
    struct journal_witness witness;
    enum error error = journal_witness_read(storage, &witness, failure);
    replay.search.witnessed = witness.id == mark->id ? witness.sequence : 0;
    if (error == ERROR_NONE)
        error = replay_run(&replay);
    if (error == ERROR_NONE && replay.faults > 0)
        error = journal_set_aside(&replay);
    else if (error == ERROR_NONE && replay.is_tail_cut)
        report(REPORT_WARNING, "journal_tail_cut", replay.subject,
               "lost=\"nothing that was acknowledged, unless the disk lost it\" "
               "do=\"nothing, after a crash or a power cut\"");
    if (error == ERROR_NONE)
        report(REPORT_INFO, "journal_replayed", "",
               "entries=%" PRIu64 " skipped=%" PRIu64 " segments=%u", replay.entry_count,
               replay.void_count, HASH_COUNT(replay.targets));
    *ret_is_damaged = replay.faults > 0;
    replay_done(&replay);
    return error == ERROR_NONE ? error : failure_at(failure, error, "replay the journal");
}

enum error journal_rewrite(struct storage *storage, const struct journal_rewrite *rewrite)
{
    struct failure failure = {0};
    struct replay replay = {
        .storage = storage,
        .search = {.files = rewrite->files, .mark = &rewrite->mark, .failure = &failure},
        .rewrite = rewrite,
        .failure = &failure};
    enum error error = replay_run(&replay);
    if (error == ERROR_NONE &&
        (replay.faults > 0 || replay.is_tail_cut || replay.search.record_count == 0 ||
         replay.search.records[replay.search.record_count - 1].sequence != rewrite->last_sequence))
        error = ERROR_CORRUPT_MESSAGE;
    replay_done(&replay);
    return error;
}
