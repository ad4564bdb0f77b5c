/* SPDX-License-Identifier: Apache-2.0 */
/* The bytes of a manifest. Any thread.
 *
 *   root  = uint32 front | uint32 pages | uint32 back | piece ... | entry ... | piece ...
 *   entry = id | int64 base_offset | int64 end_offset | int64 batch_bytes
 *   page  = MANIFEST_PAGE_PIECES pieces
 *
 * When retention drops a part of a page, the rest moves to the root's front, so that the other
 * pages stay as they are. The last piece is always in the root. */
#ifndef BROKER_BACKUP_MANIFEST_FORMAT_H
#define BROKER_BACKUP_MANIFEST_FORMAT_H

#include "backup/manifest.h"
#include "base/base64.h"

enum {
    MANIFEST_COUNTS_BYTES = 12,
    MANIFEST_ENTRY_BYTES = UUID_BYTES + 24,
    MANIFEST_PAGE_BYTES = MANIFEST_PAGE_PIECES * LOG_PIECE_BYTES,
    MANIFEST_PAGES_MAX = MANIFEST_PIECES_MAX / MANIFEST_PAGE_PIECES,
    MANIFEST_ROOT_BYTES_MAX =
        MANIFEST_COUNTS_BYTES + 2 * MANIFEST_PAGE_BYTES + MANIFEST_PAGES_MAX * MANIFEST_ENTRY_BYTES,
    MANIFEST_NOTE_BYTES = BASE64_TEXT_BYTES(MANIFEST_HEAD_BYTES)
};

/* The value of the catalog's note. */
void manifest_head_text(const struct manifest_head *head, char ret_text[MANIFEST_NOTE_BYTES]);

/* With room for so many, and zeroed. NULL: out of memory. */
struct manifest *manifest_new(uint32_t piece_count, uint32_t page_count);

/* The same, beginning with the last `kept_count` pieces of `known`. It shares them if it can. */
struct manifest *manifest_new_behind(const struct manifest *known, uint32_t kept_count,
                                     uint32_t piece_count, uint32_t page_count);

/* The page of `manifest` that begins at this offset. NULL: there is none, or no manifest. */
const struct manifest_page *manifest_page_at(const struct manifest *manifest, int64_t base_offset);

/* These two return a sealed object. NULL: out of memory. */
struct buffer *manifest_root_encode(const struct manifest *manifest);
struct buffer *manifest_page_encode(const struct manifest *manifest,
                                    const struct manifest_page *page);

/* Reads only head, known and omits_known of `load`. The result omits the pieces that `known` has
 * in the same pages. CORRUPT_MESSAGE, OUT_OF_MEMORY. */
enum error manifest_root_decode(const struct manifest_load *load, struct slice payload,
                                struct manifest **ret_manifest);
/* Whether manifest_root_decode has left this page to manifest_page_decode. */
bool manifest_page_is_missing(const struct manifest *manifest, const struct manifest_page *page);
/* Changes only this page's pieces. False: it is not the page that the root describes. */
bool manifest_page_decode(struct manifest *manifest, const struct manifest_page *page,
                          struct slice payload);
/* A copy of `partial` with the omitted pieces, from `known`. NULL: out of memory. */
struct manifest *manifest_complete(const struct manifest *partial, const struct manifest *known);

#endif
