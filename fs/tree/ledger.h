/* SPDX-License-Identifier: Apache-2.0 */
/* Values by key in memory that outlives the process: a file without a name (memfd_create(2)) that
 * another process holds, too.
 *
 *   put, add, drop --> | head | entry | entry | entry ...   one half
 *                             | entry | entry ...           the other: what still counts is copied
 *                                                           there when most is outdated
 *
 * The last value that was put for a key counts, and what was added to it since. Whatever ends the
 * process, all that was put is there, whole. The next program reads it, and puts anew what it still
 * needs; the old values go with ledger_settle, not before.
 *
 * Any thread. Values may be those of another version: whoever reads them checks their size. */
#ifndef FS_LEDGER_H
#define FS_LEDGER_H

#include "base/error.h"
#include "base/slice.h"

struct ledger;

struct ledger_key {
    uint64_t kind; /* Below 2^16. */
    uint64_t id;
};

/* Goes on with the memory in `file`, which is the ledger's from then on; -1: makes it.
 * UNSUPPORTED_VERSION: another kind of program has written there. OUT_OF_MEMORY. On error the file
 * is still the caller's. */
enum error ledger_new(int file, struct ledger **ret_ledger);

/* Closes the file; the memory stays while another process has it. Accepts NULL. */
void ledger_free(struct ledger *ledger);

int ledger_file(const struct ledger *ledger);

/* How many programs have had it, this one included: 1, 2, ... */
uint32_t ledger_life(const struct ledger *ledger);

/* Without memory for a value its key has none. */
void ledger_put(struct ledger *ledger, struct ledger_key key, struct slice value);
/* Behind the value; it is put when there is none. */
void ledger_add(struct ledger *ledger, struct ledger_key key, struct slice value);
void ledger_drop(struct ledger *ledger, struct ledger_key key);

/* What one thread puts between these two is there as a whole or not at all. */
void ledger_begin(struct ledger *ledger);
void ledger_end(struct ledger *ledger);

/* Nothing is changed any more: the next program is to find it as it is now. */
void ledger_freeze(struct ledger *ledger);
/* Whether ledger_freeze was called. */
bool ledger_is_handed_over(const struct ledger *ledger);

/* ---- what the program before has left ---- */

/* Null when there is none. Valid until ledger_settle. */
struct slice ledger_left(const struct ledger *ledger, struct ledger_key key);

size_t ledger_left_count(const struct ledger *ledger, uint64_t kind);

/* Each value of the kind, in no order. */
void ledger_left_each(const struct ledger *ledger, uint64_t kind,
                      void (*each)(void *context, uint64_t id, struct slice value), void *context);

/* All that is to stay has been put again. */
void ledger_settle(struct ledger *ledger);

#endif
