/* SPDX-License-Identifier: Apache-2.0 */
/* Asks each address by itself, so that a silent one delays no other. */
#include "replicate/core/strangers.h"

#include "base/assertion.h"
#include "base/memory.h"

#include <stdio.h>

_Static_assert(FOUNDING_MEMBERS_MAX <= 64, "each place has a bit");

struct stranger_place {
    struct strangers *strangers;
    struct call call;
    bool is_asked;
};

struct strangers {
    struct strangers_options options;
    struct stranger_place places[FOUNDING_MEMBERS_MAX];
    struct cluster_query_request query;
    char own_address[FOUNDING_HOST_BYTES + 8];
    uint64_t unheard; /* The places whose first call has not ended. */
    struct timer timer;
    uint32_t calls;
    bool is_stopped;
};

static void free_when_over(struct strangers *strangers)
{
    if (strangers->is_stopped && strangers->calls == 0)
        memory_free(strangers);
}

static void query_ended(struct call *call)
{
    struct stranger_place *place = container_of(call, struct stranger_place, call);
    struct strangers *strangers = place->strangers;
    struct strangers_options *options = &strangers->options;
    const struct cluster_query_response *response = call->response;
    uint64_t bit = UINT64_C(1) << (place - strangers->places);
    place->is_asked = false;
    strangers->calls--;
    strangers->unheard &= ~bit;
    if (call->error == ERROR_NONE && response->error_code == 0) {
        bool is_foreign =
            response->formed && !uuid_equals(&response->cluster_id, &options->cluster_id);
        options->found = is_foreign ? options->found | bit : options->found & ~bit;
    }
    if (!strangers->is_stopped)
        options->heard(options->context, options->found, strangers->unheard == 0);
    call_done(call);
    free_when_over(strangers);
}

static void round_begin(struct timer *timer)
{
    struct strangers *strangers = container_of(timer, struct strangers, timer);
    const struct strangers_options *options = &strangers->options;
    for (uint32_t i = 0; i < options->address_count; i++) {
        struct stranger_place *place = &strangers->places[i];
        if ((int32_t)i == options->self || place->is_asked)
            continue;
        place->is_asked = true;
        strangers->calls++;
        call_init(&place->call, options->caller, api_find(API_CLUSTER_QUERY), -1, CALL_CONTROL,
                  STRANGERS_TIMEOUT_MS);
        place->call.host = options->addresses[i].host;
        place->call.port = options->addresses[i].port;
        place->call.body = &strangers->query;
        place->call.done = query_ended;
        call_start(options->executor, &place->call);
    }
    executor_timer_start(options->executor, timer, STRANGERS_INTERVAL_MS);
}

struct strangers *strangers_start(const struct strangers_options *options)
{
    ASSERT(options->address_count <= FOUNDING_MEMBERS_MAX);
    struct strangers *strangers = memory_new(sizeof *strangers);
    strangers->options = *options;
    for (uint32_t i = 0; i < options->address_count; i++) {
        strangers->places[i].strangers = strangers;
        strangers->unheard |= (uint64_t)((int32_t)i != options->self) << i;
    }
    ASSERT(strangers->unheard != 0);
    const struct bootstrap_address *own = &options->advertised;
    (void)snprintf(strangers->own_address, sizeof strangers->own_address,
                   strchr(own->host, ':') != NULL ? "[%s]:%u" : "%s:%u", own->host, own->port);
    strangers->query = (struct cluster_query_request){
        .list_hash = (int64_t)bootstrap_list_hash(options->addresses, options->address_count),
        .node_uuid = options->node_uuid,
        .incarnation_id = options->incarnation_id,
        .address = slice_of(strangers->own_address)};
    strangers->timer.fire = round_begin;
    executor_timer_start(options->executor, &strangers->timer, 0);
    return strangers;
}

void strangers_stop(struct strangers *strangers)
{
    if (strangers == NULL)
        return;
    strangers->is_stopped = true;
    executor_timer_stop(strangers->options.executor, &strangers->timer);
    for (uint32_t i = 0; i < strangers->options.address_count; i++) {
        if (strangers->places[i].is_asked)
            call_cancel(&strangers->places[i].call);
    }
    free_when_over(strangers);
}
