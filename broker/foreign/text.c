/* SPDX-License-Identifier: Apache-2.0 */
/* The translations of requests about sizes and text. */
#include "foreign/exchange.h"

const struct translation text_translations[] = {
    {.key = API_TEXT_STAT, .version_min = 0},
    {.key = API_TEXT_READ, .version_min = 0},
    {.key = API_LIST_OFFSETS, .version_min = 2},
    TRANSLATIONS_END,
};
