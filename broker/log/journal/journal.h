/* SPDX-License-Identifier: Apache-2.0 */
/* The journal makes the appends to many logs durable with one sync. It holds copies of bytes that
 * were written to segment files and not synced there. After a crash they are written to the same
 * places again, before any log is opened. See README.md for the format.
 *
 * partition/journal/ decides when the files and records are written.
 * The functions block, except where said. */
#ifndef BROKER_LOG_JOURNAL_JOURNAL_H
#define BROKER_LOG_JOURNAL_JOURNAL_H

#include "base/storage.h"

struct checkpoint_table;
struct log;
struct segment;

enum {
    /* Records begin at multiples of it, so that a torn write cannot damage an earlier record. */
    JOURNAL_BLOCK_BYTES = 4096,
    JOURNAL_FILE_BYTES_MIN = 4 * JOURNAL_BLOCK_BYTES,
    JOURNAL_FILE_BYTES_MAX = 4 << 20,
    JOURNAL_FILES_FIRST = 2,
    JOURNAL_FILES_MAX = 1024,
};

/* Which journal a data directory depends on. It stands in meta.properties. */
struct journal_mark {
    uint64_t id; /* Random, and new at each start; 0: there is no journal. */
    uint32_t file_count;
};

/* ---- one log's part of a record; these three are called inside the monitor ---- */

struct journal_entry {
    struct segment *segment; /* Counted. */
    uint64_t ticket;
    uint64_t position;
    uint32_t size;
    int64_t end_offset;
    enum error error; /* Result: the bytes could not be read, and are not in the record. */
};

/* Whether the journal can make the log durable up to its end. Only bytes that were appended to a
 * synced segment qualify: new files and new epochs need log_sync_begin. */
bool log_journal_qualifies(const struct log *log);

/* Takes the bytes that are not durable yet. False: there are none, or more than `size_max`. */
bool log_journal_begin(struct log *log, size_t size_max, struct journal_entry *ret_entry);

/* With `log`, the entry is on stable storage, and the synced offset advances. With NULL the entry
 * is given up. */
void log_journal_end(struct log *log, struct journal_entry *entry);

/* ---- writing ---- */

/* The bytes that an entry and a record without entries take. Not blocking. */
size_t journal_entry_bytes(const struct journal_entry *entry);
enum { JOURNAL_RECORD_HEADER_BYTES = 36 };

static inline uint64_t journal_round_up(uint64_t size)
{
    return (size + JOURNAL_BLOCK_BYTES - 1) / JOURNAL_BLOCK_BYTES * JOURNAL_BLOCK_BYTES;
}

/* The first address in `memory` from which a write can bypass the page cache. */
static inline uint8_t *journal_align(uint8_t *memory)
{
    return memory + (journal_round_up((uintptr_t)memory) - (uintptr_t)memory);
}

struct journal_record {
    uint64_t id;
    uint64_t sequence;  /* From 1, without gaps. */
    uint64_t live_from; /* A replay needs no record before this one. */
    uint8_t *bytes;     /* Room for the header and all entries, rounded up to a block. */
    size_t size;        /* Begins as JOURNAL_RECORD_HEADER_BYTES. */
    size_t summed_size; /* So many bytes behind the header are in `body_crc`. Both begin as 0. */
    uint32_t body_crc;
};

/* Entries that are copied into a record's memory beforehand, by any thread. */
struct journal_part {
    uint8_t *bytes;
    size_t size;
    uint32_t crc;
};

/* Reads the entry's bytes from its segment into the record, and checks them. Sets entry->error. */
void journal_record_add(struct journal_record *record, struct journal_entry *entry);
void journal_part_add(struct journal_part *part, struct journal_entry *entry);

/* Parts join in the order of their addresses, before any journal_record_add. */
void journal_record_join(struct journal_record *record, const struct journal_part *part);

/* On stable storage when it returns NONE. */
enum error journal_record_write(struct journal_record *record, struct storage_file *file,
                                uint64_t position);

struct journal_header {
    uint64_t id;
    uint32_t index;
    uint32_t size;
};

/* Names the file that is being written. A replay then finds that file without its first record. */
struct journal_head {
    uint32_t file;
    uint64_t sequence; /* The file's first record, which is on stable storage; 0: there is none. */
};

/* Writes the head into the header of file 0, and syncs it. Call it before the second record of each
 * file. */
enum error journal_head_store(struct storage *storage, uint64_t id, uint32_t file_bytes,
                              struct journal_head head);

/* Writes the bytes `from` to `end` of a new file, so that later syncs change no metadata. The first
 * piece sets *file, and the last one syncs. Records begin at JOURNAL_BLOCK_BYTES. After an error no
 * file is left. */
