/* SPDX-License-Identifier: Apache-2.0 */
/* The state of each partition that has writes or an outage. Its timer makes all decisions that do
 * not follow a probe, so no write is called back from inside its owner's call. */
#include "client/outages.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "base/numbers.h"
#include "base/table.h"
#include "client/outage_probe.h"
#include "client/produce.h"
#include "handle/ask/backend.h"
#include "handle/broker.h"

enum {
    LOOK_MS = 250,    /* Between two probes, and before the first one for a write that stalls. */
    PROOF_MS = 100,   /* So long a success spares the next question, and a busy writer its trips. */
    SILENT_MS = 1500, /* Longer than the longest pause between two attempts to connect. */
    GRACE_MS = 5,     /* A silent leader that is back has answered the pending probe by then. */
    TRIAL_MS = 1000,  /* In a hidden outage, the others wait so long for the one that is let in. */
    SLACK_MS = 50,    /* A write's deadline is set a moment before it enters. */
    FORGET_MS = 3600000, /* The probes end when nobody has written for so long. */
};

struct client_outages {
    struct broker *broker;
    struct outage *table;
    bool is_closed;
};

struct outage {
    struct outage_key {
        struct uuid topic_id;
        int32_t partition;
        int32_t acks; /* 1 or -1. Too few replicas stop only the latter. */
    } key;
    UT_hash_handle hh;
    struct client_outages *owner;
    struct list waiting, admitted; /* struct client_write, in the order of their arrival. */
    struct timer timer;
    int64_t timeout_ms;
    int64_t entered_ms; /* The last write. */
    int64_t sound_ms;   /* The last stored batch, or the end of the last outage. */
    int64_t proved_until_ms;

    enum error error; /* The last probe's. NONE: no outage shows. */
    int64_t due_ms;   /* With an error: it is overdue from then on. */

    enum error hidden; /* NONE: there is no hidden outage. */
    int64_t hidden_until_ms;
    uint32_t hidden_isr_count;

    struct outage_probe *probe; /* NULL: none is under way. */
    uint64_t probe_count;
    int64_t probe_started_ms;
    bool was_silent; /* The last probe got no answer. */
};

static int64_t now_of(const struct outage *outage)
{
    return executor_monotonic_ms(outage->owner->broker->executor);
}

static struct client_target leader_of(const struct outage *outage)
{
    return client_to_leader(outage->key.topic_id, outage->key.partition);
}

static struct client_write *write_at(struct list *link)
{
    return container_of(link, struct client_write, link);
}

static bool is_known(const struct outage *outage)
{
    return outage->error != ERROR_NONE || outage->hidden != ERROR_NONE;
}

static bool is_overdue(const struct outage *outage)
{
    return outage->error != ERROR_NONE && now_of(outage) >= outage->due_ms;
}

static bool probe_hangs(const struct outage *outage)
{
    return outage->probe != NULL &&
           (outage->was_silent || now_of(outage) - outage->probe_started_ms >= SILENT_MS);
}

static uint32_t isr_count_of(const struct outage *outage)
{
    struct catalog_partition partition = {0};
    const struct catalog *catalog = outage->owner->broker->catalog;
    const struct catalog_topic *topic = catalog_topic_find_id(catalog, &outage->key.topic_id);
    return topic != NULL &&
                   catalog_partition_find(catalog, topic, outage->key.partition, &partition)
               ? partition.isr_count
               : 0;
}

/* Since when the oldest write has waited without any progress. */
static int64_t stalled_since(const struct outage *outage)
{
    int64_t since_ms = now_of(outage);
    if (!list_empty(&outage->waiting))
        since_ms = write_at(outage->waiting.next)->entered_ms;
    if (!list_empty(&outage->admitted))
        since_ms = smaller(since_ms, write_at(outage->admitted.next)->entered_ms);
    return larger(since_ms, outage->sound_ms);
}

static void look_within(struct outage *outage, int64_t delay_ms)
{
    if (!timer_running(&outage->timer) || outage->timer.due_ms > now_of(outage) + delay_ms)
        executor_timer_start(outage->owner->broker->executor, &outage->timer, delay_ms);
}

