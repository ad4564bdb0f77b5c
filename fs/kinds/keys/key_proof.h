/* SPDX-License-Identifier: Apache-2.0 */
/* Turns "this key has this version" into the condition of a batch. The index proves the version up
 * to some offset, and the partition's leader checks the records from there on.
 *
 *   an index that was current a moment ago -- agrees --> the condition
 *     '-- differs --> the index of now ------ agrees ----^
 *                       '-- differs --> a refusal
 *
 * A batch that an earlier program may have sent keeps its condition: a new proof would find the
 * batch's own record. Inside the monitor. */
#ifndef FS_KEY_PROOF_H
#define FS_KEY_PROOF_H

#include "fs/formats/version.h"
#include "fs/kinds/keys/key_index.h"

/* Zero-initialised. */
struct key_proof {
    /* key_name_write makes the key's name in `query.name`. */
    struct key_query query;
    struct version version;
    /* Where the record goes. -1: to the key's latest record, or else to where its hash points. */
    int32_t partition;
    bool needs_now;                        /* It begins with the index of now. */
    const struct principal *caller;        /* It needs READ. */
    void (*done)(struct key_proof *proof); /* Once, perhaps from inside, also after a cancel. */

    /* Results. EXISTS: the key has another version. OFFSET_OUT_OF_RANGE: the log has no such
     * version. INVALID_REQUEST: it lies in another partition than `partition`. */
    enum error error;
    char reason[REASON_BYTES]; /* Set with an error. It does not name the key. */
    int64_t since;             /* For a write_condition with the key, in `partition`. */
    struct key_found found;    /* The owner frees it with key_found_done, also after an error. */

    /* Private. */
    struct tree *tree;
    struct inode *directory;
    struct timer timer;
    bool is_pausing;
    int64_t hidden_until_ms;
};

/* `inode` is any inode of the topic. It has to stay until `done`. */
void key_proof_start(struct tree *tree, struct inode *inode, struct key_proof *proof);
/* Makes `done` come soon, perhaps from inside. Accepts a proof that is not under way. */
void key_proof_cancel(struct key_proof *proof);

static inline struct version key_found_version(const struct key_found *found, struct uuid topic_id)
{
    return key_found_has_value(found)
               ? (struct version){found->latest.partition, found->latest.offset, topic_id}
               : VERSION_NONE;
}

/* The partition for the key's next record. */
int32_t key_found_partition(const struct key_found *found, uint32_t partition_count);

/* For a write_condition there, which holds while the key is as found. Only during `done`. */
int64_t key_query_next_since(const struct key_query *query);

#endif
