/* SPDX-License-Identifier: Apache-2.0 */
/* The cache of fetch sessions: ids are random, epochs count up from 1 and wrap to 1. */
#include "handle/records/fetch_session.h"

#include "base/account.h"
#include "base/assertion.h"
#include "base/table.h"

enum {
    SESSION_IDLE_MS = 120000,
    SHORT_IDLE_MS = 5000, /* The same when memory is short. A consumer asks twice a second. */
    SESSION_ENTRIES_MAX = 100000,
    SESSION_BYTES = 1024,   /* With its empty hash table. */
    ENTRY_EXTRA_BYTES = 32, /* The allocator's, and its bucket. */
    WATCHED_BYTES_MIN = 1 << 20,
    WATCH_MS = 500,
};

struct entry_key {
    int32_t partition;
    struct uuid topic_id;
    char topic[TOPIC_NAME_BYTES_MAX];
};

struct entry {
    struct fetch_part part;
    UT_hash_handle hh;
    uint8_t key[]; /* A struct entry_key that ends with the topic's name. */
};

struct fetch_session {
    UT_hash_handle hh;
    struct fetch_sessions *sessions;
    struct list recent; /* In sessions->recent, the longest idle first. */
    int32_t id;
    int32_t epoch; /* Expected of the next request. */
    bool by_id;
    bool cached; /* In the table; false once closed or evicted. */
    uint32_t references;
    int64_t used_ms;
    struct fetch_set set;
    struct entry *by_key;
};

struct fetch_sessions {
    struct executor *executor;
    struct fetch_session *by_id;
    struct list recent;
    uint32_t count;
    uint32_t slots_max;
    size_t bytes;
    struct timer watch; /* Runs while they hold much, because their share can fall. */
};

static void watch_due(struct timer *timer);

struct fetch_sessions *fetch_sessions_new(struct executor *executor, uint32_t slots_max)
{
    struct fetch_sessions *sessions = memory_new(sizeof *sessions);
    sessions->executor = executor;
    sessions->slots_max = slots_max;
    sessions->watch.fire = watch_due;
    list_init(&sessions->recent);
    return sessions;
}

static size_t entry_bytes(size_t key_size)
{
    return sizeof(struct entry) + key_size + ENTRY_EXTRA_BYTES;
}

static void bytes_give(struct fetch_sessions *sessions, size_t bytes)
{
    account_set(ACCOUNT_SESSIONS, &sessions->bytes, sessions->bytes - bytes);
}

static void entry_remove(struct fetch_session *session, struct entry *entry)
{
    bytes_give(session->sessions, entry_bytes(entry->hh.keylen));
    HASH_DELETE(hh, session->by_key, entry);
    fetch_part_remove(&entry->part);
    memory_free(entry);
}

void fetch_session_unref(struct fetch_session *session)
{
    if (session == NULL || --session->references > 0)
        return;
    ASSERT(!session->cached);
    while (session->by_key != NULL)
        entry_remove(session, session->by_key);
    bytes_give(session->sessions, SESSION_BYTES);
    memory_free(session);
}

static void session_uncache(struct fetch_session *session)
{
    struct fetch_sessions *sessions = session->sessions;
    ASSERT(session->cached);
    HASH_DELETE(hh, sessions->by_id, session);
    list_remove(&session->recent);
    sessions->count--;
    session->cached = false;
    fetch_session_unref(session);
}

void fetch_sessions_free(struct fetch_sessions *sessions)
{
    if (sessions == NULL)
        return;
    list_each_safe(struct fetch_session, session, &sessions->recent, recent)
        session_uncache(session);
    if (timer_running(&sessions->watch))
        executor_timer_stop(sessions->executor, &sessions->watch);
    memory_free(sessions);
}

static struct fetch_session *session_find(struct fetch_sessions *sessions, int32_t id)
{
    struct fetch_session *session = NULL;
    HASH_FIND(hh, sessions->by_id, &id, sizeof id, session);
    return session;
}

