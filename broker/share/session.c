/* SPDX-License-Identifier: Apache-2.0 */
/* The table of sessions, and the partitions of each. */
#include "share/session.h"

#include "base/account.h"
#include "base/assertion.h"
#include "share/persist.h"

enum { NAME_HEAD_BYTES = SHARE_MEMBER_ID_BYTES_MAX + 1, NAME_BYTES_USUAL = 320 };
/* With the allocator's part, and that of the hash tables. */
enum {
    ENTRY_BYTES = sizeof(struct share_entry) + 32,
    SESSION_BYTES = sizeof(struct share_session) + NAME_HEAD_BYTES + 640
};

_Static_assert(sizeof(struct share_place) == UUID_BYTES + 4, "a place is hashed as bytes");

/* ---- memory ---- */

/* Fetch sessions are of the same kind. They make room, because their clients can do without. */
static bool has_room(const struct share_leader *leader, size_t bytes)
{
    if (account_admits(ACCOUNT_SESSIONS, bytes) ||
        leader->session_bytes + bytes <= account_share(ACCOUNT_SESSIONS))
        return true;
    (void)account_refuse(ACCOUNT_SESSIONS, NULL);
    return false;
}

static void bytes_add(struct share_leader *leader, size_t bytes)
{
    account_set(ACCOUNT_SESSIONS, &leader->session_bytes, leader->session_bytes + bytes);
}

static void bytes_give(struct share_leader *leader, size_t bytes)
{
    account_set(ACCOUNT_SESSIONS, &leader->session_bytes, leader->session_bytes - bytes);
}

/* ---- entries ---- */

static void entry_free(struct share_session *session, struct share_entry *entry)
{
    struct share_partition *share = entry->share;
    share_waiter_end(&entry->rest);
    if (share != NULL && share_partition_check(share) == ERROR_NONE &&
        window_holds(&share->window, session->owner)) {
        struct window_rules rules = share_partition_rules(share, NULL);
        window_release(&share->window, &rules, session->owner);
        share_partition_changed(share);
    }
    share_partition_unref(share);
    HASH_DELETE(hh, session->entries, entry);
    list_remove(&entry->link);
    bytes_give(session->leader, ENTRY_BYTES);
    memory_free(entry);
}

struct share_entry *share_session_entry(struct share_session *session,
                                        const struct share_place *place)
{
    struct share_entry *entry = NULL;
    HASH_FIND(hh, session->entries, place, sizeof *place, entry);
    return entry;
}

static void entry_end_rest(struct share_entry *entry)
{
    if (list_empty(&entry->link))
        list_push(&entry->session->order, &entry->link);
}

void share_session_end_rests(struct share_session *session)
{
    for (struct share_entry *entry = session->entries; entry != NULL; entry = entry->hh.next)
        entry_end_rest(entry);
}

static void entry_woken(struct share_waiter *waiter)
{
    struct share_entry *entry = container_of(waiter, struct share_entry, rest);
    struct share_session_fetch *fetch = entry->session->fetch;
    entry_end_rest(entry);
    if (fetch != NULL && !entry->is_forgotten)
        fetch->woken(fetch, entry);
    if (!list_empty(&entry->link)) /* Else the fetch has ended, and it rests again. */
        share_waiter_end(waiter);
}

void share_entry_rest(struct share_entry *entry, struct share_waiter *waiter)
{
    entry->rest.wake = entry_woken;
    entry->rest.is_resting = true;
    share_waiter_move(waiter, &entry->rest);
    list_remove(&entry->link);
}

enum error share_session_add(struct share_session *session, const struct share_place *place)
{
    struct share_entry *entry = share_session_entry(session, place);
    if (entry != NULL) {
        entry->is_forgotten = false;
        entry_end_rest(entry);
        return ERROR_NONE;
    }
    if (HASH_COUNT(session->entries) >= SHARE_ENTRIES_MAX ||
        !has_room(session->leader, ENTRY_BYTES))
        return ERROR_SHARE_SESSION_LIMIT_REACHED;
    entry = memory_new(sizeof *entry);
    entry->session = session;
    entry->place = *place;
    HASH_ADD(hh, session->entries, place, sizeof *place, entry);
    if (entry->hh.tbl == NULL) {
        memory_free(entry);
        return ERROR_OUT_OF_MEMORY;
    }
    list_push(&session->order, &entry->link);
    bytes_add(session->leader, ENTRY_BYTES);
    return ERROR_NONE;
}

