/* SPDX-License-Identifier: Apache-2.0 */
/* The last verdict on each user, and the thread that renews it. */
#include "base/admission.h"

#include "base/clock.h"
#include "base/memory.h"
#include "base/report.h"
#include "base/socket_owner.h"
#include "base/thread.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum {
    USERS_MAX = 1024,
    RENEW_US = 1000000,    /* A verdict of this age is renewed when it is used. */
    TRUSTED_US = 10000000, /* An older admission waits for its renewal. */
    WAIT_US = 5000000,     /* Nobody waits longer for the name service. */
    /* After a slower answer a refusal holds for some times as long. Otherwise a refused user could
     * keep all threads of the mount waiting. */
    SLOW_US = 250000,
    SLOW_HOLDS = 4,
    REPORT_US = 60000000,
    PART_BYTES = ADMISSION_REASON_BYTES / 2 - 2,
};

struct user {
    uid_t uid;
    struct admit_answer answer;
    int64_t wanted_us;   /* Since then the thread has to ask; 0: it has not. */
    int64_t answered_us; /* 0: never. */
    int64_t covers_us;   /* A refusal holds for applicants who came before this time. */
    int64_t reported_us;
};

struct admission {
    char *list;
    bool has_everybody;
    uid_t own_uid;
    admission_asker *ask;
    _Atomic enum admission_scope scope;
    _Atomic gid_t group;
    pthread_mutex_t lock; /* It guards all below. */
    pthread_cond_t answered;
    int diag; /* For socket_owner_find; -1: it is not open. */
    bool has_thread;
    bool is_freed;        /* The thread frees the struct, because it may hang for long. */
    int64_t asking_us;    /* When the thread's question began; 0: there is none. */
    struct user stranger; /* Stands for the connections whose user is unknown. */
    size_t user_count;
    struct user users[USERS_MAX];
};

static void destroy(struct admission *admission)
{
    if (admission->diag >= 0)
        (void)close(admission->diag);
    (void)pthread_cond_destroy(&admission->answered);
    (void)pthread_mutex_destroy(&admission->lock);
    memory_free(admission->list);
    memory_free(admission);
}

/* ---- users, with the lock ---- */

static struct user *user_find(struct admission *admission, uid_t uid)
{
    for (size_t i = 0; i < admission->user_count; i++)
        if (admission->users[i].uid == uid)
            return &admission->users[i];
    return NULL;
}

/* Refused users are forgotten first, because one user may command thousands of uids. */
static bool is_less_needed(const struct user *a, const struct user *b)
{
    if (a->answer.is_listed != b->answer.is_listed)
        return b->answer.is_listed;
    return a->answered_us + a->wanted_us < b->answered_us + b->wanted_us;
}

static struct user *user_get(struct admission *admission, uid_t uid)
{
    struct user *user = user_find(admission, uid);
    if (user != NULL)
        return user;
    if (admission->user_count < USERS_MAX) {
        user = &admission->users[admission->user_count++];
    } else {
        user = admission->users;
        for (size_t i = 1; i < USERS_MAX; i++)
            user = is_less_needed(&admission->users[i], user) ? &admission->users[i] : user;
    }
    *user = (struct user){.uid = uid, .answer.has_failed = true};
    return user;
}

static struct user *user_longest_wanted(struct admission *admission)
{
    struct user *found = NULL;
    for (size_t i = 0; i < admission->user_count; i++) {
        struct user *user = &admission->users[i];
        if (user->wanted_us != 0 && (found == NULL || user->wanted_us < found->wanted_us))
            found = user;
    }
    return found;
}

/* Gives the lock back while it asks. */
static void user_ask(struct admission *admission, uid_t uid)
{
    struct admit_answer answer;
    int64_t began_us = admission->asking_us = clock_now_us();
    (void)pthread_mutex_unlock(&admission->lock);
    admission->group = admit_list_ask_gid(admission->list);
    if (admission_is_owner(admission, uid))
        answer = (struct admit_answer){.is_listed = true};
    else
        admission->ask(admission->list, uid, &answer);
    (void)pthread_mutex_lock(&admission->lock);
    struct user *user = user_get(admission, uid);
    if (answer.is_listed || !answer.has_failed || !user->answer.is_listed)
        user->answer = answer;
    user->answered_us = clock_now_us();
    int64_t took_us = user->answered_us - began_us;
    user->covers_us = took_us < SLOW_US ? began_us : user->answered_us + SLOW_HOLDS * took_us;
    user->wanted_us = admission->asking_us = 0;
    (void)pthread_cond_broadcast(&admission->answered);
}