/* Evicts the session that was used longest ago. False: none has been idle for `idle_ms`. */
static bool oldest_evict(struct fetch_sessions *sessions, int64_t idle_ms)
{
    if (list_empty(&sessions->recent))
        return false;
    struct fetch_session *oldest =
        container_of(sessions->recent.next, struct fetch_session, recent);
    if (executor_monotonic_ms(sessions->executor) - oldest->used_ms < idle_ms)
        return false;
    if (oldest->set.request != NULL) /* It would keep the memory while it waits. */
        request_cancel(oldest->set.request);
    session_uncache(oldest);
    return true;
}

static void watch_start(struct fetch_sessions *sessions)
{
    if (sessions->bytes >= WATCHED_BYTES_MIN && !timer_running(&sessions->watch))
        executor_timer_start(sessions->executor, &sessions->watch, WATCH_MS);
}

static void watch_due(struct timer *timer)
{
    struct fetch_sessions *sessions = container_of(timer, struct fetch_sessions, watch);
    while (!account_admits(ACCOUNT_SESSIONS, 0))
        if (!oldest_evict(sessions, 0))
            break;
    watch_start(sessions);
}

/* `keep` may be NULL. It was used last, so it is the oldest only if it is alone. */
static bool bytes_take(struct fetch_sessions *sessions, const struct fetch_session *keep,
                       size_t bytes)
{
    while (!account_admits(ACCOUNT_SESSIONS, bytes))
        if ((keep != NULL && sessions->count == 1) || !oldest_evict(sessions, SHORT_IDLE_MS))
            return false;
    account_set(ACCOUNT_SESSIONS, &sessions->bytes, sessions->bytes + bytes);
    watch_start(sessions);
    return true;
}

static struct fetch_session *session_new(struct fetch_sessions *sessions, bool by_id)
{
    if ((sessions->count >= sessions->slots_max && !oldest_evict(sessions, SESSION_IDLE_MS)) ||
        !bytes_take(sessions, NULL, SESSION_BYTES))
        return NULL;
    struct fetch_session *session = memory_new(sizeof *session);
    do {
        session->id = (int32_t)(executor_random(sessions->executor) & INT32_MAX);
    } while (session->id == 0 || session_find(sessions, session->id) != NULL);
    HASH_ADD(hh, sessions->by_id, id, sizeof session->id, session);
    if (session->hh.tbl == NULL) {
        bytes_give(sessions, SESSION_BYTES);
        memory_free(session);
        return NULL;
    }
    session->sessions = sessions;
    session->epoch = 1;
    session->by_id = by_id;
    session->cached = true;
    session->references = 1;
    fetch_set_init(&session->set);
    list_push(&sessions->recent, &session->recent);
    sessions->count++;
    return session;
}

int32_t fetch_session_id(const struct fetch_session *session)
{
    return session->id;
}

struct fetch_set *fetch_session_set(struct fetch_session *session)
{
    return &session->set;
}

/* Fills the key and returns its size. */
static size_t key_make(struct entry_key *key, const struct uuid *topic_id, struct slice topic,
                       int32_t partition)
{
    ASSERT(topic.size <= sizeof key->topic);
    key->partition = partition;
    key->topic_id = *topic_id;
    if (topic.size > 0)
        memcpy(key->topic, topic.data, topic.size);
    return offsetof(struct entry_key, topic) + topic.size;
}

static struct entry *entry_find(struct fetch_session *session, const struct entry_key *key,
                                size_t key_size)
{
    struct entry *found = NULL;
    HASH_FIND(hh, session->by_key, key, key_size, found);
    return found;
}

static enum error entry_put(struct fetch_session *session, const struct uuid *topic_id,
                            struct slice topic, const struct fetch_request_fetch_partition *asked)
{
    struct entry_key key;
    size_t key_size = key_make(&key, topic_id, topic, asked->partition);
    struct entry *entry = entry_find(session, &key, key_size);
    if (entry == NULL) {
        if (HASH_COUNT(session->by_key) >= SESSION_ENTRIES_MAX)
            return ERROR_INVALID_REQUEST;
        if (!bytes_take(session->sessions, session, entry_bytes(key_size)))
            return ERROR_OVERLOADED;
        entry = memory_allocate(sizeof *entry + key_size);
        if (entry != NULL) {
            memcpy(entry->key, &key, key_size);
            HASH_ADD_KEYPTR(hh, session->by_key, entry->key, key_size, entry);
        }
        if (entry == NULL || entry->hh.tbl == NULL) {
            bytes_give(session->sessions, entry_bytes(key_size));
            memory_free(entry);
            return ERROR_OUT_OF_MEMORY;
        }
        entry->part.topic = slice_from(entry->key + offsetof(struct entry_key, topic), topic.size);
        entry->part.topic_id = *topic_id;
        fetch_set_add(&session->set, &entry->part);
    }
    fetch_part_ask(&entry->part, asked);
    return ERROR_NONE;
}

