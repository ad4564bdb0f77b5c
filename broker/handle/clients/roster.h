/* SPDX-License-Identifier: Apache-2.0 */
/* The clients of this node, and what they did lately. Connections with equal names share an entry.
 *
 *   roster_join --> connected --> last roster_leave --> gone --> forgotten after ROSTER_KEEP_MS
 *
 * The id of a forgotten entry is ignored, so a request may outlive its connection. At a bound the
 * oldest entry makes room, but never a connected client, and roster_describe reports the loss.
 *
 * Any thread: the mount answers reads outside the monitor, so the roster has its own lock. Every
 * function accepts a NULL roster and the id 0, except those for held entries. */
#ifndef BROKER_HANDLE_ROSTER_H
#define BROKER_HANDLE_ROSTER_H

#include "base/error.h"
#include "base/slice.h"
#include "base/uuid.h"

struct arena;
struct executor;
struct rehearsal;
struct roster;
struct text_stat_response;

enum {
    ROSTER_CLIENTS_MAX = 16384,
    ROSTER_USES_MAX = 65536,     /* A use is one client's work with one topic or group. */
    ROSTER_NAME_BYTES_MAX = 255, /* A longer name is cut, and ends in "...". */
    ROSTER_KEEP_MS = 10 * 60 * 1000,
};

/* TextStat carries the numbers of these three. */
enum roster_via { VIA_KAFKA, VIA_MOUNT, VIA_FILES, VIA_HTTP, VIA_COUNT };
enum roster_action { ROSTER_WRITES, ROSTER_READS, ROSTER_JOINS, ROSTER_ACTIONS };
enum roster_subject_kind { SUBJECT_NONE, SUBJECT_TOPIC, SUBJECT_GROUP, SUBJECT_TOPIC_ID };

struct roster_client {
    enum roster_via via;
    struct slice user, address, client_id, software, version;
    int32_t pid; /* The entry keeps the latest one. 0: it is not known. */
};

/* A topic is kept as the request named it, which spares each request a look-up. */
struct roster_subject {
    enum roster_subject_kind kind;
    struct slice name;
};

#define ROSTER_NO_SUBJECT ((struct roster_subject){SUBJECT_NONE, {NULL, 0}})

static inline struct roster_subject roster_topic_id(const struct uuid *id)
{
    return (struct roster_subject){SUBJECT_TOPIC_ID, slice_from(id->bytes, UUID_BYTES)};
}

/* NULL: out of memory. */
struct roster *roster_new(struct executor *executor);
void roster_free(struct roster *roster);
/* Forgets what has expired, and what exceeds the share of ACCOUNT_CACHES. */
void roster_trim(struct roster *roster);

/* Counts a connection or an open file. Give the id to roster_leave once. */
uint64_t roster_join(struct roster *roster, const struct roster_client *client);
void roster_leave(struct roster *roster, uint64_t id);
/* Does both, for a client that has nothing open. */
uint64_t roster_visit(struct roster *roster, const struct roster_client *client);

void roster_note_request(struct roster *roster, uint64_t id);
void roster_note_use(struct roster *roster, uint64_t id, enum roster_action action,
                     struct roster_subject subject, uint64_t bytes);
void roster_note_throttle(struct roster *roster, uint64_t id, int64_t wait_ms);
/* `operation` is a constant, such as "Produce" or "write". */
void roster_note_refusal(struct roster *roster, uint64_t id, const char *operation,
                         struct roster_subject subject, enum error error);

/* Keeps the entry from expiring, until roster_release. False: there is no such entry. */
bool roster_hold(struct roster *roster, uint64_t id);
void roster_release(struct roster *roster, uint64_t id);
/* The index of a held entry in the response of the last roster_describe. */
uint32_t roster_place(struct roster *roster, uint64_t id, uint32_t *ret_holds);

/* See handle/security/rehearsal.h. It is set only while the node serves nobody. */
void roster_set_rehearsal(struct roster *roster, struct rehearsal *rehearsal);
struct rehearsal *roster_rehearsal(const struct roster *roster);

/* Copies all entries into the response. False: out of memory. */
bool roster_describe(struct roster *roster, struct arena *arena,
                     struct text_stat_response *response);

#endif