static void *asker_run(void *context)
{
    struct admission *admission = context;
    (void)pthread_mutex_lock(&admission->lock);
    for (struct user *user; !admission->is_freed && (user = user_longest_wanted(admission));)
        user_ask(admission, user->uid);
    admission->has_thread = false;
    bool is_last = admission->is_freed;
    (void)pthread_mutex_unlock(&admission->lock);
    if (is_last)
        destroy(admission);
    return NULL;
}

/* If the system refuses the thread, the next call tries again. */
static void user_want(struct admission *admission, struct user *user, int64_t now_us)
{
    if (user->wanted_us == 0)
        user->wanted_us = now_us;
    if (!admission->has_thread)
        admission->has_thread = thread_start(NULL, "admit", asker_run, admission);
}

static enum admission_verdict user_judge(struct admission *admission,
                                         const struct applicant *applicant)
{
    int64_t now_us = clock_now_us();
    struct user *user = user_get(admission, applicant->uid);
    int64_t age_us = now_us - user->answered_us;
    bool is_current =
        user->answered_us != 0 &&
        (user->answer.is_listed ? age_us < TRUSTED_US : applicant->since_us <= user->covers_us);
    if (!is_current || age_us >= RENEW_US)
        user_want(admission, user, now_us);
    bool hangs = admission->asking_us != 0 && now_us - admission->asking_us >= WAIT_US;
    if (!is_current && !hangs && now_us - user->wanted_us < WAIT_US)
        return ADMISSION_PENDING;
    return user->answer.is_listed && admission->scope != ADMIT_OWNERS ? ADMISSION_GRANTED
                                                                      : ADMISSION_REFUSED;
}

static bool user_wait(struct admission *admission, uid_t uid)
{
    const struct applicant applicant = {.uid = uid, .since_us = clock_now_us()};
    enum admission_verdict verdict;
    (void)pthread_mutex_lock(&admission->lock);
    while ((verdict = user_judge(admission, &applicant)) == ADMISSION_PENDING) {
        struct timespec until = {.tv_sec = clock_now_us() / 1000000 + 1};
        (void)pthread_cond_timedwait(&admission->answered, &admission->lock, &until);
    }
    (void)pthread_mutex_unlock(&admission->lock);
    return verdict == ADMISSION_GRANTED;
}

/* ---- verdicts ---- */

bool admission_applies(const struct admission *admission)
{
    if (admission == NULL)
        return false;
    enum admission_scope scope = admission->scope;
    return scope == ADMIT_LISTED ? !admission->has_everybody : scope != ADMIT_EVERYBODY;
}

bool admission_is_owner(const struct admission *admission, uid_t uid)
{
    return uid == 0 || uid == admission->own_uid;
}

static bool is_admitted_at_once(const struct admission *admission, uid_t uid)
{
    return admission_is_owner(admission, uid) ||
           (admission->scope == ADMIT_LISTED && admit_list_has_uid(admission->list, uid));
}

enum admission_verdict admission_judge(struct admission *admission,
                                       const struct applicant *applicant)
{
    if (!admission_applies(admission))
        return ADMISSION_GRANTED;
    if (applicant->failure != 0)
        return ADMISSION_REFUSED;
    if (is_admitted_at_once(admission, applicant->uid))
        return ADMISSION_GRANTED;
    (void)pthread_mutex_lock(&admission->lock);
    enum admission_verdict verdict = user_judge(admission, applicant);
    (void)pthread_mutex_unlock(&admission->lock);
    return verdict;
}

bool admission_admits(struct admission *admission, uid_t uid)
{
    return !admission_applies(admission) || is_admitted_at_once(admission, uid) ||
           user_wait(admission, uid);
}

gid_t admission_group(const struct admission *admission)
{
    return admission->group;
}

void admission_learn_group(struct admission *admission)
{
    (void)user_wait(admission, admission->own_uid); /* Each question asks for the group too. */
}

/* ---- connections ---- */

