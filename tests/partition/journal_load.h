/* SPDX-License-Identifier: Apache-2.0 */
/* A partition table with a journal, and rounds of appends to the partitions of topic "orders". */
#ifndef TESTS_PARTITION_JOURNAL_LOAD_H
#define TESTS_PARTITION_JOURNAL_LOAD_H

#include "pair_fixture.h"
#include "partition/replica.h"
#include "sim/settled.h"

#include <cmocka.h>

/* Four files, of six records each. */
enum { LOAD_JOURNAL_BYTES = 128 << 10, LOAD_RECORDS_PER_TURN = 24, LOAD_PARTITIONS_MAX = 200 };

int load_setup(void **state);

/* In each round the first `partitions` get one record at the same time, which is acknowledged. */
void load_rounds(struct partition_fixture *f, int partitions, int rounds);

/* Sends one round, and returns how many appends were acknowledged. */
int load_try_round(struct partition_fixture *f, int partitions);

/* The power goes, with all that is not synced, and the table is opened again. */
void load_power_cut(struct partition_fixture *f);

/* Cuts the power, and checks that the first `partitions` end at `end`. */
void load_expect_durable(struct partition_fixture *f, int partitions, int64_t end);

struct partition *load_partition(struct partition_fixture *f, int index);
void load_fail(struct partition_fixture *f, unsigned operations, const char *path_part);
bool load_has_file(struct partition_fixture *f, const char *path);

/* Whether a warning or an error with this text was reported since the test began. */
bool load_was_reported(const char *text);

#endif
