/* SPDX-License-Identifier: Apache-2.0 */
/* ShareFetch. A record that is acquired and not wanted loses one of its deliveries. So one fetch
 * runs at a time, for no more records than are wanted, and the leaders are asked in turn. */
#include "client/share_member_state.h"

#include "base/memory.h"
#include "client/consumer.h"

enum {
    ACQUIRE_EXACTLY = 1,
    FETCH_BYTES = 256 << 10,
    FETCH_RECORDS_MAX = 500,
    ONE_LEADER_WAIT_MS = 500,
    ROUND_WAIT_MS = 150, /* With several leaders: for a round of all. */
    WAIT_MIN_MS = 10,
    HOLDING_WAIT_MS = 100,
    MISSES_MAX = 8,
};

static uint32_t partition_count(const struct client_share *share)
{
    const struct catalog_topic *topic =
        catalog_topic_find_id(share->broker->catalog, &share->topic_id);
    return topic == NULL ? 0 : topic->partition_count;
}

/* ---- the answer ---- */

/* A leader gives the lowest free offsets first, and may give fewer than asked. So the search goes
 * on while it finds this member's records, and a few times while it finds lower offsets. */
static void search_end(struct client_share *share, bool goes_on)
{
    list_each(struct client_delivery, delivery, &share->state->deliveries, in_member)
        if (delivery->lock == LOCK_SOUGHT)
            delivery->lock = goes_on ? LOCK_LOST : LOCK_GONE;
}

static void fetch_end(struct client_share *share, enum error error)
{
    struct share_fetching *fetching = &share->state->fetching;
    fetching->has_regained = fetching->has_lower = false;
    for (uint32_t i = 0; i < fetching->part_count; i++) {
        struct share_fetched *part = &fetching->parts[i];
        if (fetching->decode_error == ERROR_NONE)
            share_fetched_deliver(share, part);
        else
            error = fetching->decode_error;
        struct share_run *run = &fetching->runs[(uint32_t)part->run.partition % SHARE_RUNS];
        share_run_clear(run);
        *run = part->run;
        list_move(&part->run.records, &run->records);
    }
    if (client_error_is_damage(error) && share->error == ERROR_NONE)
        share->damage = fetching->damage;
    if (error == ERROR_CORRUPT_MESSAGE) /* Retrying would use up the record's deliveries. */
        share_fail(share, error);
    else if (error != ERROR_NONE)
        share_peer_rest(fetching->on, error);
    else
        fetching->on->backoff_ms = 0;
    bool misses = fetching->has_lower && !fetching->has_regained && fetching->misses < MISSES_MAX;
    fetching->misses = misses ? fetching->misses + 1 : 0;
    search_end(share, error != ERROR_NONE || fetching->has_regained || misses);
    fetching->empty_runs = fetching->part_count > 0 ? 0 : fetching->empty_runs + 1;
    fetching->part_count = 0;
    fetching->decode_error = ERROR_NONE;
    fetching->damage.kind = CLIENT_DAMAGE_NONE;
    fetching->on = NULL;
    client_request_done(&fetching->request);
    share_wake(share);
}

static void damage_note(struct share_fetching *fetching, enum client_damage_kind kind,
                        int32_t partition, int64_t offset)
{
    fetching->damage =
        (struct client_damage){kind, fetching->request.route.node_id, partition, offset};
}

static void decode_run(struct work *work)
{
    struct share_fetching *fetching = container_of(work, struct share_fetching, work);
    for (uint32_t i = 0; i < fetching->part_count && fetching->decode_error == ERROR_NONE; i++) {
        struct share_fetched *part = &fetching->parts[i];
        if (part->must_decode)
            fetching->decode_error = share_fetched_decode(part);
        if (client_error_is_damage(fetching->decode_error))
            damage_note(fetching, CLIENT_DAMAGE_RECEIVED, part->run.partition, part->decoded_to);
    }
}

static void decode_try(struct work *work)
{
    struct share_fetching *fetching = container_of(work, struct share_fetching, work);
    for (uint32_t i = 0; i < fetching->part_count && !fetching->is_cold; i++) {
        const struct share_fetched *part = &fetching->parts[i];
        fetching->is_cold = part->must_decode && !client_records_are_cached(&part->data->records);
    }
    if (!fetching->is_cold)
        decode_run(work);
}

static void decode_done(struct work *work)
{
    struct share_fetching *fetching = container_of(work, struct share_fetching, work);
    if (fetching->is_cold) {
        fetching->is_cold = false;
        work->run = decode_run;
        executor_work_as(fetching->request.broker->executor, WORK_COLD, work);
        return;
    }
    fetch_end(fetching->request.context, fetching->decode_error);
}

