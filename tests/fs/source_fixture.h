/* SPDX-License-Identifier: Apache-2.0 */
/* One read through the table of sources, from partition 0 of the topic "orders". */
#ifndef FS_SOURCE_FIXTURE_H
#define FS_SOURCE_FIXTURE_H

#include "fs/sources/source.h"

struct kernel;
struct simulated_executor;

struct sample {
    struct source_read read;
    bool is_done;
    uint32_t batch_count, hole_count;
    char offsets[64]; /* The base offsets of the first batches, each with a space behind it. */
};

/* An allocation fault that is armed applies to the read only. */
enum error sample_read(struct kernel *kernel, int64_t offset, struct sample *sample);

/* For tests of broker/foreign, whose names clash with those of kernel_fixture.h. */
struct kernel *sample_mount(struct simulated_executor *executor, const struct broker *broker);
void sample_umount(struct kernel *kernel);

#endif
