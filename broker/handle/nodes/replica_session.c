/* SPDX-License-Identifier: Apache-2.0 */
/* The sessions of follower nodes: entries, and which of them have news. */
#include "handle/nodes/replica_session.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "base/prefetch.h"
#include "partition/prefetch.h"
#include "partition/producer_expiry.h"

/* How long a high watermark alone waits for company. Each telling wakes both nodes, and where
 * records come one after the other, no further apart than RECORDS_COMING_MS, the next ones take it
 * along. Nobody at the follower waits for it then: that has it told at once. */
enum { SOFT_NEWS_MS = 2, SOFT_NEWS_MS_WITH_RECORDS_COMING = 100, RECORDS_COMING_MS = 20 };

/* As much as a follower's answer may have held of what it found damaged, and no more. */
enum { SUSPECT_BYTES = 2 << 20 };

/* What is held is looked at so often at least: the rate, or who is throttled, may have changed. */
enum { HELD_MS_MAX = 1000 };

struct replica_sessions {
    struct executor *executor;
    struct partition_table *partitions;
    struct list list;
    struct rate_limit quota; /* Of throttled replicas. */
    struct timer held_timer; /* Runs while some are held. */
    int32_t last_id;
    bool stopped;
};

static void held_due(struct timer *timer);

struct replica_sessions *replica_sessions_new(struct executor *executor,
                                              struct partition_table *partitions)
{
    struct replica_sessions *sessions = memory_new(sizeof *sessions);
    sessions->executor = executor;
    sessions->partitions = partitions;
    /* An id that a follower still has from this node's earlier life should be none of this one's.
     */
    sessions->last_id = (int32_t)(executor_random(executor) & 0x3fffffff);
    list_init(&sessions->list);
    rate_limit_init(&sessions->quota, executor_monotonic_ms(executor));
    sessions->held_timer.fire = held_due;
    return sessions;
}

/* ---- entries ---- */

static void entry_free(struct replica_entry *entry)
{
    struct replica_session *session = entry->session;
    partition_map_remove(&session->by_key, &entry->key);
    list_remove(&entry->all_link);
    log_lookup_end(&entry->lookup);
    list_remove(&entry->link);
    partition_news_remove(&entry->news);
    partition_unref(entry->partition);
    memory_free(entry);
}

static void session_wake(struct replica_session *session)
{
    if (session->parked != NULL && list_empty(&session->task.link))
        executor_post(session->sessions->executor, &session->task);
}

static void entry_urge(struct replica_entry *entry)
{
    list_remove(&entry->link);
    entry->held = false;
    list_push(&entry->session->urgent, &entry->link);
    session_wake(entry->session);
}

void replica_session_soften(struct replica_session *session)
{
    if (session->parked == NULL || list_empty(&session->soft))
        return;
    int64_t wait_ms = session->soft_soon ? SOFT_NEWS_MS : SOFT_NEWS_MS_WITH_RECORDS_COMING;
    int64_t due_ms = executor_monotonic_ms(session->sessions->executor) + wait_ms;
    if (!timer_running(&session->soft_timer) || session->soft_timer.due_ms > due_ms)
        executor_timer_start(session->sessions->executor, &session->soft_timer, wait_ms);
}

/* Whether the next records are likely to come before a high watermark has waited for long. */
static bool records_are_coming(const struct replica_entry *entry)
{
    struct executor *executor = entry->session->sessions->executor;
    return entry->ended_ms - entry->ended_before_ms < RECORDS_COMING_MS &&
           executor_monotonic_ms(executor) - entry->ended_ms < RECORDS_COMING_MS;
}

/* The high watermark moved, or the log start (`soon`). */
static void entry_hint(struct replica_entry *entry, bool soon)
{
    struct replica_session *session = entry->session;
    if (entry->awaited) {
        entry_urge(entry);
        return;
    }
    bool told_soon = soon || !records_are_coming(entry);
    if (!list_empty(&entry->link) && !told_soon)
        return;
    if (list_empty(&entry->link))
        list_push(&session->soft, &entry->link);
    session->soft_soon = session->soft_soon || told_soon;
    replica_session_soften(session);
}

