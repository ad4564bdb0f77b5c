/* SPDX-License-Identifier: Apache-2.0 */
/* The value of topicfs.admit: USER, USER*, a uid, @GROUP and *, with commas between them. */
#ifndef BROKER_BASE_ADMIT_LIST_H
#define BROKER_BASE_ADMIT_LIST_H

#include "base/error.h"

#include <stdbool.h>
#include <sys/types.h>

enum { ADMIT_NAME_BYTES = 128 };

#define ADMIT_NO_GROUP ((gid_t)-1)

/* What the name service says about a user and a list. */
struct admit_answer {
    bool is_listed;
    bool has_failed; /* The service gave an error, so the user may be listed after all. */
    char name[ADMIT_NAME_BYTES]; /* Empty: the uid has no name. */
};

/* INVALID_CONFIG names the entry that has none of the forms. */
enum error admit_list_check(const char *list, struct failure *failure);

/* These three need no name service. */
bool admit_list_has_everybody(const char *list);
bool admit_list_has_uid(const char *list, uid_t uid);
/* False: the list has no group. */
bool admit_list_first_group(const char *list, char ret_name[ADMIT_NAME_BYTES]);

/* These two wait for the name service. Groups come from there and not from the process, so a new
 * member need not log in again, and a removed one keeps nothing. */
void admit_list_ask(const char *list, uid_t uid, struct admit_answer *ret_answer);
/* The gid of the first group, or ADMIT_NO_GROUP. */
gid_t admit_list_ask_gid(const char *list);

#endif
