/* SPDX-License-Identifier: Apache-2.0 */
/* The translations of requests that write records. */
#include "foreign/exchange.h"

const struct translation produce_translations[] = {
    {.key = API_PRODUCE, .version_min = 13},
    {.key = API_INIT_PRODUCER_ID, .version_min = 0},
    TRANSLATIONS_END,
};
