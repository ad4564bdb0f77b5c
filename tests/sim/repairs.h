/* SPDX-License-Identifier: Apache-2.0 */
/* Seeds in which a replica is long absent, or files are damaged. A run is a script. */
#ifndef TESTS_SIM_REPAIRS_H
#define TESTS_SIM_REPAIRS_H

#include "sim/cluster_call.h"
#include "sim/cluster_contents.h"

enum {
    REPAIR_SEEDS = 40000,
    REPAIR_SEEDS_END = 60000,
    REPAIR_REPLICAS = 3, /* The script's topics begin on the first slots. */
    REPAIR_NODES = 4,
};

/* Each has one partition. The ledger knows those before REPAIR_OFFSETS. */
enum repair_log { REPAIR_PLAIN, REPAIR_TABLE, REPAIR_OFFSETS, REPAIR_LOGS };
extern const char *const repair_topics[REPAIR_LOGS];

struct repair_producer {
    int64_t id;
    int16_t epoch;
    int32_t sequences[REPAIR_OFFSETS];
};

struct repairs {
    struct cluster *cluster;
    struct client_call call;
    struct contents_owed owed[REPAIR_OFFSETS];
    struct repair_producer idempotent, transactional;
    bool is_in_transaction, has_crashes;
    uint32_t serial, round;
};

static inline bool seed_has_repairs(uint64_t seed)
{
    return seed >= REPAIR_SEEDS && seed < REPAIR_SEEDS_END;
}

/* ---- repairs.c ---- */

void cluster_repairs_configure(struct cluster_node *node);
void cluster_repairs_run(struct cluster *cluster);

/* ---- repairs_clients.c: each request is repeated until it succeeds ---- */

void repairs_clients_begin(struct repairs *all);
void repairs_write(struct repairs *all, enum repair_log log, bool is_transactional);
void repairs_transaction_end(struct repairs *all, bool commits);
void repairs_group_commit(struct repairs *all, uint32_t group);
void repairs_group_delete(struct repairs *all, uint32_t group);
/* Makes a topic on the last two nodes. */
void repairs_create_pair(struct repairs *all);
/* Gives the log a replica on every node. */
void repairs_widen(struct repairs *all, enum repair_log log);
void repairs_elect_uncleanly(struct repairs *all, enum repair_log log);

/* ---- repairs_files.c ---- */

enum file_harm { HARM_FLIP, HARM_LOSE, HARM_SHORTEN, HARM_LOSE_INDEX, HARMS };
struct segment_range {
    int64_t offset, end;
};

/* Harms the segment that has the offset. Returns its offsets, or an
 * empty range. Only HARM_FLIP is for a running node. */
struct segment_range repairs_harm(struct cluster_node *node, enum repair_log log, int64_t offset,
                                  enum file_harm harm);
/* The stopped node loses or tears the log's list of segments, or loses its era. */
void repairs_harm_list(struct cluster_node *node, enum repair_log log);
bool repairs_have_harmed(const struct cluster_node *node, const char *topic);

#endif