static enum error apply_changes(struct fetch_session *session, const struct fetch_request *body)
{
    for (uint32_t i = 0; i < body->topics_count; i++) {
        const struct fetch_request_fetch_topic *topic = &body->topics[i];
        for (uint32_t j = 0; j < topic->partitions_count; j++) {
            enum error error =
                entry_put(session, &topic->topic_id, topic->topic, &topic->partitions[j]);
            if (error != ERROR_NONE)
                return error;
        }
    }
    for (uint32_t i = 0; i < body->forgotten_topics_data_count; i++) {
        const struct fetch_request_forgotten_topic *topic = &body->forgotten_topics_data[i];
        for (uint32_t j = 0;
             j < topic->partitions_count && topic->topic.size <= TOPIC_NAME_BYTES_MAX; j++) {
            struct entry_key key;
            size_t key_size = key_make(&key, &topic->topic_id, topic->topic, topic->partitions[j]);
            struct entry *entry = entry_find(session, &key, key_size);
            if (entry != NULL)
                entry_remove(session, entry);
        }
    }
    return ERROR_NONE;
}

/* What a session can hold: names of that length no topic has. */
static bool names_fit(const struct fetch_request *body)
{
    for (uint32_t i = 0; i < body->topics_count; i++) {
        if (body->topics[i].topic.size > TOPIC_NAME_BYTES_MAX)
            return false;
    }
    return true;
}

static void close_named(struct fetch_sessions *sessions, int32_t id)
{
    struct fetch_session *session = id == 0 ? NULL : session_find(sessions, id);
    if (session != NULL)
        session_uncache(session);
}

static void session_touch(struct fetch_session *session)
{
    session->used_ms = executor_monotonic_ms(session->sessions->executor);
    list_remove(&session->recent);
    list_push(&session->sessions->recent, &session->recent);
}

enum error fetch_session_enter(struct fetch_sessions *sessions, const struct fetch_request *body,
                               bool by_id, struct fetch_session **ret_session, bool *ret_new)
{
    *ret_session = NULL;
    *ret_new = false;
    if (body->session_epoch == -1 || body->session_epoch == 0) {
        close_named(sessions, body->session_id);
        if (body->session_epoch == -1 || body->topics_count == 0)
            return ERROR_NONE;
    }
    struct fetch_session *session = NULL;
    if (body->session_epoch == 0) {
        session = names_fit(body) ? session_new(sessions, by_id) : NULL;
        if (session == NULL)
            return ERROR_NONE; /* Goes without. */
        *ret_new = true;
    } else {
        session = session_find(sessions, body->session_id);
        if (session == NULL)
            return ERROR_FETCH_SESSION_ID_NOT_FOUND;
        if (session->epoch != body->session_epoch)
            return ERROR_INVALID_FETCH_SESSION_EPOCH;
        if (session->by_id != by_id)
            return ERROR_FETCH_SESSION_TOPIC_ID_ERROR;
        if (!names_fit(body)) { /* The client begins anew, and goes without. */
            session_uncache(session);
            return ERROR_FETCH_SESSION_ID_NOT_FOUND;
        }
        session->epoch = session->epoch == INT32_MAX ? 1 : session->epoch + 1;
    }
    if (session->set.request != NULL)
        request_cancel(session->set.request);
    ASSERT(session->set.request == NULL);
    session_touch(session);
    enum error error = apply_changes(session, body);
    if (error != ERROR_NONE) {
        session_uncache(session);
        if (error == ERROR_OVERLOADED) /* The client fetches in full, at once or the next time. */
            return *ret_new ? ERROR_NONE : ERROR_FETCH_SESSION_ID_NOT_FOUND;
        return error;
    }
    session->references++;
    *ret_session = session;
    return ERROR_NONE;
}
