/* SPDX-License-Identifier: Apache-2.0 */
/* Hands a bounded sample of a topic's records to a function on a pool thread. It takes windows from
 * partitions that are spread over the topic, and no record twice.
 *
 *   partition   |oldest|.............|middle|.............|newest|
 *
 * With `is_whole` it takes every record instead. Inside the monitor, except for `record`. */
#ifndef FS_SAMPLE_H
#define FS_SAMPLE_H

#include "fs/kinds/records/scan.h"

enum { SAMPLE_WINDOWS = 3 };

/* Zero-initialised. */
struct sample {
    bool is_whole;           /* The next three limits do not apply. */
    uint32_t partitions_max; /* Empty partitions do not count. */
    uint32_t window_records;
    size_t window_bytes;    /* The record that reaches this size ends the window. */
    bool takes_uncommitted; /* See struct scan. */
    /* One call at a time. An error ends the sample. */
    enum error (*record)(struct sample *sample, const struct record *record);
    /* For sample_start. Once, never from inside. It may free the sample. */
    void (*done)(struct sample *sample);

    /* Results. */
    enum error error;
    char reason[REASON_BYTES + 32];
    uint32_t partition_count, partitions_read;
    uint64_t records_read;

    /* Private. */
    struct tree *tree;
    struct inode *inode;
    int32_t index;
    uint32_t taken_records;
    size_t taken_bytes;
    int64_t deadline_ms;
    struct scan scan;
    struct procedure procedure;
};

/* `inode` lies in the topic. The caller has checked the rights. Returns sample->error. */
enum error sample_await(struct procedure *self, struct sample *sample, struct tree *tree,
                        struct inode *inode);

/* The same in a procedure of its own, which holds the inode. The tree waits for `done`. */
void sample_start(struct sample *sample, struct tree *tree, struct inode *inode);

/* Makes `done` come soon. Accepts a sample that is not under way. */
void sample_stop(struct sample *sample);

#endif