static void entry_news(struct partition_news *news, unsigned kinds)
{
    struct replica_entry *entry = container_of(news, struct replica_entry, news);
    if ((kinds & PARTITION_NEWS_END) != 0) {
        entry->ended_before_ms = entry->ended_ms;
        entry->ended_ms = executor_monotonic_ms(entry->session->sessions->executor);
    }
    if ((kinds & PARTITION_NEWS_ROLE) != 0) {
        entry->waiting = false;
        if (!log_lookup_is_waiting(&entry->lookup)) /* Else the role is looked at afterwards. */
            entry_urge(entry);
    } else if (entry->waiting || entry->held || log_lookup_is_waiting(&entry->lookup)) {
        return;
    } else if ((kinds & PARTITION_NEWS_END) != 0) {
        entry_urge(entry);
    } else if ((kinds & (PARTITION_NEWS_HIGH_WATERMARK | PARTITION_NEWS_START)) != 0) {
        entry_hint(entry, (kinds & PARTITION_NEWS_START) != 0);
    }
}

static struct replica_entry *entry_find(struct replica_session *session,
                                        const struct partition_key *key)
{
    struct partition_key *found = partition_map_find(&session->by_key, key);
    return found == NULL ? NULL : container_of(found, struct replica_entry, key);
}

static struct replica_entry *entry_make(struct replica_session *session,
                                        const struct partition_key *key)
{
    struct replica_entry *entry = memory_new(sizeof *entry);
    entry->key = *key;
    if (!partition_map_add(&session->by_key, &entry->key)) {
        memory_free(entry);
        return NULL;
    }
    list_push(&session->all, &entry->all_link);
    entry->session = session;
    entry->leader_epoch = -1;
    entry->news.changed = entry_news;
    list_init(&entry->link);
    list_init(&entry->news.link);
    return entry;
}

/* The replica there is now: a deleted one may have been made again. */
static void entry_attach(struct replica_entry *entry)
{
    if (entry->partition != NULL && !partition_deleted(entry->partition))
        return;
    partition_news_remove(&entry->news);
    partition_unref(entry->partition);
    entry->partition = partition_table_find_id(entry->session->sessions->partitions,
                                               &entry->key.topic_id, entry->key.index);
    if (entry->partition == NULL)
        return;
    (void)partition_ref(entry->partition);
    partition_news_add(entry->partition, &entry->news);
}

void replica_entry_answered(struct replica_entry *entry, bool waiting, bool sent_records)
{
    list_remove(&entry->link);
    entry->held = false;
    entry->waiting = waiting;
    entry->sent_records = sent_records;
    log_lookup_end(&entry->lookup);
    if (entry->partition == NULL || partition_deleted(entry->partition))
        entry_free(entry);
}

static void entry_looked_up(struct log_lookup *lookup)
{
    entry_urge(container_of(lookup, struct replica_entry, lookup));
}

bool replica_entry_defer(struct replica_entry *entry)
{
    if (!log_lookup_wait(&entry->lookup, entry->session->sessions->executor, entry_looked_up))
        return false;
    list_remove(&entry->link);
    return true;
}

/* ---- the throttle ---- */

bool replica_entry_hold(struct replica_entry *entry, int64_t rate)
{
    struct replica_sessions *sessions = entry->session->sessions;
    if (rate_is_unlimited(rate) ||
        rate_limit_left(&sessions->quota, rate, executor_monotonic_ms(sessions->executor)))
        return false;
    list_remove(&entry->link);
    list_push(&entry->session->held, &entry->link);
    entry->held = true;
    int64_t wait_ms = rate_limit_wait_ms(&sessions->quota, rate);
    if (!timer_running(&sessions->held_timer))
        executor_timer_start(sessions->executor, &sessions->held_timer,
                             wait_ms < HELD_MS_MAX ? wait_ms : HELD_MS_MAX);
    return true;
}