enum error journal_file_make(struct storage *storage, struct journal_header header, uint32_t from,
                             uint32_t end, struct storage_file **file);

/* It does not sync. */
enum error journal_file_zero(struct storage_file *file, uint32_t from, uint32_t end);

/* Frees the blocks of a file whose records are not needed. It stays valid for a replay. */
enum error journal_file_empty(struct storage_file *file, uint64_t id, uint32_t index);

/* Accepts a file that is not there. */
enum error journal_file_remove(struct storage *storage, uint32_t index);

#define TICKET_FILE_NAME "topicfs.ticket"

/* The ticket is not synced. */
enum error journal_ticket_write(struct storage *storage, const char *directory, uint64_t ticket);

/* Makes the journal's entries for a partition directory void, before it gets another name. With
 * `keeps_records` its segments are synced first. */
enum error journal_directory_leave(struct storage *storage, const char *directory,
                                   bool keeps_records);

/* ---- after a crash ---- */

/* Writes all entries to their segments and syncs these. A journal that is damaged is replayed as
 * far as it can be, reported, and copied to set-aside/; *ret_is_damaged says so. NOT_FOUND: a file
 * is missing. MALFORMED: a file is another journal's. STALE: the files are an old copy.
 * They are read from `files`. `synced` gets a recovery point for each log that has entries.
 * `unowned` gets the end offsets of the entries whose directory no longer has their ticket. */
enum error journal_replay(struct storage *storage, struct storage *files,
                          const struct journal_mark *mark, struct checkpoint_table *synced,
                          struct checkpoint_table *unowned, bool *ret_is_damaged,
                          struct failure *failure);

/* ---- for some logs, while the node runs ---- */

struct journal_rewrite {
    struct storage *files; /* Has the journal. */
    struct journal_mark mark;
    uint64_t last_sequence; /* No record is written meanwhile. */
    uint64_t *tickets;      /* Of logs that have failed, and that nobody writes or syncs. */
    uint32_t ticket_count;
};

/* Writes the entries of these logs to their segments again, and syncs those (blocks). A sync alone
 * would prove nothing after a failed one. CORRUPT_MESSAGE: the journal is not whole. After any
 * error the entries are still needed. */
enum error journal_rewrite(struct storage *storage, const struct journal_rewrite *rewrite);

/* ---- a journal on its own disk ---- */

/* A journal on a disk of its own can be exchanged, shared or put back without its data directory.
 * So the data directory keeps a witness: the journal's id, and a record that it has reached. */
#define JOURNAL_WITNESS_NAME "topicfs.witness"

struct journal_witness {
    uint64_t id; /* Stored before the first file is made, and kept after the last is removed. */
    uint64_t sequence; /* That record was on stable storage; 0: none. */
};

enum error journal_witness_store(struct storage *storage, struct journal_witness witness);
/* Zeros if there is none. */
enum error journal_witness_read(struct storage *storage, struct journal_witness *ret_witness,
                                struct failure *failure);

/* EXISTS: `disk` has files of a journal that neither `id` nor the witness names. Another data
 * directory may need them, so they must not be removed or overwritten. */
enum error journal_disk_check(struct storage *storage, struct storage *disk, uint64_t id,
                              bool *ret_has_files, struct failure *failure);

/* ---- files for the next journal ---- */

/* The files of a journal that has ended, which the next journal reuses. meta.properties does not
 * name them, so nothing depends on them, and any of them may be missing or damaged. */
struct journal_kept {
    struct storage *storage;
    bool has_own_disk;
    uint32_t count; /* The next journal should have so many files. */
    /* A file has only zeros from there on. 0 means that this is not known. */
    uint32_t used_bytes[JOURNAL_FILES_MAX];
};

/* Raises `count` to cover the files, and changes nothing on the disk. */
enum error journal_kept_count(struct journal_kept *kept);

/* Takes over the files of a journal that meta.properties no longer names, and raises `count` to
 * cover them. A journal that has never grown is removed instead. */
enum error journal_kept_collect(struct journal_kept *kept);

/* Leaves no record in the files. Those that would take too long are removed. */
enum error journal_kept_erase(struct journal_kept *kept);

/* Makes file `from` the file `header.index` of a new journal. Its old records have another id, so
 * no replay finds them. The caller syncs the directory. After an error the file is of no use. */
enum error journal_kept_reuse(struct journal_kept *kept, uint32_t from,
                              struct journal_header header, struct storage_file **ret_file,
                              bool *ret_is_erased);

/* Accepts a file that is not there. */
enum error journal_kept_remove(struct journal_kept *kept, uint32_t index);

/* Removes the files of a journal that meta.properties does not name. */
enum error journal_files_remove(struct storage *storage);

#endif
