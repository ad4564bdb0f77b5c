/* SPDX-License-Identifier: Apache-2.0 */
/* The translations of requests about groups. */
#include "foreign/exchange.h"

const struct translation group_translations[] = {
    {.key = API_JOIN_GROUP, .version_min = 0},
    {.key = API_SYNC_GROUP, .version_min = 0},
    {.key = API_HEARTBEAT, .version_min = 0},
    {.key = API_LIST_GROUPS, .version_min = 0},
    {.key = API_DELETE_GROUPS, .version_min = 0},
    {.key = API_OFFSET_DELETE, .version_min = 0},
    TRANSLATIONS_END,
};
