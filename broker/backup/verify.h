/* SPDX-License-Identifier: Apache-2.0 */
/* Reads checkpoints through, and names each object that a restore would miss. */
#ifndef BROKER_BACKUP_VERIFY_H
#define BROKER_BACKUP_VERIFY_H

#include "backup/checkpoint.h"

/* Valid during the call. An object that several partitions need is named for each of them. */
struct verify_fault {
    const struct checkpoint_name *checkpoint;
    const char *topic; /* NULL: the checkpoint itself is missing or damaged. */
    int32_t partition;
    int64_t from_offset; /* The offsets from here up to, but without, to_offset are affected. */
    int64_t to_offset;
    /* NOT_FOUND: missing. CORRUPT_MESSAGE: damaged. The text names the object. */
    struct failure failure;
};

/* The contract of executor.h holds. Zero-initialised, then filled. */
struct backup_verify {
    struct bucket *bucket;
    /* Borrowed. A piece that was sound in one checkpoint is not read again for the next. */
    const struct checkpoint_name *checkpoints;
    uint32_t checkpoint_count;
    size_t memory_bytes; /* For objects in flight; one is always read. 0: 256 MiB. */
    void (*fault)(struct backup_verify *verify,
                  const struct verify_fault *fault); /* May be NULL. */
    /* May be NULL. If it is set, no piece and no tail is read, and it gets the generation of each
     * manifest and piece that the checkpoints need. */
    void (*needs)(struct backup_verify *verify, const struct checkpoint_name *checkpoint,
                  const struct uuid *generation);
    void (*done)(struct backup_verify *verify);

    /* An error means that there is no verdict: the bucket is away or refuses, memory is short, or a
     * later release wrote an object. A sound backup has no error and no fault. */
    enum error error;
    struct failure failure;
    uint64_t fault_count;
    struct failure first_fault;
    struct failure behind; /* checkpoint_behind of the last one that was read. It is no fault. */
    /* These grow while it runs. */
    uint32_t checkpoints_done;
    uint64_t partitions, pieces, extents, records;
    int64_t bytes;          /* Of the batches that were read. */
    int64_t expected_bytes; /* An estimate of the same, for the checkpoints begun so far. */

    struct procedure procedure; /* The implementation's own. */
};
void backup_verify_start(struct backup_verify *verify);
/* It ends with INTERRUPTED. Accepts one that does not run. */
void backup_verify_cancel(struct backup_verify *verify);

#endif
