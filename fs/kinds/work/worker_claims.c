/* SPDX-License-Identifier: Apache-2.0 */
/* The records that `claim` has given and that are not acknowledged yet. A group has one offset a
 * partition, which stays at the oldest of them. */
#include "base/assertion.h"
#include "fs/kinds/work/line_end.h"
#include "fs/kinds/work/worker_state.h"

void claim_line_write(const struct record_place *place, const struct record *record,
                      struct text *line)
{
    text_add_number(line, place->partition);
    text_add_bytes(line, ":", 1);
    text_add_number(line, record->offset);
    text_add_bytes(line, "\t", 1);
    /* Nothing else is escaped, so a value of one line is shown as it is. */
    struct slice rest = record->value;
    for (const uint8_t *end; rest.size > 0 && (end = memchr(rest.data, '\n', rest.size)) != NULL;) {
        size_t size = (size_t)(end - rest.data);
        text_add_bytes(line, rest.data, size);
        text_add_bytes(line, CLAIM_NEWLINE, strlen(CLAIM_NEWLINE));
        rest = slice_from(end + 1, rest.size - size - 1);
    }
    if (rest.size > 0)
        text_add_bytes(line, rest.data, rest.size);
    text_add_bytes(line, "\n", 1);
}

void worker_claim_add(struct worker *worker, struct record_id id)
{
    ASSERT(worker->claim_count < CLAIMS_MAX);
    worker->claims[worker->claim_count++] = id;
}

void worker_claims_drop(struct worker *worker, int32_t partition)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < worker->claim_count; i++) {
        if (worker->claims[i].partition != partition)
            worker->claims[count++] = worker->claims[i];
    }
    worker->claim_count = count;
}

bool worker_has_claims(const struct worker *worker)
{
    return worker->mode == WORKER_CLAIM &&
           (worker->claim_count > 0 || worker->shared.held_count > 0);
}

/* claim_count: it has no such claim. */
static uint32_t claim_find(const struct worker *worker, struct record_id id)
{
    uint32_t at = 0;
    while (at < worker->claim_count &&
           (worker->claims[at].partition != id.partition || worker->claims[at].offset != id.offset))
        at++;
    return at;
}

enum claim_state worker_claim_state(const struct worker *worker, struct record_id id)
{
    const struct assigned *partition = worker_partition_find(worker, id.partition);
    const struct client_delivery *delivery = worker_queue_find(worker, id);
    if (worker->mode == WORKER_CLAIM && delivery != NULL)
        return delivery->outcome == CLIENT_RENEW ? CLAIM_HELD : CLAIM_ACKNOWLEDGED;
    if (worker->mode != WORKER_CLAIM || partition == NULL)
        return CLAIM_UNKNOWN;
    if (claim_find(worker, id) < worker->claim_count)
        return CLAIM_HELD;
    return id.offset < partition->given_to || id.offset < partition->committed ? CLAIM_ACKNOWLEDGED
                                                                               : CLAIM_UNKNOWN;
}

static bool id_begins_with(struct record_id id, struct record_id start)
{
    while (id.offset >= 10 && id.offset / 10 > start.offset)
        id.offset /= 10;
    return id.partition == start.partition && id.offset >= 10 && id.offset / 10 == start.offset;
}

bool worker_holds_longer_id(const struct worker *worker, struct record_id id)
{
    for (uint32_t i = 0; i < worker->claim_count; i++) {
        if (id_begins_with(worker->claims[i], id))
            return true;
    }
    list_each(const struct client_delivery, held, &worker->shared.held, link) {
        if (id_begins_with((struct record_id){held->partition, held->offset}, id))
            return true;
    }
    return false;
}

const struct assigned *worker_acknowledge(struct worker *worker, struct record_id id)
{
    struct assigned *partition = worker_partition_find(worker, id.partition);
    uint32_t at = claim_find(worker, id);
    ASSERT(partition != NULL);
    if (at == worker->claim_count)
        return partition;
    worker->claim_count--;
    memmove(&worker->claims[at], &worker->claims[at + 1],
            (worker->claim_count - at) * sizeof worker->claims[0]);
    partition->confirmed = partition->given_to;
    for (uint32_t i = 0; i < worker->claim_count; i++) {
        if (worker->claims[i].partition == id.partition &&
            worker->claims[i].offset < partition->confirmed)
            partition->confirmed = worker->claims[i].offset;
    }
    worker_note(worker);
    worker_offsets_go_on(worker);
    worker_serve(worker); /* A read may wait for the room. */
    return partition;
}
