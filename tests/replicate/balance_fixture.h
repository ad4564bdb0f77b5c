/* SPDX-License-Identifier: Apache-2.0 */
/* Small clusters whose moves are planned and carried out. */
#ifndef TESTS_REPLICATE_BALANCE_FIXTURE_H
#define TESTS_REPLICATE_BALANCE_FIXTURE_H

#include "replicate/cluster_fixture.h"
#include "replicate/core/balance.h"

enum { MOVES_MAX = 64 };

struct moves_fixture {
    struct cluster_fixture cluster;
    struct balance_options options;
    struct balance_move moves[MOVES_MAX];
    uint32_t count;
    int32_t stuck_node_id;
};

int moves_setup(void **state);
int moves_teardown(void **state);

void moves_add_nodes(struct moves_fixture *f, int32_t first, int32_t last);
void moves_drain(struct moves_fixture *f, int32_t id);

void moves_plan(struct moves_fixture *f);
/* "0:1,2,3 4:..." of the planned moves, by partition index. */
const char *moves_planned(struct moves_fixture *f);
/* Carries the plan out: the reassignment, and the leader's ISR that ends it. */
void moves_carry_out(struct moves_fixture *f);

/* An operator's reassignment in topic orders: "1,2". */
void moves_reassign(struct moves_fixture *f, int32_t index, const char *replicas);

uint32_t moves_replicas_of(struct moves_fixture *f, int32_t id);

#endif
