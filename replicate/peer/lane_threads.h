/* SPDX-License-Identifier: Apache-2.0 */
/* A node's caller. It gives each lane of replication a transport with a thread of its own.
 *
 *   call --CALL_REPLICA, lane N--> thread replica-N: receive, decrypt, check, write
 *     '----every other call------> thread peers
 *
 * A thread starts with the first call of its lane, and serves that lane to every leader. Its
 * connections stay open, because the other node takes a closed connection for a sign of death. */
#ifndef REPLICATE_PEER_LANE_THREADS_H
#define REPLICATE_PEER_LANE_THREADS_H

#include "handle/nodes/replica_session.h"
#include "transport/peer.h"

struct lane_threads {
    struct caller caller;
    struct peers_options options;
    struct peers *peers[REPLICA_LANE_MAX + 1]; /* By lane. These two change inside the monitor. */
    void (*closed)(void *context);             /* Not NULL: no thread starts any more. */
    void *closed_context;
    _Atomic uint32_t open_count;
};

/* As peers_open, peers_close and peers_free, all outside the monitor. The last accepts a zeroed
 * struct. */
enum error lane_threads_open(struct lane_threads *threads, const struct peers_options *options,
                             struct failure *failure);
void lane_threads_close(struct lane_threads *threads, void (*closed)(void *context), void *context);
void lane_threads_done(struct lane_threads *threads);

#endif
