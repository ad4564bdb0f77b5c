/* SPDX-License-Identifier: Apache-2.0 */
/* Looks up the generated table. */
#include "wire/api.h"

#include "base/search.h"

/* Generated (api_table.c), in the order of the keys. */
extern const struct api api_table[API_COUNT];

const struct api *api_find(int16_t key)
{
    uint32_t at = lower_bound(i, 0, API_COUNT, (int)api_table[i].key < key);
    return at < API_COUNT && (int)api_table[at].key == key ? &api_table[at] : NULL;
}