/* With the lock. Returns 0, or an errno. */
static int diag_open(struct admission *admission)
{
    if (admission->diag < 0)
        admission->diag = socket_owner_open();
    return admission->diag < 0 ? errno : 0;
}

struct applicant admission_identify(struct admission *admission, int connection)
{
    struct applicant applicant = {.uid = (uid_t)-1, .since_us = clock_now_us()};
    (void)pthread_mutex_lock(&admission->lock);
    applicant.failure = diag_open(admission);
    if (applicant.failure == 0)
        applicant.failure = socket_owner_find(admission->diag, connection, &applicant.uid);
    (void)pthread_mutex_unlock(&admission->lock);
    return applicant;
}

void admission_report_blindness(struct admission *admission)
{
    if (!admission_applies(admission))
        return;
    (void)pthread_mutex_lock(&admission->lock);
    const struct applicant nobody = {.failure = diag_open(admission)};
    (void)pthread_mutex_unlock(&admission->lock);
    if (nobody.failure != 0)
        admission_report(admission, &nobody, "ports");
}

/* ---- refusals ---- */

struct refusal {
    char user[ADMIT_NAME_BYTES];
    char why[PART_BYTES];
    char step[PART_BYTES];
};

static void describe_unknown(const struct admission *admission, int failure,
                             struct refusal *refusal)
{
    const char *opening =
        admission->scope == ADMIT_OWNERS ? "set topicfs.http.listener" : "set topicfs.admit=*";
    if (failure == ENOTCONN) {
        (void)snprintf(refusal->why, PART_BYTES,
                       "a client closed its connection before the node could find its Unix user");
        (void)snprintf(refusal->step, PART_BYTES,
                       "let the client wait for an answer, as with acks=1, or %s", opening);
        return;
    }
    if (failure == EREMOTE) {
        (void)snprintf(refusal->why, PART_BYTES,
                       "a connection was forwarded from another network, so it has no Unix user");
        (void)snprintf(refusal->step, PART_BYTES, "let the client log in, or %s", opening);
        return;
    }
    (void)snprintf(refusal->why, PART_BYTES,
                   "the node cannot find the Unix user of a connection, because sock_diag fails "
                   "(%s)",
                   strerror(failure));
    (void)snprintf(refusal->step, PART_BYTES,
                   "add AF_NETLINK to RestrictAddressFamilies of the service and restart it. If "
                   "the kernel lacks tcp_diag, %s to admit every user",
                   opening);
}

static void describe_step(const struct admission *admission, const struct admit_answer *answer,
                          struct refusal *refusal)
{
    char group[ADMIT_NAME_BYTES];
    if (answer->has_failed)
        (void)snprintf(refusal->step, PART_BYTES,
                       "the name service has not answered, so check it with: id %s", refusal->user);
    else if (answer->name[0] == '\0' || !admit_list_first_group(admission->list, group))
        (void)snprintf(refusal->step, PART_BYTES, "add %s to topicfs.admit, and restart the node",
                       refusal->user);
    else if (admission->group == ADMIT_NO_GROUP)
        (void)snprintf(refusal->step, PART_BYTES,
                       "as root, run: groupadd -r %.64s && usermod -aG %.64s %s", group, group,
                       refusal->user);
    else
        (void)snprintf(refusal->step, PART_BYTES, "as root, run: usermod -aG %s %s", group,
                       refusal->user);
}

/* With the lock. */
static struct user *describe(struct admission *admission, const struct applicant *applicant,
                             struct refusal *ret_refusal)
{
    *ret_refusal = (struct refusal){.user = "unknown"};
    if (applicant->failure != 0) {
        describe_unknown(admission, applicant->failure, ret_refusal);
        return &admission->stranger;
    }
    struct user *user = user_get(admission, applicant->uid);
    if (user->answer.name[0] == '\0')
        (void)snprintf(ret_refusal->user, ADMIT_NAME_BYTES, "%u", (unsigned)user->uid);
    else
        memcpy(ret_refusal->user, user->answer.name, ADMIT_NAME_BYTES);
    if (admission->scope == ADMIT_OWNERS) {
        (void)snprintf(ret_refusal->why, PART_BYTES,
                       "access rules are enforced, so the default status port does not admit the "
                       "Unix user %s",
                       ret_refusal->user);
        (void)snprintf(ret_refusal->step, PART_BYTES,
                       "to show names and offsets to every user of this machine, set "
                       "topicfs.http.listener=127.0.0.1:9644");
    } else {
        (void)snprintf(ret_refusal->why, PART_BYTES, "this node does not admit the Unix user %s",
                       ret_refusal->user);
        describe_step(admission, &user->answer, ret_refusal);
    }
    return user;
}

