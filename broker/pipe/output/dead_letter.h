/* SPDX-License-Identifier: Apache-2.0 */
/* The end of a record that has failed for good. Inside the monitor. */
#ifndef BROKER_PIPE_OUTPUT_DEAD_LETTER_H
#define BROKER_PIPE_OUTPUT_DEAD_LETTER_H

#include "pipe/worker/batch.h"

/* Adds the letter of the batch's record at `index` to the piece. Any thread. OUT_OF_MEMORY. */
enum error pipe_letter_add(struct piece *piece, uint32_t index, const char *cause, uint32_t tries);

/* Commits the piece's one record as a dead letter, or fails the worker. */
enum error pipe_dead_letter_await(struct procedure *self, struct piece *piece, const char *cause,
                                  uint32_t tries);

/* The timestamp by which a record of that topic counts. For a letter that has left its dead letter
 * topic, it is that of the original. False: it is a letter of that group that has come back without
 * this time, which release 0.6.0 does not keep. */
bool pipe_timestamp_find(const struct record *record, const char *topic, const char *group,
                         int64_t *ret_ms);

struct letter_origin {
    int64_t partition, offset;
    int64_t run; /* Of the checkpoint of the pipe in which it has failed. */
};

/* Whether the record is a letter that has come back unchanged to the topic of its original. */
bool pipe_letter_is_copy(const struct record *record, const char *topic,
                         struct letter_origin *ret_origin);

#endif
