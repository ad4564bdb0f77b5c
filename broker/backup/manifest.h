/* SPDX-License-Identifier: Apache-2.0 */
/* A manifest lists the pieces of one partition. Its root names full pages and the newest pieces, so
 * one more piece costs one small object. The catalog has the head of each partition's manifest.
 *
 * The pieces follow each other without a gap. Those of a restored topic may belong to an older
 * generation. A manifest's pages belong to the generation of its root. */
#ifndef BROKER_BACKUP_MANIFEST_H
#define BROKER_BACKUP_MANIFEST_H

#include "backup/object.h"
#include "catalog/manifest_head.h"
#include "catalog/notes.h"
#include "log/piece_array.h"

/* As the catalog has it, of whatever generation; all zero if it has none. A malformed note also
 * gives zero: see notes_check_backup. */
struct manifest_head manifest_head_of(const struct catalog *catalog, const struct uuid *topic_id,
                                      int32_t partition);

enum { MANIFEST_PAGE_PIECES = 256, MANIFEST_PIECES_MAX = 1 << 20 };

struct manifest_page {
    struct uuid id;
    uint32_t first_piece; /* An index into manifest.pieces. */
    uint32_t piece_count; /* MANIFEST_PAGE_PIECES; 0: omitted by the load. */
    int64_t base_offset;
    int64_t end_offset;
    int64_t batch_bytes;
};

/* It does not change once it is made. */
struct manifest {
    struct manifest_head head;
    struct piece_array *array; /* Counted. Manifests that continue each other share it. */
    struct log_piece *pieces;  /* In it, by offset. */
    uint32_t piece_count;
    struct manifest_page *pages;
    uint32_t page_count;
};

/* Accepts NULL. */
void manifest_free(struct manifest *manifest);

/* Reads a manifest. Zero-initialised, then filled. */
struct manifest_load {
    struct bucket *bucket;
    struct manifest_head head;    /* With a zero id the result is empty. */
    const struct manifest *known; /* Its pages are not read again. Borrowed; may be NULL. */
    /* The result lacks the pieces of the pages that `known` has, so it costs only what differs. It
     * has all pages, and can be `known` in the next load. For a walk over many roots. */
    bool omits_known;
    bool has_root;             /* The error is that of a page. */
    struct manifest *manifest; /* The caller's; NULL after an error. */
};
/* The errors are those of the bucket and of object_open. */
enum error manifest_load_await(struct procedure *self, struct manifest_load *load,
                               struct failure *ret_failure);

/* As the partition's leader: writes a manifest of `pieces`, and proposes it in place of the one
 * that the catalog has now. TOO_LARGE above MANIFEST_PIECES_MAX. Zero-initialised, then filled. */
struct manifest_store {
    struct bucket *bucket;
    struct catalog *catalog;
    struct uuid generation;
    struct uuid topic_id;
    int32_t partition;
    int32_t leader_epoch;
    const struct manifest *known;   /* Its pages are used again. Borrowed; may be NULL. */
    const struct log_piece *pieces; /* Borrowed. Without any, the partition has no manifest. */
    uint32_t piece_count;
    const struct log_piece *added; /* Borrowed. They follow `pieces`, which saves a copy. */
    uint32_t added_count;
    int64_t deadline_ms; /* Monotonic. Nothing is proposed after it: REQUEST_TIMED_OUT. 0: none. */
    struct manifest *manifest; /* The caller's; NULL after an error. */
};
/* The errors are those of the bucket and of catalog_note_command. It may be stored anyway. */
enum error manifest_store_await(struct procedure *self, struct manifest_store *store,
                                struct failure *ret_failure);

#endif