void replica_entry_spend(const struct replica_entry *entry, size_t bytes)
{
    rate_limit_spend(&entry->session->sessions->quota, bytes);
}

static void held_due(struct timer *timer)
{
    struct replica_sessions *sessions = container_of(timer, struct replica_sessions, held_timer);
    list_each(struct replica_session, session, &sessions->list, link) {
        while (!list_empty(&session->held))
            entry_urge(container_of(session->held.next, struct replica_entry, link));
    }
}

/* ---- sessions ---- */

static void lane_end(struct replica_session *session)
{
    if (session->parked != NULL)
        replica_fetch_answer(session->parked);
    executor_timer_stop(session->sessions->executor, &session->soft_timer);
    list_remove(&session->task.link);
    list_each_safe(struct replica_entry, entry, &session->all, all_link)
        entry_free(entry);
    list_remove(&session->link);
    list_remove(&session->lanes);
    memory_free(session);
}

static void session_end(struct replica_session *session)
{
    list_each_safe(struct replica_session, other, &session->lanes, lanes)
        lane_end(other);
    lane_end(session);
}

static void session_due(struct replica_session *session)
{
    if (session->parked != NULL)
        replica_fetch_offer(session->parked);
}

static void session_woken(struct task *task)
{
    session_due(container_of(task, struct replica_session, task));
}

static void session_soft_due(struct timer *timer)
{
    session_due(container_of(timer, struct replica_session, soft_timer));
}

static struct replica_session *session_of(struct replica_sessions *sessions, int32_t node_id,
                                          int32_t lane)
{
    list_each(struct replica_session, session, &sessions->list, link)
        if (session->node_id == node_id && session->lane == lane)
            return session;
    return NULL;
}

/* With `first`, a further lane of that session. */
static enum error session_make(struct replica_sessions *sessions, struct replica_session *first,
                               const struct replica_fetch_request *body,
                               struct replica_session **ret_session)
{
    struct replica_session *session = memory_new(sizeof *session);
    session->sessions = sessions;
    session->node_id = body->node_id;
    session->node_epoch = body->node_epoch;
    list_init(&session->lanes);
    if (first != NULL)
        list_push(&first->lanes, &session->lanes);
    else
        sessions->last_id = sessions->last_id == INT32_MAX ? 1 : sessions->last_id + 1;
    session->id = first != NULL ? first->id : sessions->last_id;
    session->lane = body->lane;
    session->epoch = 1;
    session->task.run = session_woken;
    session->soft_timer.fire = session_soft_due;
    list_init(&session->task.link);
    list_init(&session->all);
    list_init(&session->urgent);
    list_init(&session->soft);
    list_init(&session->held);
    list_push(&sessions->list, &session->link);
    *ret_session = session;
    return ERROR_NONE;
}

enum error replica_session_enter(struct replica_sessions *sessions,
                                 const struct replica_fetch_request *body,
                                 struct replica_session **ret_session)
{
    if (sessions == NULL || sessions->stopped)
        return ERROR_CLOSING;
    struct replica_session *session = session_of(sessions, body->node_id, 0);
    if (session != NULL && session->node_epoch > body->node_epoch)
        return ERROR_STALE_BROKER_EPOCH;
    if (body->session_id == 0) {
        if (session != NULL)
            session_end(session);
        return session_make(sessions, NULL, body, ret_session);
    }
    if (session == NULL || session->id != body->session_id ||
        session->node_epoch != body->node_epoch)
        return ERROR_FETCH_SESSION_ID_NOT_FOUND;
    struct replica_session *first = session;
    if (body->lane != 0)
        session = session_of(sessions, body->node_id, body->lane);
    if (session == NULL && body->session_epoch == 0)
        return session_make(sessions, first, body, ret_session);
    if (session == NULL || session->epoch != body->session_epoch)
        return ERROR_INVALID_FETCH_SESSION_EPOCH;
    session->epoch = session->epoch == INT32_MAX ? 1 : session->epoch + 1;
    *ret_session = session;
    return ERROR_NONE;
}