/* The group may be empty, and so may be changed, before the member comes back to the partition. */
static void entry_forget(struct share_entry *entry)
{
    entry->is_forgotten = true;
    entry_end_rest(entry);
    entry->read = 0;
}

void share_session_forget(struct share_session *session, const struct share_place *place)
{
    struct share_entry *entry = share_session_entry(session, place);
    if (entry != NULL)
        entry_forget(entry);
}

void share_session_sweep(struct share_session *session)
{
    list_each_safe(struct share_entry, entry, &session->order, link) {
        if (entry->share != NULL && share_partition_check(entry->share) != ERROR_NONE) {
            share_partition_unref(entry->share);
            entry->share = NULL;
            entry->read = 0;
        }
        if (entry->is_forgotten &&
            (entry->share == NULL || !window_holds(&entry->share->window, session->owner)))
            entry_free(session, entry);
    }
}

enum error share_entry_attach(struct share_session *session, struct share_entry *entry,
                              struct partition *partition)
{
    if (entry->share == NULL) {
        struct share_partition *share;
        enum error error =
            share_partition_find(session->leader, session->group_id, partition, true, &share);
        if (error != ERROR_NONE)
            return error;
        entry->share = share_partition_ref(share);
    }
    if (entry->read == 0)
        entry->read = persist_verify(entry->share);
    return ERROR_NONE;
}

/* ---- answers that go astray ---- */

static void last_answer_mark(struct share_session *session, bool is_astray)
{
    for (struct share_entry *entry = session->entries; entry != NULL; entry = entry->hh.next) {
        if (entry->acquired_in == session->fetch_count && entry->share != NULL)
            window_mark_astray(&entry->share->window, session->owner, entry->lock_until_ms,
                               is_astray);
    }
}

static void last_answer_forget(struct share_session *session)
{
    session->fetch_count++;
    session->is_answer_late = false;
}

void share_session_confirm_answer(struct share_session *session)
{
    if (session->is_answer_late)
        last_answer_mark(session, false);
    last_answer_forget(session);
}

void share_sessions_mark_late(struct share_leader *leader, uint64_t connection_id, bool is_late)
{
    ASSERT(connection_id != 0);
    for (struct share_session *session = leader->sessions; session != NULL;
         session = session->hh.next) {
        if (session->fetched_on_id != connection_id)
            continue;
        session->is_answer_late = is_late;
        last_answer_mark(session, is_late);
    }
}

/* ---- sessions ---- */

static void name_write(uint8_t *name, struct slice group_id, struct slice member_id)
{
    ASSERT(member_id.size <= SHARE_MEMBER_ID_BYTES_MAX);
    memset(name, 0, NAME_HEAD_BYTES);
    memcpy(name, member_id.data, member_id.size);
    name[SHARE_MEMBER_ID_BYTES_MAX] = (uint8_t)member_id.size;
    memcpy(name + NAME_HEAD_BYTES, group_id.data, group_id.size);
}

/* NULL in *ret_session: there is none. */
static enum error session_find(struct share_leader *leader, struct slice group_id,
                               struct slice member_id, struct share_session **ret_session)
{
    uint8_t usual[NAME_BYTES_USUAL];
    size_t size = NAME_HEAD_BYTES + group_id.size;
    uint8_t *name = size <= sizeof usual ? usual : memory_allocate_raw(size);
    if (name == NULL)
        return ERROR_OUT_OF_MEMORY;
    name_write(name, group_id, member_id);
    HASH_FIND(hh, leader->sessions, name, size, *ret_session);
    if (name != usual)
        memory_free(name);
    return ERROR_NONE;
}

static void idle_timer_start(struct share_session *session)
{
    struct share_leader *leader = session->leader;
    struct share_settings settings;
    if (!session->expires) {
        executor_timer_stop(leader->executor, &session->idle_timer);
        return;
    }
    leader->link->settings(leader->link, session->group_id, &settings);
    executor_timer_start(leader->executor, &session->idle_timer,
                         (int64_t)settings.lock_duration_ms + SHARE_SESSION_IDLE_MS);
}