/* ---- the beginning and the end of an outage ---- */

static void outage_show(struct outage *outage, enum error error)
{
    if (outage->error == ERROR_NONE) {
        int64_t since_ms = smaller(stalled_since(outage), outage->probe_started_ms);
        outage->due_ms = larger(since_ms, outage->sound_ms) + outage->timeout_ms;
    }
    outage->error = error;
    outage->hidden = ERROR_NONE;
    outage->proved_until_ms = INT64_MIN;
}

static void outage_end(struct outage *outage)
{
    outage->error = outage->hidden = ERROR_NONE;
    outage->was_silent = false;
    outage->sound_ms = now_of(outage);
}

/* ---- decisions ---- */

/* A callback may make any write leave, and may enter new ones. So the writes are chosen first. */
static void chosen_tell(struct outage *outage, struct list *chosen, enum error error)
{
    for (struct list *link; (link = list_take(chosen)) != NULL;) {
        struct client_write *write = write_at(link);
        write->is_waiting = false;
        if (error == ERROR_NONE)
            list_push(&outage->admitted, link);
        else
            write->outage = NULL;
        write->decided(write, error);
    }
}

static void waiting_tell(struct outage *outage, enum error error)
{
    struct list chosen;
    list_move(&outage->waiting, &chosen);
    chosen_tell(outage, &chosen, error);
}

static void write_choose(struct list *chosen, struct client_write *write)
{
    list_remove(&write->link);
    list_push(chosen, &write->link);
}

/* Fails the writes that were there when the last probe began. Without `is_answer` that probe hangs,
 * and those fail that have had their moment of grace. */
static void overdue_refuse(struct outage *outage, bool is_answer)
{
    struct list chosen;
    list_init(&chosen);
    list_each_safe(struct client_write, write, &outage->admitted, link)
        if (write->kind != CLIENT_WRITE_PATIENT)
            write_choose(&chosen, write);
    list_each_safe(struct client_write, write, &outage->waiting, link)
        if (is_answer ? write->probes_before < outage->probe_count
                      : now_of(outage) - write->entered_ms >= GRACE_MS)
            write_choose(&chosen, write);
    chosen_tell(outage, &chosen, outage->error);
}

/* A write that is patient or stores nothing is no trial. NULL: there is none. */
static const struct client_write *trial_of(struct outage *outage)
{
    list_each(const struct client_write, write, &outage->admitted, link)
        if (write->kind == CLIENT_WRITE_PLAIN)
            return write;
    return NULL;
}

static void hidden_serve(struct outage *outage)
{
    struct list refused, admitted;
    list_init(&refused);
    list_init(&admitted);
    const struct client_write *trial = trial_of(outage);
    bool trial_hangs = trial != NULL && now_of(outage) - trial->entered_ms >= TRIAL_MS;
    list_each_safe(struct client_write, write, &outage->waiting, link) {
        if (trial_hangs || (trial == NULL && write->kind == CLIENT_WRITE_LATER)) {
            write_choose(&refused, write);
        } else if (trial == NULL) {
            write_choose(&admitted, write);
            trial = write;
        }
    }
    chosen_tell(outage, &admitted, ERROR_NONE);
    chosen_tell(outage, &refused, outage->hidden);
}

/* ---- probes ---- */

static void probe_ended(void *context, enum error error)
{
    struct outage *outage = context;
    struct broker *broker = outage->owner->broker;
    outage->probe = NULL;
    if (error != ERROR_NONE && client_write_may_retry(broker, leader_of(outage), error)) {
        outage->was_silent = now_of(outage) - outage->probe_started_ms >= SILENT_MS;
        outage_show(outage, error);
        if (is_overdue(outage))
            overdue_refuse(outage, true);
        if (outage->was_silent || (is_overdue(outage) && !list_empty(&outage->waiting)))
            look_within(outage, 0);
        return;
    }
    /* A leader with a full disk has batches retried while another replica might take over. */
    if (outage->error != ERROR_NONE || (error != ERROR_NONE && error != ERROR_DISK_FULL))
        outage_end(outage);
    if (outage->hidden != ERROR_NONE)
        return;
    outage->proved_until_ms = error == ERROR_NONE ? now_of(outage) + PROOF_MS : INT64_MIN;
    waiting_tell(outage, error);
}

