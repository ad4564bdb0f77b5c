/* SPDX-License-Identifier: Apache-2.0 */
/* A copy that was set aside, against a live log. The first byte has the topic's settings, and the
 * next two say where the live log's bytes end. Checksums are put right, or hardly any batch would
 * be read. */
#include "aside/plan.h"
#include "base/assertion.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *input, size_t size);

static void checksums_mend(uint8_t *bytes, size_t size)
{
    struct batch_header header;
    for (size_t at = 0; batch_header_read(bytes + at, size - at, &header) == ERROR_NONE;
         at += header.size)
        batch_set_crc(bytes + at, header.size);
}

int LLVMFuzzerTestOneInput(const uint8_t *input, size_t size)
{
    if (size < 3)
        return 0;
    size_t total = size - 3, split = load_be16(input + 1) % (total + 1);
    uint8_t *bytes = malloc(total + 1);
    memcpy(bytes, input + 3, total);
    checksums_mend(bytes, split);
    checksums_mend(bytes + split, total - split);
    struct aside_memory_log live, copy;
    aside_memory_log_init(&live, slice_from(bytes, split), true);
    aside_memory_log_init(&copy, slice_from(bytes + split, total - split), false);
    const struct aside_question question = {.copy = &copy.log,
                                            .own = &live.log,
                                            .target = &live.log,
                                            .origin = ASIDE_PRODUCER_IDS,
                                            .is_tail = input[0] & 1,
                                            .own_is_compacted = input[0] & 2,
                                            .target_is_compacted = input[0] & 2};
    struct aside_plan plan;
    if (aside_plan_make(&question, &plan) == ERROR_NONE)
        ASSERT(aside_unrestored(&plan.counts) + plan.counts.present + plan.counts.aborted ==
               plan.fate_count);
    aside_plan_done(&plan);
    free(bytes);
    return 0;
}
