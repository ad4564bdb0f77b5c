/* SPDX-License-Identifier: Apache-2.0 */
/* A committed offset, with what a pipe keeps in its metadata. Inside the monitor. */
#ifndef BROKER_COMMANDS_PIPE_CHECKPOINT_H
#define BROKER_COMMANDS_PIPE_CHECKPOINT_H

#include "commands/pipe/worker.h"

enum { CHECKPOINT_TEXT_BYTES = 96 };

struct pipe_checkpoint {
    int64_t offset; /* -1: the group has none. */
    uint32_t dead_in_row;
    uint32_t ruled_out;        /* See partitioners_ruled_out. */
    bool has_state;            /* The pipe has written to this partition of the state. */
    uint32_t first_partitions; /* As in the worker. 0: not known. */
    uint32_t program;          /* The worker's program_hash. 0: not known. */
    bool was_reset; /* It was fetched with an offset, but without the metadata of a pipe. */
};

struct slice checkpoint_metadata(const struct pipe_checkpoint *checkpoint,
                                 char room[CHECKPOINT_TEXT_BYTES]);

/* Waits until no transaction has an offset of the partition. Errors have been through pipe_judge.
 */
enum error checkpoint_fetch_await(struct procedure *self, struct pipe_worker *worker,
                                  int32_t partition, struct pipe_checkpoint *ret_checkpoint);

/* The checkpoints of all partitions, taken together. */
struct checkpoint_sum {
    uint32_t dead_in_row;
    uint32_t ruled_out;
    uint32_t first_partitions;
    uint32_t at_end; /* The partitions that have reached worker->ends. */
    bool has_offset;
    bool has_advanced; /* A pipe has committed an offset above 0. */
};

enum error checkpoint_sum_await(struct procedure *self, struct pipe_worker *worker,
                                struct checkpoint_sum *ret_sum);

/* Adds " TOPIC,PARTITION,OFFSET" for each of the group's offsets. */
enum error checkpoint_list_await(struct procedure *self, struct pipe_worker *worker,
                                 struct text *list);

/* Fails the worker if a pipe with this further output as its first one has offsets. */
enum error checkpoint_route_check_await(struct procedure *self, struct pipe_worker *worker,
                                        const char *output);

#endif
