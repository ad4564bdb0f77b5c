/* SPDX-License-Identifier: Apache-2.0 */
/* The translations of requests about sizes and text. A topicfs cluster answers them itself. */
#include "foreign/text.h"

#include "handle/broker.h"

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

static void stat_start(struct exchange *exchange)
{
    const struct call *asked = exchange->asked;
    if (client_backend(exchange->broker)->is_topicfs)
        exchange_send(exchange, API_TEXT_STAT,
                      exchange_version(exchange, API_TEXT_STAT, asked->version), asked->body,
                      stat_answered);
    else
        text_stat_translate(exchange);
}

const struct translation text_translations[] = {
    {.key = API_TEXT_STAT, .start = stat_start},
    {.key = API_TEXT_READ},
    {.key = API_LIST_OFFSETS}, /* A broker without its isolation level has no transactions. */
    TRANSLATIONS_END,
};
