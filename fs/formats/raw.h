/* SPDX-License-Identifier: Apache-2.0 */
/* Batches as `TOPIC/.raw/N` shows and takes them: the bytes of the log, but for what means
 * something only where they were written. The leader epoch is 0, there is no producer and no
 * transaction. So a copy that is written back reads equal, byte for byte.
 *
 * Batches without records (markers of transactions, what compaction emptied) are left out, like
 * those of aborted transactions. What they leave free at the end of the partition one empty batch
 * covers: the next record of a copy gets the offset that it would have had. If the log start is
 * above 0, an empty batch at the beginning says where it is. Pure; any thread. */
#ifndef FS_RAW_H
#define FS_RAW_H

#include "fs/formats/format.h"
#include "record/validate.h"

struct buffer;

/* Rewrites a sound batch in place. */
void raw_show(uint8_t *batch, size_t size);

/* An empty batch from `offset` up to `end`, or as far as one reaches. Returns behind what it
 * covers.
 */
int64_t raw_show_gap(int64_t offset, int64_t end, uint8_t out[BATCH_HEADER_BYTES]);

/* The empty batch that marks the log start `offset`, which is above 0. */
void raw_show_start(int64_t offset, uint8_t out[BATCH_HEADER_BYTES]);

/* A sound batch made anew of its records from offset `begin` up to `end`, as raw_show has it. It
 * covers no offset outside these records. NOT_FOUND: it has none of them. */
enum error raw_show_part(const struct batch_header *header, int64_t begin, int64_t end,
                         struct codec_context *context, struct buffer **ret_batch);

/* The batch of written bytes, as raw_show has it, in a buffer of its own. MALFORMED when it is
 * damaged, INVALID_RECORD for a record without a key where `needs_keys`: with a reason in `input`.
 * OUT_OF_MEMORY. */
enum error raw_take(struct slice bytes, bool needs_keys, struct codec_context *context,
                    struct record_input *input, struct buffer **ret_batch,
                    struct batch_facts *ret_facts);

#endif
