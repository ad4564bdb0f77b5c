/* SPDX-License-Identifier: Apache-2.0 */
/* The file `topicfs.segments`: the start of a log, its segments, and a seal for each finished one.
 *
 *   header  "TFSSEGS1", topic id, uint64 era, int64 log start, synced offset, first and end offset
 *           of the epochs' sum, uint32 that sum, last rewind, count, CRC-32C of the seals,
 *           int64 expired offset, uint32 CRC-32C of the header
 *   seal    int64 base offset, next offset, newest time, text, uint32 size, flags, seven sums
 *   purges  int64 purged, applied and held offset, due time, int32 applied epoch, uint32 CRC-32C
 *           that continues the header's. So they are void once 0.6.0 has changed the list.
 *
 * It is overwritten in place, so a shorter list needs no free block and no inode. A torn list
 * fails its checksum and counts as none. Only broker/log includes this. */
#ifndef BROKER_LOG_CHECK_SEGMENT_LIST_H
#define BROKER_LOG_CHECK_SEGMENT_LIST_H

#include "base/uuid.h"
#include "log/file_name.h"
#include "log/purges.h"

#define SEGMENT_LIST_FILE_NAME "topicfs.segments"

enum seal_sum {
    SEAL_HEADERS, /* The offsets and epochs of the batches. */
    SEAL_OFFSET_INDEX,
    SEAL_TIME_INDEX,
    SEAL_LINE_INDEX,
    SEAL_ABORTED,     /* 0: the segment has no abort marker. */
    SEAL_INDEX_ENDS,  /* The sizes and last entries of the indexes, which every opening reads. */
    SEAL_FIRST_BATCH, /* That batch's CRC tells the file from another log's. 0: unknown. */
    SEAL_SUMS,
};

/* The low bits of the flags say which sums are known. */
enum seal_flags {
    SEAL_HAS_GAPS = 1 << 8,     /* Offsets are missing before, between or inside its batches. */
    SEAL_REACHES_NEXT = 1 << 9, /* It ends where the next segment begins. */
    SEAL_DISTRUSTED = 1 << 10,  /* The next opening scans it. */
    SEAL_LOG_JUMPS = 1 << 11,   /* In the last seal: a batch was appended behind a gap. */
};

/* The first `size` bytes of a segment. With size 0 it says only that the file exists. */
struct seal {
    int64_t base_offset;
    int64_t next_offset;
    int64_t largest_timestamp;
    int64_t text_bytes;
    uint32_t size;
    uint32_t flags;
    uint32_t sums[SEAL_SUMS];
};

enum { SEAL_SUMS_AT = 40, SEAL_BYTES = SEAL_SUMS_AT + 4 * SEAL_SUMS };

void seal_encode(const struct seal *seal, uint8_t *at);
/* False: no segment behind `previous_base` can have this seal. */
bool seal_decode(const uint8_t *at, int64_t previous_base, struct seal *seal);

struct segment_list {
    struct uuid topic_id;
    uint64_t era;
    int64_t start_offset;
    int64_t synced_offset;  /* A recovery point, which may be newer than the checkpoint's. */
    int64_t expired_offset; /* See producer_budget.h. */
    int64_t epochs_from;
    int64_t epochs_to;
    uint32_t epochs_sum;
    int32_t rewind_epoch;
    uint32_t count;
    struct seal *seals; /* Owned; by base offset. */
    /* For writing: so many seals come before `seals`, and the file has them already. */
    uint32_t front_count;
    uint32_t front_crc;
    struct log_purges purges;
    bool has_purges; /* Set by reading. */
};

/* What the file is known to hold, so that a roll writes only its header and its end. */
struct segment_list_file {
    bool is_known;
    uint32_t header_crc;
    uint32_t purges_crc;
    uint32_t front_count; /* The seals but for the last. */
    uint32_t front_crc;
};

/* NOT_FOUND; MALFORMED. */
enum error segment_list_read(struct storage *storage, const char *directory,
                             struct segment_list *ret_list, struct segment_list_file *ret_file);

/* Leaves the front of `file` out of an empty list, unless the file is short enough to be written
 * whole. */
void segment_list_skip_front(struct segment_list *list, const struct segment_list_file *file);

/* Writes what differs from `file`, and updates that. */
enum error segment_list_write(struct storage *storage, const char *directory,
                              const struct segment_list *list, bool syncs,
                              struct segment_list_file *file);

/* On stable storage when it returns. */
enum error segment_list_remove(struct storage *storage, const char *directory);

/* NULL: no segment of the list begins there. */
struct seal *segment_list_find(const struct segment_list *list, int64_t base_offset);

void segment_list_done(struct segment_list *list);

#endif