static bool part_add(struct share_fetching *fetching,
                     const struct share_fetch_response_partition_data *data)
{
    struct share_fetched *part = &fetching->parts[fetching->part_count++];
    struct share_run *run = &fetching->runs[(uint32_t)data->partition_index % SHARE_RUNS];
    part->data = data;
    part->must_decode =
        run->partition != data->partition_index ||
        data->acquired_records[0].first_offset < run->from ||
        data->acquired_records[data->acquired_records_count - 1].last_offset >= run->to;
    share_run_init(&part->run);
    part->run.partition = data->partition_index;
    if (!part->must_decode) {
        part->run = *run;
        list_move(&run->records, &part->run.records);
        share_run_init(run);
    }
    return part->must_decode;
}

static void fetched(struct client_request *request)
{
    struct client_share *share = request->context;
    struct share_fetching *fetching = &share->state->fetching;
    const struct share_fetch_response *response = request->response;
    enum error error =
        request->error != ERROR_NONE ? request->error : error_from_kafka(response->error_code);
    if (error != ERROR_NONE) {
        share_peer_failed(fetching->on, error);
        fetch_end(share, error);
        return;
    }
    if (!client_backend(share->broker)->knows_config)
        share->state->told_lock_ms = response->acquisition_lock_timeout_ms;
    const struct share_fetch_request *body = request->body;
    uint32_t count = response->responses_count == 1 ? response->responses->partitions_count : 0;
    bool must_decode = false;
    for (uint32_t i = 0; i < count && fetching->part_count < body->topics->partitions_count; i++) {
        const struct share_fetch_response_partition_data *data =
            &response->responses->partitions[i];
        if (data->acquired_records_count > 0)
            must_decode = part_add(fetching, data) || must_decode;
        else if (data->error_code != 0)
            error = error_from_kafka(data->error_code);
        /* The leader chooses the records, and its refusal names no offset. */
        if (error_from_kafka(data->error_code) == ERROR_CORRUPT_MESSAGE)
            damage_note(fetching, CLIENT_DAMAGE_REPORTED, data->partition_index, -1);
    }
    fetching->work = (struct work){.run = decode_try, .done = decode_done};
    if (must_decode)
        executor_work(share->broker->executor, &fetching->work);
    else /* A partition in trouble must not slow down the others. */
        fetch_end(share, fetching->part_count > 0 ? ERROR_NONE : error);
}

/* ---- the request ---- */

/* Names the partitions that are read, and takes all others out of the session. */
static bool partitions_fill(struct client_share *share, struct share_peer *peer, int32_t only)
{
    struct share_fetching *fetching = &share->state->fetching;
    struct share_fetch_request *body = fetching->request.body;
    struct arena *arena = &fetching->request.arena;
    uint32_t count = partition_count(share);
    struct share_fetch_request_fetch_topic *read = arena_new(arena, sizeof *read);
    struct share_fetch_request_forgotten_topic *others = arena_new(arena, sizeof *others);
    read->topic_id = others->topic_id = share->topic_id;
    read->partitions = arena_allocate_array(arena, count, sizeof *read->partitions);
    others->partitions = arena_allocate_array(arena, count, sizeof *others->partitions);
    fetching->parts = arena_allocate_array(arena, count, sizeof *fetching->parts);
    if (read->partitions == NULL || others->partitions == NULL || fetching->parts == NULL)
        return false;
    for (int32_t i = 0; i < (int32_t)count; i++) {
        if (only >= 0 ? i == only : share_route(share, i).node_id == peer->node_id) {
            read->partitions[read->partitions_count].acknowledgement_batches = WIRE_EMPTY;
            read->partitions[read->partitions_count++].partition_index = i;
        } else {
            others->partitions[others->partitions_count++] = i;
        }
    }
    body->topics = read;
    body->topics_count = 1;
    body->forgotten_topics_data = others;
    body->forgotten_topics_data_count = others->partitions_count > 0;
    return true;
}