void admission_explain(struct admission *admission, const struct applicant *applicant,
                       char ret_reason[ADMISSION_REASON_BYTES])
{
    struct refusal refusal;
    (void)pthread_mutex_lock(&admission->lock);
    (void)describe(admission, applicant, &refusal);
    (void)pthread_mutex_unlock(&admission->lock);
    (void)snprintf(ret_reason, ADMISSION_REASON_BYTES, "%s; %s", refusal.why, refusal.step);
}

void admission_report(struct admission *admission, const struct applicant *applicant,
                      const char *place)
{
    struct refusal refusal;
    char subject[32], why[PART_BYTES], step[PART_BYTES];
    int64_t now_us = clock_now_us();
    (void)pthread_mutex_lock(&admission->lock);
    struct user *user = describe(admission, applicant, &refusal);
    /* Records may be lost with each closed connection. The report counts those that it leaves out.
     */
    bool is_due = applicant->failure == ENOTCONN || user->reported_us == 0 ||
                  now_us - user->reported_us >= REPORT_US;
    if (is_due)
        user->reported_us = now_us;
    (void)pthread_mutex_unlock(&admission->lock);
    if (!is_due)
        return;
    (void)snprintf(subject, sizeof subject, "uid=%u", (unsigned)applicant->uid);
    (void)report_escape(refusal.why, strlen(refusal.why), why, sizeof why);
    (void)report_escape(refusal.step, strlen(refusal.step), step, sizeof step);
    if (applicant->failure == 0)
        report(REPORT_WARNING, "user_refused", subject,
               "at=%s reason=\"%s\" lost=nothing do=\"%s\"", place, why, step);
    else if (applicant->failure == ENOTCONN || applicant->failure == EREMOTE)
        report(REPORT_WARNING, "user_unknown", "",
               "at=%s reason=\"%s\" lost=\"what that client has sent\" do=\"%s\"", place, why,
               step);
    else
        report(REPORT_ERROR, "user_unknown", "",
               "at=%s reason=\"%s\" lost=\"local clients without a login are refused\" do=\"%s\"",
               place, why, step);
}

/* ---- the whole ---- */

enum error admission_new(const char *list, admission_asker *ask, struct admission **ret_admission,
                         struct failure *failure)
{
    enum error error = admit_list_check(list, failure);
    if (error != ERROR_NONE)
        return error;
    struct admission *admission = memory_allocate(sizeof *admission);
    char *copy = admission == NULL ? NULL : memory_copy_text(list, strlen(list));
    if (copy == NULL) {
        memory_free(admission);
        return failure_at(failure, ERROR_OUT_OF_MEMORY, "read topicfs.admit");
    }
    admission->list = copy;
    admission->has_everybody = admit_list_has_everybody(list);
    admission->own_uid = geteuid();
    admission->ask = ask == NULL ? admit_list_ask : ask;
    admission->group = ADMIT_NO_GROUP;
    admission->diag = -1;
    pthread_condattr_t clock; /* None of these can fail on Linux. */
    (void)pthread_condattr_init(&clock);
    (void)pthread_condattr_setclock(&clock, CLOCK_MONOTONIC);
    (void)pthread_cond_init(&admission->answered, &clock);
    (void)pthread_condattr_destroy(&clock);
    (void)pthread_mutex_init(&admission->lock, NULL);
    *ret_admission = admission;
    return ERROR_NONE;
}

void admission_set_scope(struct admission *admission, enum admission_scope scope)
{
    admission->scope = scope;
}

enum admission_scope admission_scope_of(const struct admission *admission)
{
    return admission->scope;
}

void admission_free(struct admission *admission)
{
    if (admission == NULL)
        return;
    (void)pthread_mutex_lock(&admission->lock);
    admission->is_freed = true;
    bool is_last = !admission->has_thread;
    (void)pthread_mutex_unlock(&admission->lock);
    if (is_last)
        destroy(admission);
}
