/* SPDX-License-Identifier: Apache-2.0 */
/* Units as Kafka's messages have them: an array of structs, each with a topic's id and a list of
 * its partitions. Every message has a struct of its own for that, so a layout names the fields. */
#ifndef BROKER_GROUP_EPOCHS_RUNS_H
#define BROKER_GROUP_EPOCHS_RUNS_H

#include "base/arena.h"
#include "group/epochs/units.h"

struct run_layout {
    size_t size, id_at, partitions_at, count_at;
};

/* `array` points to structs with the fields topic_id, partitions and partitions_count. */
#define RUN_LAYOUT(array)                                                                          \
    ((struct run_layout){sizeof *(array), offsetof(__typeof__(*(array)), topic_id),                \
                         offsetof(__typeof__(*(array)), partitions),                               \
                         offsetof(__typeof__(*(array)), partitions_count)})

/* One struct for each run, in the order of the units. Other fields are zero. NULL: out of memory.
 */
void *units_to_runs(const struct units *units, struct arena *arena, struct run_layout layout,
                    uint32_t *ret_count);
/* Appends in the order of the message, without sorting. False: out of memory. */
bool units_from_runs(const void *runs, uint32_t count, struct run_layout layout,
                     struct units *units);

/* The same for a message's field `array` and its `array_count`. They yield false without memory. */
#define UNITS_TO_RUNS(units, arena, array)                                                         \
    (((array) = units_to_runs(units, arena, RUN_LAYOUT(array), &array##_count)) != NULL)
#define UNITS_FROM_RUNS(array, units)                                                              \
    units_from_runs(array, array##_count, RUN_LAYOUT(array), units)

#endif
