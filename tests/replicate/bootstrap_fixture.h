/* SPDX-License-Identifier: Apache-2.0 */
/* Nodes that look for a cluster over a network that loses messages, on virtual time. */
#ifndef TESTS_REPLICATE_BOOTSTRAP_FIXTURE_H
#define TESTS_REPLICATE_BOOTSTRAP_FIXTURE_H

#include "base/assertion.h"
#include "replicate/core/bootstrap.h"
#include "sim/random.h"
#include "sim/simulated_executor.h"
#include "sim/simulated_storage.h"
#include "wire/api_node_join.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { NODES_MAX = 5, PORT = 9000, GIVE_UP_MS = 60000 };

/* One node that may have a cluster already, seen from outside. */
struct seat {
    struct world *world;
    struct simulated_storage *disk;
    struct founding founding;
    int32_t wanted_node_id;
    bool asks_catalog;              /* Answers with the nodes registered by now. */
    struct bootstrap_options kafka; /* Only the fields for Kafka's list, and the name. */
    uint64_t list_hash;
    struct bootstrap *bootstrap;
    bool is_up;
    bool done;
    enum error error;
    struct failure failure;
    int waits;
    char waiting[400];
};

struct world {
    struct caller caller;
    struct simulated_executor *events;
    struct seat seats[NODES_MAX];
    uint32_t count;
    struct random random;
    uint32_t lost_percent;
    int32_t node_id_next;
    uint32_t timeouts;   /* So many joins are answered with a timeout. */
    const char *refusal; /* What joining nodes are told. */
};

struct executor *executor_of(struct world *world);
void world_open(struct world *world, uint32_t count, uint64_t seed);
/* `place` is where it stands in its list of the first `listed` nodes; -1: not there. */
void seat_start(struct world *world, uint32_t number, uint32_t listed, int32_t place,
                int32_t wanted_node_id);
void never_over(struct world *world, int64_t ms);
void run_until_done(struct world *world);
void seat_stop(struct seat *seat);
void world_close(struct world *world);

#endif
