/* SPDX-License-Identifier: Apache-2.0 */
/* What is wrong with this node and its cluster, in lines for its operator: the file `.health`, and
 * the first thing on the status page. */
#ifndef BROKER_HEALTH_HEALTH_H
#define BROKER_HEALTH_HEALTH_H

#include "catalog/note_check.h"
#include "health/hanging.h"
#include "health/lines.h"
#include "partition/walk.h"

struct broker;

/* More than a person reads; the sums are in the line before them. */
enum { HEALTH_PARTITIONS_MAX = 1000 };
/* A node that is down leaves most partitions under-replicated, and its own line says what to do. */
enum { HEALTH_UNDER_REPLICATED_MAX = 3 };

/* Collects a line for each thing that is wrong, with at most `partitions_max` partitions one by
 * one. It works in turns, inside the monitor. Zero-initialised is the start. */
struct health_survey {
    struct health_lines lines;
    bool is_detailed; /* HEALTH_UNDER_REPLICATED_MAX does not hold. Set it before the first turn. */
    uint32_t stage;
    struct partition_cursor cursor;
    uint32_t offline, damaged, uncompared; /* Replicas on this node. */
    struct hanging hanging;
    struct note_check notes;
};

/* True: survey->lines are complete. Otherwise call it again in a later stay. */
bool health_survey_turn(struct health_survey *survey, struct broker *broker,
                        uint32_t partitions_max);
void health_survey_done(struct health_survey *survey); /* Any thread. */

#endif
