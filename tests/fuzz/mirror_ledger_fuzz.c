/* SPDX-License-Identifier: Apache-2.0 */
/* libFuzzer target: the input as the list of changes that a mirror's source sends. */
#include "base/assertion.h"
#include "mirror/state/ledger.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena;
    struct ledger ledger;
    arena_init(&arena, SIZE_MAX);
    bool is_read = ledger_parse(slice_from(data, size), &arena, &ledger);
    ASSERT(is_read && arena.used_bytes <= size + ARENA_BLOCK_BYTES);
    for (uint32_t i = 0; i < ledger.count; i++)
        ASSERT(ledger_find(&ledger, ledger.each[i].sign, ledger.each[i].id) != NULL);
    arena_done(&arena);
    return 0;
}
