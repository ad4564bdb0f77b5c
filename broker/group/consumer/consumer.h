/* SPDX-License-Identifier: Apache-2.0 */
/* The inside of consumer groups (KIP-848), shared by the files of this folder. */
#ifndef BROKER_GROUP_CONSUMER_CONSUMER_H
#define BROKER_GROUP_CONSUMER_CONSUMER_H

#include "group/epochs/epochs.h"

struct consumer_regex;

struct consumer_member {
    struct epoch_member core;
    struct slice assignor; /* Null: it names none. */
    struct slice pattern;  /* Empty or null: none. */
    /* With core.classic_session_timeout_ms: the protocols of its JoinGroup, in one block. */
    struct group_protocol *protocols;
    uint32_t protocol_count;
    int64_t step_due_ms; /* A classic member must join or sync by then. 0: it need not. */
    bool is_confirmed;   /* A heartbeat has listed exactly its assigned partitions. Not stored. */
};

struct consumer_group {
    struct epoch_group core;
    struct consumer_regex *regexes;
    bool member_left; /* Since the last commit: the group may have only classic members now. */
};

static inline struct consumer_member *consumer_member_of(const struct epoch_member *member)
{
    return container_of(member, struct consumer_member, core);
}

static inline struct consumer_group *consumer_group_of(const struct epoch_group *group)
{
    return container_of(group, struct consumer_group, core);
}

/* ---- records.c ---- */

extern const struct epoch_type consumer_type;

/* Replaces the member's protocols with a copy, and marks its record if they are others. */
enum error consumer_member_set_protocols(struct consumer_member *member,
                                         const struct group_protocol *protocols, uint32_t count);

/* ---- heartbeat.c ---- */

/* Follows the topics, raises the group epoch if they or a subscription changed, and runs the
 * assignor when that is due. */
enum error consumer_group_advance(struct consumer_group *group, bool subscription_changed);

/* The name of the assignor that the group uses now. */
const char *consumer_group_assignor(const struct epoch_group *group);

/* ---- uniform.c, range.c ---- */

group_assignor consumer_assign_uniform;
group_assignor consumer_assign_range;

/* ---- regex.c: record 16 and the members' `matched` ---- */

/* Whether that member may take the pattern. `base` may be NULL or of any type.
 * INVALID_REGULAR_EXPRESSION has a message. */
enum error consumer_regex_check(const struct group *base, struct slice member_id,
                                struct slice pattern, struct group_call *call);
/* Gives the member a checked pattern; an empty one is none. In both functions `ret_changed` is set
 * if a member's topics may be others now, and is left as it is otherwise. */
enum error consumer_regex_subscribe(struct consumer_member *member, struct slice pattern,
                                    bool *ret_changed);
/* At each heartbeat: brings the result of the member's pattern up to date, now or later.
 * INVALID_REGULAR_EXPRESSION, with a message: the result is beyond a limit. */
enum error consumer_regex_refresh(struct consumer_member *member, struct group_call *call,
                                  bool *ret_changed);
/* The member's pattern has no result yet. */
bool consumer_regex_is_pending(const struct epoch_member *member);
/* These have the meaning of the entries of struct epoch_type. */
enum error consumer_regex_decode(struct epoch_group *group, struct reader *key, struct arena *arena,
                                 struct reader *value);
enum error consumer_regex_delete_all(struct epoch_group *group);
enum error consumer_regex_loaded(struct epoch_group *group);
enum error consumer_regex_member_leaves(struct epoch_member *member);
void consumer_regex_clear(struct epoch_group *group);

/* ---- migration.c ---- */

/* Turns a classic group with members into a consumer group, for a join with that instance id.
 * An error changes nothing; GROUP_ID_NOT_FOUND and GROUP_MAX_SIZE_REACHED have a message. After
 * NONE the group is open, as after epoch_group_open. */
enum error consumer_group_upgrade(struct group *base, struct slice instance_id,
                                  struct group_call *call, struct epoch_group **ret_group);
/* The type's before_commit: a group whose members are all classic turns classic. */
enum error consumer_group_downgrade_if_due(struct epoch_group *group);

#endif