void replica_sessions_stop(struct replica_sessions *sessions)
{
    if (sessions == NULL)
        return;
    sessions->stopped = true;
    executor_timer_stop(sessions->executor, &sessions->held_timer);
    while (!list_empty(&sessions->list))
        session_end(container_of(sessions->list.next, struct replica_session, link));
}

void replica_sessions_free(struct replica_sessions *sessions)
{
    if (sessions == NULL)
        return;
    ASSERT(sessions->stopped);
    memory_free(sessions);
}

/* ---- what a request says ---- */

static void entry_vote(struct log_lookup *lookup);

static void entry_take(struct replica_entry *entry,
                       const struct replica_fetch_request_replica_partition *said)
{
    log_lookup_end(&entry->lookup);
    entry->said = *said;
    entry->unproven =
        said->fetch_offset > said->end_offset &&
        (entry->leader_epoch != said->leader_epoch || said->fetch_offset < entry->fetch_offset);
    bool on_their_way = entry->waiting && entry->sent_records &&
                        entry->leader_epoch == said->leader_epoch &&
                        entry->fetch_offset == said->fetch_offset;
    entry->leader_epoch = said->leader_epoch;
    entry->last_fetched_epoch = said->last_fetched_epoch;
    entry->max_bytes = said->max_bytes;
    entry->fetch_offset = said->fetch_offset;
    entry->awaited = said->high_watermark_awaited;
    entry->waiting = on_their_way;
    list_remove(&entry->link);
    entry->held = false;
    entry_attach(entry);
    if (said->unsound_offset >= 0 && entry->partition != NULL)
        partition_suspect(entry->partition, said->unsound_offset, SUSPECT_BYTES);
    entry_vote(&entry->lookup);
}

/* Counts what the follower said last, as soon as the log is there to compare it with. */
static void entry_vote(struct log_lookup *lookup)
{
    struct replica_entry *entry = container_of(lookup, struct replica_entry, lookup);
    const struct replica_fetch_request_replica_partition *said = &entry->said;
    struct replica_session *session = entry->session;
    bool on_their_way = entry->waiting;
    struct partition_offsets offsets;
    struct partition_divergence divergence;
    enum error error = entry->partition == NULL ? ERROR_UNKNOWN_TOPIC_ID
                                                : partition_await_stored(entry->partition, lookup);
    if (log_lookup_wait(lookup, session->sessions->executor, entry_vote))
        return;
    if (error == ERROR_NONE)
        error =
            partition_check_replica(entry->partition, said->leader_epoch, said->last_fetched_epoch,
                                    said->fetch_offset, &offsets, &divergence);
    if (error == ERROR_NONE &&
        (entry->unproven || !partition_has_follower(entry->partition, session->node_id)))
        error = ERROR_UNKNOWN_LEADER_EPOCH;
    /* This node may lead by the time it answers. The follower must ask again then, or in a
     * partition without new records it would never be counted. */
    if (error == ERROR_UNKNOWN_LEADER_EPOCH || error == ERROR_NOT_LEADER_OR_FOLLOWER)
        entry->unproven = true;
    if (error != ERROR_NONE || divergence.epoch >= 0) {
        entry->waiting = false;
        entry_urge(entry);
        return;
    }
    int64_t synced =
        said->synced_offset < said->end_offset ? said->synced_offset : said->end_offset;
    partition_follower_producers_max(entry->partition, session->node_id, session->producers_max);
    partition_replica_progress(entry->partition, session->node_id, session->node_epoch,
                               said->end_offset, synced, said->log_start_offset);
    if (on_their_way)
        return;
    if (offsets.log_end_offset > said->fetch_offset) {
        entry_urge(entry);
        return;
    }
    /* What this vote moved was news just now. */
    int64_t usable =
        offsets.high_watermark < said->end_offset ? offsets.high_watermark : said->end_offset;
    bool started = offsets.log_start_offset > said->log_start_offset;
    if (usable > said->high_watermark || started)
        entry_hint(entry, started);
}