/* While a leader is silent a probe is always pending, so its return is noticed at once. */
static void probe_provide(struct outage *outage)
{
    bool is_urgent = is_overdue(outage) && (!list_empty(&outage->waiting) || trial_of(outage));
    if (outage->probe != NULL && is_urgent)
        outage_probe_hurry(outage->probe);
    if (outage->probe != NULL)
        return;
    const struct outage_question question = {.leader = leader_of(outage),
                                             .acks = (int8_t)outage->key.acks,
                                             .timeout_ms =
                                                 larger(outage->timeout_ms, 2 * SILENT_MS),
                                             .is_in_outage = is_known(outage),
                                             .is_urgent = is_urgent,
                                             .done = probe_ended,
                                             .context = outage};
    outage->probe_count++;
    outage->probe_started_ms = now_of(outage);
    outage->probe = outage_probe_start(outage->owner->broker, &question);
}

static void outage_free(struct outage *outage)
{
    ASSERT(list_empty(&outage->waiting));
    for (struct list *link; (link = list_take(&outage->admitted)) != NULL;)
        write_at(link)->outage = NULL;
    outage_probe_stop(outage->probe);
    executor_timer_stop(outage->owner->broker->executor, &outage->timer);
    HASH_DEL(outage->owner->table, outage);
    memory_free(outage);
}

/* Nothing shows that a hidden outage goes on while nobody writes. */
static void hidden_review(struct outage *outage)
{
    uint32_t isr_count = isr_count_of(outage);
    if (now_of(outage) >= outage->hidden_until_ms || isr_count > outage->hidden_isr_count)
        outage_end(outage);
    else
        hidden_serve(outage);
    outage->hidden_isr_count = isr_count;
}

static void look(struct timer *timer)
{
    struct outage *outage = container_of(timer, struct outage, timer);
    int64_t now_ms = now_of(outage);
    bool has_writes = !list_empty(&outage->waiting) || !list_empty(&outage->admitted);
    if (!has_writes &&
        (is_known(outage) ? now_ms - outage->entered_ms >= FORGET_MS : outage->probe == NULL)) {
        outage_free(outage);
        return;
    }
    if (probe_hangs(outage))
        outage_show(outage, outage->was_silent ? outage->error : ERROR_REQUEST_TIMED_OUT);
    if (probe_hangs(outage) && is_overdue(outage))
        overdue_refuse(outage, false);
    if (outage->hidden != ERROR_NONE)
        hidden_review(outage);
    if (now_ms < outage->proved_until_ms && !is_known(outage))
        waiting_tell(outage, ERROR_NONE);
    if (is_known(outage) || !list_empty(&outage->waiting) ||
        now_ms - stalled_since(outage) >= LOOK_MS)
        probe_provide(outage);
    /* The looks of all partitions fall together, so that their probes share a dial. */
    look_within(outage, LOOK_MS - now_ms % LOOK_MS);
    if (outage->error != ERROR_NONE && now_ms < outage->due_ms)
        look_within(outage, outage->due_ms - now_ms);
    else if (probe_hangs(outage) && !list_empty(&outage->waiting))
        look_within(outage, GRACE_MS);
}

/* ---- the owner's calls ---- */

struct client_outages *client_outages_new(struct broker *broker)
{
    struct client_outages *outages = memory_new(sizeof *outages);
    outages->broker = broker;
    return outages;
}

void client_outages_close(struct client_outages *outages)
{
    outages->is_closed = true;
    while (outages->table != NULL)
        outage_free(outages->table);
}

void client_outages_free(struct client_outages *outages)
{
    client_outages_close(outages);
    memory_free(outages);
}

