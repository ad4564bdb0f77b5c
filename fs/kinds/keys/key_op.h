/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of an operation on a key: asking the index, reading records, and appending one.
 * Inside the monitor. */
#ifndef FS_KEY_OP_H
#define FS_KEY_OP_H

#include "fs/kinds/keys/key_proof.h"
#include "fs/kinds/keys/keys.h"
#include "fs/kinds/records/scan.h"
#include "fs/kinds/records/schema_fetch.h"
#include "fs/sources/appending.h"

/* The state of a key's inode. Each open file has an inode of its own, so its size stays right. */
struct key_inode {
    uint64_t size;
    int64_t time_ms;
    int64_t found_ms; /* Monotonic: the look-up that an open(2) may follow. 0: none. */
    /* The sizes that the kernel has got. Of several it may have kept any: answers overtake. */
    enum key_sizes { KEY_SIZES_NONE, KEY_SIZES_ONE, KEY_SIZES_SEVERAL } sizes;
};

static inline struct key_inode *key_inode_of(const struct inode *inode)
{
    return inode->state;
}

/* The time of a key's file. Archives and other filesystems hold 32 bits of seconds. Any other time
 * gives way to the offset, because rsync skips a new value that has the old size and time. */
static inline int64_t key_time_ms(const struct key_version *version)
{
    int64_t seconds = version->timestamp / 1000;
    return seconds > 0 && seconds <= UINT32_MAX ? version->timestamp
                                                : (version->offset % 1000000000 + 1) * 1000;
}

/* The `.keys` that the inode is or lies in. */
static inline struct inode *keys_around(struct inode *inode)
{
    while (inode->class != &keys_class)
        inode = inode->parent;
    return inode;
}

enum key_view {
    KEY_FACTS,
    KEY_VALUE,
    KEY_HEADERS, /* query.found.headers are those that the key's next record gets. */
    KEY_RECORD,  /* The value and those headers. */
    KEY_DECODED,
    KEY_HISTORY,
};

struct key_op;

/* The op goes on only if the key has this version. */
struct key_claim {
    struct version version;
    bool needs_now;   /* See key_proof. */
    bool needs_value; /* The view is KEY_RECORD. */
    /* Comes just before the proof fails the op. May be NULL. */
    void (*refused)(struct key_op *key, enum error error);
};

/* A condition that has not held. */
struct key_loss {
    int32_t partition;
    int64_t since;
    int64_t until_ms; /* Monotonic: the op fails if it has not won by then. */
    void (*then)(struct key_op *key);
};

struct key_op {
    struct node_op *op;
    struct key_query query;
    struct settings_wait settings; /* For the caller. It is stopped with the op. */
    int64_t since;                 /* For a key_put that depends on the answer. */

    /* Private. */
    bool has_claim;
    struct key_claim claim;
    struct key_proof *proof; /* NULL: none is under way. */
    void (*then)(struct key_op *key);
    enum key_view view;
    uint32_t misses;
    int64_t missed_offset;
    struct key_reading *reading;
    struct key_loss loss;
};

/* Fills query.found, and op->text as the view has the key. `then` comes unless the op has failed,
 * also for a key without a record. The name has to pass key_name_read. An empty one asks for the
 * page of the listing that the op wants. */
void key_op_ask(struct node_op *op, const char *name, enum key_view view, enum key_age age,
                void (*then)(struct key_op *key));

/* The same with KEY_HEADERS, for a conditional write. */
void key_op_prove(struct node_op *op, const char *name, const struct key_claim *claim,
                  void (*then)(struct key_op *key));

/* Asks for KEY_RECORD until the index reaches further than it did for the lost condition: an open
 * transaction may hide the winner. The op fails with ETIMEDOUT at the `until_ms` of its first loss.
 */
void key_op_ask_after(struct node_op *op, const char *name, struct key_loss loss);

/* Names are data here, so every operation needs READ. True: the op has failed. */
bool key_op_is_forbidden(struct node_op *op);

#define KEY_EARLIER_CALL_REASON "an earlier call on this open file failed: open it again"

/* Whether an open key has a value that is not stored yet. */
bool key_file_is_changed(const struct open_file *file);

/* ---- key_move.c ---- */

/* Carries out the rename of a key. */
void key_move_start(struct node_op *op);
/* Stores op->input_text under the rename's new name, and goes on with `then`. */
void key_move_put(struct node_op *op, void (*then)(struct node_op *op));
/* Fails a rename whose source is missing. */
void key_move_fail(struct node_op *op);

/* ---- key_put.c ---- */

/* Chooses the partition and the least timestamp for the key's next value. False: the key cannot be
 * written, and the op has failed. */
bool key_put_place(struct key_op *key, struct key_version *ret_place);

/* Why the record is certain to be refused; NONE otherwise. A shell hears only of a failed open(2)
 * or write(2). `first_byte` is that of the value, or -1. */
enum error key_put_check(struct tree *tree, const struct inode *inode, struct slice key,
                         struct slice headers, uint64_t size, int first_byte,
                         char ret_reason[REASON_BYTES]);

/* These numbers are in the hand-over store. */
enum key_condition {
    KEY_CONDITION_NONE,
    /* For O_EXCL and RENAME_NOREPLACE. cp, tar and mv ask for those unbidden, so the record is
     * stored without the condition where the leader cannot check it. */
    KEY_CONDITION_WISHED,
    KEY_CONDITION_NEEDED,
};

struct key_put {
    struct node_op *op; /* Gives the user and the request. Without a request none is repeated. */
    struct slice key, value, headers;
    /* One record for each place that is no tombstone. */
    const struct key_version *places;
    uint32_t place_count;
    struct open_file *file; /* Held until `stored`. May be NULL, with the next two. */
    /* Each saves the file's state, in one step with that of the record. */
    void (*handed_over)(struct tree *tree, struct open_file *file);
    /* `offset` is the record's, or -1. */
    void (*stored)(struct tree *tree, struct open_file *file, enum error error, int64_t offset);
    void (*then)(struct node_op *op); /* Comes unless the op has failed. */
    /* The key has no record in the first place at or after `since`. */
    enum key_condition condition;
    int64_t since;
    /* Comes in place of `stored` and `then` if the condition has not held, and the op still waits.
     * May be NULL. With it the put has acks=all, and a repeated request keeps no `since`. */
    void (*lost)(struct node_op *op);
    uint16_t losses;    /* Tells this put from the earlier ones of the request. */
    bool is_unrepeated; /* A repeated request does not find this put again. */
};

/* Whether the previous program has sent this request's record. It keeps the condition that it had
 * then, because a new proof might find that very record. */
bool key_put_is_repeated(const struct op *op);

/* The append goes on if the op is interrupted. */
void key_put_start(const struct key_put *put);

#endif
