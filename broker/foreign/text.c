/* SPDX-License-Identifier: Apache-2.0 */
/* The translations of requests about sizes and text. A topicfs cluster answers them itself. */
#include "foreign/text.h"

#include "handle/broker.h"
#include "wire/api_text_read.h"

static void error_translate(int16_t *code)
{
    if (fetched_error(*code) == ERROR_NOT_LEADER_OR_FOLLOWER)
        *code = error_to_kafka(ERROR_NOT_LEADER_OR_FOLLOWER);
}

static void stat_answered(struct exchange *exchange, struct call *sent)
{
    struct text_stat_response *response = sent->response;
    for (uint32_t i = 0; i < response->topics_count; i++) {
        for (uint32_t k = 0; k < response->topics[i].partitions_count; k++)
            error_translate(&response->topics[i].partitions[k].error_code);
    }
    error_translate(&response->error_code);
    exchange_pass(exchange, sent);
}

static void read_answered(struct exchange *exchange, struct call *sent)
{
    error_translate(&((struct text_read_response *)sent->response)->error_code);
    exchange_pass(exchange, sent);
}

static void text_start(struct exchange *exchange)
{
    const struct call *asked = exchange->asked;
    enum api_key key = asked->api->key;
    if (client_backend(exchange->broker)->is_topicfs || key == API_TEXT_READ)
        exchange_send(exchange, key, exchange_version(exchange, key, asked->version), asked->body,
                      key == API_TEXT_STAT ? stat_answered : read_answered);
    else
        text_stat_translate(exchange);
}

const struct translation text_translations[] = {
    {.key = API_TEXT_STAT, .start = text_start},
    {.key = API_TEXT_READ, .start = text_start},
    {.key = API_LIST_OFFSETS}, /* A broker without its isolation level has no transactions. */
    TRANSLATIONS_END,
};
