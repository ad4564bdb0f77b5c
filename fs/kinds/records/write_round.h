/* SPDX-License-Identifier: Apache-2.0 */
/* A round: the records of several buffered writes, which are sent as one append. For
 * write_behind.c.
 *
 *   | partition, batch | partition, batch | ...  --pack-->  a few large batches for each partition
 *
 * The hand-over store has the same bytes, and the packing depends on nothing else. So the next
 * program makes the same batches, and sends them with the same sequence numbers. */
#ifndef FS_WRITE_ROUND_H
#define FS_WRITE_ROUND_H

#include "fs/kinds/records/append_op.h"

struct write_round {
    struct list link;
    uint64_t id; /* The hand-over store has the round and its batches under this key. */
    struct kept_round kept;
    struct text entries;
    bool is_sealed; /* It may have been sent, so it takes no more records. */
};

/* `previous` is the id of the round before it, or 0. */
struct write_round *write_round_new(struct kept *kept, const struct append_settings *settings,
                                    uint64_t previous);

/* Takes a round of the previous program over. NULL: it is missing, or out of memory. */
struct write_round *write_round_resume(struct kept *kept, uint64_t id);

/* Also unlinks it, and drops it from the store unless `kept` is NULL. */
void write_round_free(struct kept *kept, struct write_round *round);

/* Whether it takes records that were checked against these settings. */
bool write_round_takes(const struct write_round *round, const struct append_settings *settings);

/* Copies the op's uncompressed batches. False: out of memory, and the round is as before. */
bool write_round_add(struct kept *kept, struct write_round *round, const struct append_op *op);

/* Makes op->batches of a sealed round, and counts their records in op->line_count. The caller sets
 * op->split.now_ms. Any thread. */
enum error write_round_pack(const struct write_round *round, struct append_op *op,
                            struct codec_context *encoders);

#endif
