/* SPDX-License-Identifier: Apache-2.0 */
/* The ledger of a standby: hashes of the rules, quotas and passwords that it had while it last
 * followed a cluster. What differs from the ledger was changed here since the switch. When that
 * cluster mirrors this one to go back, it asks for those changes, so that nothing revoked returns.
 * It also asks which items the standby has inherited from it. If it lacks one of those, it has
 * removed the item after the standby's last pass.
 *
 * The ledger outlives the mirror. It lies in notes of the cluster. */
#ifndef BROKER_MIRROR_STATE_LEDGER_H
#define BROKER_MIRROR_STATE_LEDGER_H

#include "mirror/state/run.h"

#define QUOTA_RECEIPT_PREFIX "mirrored." /* See quotas.c. */
enum { QUOTA_RECEIPT_KEY_BYTES = 64 };

/* One rule, one quota, or the passwords of one user. The texts point into the catalog. */
struct ledger_item {
    uint64_t id, value; /* Hashes. The value is never 0. */
    enum catalog_resource resource;
    struct slice name;
    const char *key;       /* NULL for a user. */
    const char *source_id; /* The cluster from which a mirror has copied it. NULL: none. */
    bool is_own_denial;
};

struct ledger_items {
    struct ledger_item *each; /* Sorted by id. */
    uint32_t count;
};

enum ledger_sign {
    /* The ledger has these. */
    LEDGER_HAD = '=',     /* The item had this value. */
    LEDGER_NOTICED = '!', /* It had this value when the source told of its change. 0: settled. */
    LEDGER_LISTED = 'u',  /* A user or own item had this value when the source last had it. */
    /* A list of changes has these, without values. */
    LEDGER_REMOVED = '-',
    LEDGER_CHANGED = '~',
    LEDGER_DENIED = '+', /* A new DENY rule. */
    /* A list of inherited items has these, without values. */
    LEDGER_COPIED = 'c', /* A mirror has copied it from the cluster that asks. */
    LEDGER_SHARED = 's', /* It was made here, and the cluster that asks had it too. */
};

struct ledger {
    struct ledger_entry *each; /* Sorted by sign and id. */
    uint32_t count;
};

uint64_t ledger_id(enum catalog_resource resource, struct slice name, struct slice key);

/* These return false for want of memory. */
bool ledger_items_list(const struct catalog *catalog, struct arena *arena,
                       struct ledger_items *ret_items);
/* An entry that it cannot read ends the text. */
bool ledger_parse(struct slice text, struct arena *arena, struct ledger *ret_ledger);

/* OUT_OF_MEMORY; CORRUPT_MESSAGE: a note is malformed. */
enum error ledger_load(const struct catalog *catalog, const char *cluster_id, struct arena *arena,
                       struct ledger *ret_ledger);

/* NULL: there is none. */
const struct ledger_item *ledger_item_find(const struct ledger_items *items, uint64_t id);
const struct ledger_entry *ledger_find(const struct ledger *ledger, char sign, uint64_t id);

/* Whether a mirror of that cluster has switched nothing. Changes here then revoke nothing there. */
bool ledger_stands_by(const struct catalog *catalog, const char *cluster_id);

/* Sorts the entries, and proposes the notes that differ with pass_note. */
void ledger_store(struct pass_run *run, const char *cluster_id, struct ledger *ledger);

#endif