static void forget(struct replica_session *session, const struct replica_fetch_request *body)
{
    for (uint32_t i = 0; i < body->forgotten_count; i++) {
        const struct replica_fetch_request_forgotten_topic *topic = &body->forgotten[i];
        for (uint32_t k = 0; k < topic->partitions_count; k++) {
            struct partition_key key = {.topic_id = topic->topic_id, .index = topic->partitions[k]};
            struct replica_entry *entry = entry_find(session, &key);
            if (entry != NULL)
                entry_free(entry);
        }
    }
}

/* Takes the partition out of the node's other lanes. False: one of them has a later request, whose
 * vote must stand. */
static bool entry_claim(struct replica_session *session, const struct partition_key *key,
                        int64_t sequence)
{
    list_each(struct replica_session, other, &session->lanes, lanes) {
        struct replica_entry *entry = entry_find(other, key);
        if (entry != NULL && entry->sequence > sequence)
            return false;
        if (entry != NULL)
            entry_free(entry);
    }
    return true;
}

static void votes_prefetch(struct replica_session *session,
                           const struct replica_fetch_request *body)
{
    const struct replica_entry *found[PREFETCH_PARTITIONS_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < body->topics_count; i++) {
        const struct replica_fetch_request_replica_topic *topic = &body->topics[i];
        for (uint32_t k = 0; k < topic->partitions_count && count < PREFETCH_PARTITIONS_MAX; k++) {
            struct partition_key key = {topic->topic_id, topic->partitions[k].partition_index};
            found[count] = entry_find(session, &key);
            prefetch(found[count++], sizeof(struct replica_entry));
        }
    }
    struct partition_prefetch group;
    partition_prefetch_begin(&group, PREFETCH_TO_READ);
    for (uint32_t i = 0; i < count; i++)
        (void)partition_prefetch_add(&group, found[i] == NULL ? NULL : found[i]->partition);
    partition_prefetch_finish(&group);
}

/* The limit also holds for the partitions that the request does not name. */
static void producers_max_take(struct replica_session *session, uint32_t most)
{
    if (most == session->producers_max)
        return;
    session->producers_max = most;
    list_each(struct replica_entry, entry, &session->all, all_link) {
        struct partition *partition = entry->partition;
        if (partition != NULL)
            partition_follower_producers_max(partition, session->node_id, most);
    }
}

enum error replica_session_take(struct replica_session *session,
                                const struct replica_fetch_request *body)
{
    forget(session, body);
    producers_max_take(session, (uint32_t)body->producers_max);
    votes_prefetch(session, body);
    for (uint32_t i = 0; i < body->topics_count; i++) {
        const struct replica_fetch_request_replica_topic *topic = &body->topics[i];
        for (uint32_t k = 0; k < topic->partitions_count; k++) {
            struct partition_key key = {.topic_id = topic->topic_id,
                                        .index = topic->partitions[k].partition_index};
            struct replica_entry *entry = entry_find(session, &key);
            if (entry == NULL && !entry_claim(session, &key, body->sequence))
                continue;
            if (entry == NULL)
                entry = entry_make(session, &key);
            if (entry == NULL)
                return ERROR_OUT_OF_MEMORY;
            entry->sequence = body->sequence;
            entry_take(entry, &topic->partitions[k]);
        }
    }
    return ERROR_NONE;
}