static void idle_too_long(struct timer *timer)
{
    struct share_session *session = container_of(timer, struct share_session, idle_timer);
    if (session->fetch != NULL)
        idle_timer_start(session);
    else
        share_session_end(session);
}

/* NULL: out of memory. */
static struct share_session *session_new(struct share_leader *leader,
                                         const struct share_opening *opening)
{
    size_t name_size = NAME_HEAD_BYTES + opening->group_id.size;
    struct share_session *session = memory_allocate(sizeof *session + name_size);
    if (session == NULL)
        return NULL;
    name_write(session->name, opening->group_id, opening->member_id);
    HASH_ADD_KEYPTR(hh, leader->sessions, session->name, name_size, session);
    if (session->hh.tbl == NULL) {
        memory_free(session);
        return NULL;
    }
    session->leader = leader;
    session->group_id = slice_from(session->name + NAME_HEAD_BYTES, opening->group_id.size);
    session->owner = ++leader->last_owner;
    session->idle_timer.fire = idle_too_long;
    list_init(&session->order);
    leader->session_count++;
    bytes_add(leader, SESSION_BYTES + session->group_id.size);
    return session;
}

enum error share_session_open(struct share_leader *leader, const struct share_opening *opening,
                              struct share_session **ret_session)
{
    struct share_session *session;
    ASSERT(!leader->is_stopped);
    enum error error = session_find(leader, opening->group_id, opening->member_id, &session);
    if (error != ERROR_NONE)
        return error;
    if (session == NULL && (leader->session_count >= opening->sessions_max ||
                            !has_room(leader, SESSION_BYTES + opening->group_id.size)))
        return ERROR_SHARE_SESSION_LIMIT_REACHED;
    if (session == NULL)
        session = session_new(leader, opening);
    if (session == NULL)
        return ERROR_OUT_OF_MEMORY;
    share_session_set_fetch(session, NULL);
    last_answer_forget(session);
    share_session_end_rests(session);
    list_each(struct share_entry, entry, &session->order, link)
        entry_forget(entry);
    /* From now on the end of the former connection leaves the session alone (KAFKA-19950). */
    session->connection_id = opening->connection_id;
    session->expires = opening->expires;
    session->epoch = 1;
    idle_timer_start(session);
    *ret_session = session;
    return ERROR_NONE;
}

enum error share_session_continue(struct share_leader *leader, struct slice group_id,
                                  struct slice member_id, int32_t epoch,
                                  struct share_session **ret_session)
{
    struct share_session *session;
    enum error error = session_find(leader, group_id, member_id, &session);
    if (error != ERROR_NONE)
        return error;
    if (session == NULL)
        return ERROR_SHARE_SESSION_NOT_FOUND;
    if (epoch != SHARE_EPOCH_CLOSE && epoch != session->epoch)
        return ERROR_INVALID_SHARE_SESSION_EPOCH;
    session->epoch = session->epoch == INT32_MAX ? 1 : session->epoch + 1;
    idle_timer_start(session);
    *ret_session = session;
    return ERROR_NONE;
}

void share_session_set_fetch(struct share_session *session, struct share_session_fetch *fetch)
{
    struct share_session_fetch *before = session->fetch;
    session->fetch = fetch;
    if (before != NULL)
        before->detach(before);
}

void share_session_end(struct share_session *session)
{
    struct share_leader *leader = session->leader;
    share_session_set_fetch(session, NULL);
    while (session->entries != NULL)
        entry_free(session, session->entries);
    executor_timer_stop(leader->executor, &session->idle_timer);
    HASH_DELETE(hh, leader->sessions, session);
    leader->session_count--;
    bytes_give(leader, SESSION_BYTES + session->group_id.size);
    memory_free(session);
}

void share_sessions_disconnect(struct share_leader *leader, uint64_t connection_id)
{
    struct share_session *session, *next;
    ASSERT(connection_id != 0);
    HASH_ITER(hh, leader->sessions, session, next)
    {
        if (session->connection_id == connection_id)
            share_session_end(session);
    }
}
