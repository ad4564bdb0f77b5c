/* SPDX-License-Identifier: Apache-2.0 */
/* A share session: one member of one group at this node. It numbers the member's requests, lists
 * the partitions that it fetches, and owns its locks. Its end releases them. Inside the monitor. */
#ifndef BROKER_SHARE_SESSION_H
#define BROKER_SHARE_SESSION_H

#include "share/share_partition.h"

enum {
    SHARE_EPOCH_OPEN = 0,
    SHARE_EPOCH_CLOSE = -1,
    SHARE_MEMBER_ID_BYTES_MAX = 36,
    SHARE_ENTRIES_MAX = 100000, /* Partitions of one session. */
    /* A session of a mount ends when it has been idle this much longer than a lock lasts. */
    SHARE_SESSION_IDLE_MS = 60000,
};

struct share_place {
    struct uuid topic_id;
    int32_t partition;
};

/* An entry without records to give rests, and costs a fetch nothing. It keeps its place in the
 * share partition's queue, which wakes it. */
struct share_entry {
    UT_hash_handle hh;
    struct share_session *session;
    struct list link; /* Empty while it rests. */
    struct share_waiter rest;
    struct share_place place;
    struct share_partition *share; /* Counted; NULL: none yet. */
    uint64_t read;                 /* For persist_verify; 0: the state has to be read again. */
    bool is_forgotten;             /* It is not fetched, and stays only while it has locks. */
    uint64_t acquired_in;          /* The session's fetch_count when it last gave records, */
    int64_t lock_until_ms;         /* and the end of their locks. */
};

/* The session's fetch that is under way. */
struct share_session_fetch {
    /* The session has ended or has a newer fetch. The fetch must not use the session any more. */
    void (*detach)(struct share_session_fetch *fetch);
    /* A resting entry was woken. The fetch may take over its waiter. */
    void (*woken)(struct share_session_fetch *fetch, struct share_entry *entry);
};

struct share_session {
    UT_hash_handle hh;
    struct share_leader *leader;
    struct slice group_id;
    uint64_t owner;
    uint64_t exchange_count; /* Counts its requests. */
    uint64_t fetch_count;    /* Counts its ShareFetch requests. */
    bool is_answer_late;     /* See share_sessions_mark_late. */
    uint64_t connection_id;  /* The connection that opened it; 0: this node's mount. */
    int32_t epoch;           /* Expected in the next request. */
    struct share_entry *entries;
    struct list order; /* Entries that do not rest. The one that gave records last is at the end. */
    int64_t catalog_index; /* These two are of the last fetch. */
    uint64_t fetched_on_id;
    struct share_session_fetch *fetch;
    bool expires;
    struct timer idle_timer;
    uint8_t name[]; /* The member's id, its size, the group's id. */
};

struct share_opening {
    struct slice group_id;
    struct slice member_id; /* At most SHARE_MEMBER_ID_BYTES_MAX. */
    uint64_t connection_id;
    bool expires; /* The connection may outlive the member. */
    uint32_t sessions_max;
};

/* Opens a session, or empties the one that the member has. The member keeps its locks, and an
 * answer that is astray stays so. SHARE_SESSION_LIMIT_REACHED, OUT_OF_MEMORY. */
enum error share_session_open(struct share_leader *leader, const struct share_opening *opening,
                              struct share_session **ret_session);

/* Finds the session and counts the request. SHARE_SESSION_NOT_FOUND, INVALID_SHARE_SESSION_EPOCH,
 * OUT_OF_MEMORY. */
enum error share_session_continue(struct share_leader *leader, struct slice group_id,
                                  struct slice member_id, int32_t epoch,
                                  struct share_session **ret_session);

void share_session_end(struct share_session *session);

/* Ends the sessions that this connection opened last. */
void share_sessions_disconnect(struct share_leader *leader, uint64_t connection_id);

/* Says whether the network holds back what this node has sent on the connection. While it does, the
 * last answer of each session there counts as astray. */
void share_sessions_mark_late(struct share_leader *leader, uint64_t connection_id, bool is_late);

/* For each further ShareFetch. A member sends it only when it has the answer to the one before. */
void share_session_confirm_answer(struct share_session *session);

/* Detaches the fetch before it. */
void share_session_set_fetch(struct share_session *session, struct share_session_fetch *fetch);

/* SHARE_SESSION_LIMIT_REACHED, OUT_OF_MEMORY. */
enum error share_session_add(struct share_session *session, const struct share_place *place);
void share_session_forget(struct share_session *session, const struct share_place *place);
struct share_entry *share_session_entry(struct share_session *session,
                                        const struct share_place *place);

/* Takes over the waiter of a fetch that ends. */
void share_entry_rest(struct share_entry *entry, struct share_waiter *waiter);
/* The next fetch looks at every entry. */
void share_session_end_rests(struct share_session *session);

/* Frees forgotten entries that have no locks, and lets go of failed share partitions. */
void share_session_sweep(struct share_session *session);

/* Gives the entry a share partition and a read number. This node leads `partition`. OUT_OF_MEMORY.
 */
enum error share_entry_attach(struct share_session *session, struct share_entry *entry,
                              struct partition *partition);

#endif
