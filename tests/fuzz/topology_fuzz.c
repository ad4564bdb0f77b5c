/* SPDX-License-Identifier: Apache-2.0 */
/* libFuzzer target: a streams group's topology is parsed and fitted to topics.
 *
 * Input: four bytes whose values in turn give the topics' partition counts, then the value of a
 * topology's record. A request's topology is turned into such a value before it is checked. */
#include "base/assertion.h"
#include "group/streams/topology.h"

enum { COUNT_BYTES = 4 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_layout(const struct topology *topology)
{
    uint32_t tasks = 0;
    for (uint32_t i = 0; i < topology->subtopology_count; i++) {
        const struct subtopology *one = &topology->subtopologies[i];
        ASSERT(topology_find(topology, &one->source) == one);
        tasks += one->task_count;
        for (uint32_t t = 0; t < one->inputs.count; t++) {
            uint32_t partitions = topology->topics[one->inputs.items[t]].partitions;
            ASSERT(partitions > 0 && partitions <= one->task_count);
        }
    }
    ASSERT(tasks <= TOPOLOGY_TASKS_MAX);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct topology *topology;
    char reason[TOPOLOGY_REASON_BYTES];
    if (size < COUNT_BYTES || topology_parse(slice_from(data + COUNT_BYTES, size - COUNT_BYTES),
                                             &topology, reason) != ERROR_NONE)
        return 0;
    for (uint32_t i = 0; i < topology->names.count; i++)
        if (topology->topics[i].info == NULL)
            topology->topics[i].existing = data[i % COUNT_BYTES];
    topology_lay_out(topology);
    if (topology->status == STREAMS_MISSING_INTERNAL_TOPICS) {
        for (uint32_t i = 0; i < topology->names.count; i++)
            if (topology_topic_is_missing(&topology->topics[i]))
                topology->topics[i].existing = topology->topics[i].partitions;
        topology_lay_out(topology);
        ASSERT(topology->status == STREAMS_READY);
    }
    if (topology->status == STREAMS_READY)
        check_layout(topology);
    topology_free(topology);
    return 0;
}
