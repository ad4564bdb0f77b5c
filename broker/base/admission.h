/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether a Unix user may use a mount, or a loopback port without a login. Root and the
 * process's own user always may. Others must be in the list of topicfs.admit.
 *
 * A thread asks the name service, and only while somebody needs an answer. A refusal is checked
 * anew for each attempt, so a new member gets in at once. An admission is checked again while it is
 * in use. While the name service fails or hangs, the last verdict holds. Any thread. */
#ifndef BROKER_BASE_ADMISSION_H
#define BROKER_BASE_ADMISSION_H

#include "base/admit_list.h"

#include <stdint.h>

enum {
    ADMISSION_REASON_BYTES = 640,
    ADMISSION_CHECK_MS =
        1000, /* How often the holder of a file or a connection should ask again. */
};

enum admission_scope {
    ADMIT_LISTED,
    ADMIT_EVERYBODY,
    ADMIT_OWNERS,    /* The default status port of a node that enforces access rules. */
    ADMIT_UNDECIDED, /* The status port of a node that does not run. Ask for no verdict. */
};

enum admission_verdict { ADMISSION_PENDING, ADMISSION_GRANTED, ADMISSION_REFUSED };

/* Somebody who wants to get in. */
struct applicant {
    uid_t uid;
    int failure;      /* Not 0: the uid is unknown. It is an errno of socket_owner_find. */
    int64_t since_us; /* A refusal from before this clock_now_us does not count. */
};

/* Takes the place of admit_list_ask in tests. */
typedef void admission_asker(const char *list, uid_t uid, struct admit_answer *ret_answer);

struct admission;

/* The scope is ADMIT_LISTED. `ask` may be NULL. INVALID_CONFIG, OUT_OF_MEMORY. */
enum error admission_new(const char *list, admission_asker *ask, struct admission **ret_admission,
                         struct failure *failure);
/* Accepts NULL. */
void admission_free(struct admission *admission);

void admission_set_scope(struct admission *admission, enum admission_scope scope);
enum admission_scope admission_scope_of(const struct admission *admission);

/* False if everybody gets in, and for NULL. */
bool admission_applies(const struct admission *admission);

/* Whether this user is admitted for good: root, or the process's own. */
bool admission_is_owner(const struct admission *admission, uid_t uid);

/* The user at the other end of a connection that was accepted a moment ago. */
struct applicant admission_identify(struct admission *admission, int connection);

/* Reports an error if the kernel will not name the users of connections. */
void admission_report_blindness(struct admission *admission);

/* Never waits. After ADMISSION_PENDING ask again soon: a verdict comes within seconds. */
enum admission_verdict admission_judge(struct admission *admission,
                                       const struct applicant *applicant);

/* The same, but it waits for the verdict. */
bool admission_admits(struct admission *admission, uid_t uid);

/* Says why the applicant is refused, and the step that admits the user. */
void admission_explain(struct admission *admission, const struct applicant *applicant,
                       char ret_reason[ADMISSION_REASON_BYTES]);

/* Tells the operator of a refusal, once a minute for each user. `place` is "mount" or a port. */
void admission_report(struct admission *admission, const struct applicant *applicant,
                      const char *place);

/* The list's first group as the name service last gave it, or ADMIT_NO_GROUP. */
gid_t admission_group(const struct admission *admission);
/* Asks for that group, and waits a few seconds at most. */
void admission_learn_group(struct admission *admission);

#endif
