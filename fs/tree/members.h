/* SPDX-License-Identifier: Apache-2.0 */
/* The Unix groups of a mount's users. A member is a principal together with a uid, because two uids
 * may have one principal and other groups.
 *
 * The groups come from getgrouplist(3), not from the process: that may have shed a group, and keeps
 * those that its user has lost. A thread asks the name service, and asks again after a while. Until
 * it answers, the groups are unknown (secure/user_groups.h). Any thread. */
#ifndef FS_MEMBERS_H
#define FS_MEMBERS_H

#include "fs/tree/principals.h"
#include "secure/user_groups.h"

enum { MEMBERS_WAIT_MS = 2000 };

struct members_options {
    const char *prefix; /* Copied. May be NULL. */
    int64_t refresh_ms;
    int64_t wait_ms; /* How long a caller waits for the first answer. */
    /* Adds a user's groups to the draft. NULL: the system's name service does. */
    void (*ask)(uid_t uid, struct user_groups_draft *draft);
};

struct members;

/* The groups of `anonymous` are always unknown: its denials would not be those of the real user.
 * `unnamed` stands in for a member for which there is no memory. OUT_OF_MEMORY. */
enum error members_new(const struct members_options *options, struct principal *anonymous,
                       struct principal *unnamed, struct members **ret_members);
/* Accepts NULL. */
void members_free(struct members *members);

/* Never NULL. It may wait for the name service, so call it outside the monitor. */
struct principal *members_find(struct members *members, struct principal *named, uid_t uid);

/* The same without a wait. `groups` are those that the previous program knew, or null. */
struct principal *members_resume(struct members *members, struct principal *named, uid_t uid,
                                 struct slice groups);

#endif
