/* SPDX-License-Identifier: Apache-2.0 */
/* The arithmetic of throttles, and the names of the quotas. */
#include "wire/throttle.h"

#include "wire/api_create_partitions.h"
#include "wire/api_create_topics.h"
#include "wire/api_delete_topics.h"

#include <stdio.h>
#include <string.h>

/* In older versions the broker has delayed the response itself. */
enum { PRODUCE_KIP_219 = 6, FETCH_KIP_219 = 8 };
/* request_percentage delays any request, but by default for one second at most. */
enum { REQUEST_QUOTA_MS_MAX = 1000 };
enum { NOTICE_AFTER_MS = 2000, NOTICE_EVERY_MS = 600000 };

int64_t throttle_asked_ms(const struct api *api, int16_t version, const void *response)
{
    int32_t ms;
    if (api->throttle_at < 0 || (api->key == API_PRODUCE && version < PRODUCE_KIP_219) ||
        (api->key == API_FETCH && version < FETCH_KIP_219))
        return 0;
    memcpy(&ms, (const uint8_t *)response + api->throttle_at, sizeof ms);
    return ms < 0 ? 0 : ms < THROTTLE_MS_MAX ? ms : THROTTLE_MS_MAX;
}

int64_t throttle_left_ms(const struct throttle *throttle, int64_t now_ms)
{
    return throttle->total_ms > 0 && throttle->until_ms > now_ms ? throttle->until_ms - now_ms : 0;
}

void throttle_add(struct throttle *throttle, int64_t now_ms, int64_t ms)
{
    int64_t left_ms = throttle_left_ms(throttle, now_ms);
    if (ms <= left_ms)
        return;
    throttle->total_ms += ms - left_ms;
    throttle->until_ms = now_ms + ms;
}

void throttle_end(struct throttle *throttle, int64_t now_ms)
{
    throttle->total_ms = throttle_spent_ms(throttle, now_ms);
    throttle->until_ms = 0;
}

int64_t throttle_spent_ms(const struct throttle *throttle, int64_t now_ms)
{
    return throttle->total_ms - throttle_left_ms(throttle, now_ms);
}

int64_t throttle_clock_ms(const struct throttle *throttle, int64_t now_ms)
{
    return now_ms - throttle_spent_ms(throttle, now_ms);
}

int64_t throttle_delay_ms(const struct throttle *throttle, int64_t now_ms, int64_t deadline_ms)
{
    int64_t ms = deadline_ms - throttle_clock_ms(throttle, now_ms);
    return ms <= 0 ? 0 : ms + throttle_left_ms(throttle, now_ms);
}

bool throttle_is_mutation(const struct api *api)
{
    return api->key == API_CREATE_TOPICS || api->key == API_CREATE_PARTITIONS ||
           api->key == API_DELETE_TOPICS;
}

bool throttle_is_refusal(const struct api *api, const void *response)
{
    const struct create_topics_response *created = response;
    const struct create_partitions_response *grown = response;
    const struct delete_topics_response *deleted = response;
    int16_t code = 0;
    if (api->key == API_CREATE_TOPICS && created->topics_count == 1)
        code = created->topics->error_code;
    else if (api->key == API_CREATE_PARTITIONS && grown->results_count == 1)
        code = grown->results->error_code;
    else if (api->key == API_DELETE_TOPICS && deleted->responses_count == 1)
        code = deleted->responses->error_code;
    return error_from_kafka(code) == ERROR_THROTTLING_QUOTA_EXCEEDED;
}

/* NULL: only request_percentage applies. */
static const char *quota_of(const struct api *api)
{
    if (api->key == API_PRODUCE)
        return "producer_byte_rate";
    if (api->key == API_FETCH || api->key == API_SHARE_FETCH || api->key == API_TEXT_READ)
        return "consumer_byte_rate";
    if (api->key == API_FILES)
        return "producer_byte_rate or consumer_byte_rate";
    return throttle_is_mutation(api) ? "controller_mutation_rate" : NULL;
}

bool throttle_notice(struct throttle *throttle, int64_t now_ms, const struct api *api, int64_t ms,
                     char ret_text[THROTTLE_NOTICE_BYTES])
{
    if (throttle->total_ms < NOTICE_AFTER_MS || now_ms < throttle->quiet_until_ms)
        return false;
    throttle->quiet_until_ms = now_ms + NOTICE_EVERY_MS;
    const char *quota = quota_of(api);
    (void)snprintf(ret_text, THROTTLE_NOTICE_BYTES,
                   "a quota slows this client down (%s%s): the next request waits %lld ms",
                   quota != NULL ? quota : "request_percentage",
                   quota != NULL && ms <= REQUEST_QUOTA_MS_MAX ? " or request_percentage" : "",
                   (long long)ms);
    return true;
}
