/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the words that settle a record. A delay has the units of the group's setting. */
#include "fs/kinds/work/verdict.h"

#include "base/typed_text.h"
#include "config/config_group.h"

#include <stdio.h>
#include <stdlib.h>

static enum client_outcome outcome_of(struct slice word)
{
    if (slice_equals_text(word, "release"))
        return CLIENT_RELEASE;
    if (slice_equals_text(word, "reject"))
        return CLIENT_REJECT;
    return slice_equals_text(word, "ack") ? CLIENT_ACCEPT : CLIENT_RENEW;
}

/* A number without a unit is refused, because settings count milliseconds and URLs count seconds.
 */
static bool delay_parse(struct slice word, int32_t *ret_ms)
{
    char typed[CONFIG_HUMAN_BYTES], converted[CONFIG_HUMAN_BYTES];
    (void)snprintf(typed, sizeof typed, "%.*s", SLICE_PRINT(word));
    const char *number =
        config_from_human(config_find(CONFIG_GROUP, SHARE_RETRY_DELAY_KEY), typed, converted);
    if (!slice_equals_text(word, typed) || (number == typed && !slice_equals_text(word, "0")))
        return false;
    int64_t ms = strtoll(number, NULL, 10);
    if (ms > SHARE_DELAY_MS_MAX)
        return false;
    *ret_ms = (int32_t)ms;
    return true;
}

struct verdict verdict_take(struct slice *text)
{
    struct slice rest = *text;
    struct verdict verdict = {.outcome = outcome_of(typed_word(&rest))};
    if (verdict.outcome != CLIENT_RENEW)
        *text = rest;
    verdict.has_delay = verdict.outcome == CLIENT_RELEASE && rest.size > 0 &&
                        delay_parse(typed_word(&rest), &verdict.delay_ms);
    if (verdict.has_delay)
        *text = rest;
    return verdict;
}
