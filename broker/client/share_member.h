/* SPDX-License-Identifier: Apache-2.0 */
/* A member of a share group, for one topic. It acquires as many records as its owner wants, and
 * renews their locks until the owner settles them.
 *
 *   client_share_want --> ShareFetch --> `arrived` --> client_share_take --> renewed ...
 *                          `settled` <-- ShareAcknowledge <-- client_share_settle <--'
 *
 * It reads all partitions, whatever it is assigned: another member may sit idle on one. It waits
 * for leaders and the coordinator without a deadline. No callback comes from inside a call. Inside
 * the monitor. */
#ifndef BROKER_CLIENT_SHARE_MEMBER_H
#define BROKER_CLIENT_SHARE_MEMBER_H

#include "client/damage.h"
#include "handle/ask/request.h"
#include "record/record.h"

/* The numbers are Kafka's types of acknowledgement. */
enum client_outcome {
    CLIENT_GAP = 0, /* The offsets have no record. The member settles these itself. */
    CLIENT_ACCEPT = 1,
    CLIENT_RELEASE = 2,
    CLIENT_REJECT = 3,
    CLIENT_RENEW = 4, /* Not settled yet. */
};

/* An acquired record. It belongs to the member again after `settled`. */
struct client_delivery {
    struct list link; /* These three are the owner's. */
    void *owner;
    /* If the outcome is not confirmed and the record comes again within a lock's duration, the
     * member repeats the outcome by itself. Set this, at the latest in `settled`, to get the
     * record. */
    bool is_wanted_again;

    /* Read only. */
    int32_t partition;
    int64_t offset;
    int16_t count; /* This delivery included; 0: not known. */
    enum client_outcome outcome;
    /* The lock has been this member's without a break. If not, an accept may succeed although
     * another member had the record: leaders ignore offsets below the group's start. */
    bool is_sure;
    bool has_delay; /* The release names a delay, which ends at due_ms on the monotonic clock. */
    int64_t due_ms;
    bool has_append_time;
    struct record record; /* Empty after client_share_adopt. */

    /* The implementation's own. */
    struct list in_member;
    /* LOST: to be fetched again. SOUGHT: by the fetch under way. GONE: that did not bring it.
     * REMEMBERED: gone and settled; see is_wanted_again. */
    enum { LOCK_HELD, LOCK_LOST, LOCK_SOUGHT, LOCK_GONE, LOCK_REMEMBERED } lock;
    struct share_peer *sent_on; /* NULL: no acknowledgement is under way. */
    int64_t last_offset;        /* Beyond `offset` for a gap only. */
    int64_t acquired_ms;
    int64_t locked_ms; /* When the request was sent that last started the lock. */
    int32_t leader_epoch;
    bool is_taken;
    bool is_unread;      /* It is released, and no reader has seen it. */
    bool is_doubted;     /* The leader is to confirm the lock at once. */
    bool goes_alone;     /* One bad offset fails all acknowledgements of its partition. */
    bool is_sent_renew;  /* The acknowledgement under way is a renewal. */
    bool may_be_stored;  /* An attempt to store the outcome has ended in doubt. */
    bool came_again;     /* It was acquired again while that acknowledgement was under way. */
    bool was_called_out; /* See `holds_up`. */
    uint8_t bytes[];
};

struct client_share {
    /* Set before client_share_start; the rest is zeroed. The slices are borrowed. */
    struct broker *broker;
    struct slice user; /* See struct client_request. */
    struct slice group;
    struct slice topic;
    struct uuid topic_id;
    bool fetches_briefly; /* The owner keeps records back until a fetch ends. It may change. */
    /* Records wait for client_share_take. Those that are not taken within a second are released. */
    void (*arrived)(struct client_share *share);
    /* Once for each delivery that was taken or adopted. STALE: the lock was lost, so another member
     * may get the record or have had it. That is no error if an earlier attempt may have stored
     * the outcome: no request tells the two cases apart. UNSUPPORTED_VERSION: a new leader has
     * released the record without its delay. */
    void (*settled)(struct client_share *share, struct client_delivery *delivery, enum error error);
    /* The delivery is unsettled for so long that the partition's window may fill up behind it. At
     * most once a delivery; may be NULL. */
    void (*holds_up)(struct client_share *share, struct client_delivery *delivery);
    /* `error` is set; only client_share_settle and client_share_end are left. */
    void (*failed)(struct client_share *share);
    /* After client_share_end: nothing is under way, and the owner may free it. */
    void (*ended)(struct client_share *share);

    /* Read only. */
    struct slice member_id;
    bool has_joined; /* The coordinator has confirmed that the group is a share group. */
    /* Final. STALE: the topic was deleted. GROUP_ID_NOT_FOUND: the group has another type. */
    enum error error;
    struct client_damage damage; /* Explains `error`, if the records are damaged. */

    struct share_member_state *state; /* The implementation's own. */
};

/* `former_id`: the member id that a previous program had, or empty. */
void client_share_start(struct client_share *share, struct slice former_id);

/* How many records the owner would take now. It holds until the next call. */
void client_share_want(struct client_share *share, uint32_t count);

/* The most records that may still arrive if the owner wants no more. */
uint32_t client_share_expected(const struct client_share *share);

/* NULL: no record waits. */
struct client_delivery *client_share_take(struct client_share *share);

/* Goes on with a record that the previous program held, or had settled. */
struct client_delivery *client_share_adopt(struct client_share *share, int32_t partition,
                                           int64_t offset, enum client_outcome outcome);

/* Accepts, releases or rejects; once a delivery. */
void client_share_settle(struct client_share *share, struct client_delivery *delivery,
                         enum client_outcome outcome);

/* False: the record's leader is known to ignore a named delay. */
bool client_share_can_delay(const struct client_share *share,
                            const struct client_delivery *delivery);

/* Follows a release at once. The record comes again at `due_ms`, whatever delay its group has. */
void client_share_delay(struct client_delivery *delivery, int64_t due_ms);

/* Releases a record that no reader has seen. In a group with a delay it does not wait, and the
 * delivery does not count. */
void client_share_return(struct client_share *share, struct client_delivery *delivery);

/* With `leaves` it releases what is not settled, makes one attempt to store the outcomes, and
 * leaves the group. Without, it sends nothing more, so that the next program can go on as the same
 * member. */
void client_share_end(struct client_share *share, bool leaves);

#endif