/* `only`: a partition, or -1 for all of the peer's leader. False: out of memory. */
static bool fetch_send(struct share_peer *peer, int32_t only, uint32_t count, int32_t wait_ms)
{
    struct client_share *share = peer->share;
    struct share_fetching *fetching = &share->state->fetching;
    struct client_request *request = &fetching->request;
    struct share_fetch_request *body =
        share_request_make(share, request, API_SHARE_FETCH, SHARE_VERSION);
    if (!partitions_fill(share, peer, only)) {
        share_await_memory(share, request);
        return false;
    }
    body->group_id = share->group;
    body->member_id = share->member_id;
    body->share_session_epoch = share_peer_epoch(peer);
    body->max_wait_ms = wait_ms;
    body->min_bytes = 1;
    body->max_bytes = FETCH_BYTES;
    body->max_records = count < FETCH_RECORDS_MAX ? (int32_t)count : FETCH_RECORDS_MAX;
    body->batch_size = body->max_records;
    body->share_acquire_mode = ACQUIRE_EXACTLY;
    fetching->on = peer;
    fetching->sent_ms = share->state->now_ms;
    fetching->waits = wait_ms > 0;
    request->target = client_to_node(peer->node_id);
    request->grace_ms = wait_ms;
    request->done = fetched;
    client_request_start(request, CLIENT_NO_DEADLINE);
    return true;
}

/* NULL: the partition's leader cannot be asked now. */
static struct share_peer *peer_ready(struct client_share *share, int32_t partition)
{
    int32_t node_id = share_route(share, partition).node_id;
    struct share_peer *peer = node_id < 0 ? NULL : share_peer_to(share, node_id);
    if (peer == NULL || !share_is_due(share, peer->rests_until_ms) || share_peer_is_releasing(peer))
        return NULL;
    peer->is_wanted = peer->epoch == 0;
    return peer->is_wanted ? NULL : peer;
}

/* Fetches records again whose locks were lost. False: there are none to look for now. */
static bool search(struct client_share *share)
{
    struct share_peer *peer = NULL;
    int32_t partition = -1;
    uint32_t count = 0;
    list_each(struct client_delivery, delivery, &share->state->deliveries, in_member) {
        if (delivery->lock != LOCK_LOST)
            continue;
        if (peer == NULL && (peer = peer_ready(share, delivery->partition)) != NULL)
            partition = delivery->partition;
        if (delivery->partition == partition) {
            delivery->lock = LOCK_SOUGHT;
            count++;
        }
    }
    if (peer != NULL && !fetch_send(peer, partition, count, 0))
        search_end(share, true);
    return peer != NULL;
}

/* The fetch waits only after a round without records. */
static void fetch_in_turn(struct client_share *share, uint32_t count)
{
    struct share_fetching *fetching = &share->state->fetching;
    struct share_peer *next = NULL;
    uint32_t leaders = 0;
    list_each(struct share_peer, other, &share->state->peers, link)
        other->leads = false;
    for (int32_t i = 0; i < (int32_t)partition_count(share); i++) {
        int32_t node_id = share_route(share, i).node_id;
        struct share_peer *peer = node_id < 0 ? NULL : share_peer_to(share, node_id);
        if (peer == NULL || peer->leads)
            continue;
        peer->leads = true;
        leaders++;
        if (peer_ready(share, i) != NULL && (next == NULL || peer->last_turn < next->last_turn))
            next = peer;
    }
    if (next == NULL)
        return;
    int32_t wait_ms = leaders == 1 ? ONE_LEADER_WAIT_MS : ROUND_WAIT_MS / (int32_t)leaders;
    if (wait_ms < WAIT_MIN_MS)
        wait_ms = WAIT_MIN_MS;
    /* A lane is answered in order, so the next acknowledgement waits as long as this fetch. */
    if ((share->state->lane.number != 0 || share->fetches_briefly) &&
        !list_empty(&share->state->deliveries) && wait_ms > HOLDING_WAIT_MS)
        wait_ms = HOLDING_WAIT_MS;
    next->last_turn = ++fetching->turns;
    (void)fetch_send(next, -1, count,
                     leaders == 1 || fetching->empty_runs >= leaders ? wait_ms : 0);
}

uint32_t client_share_expected(const struct client_share *share)
{
    const struct share_fetching *fetching = &share->state->fetching;
    const struct share_fetch_request *body = fetching->request.body;
    return share->state->spare_count + (fetching->on == NULL ? 0 : (uint32_t)body->max_records);
}

void share_fetch_go_on(struct client_share *share)
{
    struct share_member_state *state = share->state;
    struct share_fetching *fetching = &state->fetching;
    uint32_t count = state->wanted > state->spare_count ? state->wanted - state->spare_count : 0;
    if (fetching->on != NULL) {
        /* The answer of another node would be lost, and with it the records that it acquired. */
        if (count == 0 && fetching->waits && fetching->on->node_id == share->broker->node_id)
            client_request_cancel(&fetching->request);
        return;
    }
    if (share->error == ERROR_NONE && !state->is_ending && !search(share) && share->has_joined &&
        count > 0)
        fetch_in_turn(share, count);
}
