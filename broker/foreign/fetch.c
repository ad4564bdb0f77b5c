/* SPDX-License-Identifier: Apache-2.0 */
/* The translations of requests that read records. */
#include "foreign/exchange.h"

const struct translation fetch_translations[] = {
    {.key = API_FETCH, .version_min = 13},
    TRANSLATIONS_END,
};