/* NULL: out of memory. */
static struct outage *outage_get(struct client_outages *outages, const struct client_write *write)
{
    struct outage *outage;
    const struct outage_key key = {write->topic_id, write->partition, write->acks == -1 ? -1 : 1};
    _Static_assert(sizeof key == sizeof key.topic_id + 2 * sizeof key.acks, "hashed as bytes");
    HASH_FIND(hh, outages->table, &key, sizeof key, outage);
    if (outage != NULL)
        return outage;
    outage = memory_new(sizeof *outage);
    *outage = (struct outage){.key = key,
                              .owner = outages,
                              .timer = {.fire = look},
                              .sound_ms = INT64_MIN,
                              .proved_until_ms = INT64_MIN};
    list_init(&outage->waiting);
    list_init(&outage->admitted);
    HASH_ADD(hh, outages->table, key, sizeof key, outage);
    if (outage->hh.tbl != NULL)
        return outage;
    memory_free(outage);
    return NULL;
}

static bool must_wait(const struct outage *outage, const struct client_write *write)
{
    if (write->kind != CLIENT_WRITE_LATER)
        return write->kind == CLIENT_WRITE_PLAIN &&
               (is_overdue(outage) || outage->hidden != ERROR_NONE);
    enum error here =
        outage_probe_here(outage->owner->broker, leader_of(outage), (int8_t)outage->key.acks);
    return is_known(outage) || (here == ERROR_PENDING ? write->entered_ms >= outage->proved_until_ms
                                                      : here != ERROR_NONE);
}

bool client_write_enter(struct client_outages *outages, struct client_write *write)
{
    ASSERT(write->outage == NULL);
    struct outage *outage =
        outages->is_closed || write->timeout_ms == 0 ? NULL : outage_get(outages, write);
    if (outage == NULL)
        return true;
    write->outage = outage;
    write->entered_ms = outage->entered_ms = now_of(outage);
    write->probes_before = outage->probe_count;
    write->is_waiting = must_wait(outage, write);
    outage->timeout_ms = write->timeout_ms;
    if (write->is_waiting)
        outage->proved_until_ms = INT64_MIN;
    list_push(write->is_waiting ? &outage->waiting : &outage->admitted, &write->link);
    look_within(outage, write->is_waiting ? 0 : LOOK_MS);
    return !write->is_waiting;
}

void client_write_leave(struct client_write *write)
{
    struct outage *outage = write->outage;
    if (outage == NULL)
        return;
    list_remove(&write->link);
    write->outage = NULL;
    write->is_waiting = false;
    if (outage->hidden != ERROR_NONE)
        look_within(outage, 0);
}

void client_write_stored(const struct client_write *write)
{
    struct outage *outage = write->outage;
    if (outage == NULL)
        return;
    outage_end(outage);
    outage->proved_until_ms = outage->sound_ms + PROOF_MS;
    if (!list_empty(&outage->waiting))
        look_within(outage, 0);
}

bool client_write_gives_up(const struct client_write *write, enum error error)
{
    struct outage *outage = write->outage;
    if (outage == NULL || outage->error != ERROR_NONE)
        return false;
    int64_t now_ms = now_of(outage);
    bool is_answered = outage->probe == NULL || now_ms - outage->probe_started_ms < LOOK_MS;
    bool has_waited =
        now_ms - larger(write->entered_ms, outage->sound_ms) >= write->timeout_ms - SLACK_MS;
    if (error != outage->hidden && outage->hidden != ERROR_NONE)
        outage_end(outage); /* This is another outage, which gets its own time. */
    else if (error == outage->hidden || (has_waited && is_answered))
        outage->hidden = error;
    if (outage->hidden == ERROR_NONE)
        return false;
    outage->hidden_until_ms = now_ms + write->timeout_ms;
    outage->hidden_isr_count = isr_count_of(outage);
    outage->proved_until_ms = INT64_MIN;
    return write->kind == CLIENT_WRITE_PLAIN;
}
