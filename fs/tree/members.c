/* SPDX-License-Identifier: Apache-2.0 */
/* The list of members, and the thread that asks for their groups. */
#include "fs/tree/members.h"

#include "base/clock.h"
#include "base/memory.h"
#include "base/report.h"
#include "base/thread.h"
#include "wire/user.h"

#include <errno.h>
#include <grp.h>
#include <pthread.h>
#include <pwd.h>

enum {
    ENTRY_BYTES_MIN = 16 << 10,
    ENTRY_BYTES_MAX = 64 << 20, /* A group's entry lists all its users. */
    OVERDUE_MS = 60000,         /* Groups count for so long after their refresh was due. */
};

/* Requests borrow these, so each stays until the end. Equal ones are shared. */
struct user_text {
    struct list link;
    struct text text;
    struct slice user;
};

struct member {
    struct list link;
    struct principal *principal;
    uid_t uid;
    int64_t due_ms;
    int64_t awaited_until_ms;
    bool is_partial; /* The last answer was, and that is reported. */
    struct list texts;
    const struct slice *unknown; /* The user with unknown groups. */
};

struct members {
    struct members_options options;
    char *prefix;
    struct principal *nobody, *unnamed;
    pthread_t thread;
    pthread_mutex_t lock; /* It guards all below. */
    pthread_cond_t changed;
    bool is_closing;
    bool is_asking;    /* The thread waits for the name service. */
    bool is_abandoned; /* Nobody joins the thread, so it frees this struct. */
    struct list all;
};

/* ---- the name service ---- */

/* False: the group's name is not known. */
static bool group_add(gid_t gid, struct user_groups_draft *draft)
{
    struct group entry, *found = NULL;
    int error = ERANGE;
    for (size_t size = ENTRY_BYTES_MIN; error == ERANGE && size <= ENTRY_BYTES_MAX; size *= 4) {
        char *bytes = memory_allocate_raw(size);
        error = bytes == NULL ? ENOMEM : getgrgid_r(gid, &entry, bytes, size, &found);
        if (error == 0 && found != NULL) /* A name that does not fit makes the draft partial. */
            (void)user_groups_add(draft, slice_of(found->gr_name));
        memory_free(bytes);
    }
    return error == 0 && found != NULL;
}

/* getgrouplist(3) leaves out the groups of a service that is down, and reports no error. The search
 * for a gid that no group has passes all services, and fails if the last one is down. */
static bool services_answer(char *bytes)
{
    struct group entry, *found = NULL;
    return getgrgid_r((gid_t)-3, &entry, bytes, ENTRY_BYTES_MIN, &found) == 0;
}

/* A directory that is down often answers that there is no such user or group. */
static void system_ask(uid_t uid, struct user_groups_draft *draft)
{
    struct passwd entry, *found = NULL;
    gid_t gids[USER_GROUPS_MAX];
    int count = USER_GROUPS_MAX;
    char *bytes = memory_allocate_raw(ENTRY_BYTES_MIN);
    bool is_listed =
        bytes != NULL && getpwuid_r(uid, &entry, bytes, ENTRY_BYTES_MIN, &found) == 0 &&
        found != NULL && getgrouplist(found->pw_name, found->pw_gid, gids, &count) >= 0;
    draft->is_partial = !is_listed || !services_answer(bytes);
    memory_free(bytes);
    for (int i = 0; is_listed && i < count; i++)
        if (!group_add(gids[i], draft))
            draft->is_partial = true;
}

/* ---- members, with the lock ---- */

/* NULL: out of memory. */
static const struct slice *user_with(struct member *member, struct slice groups)
{
    list_each(const struct user_text, known, &member->texts, link)
        if (slice_equals(user_split(known->user).groups, groups))
            return &known->user;
    struct user_text *made = memory_new(sizeof *made);
    text_add(&made->text, "%s%c%c%u%c%c%.*s", member->principal->name, '\0', USER_UID_TAG,
             (unsigned)member->uid, '\0', USER_GROUPS_TAG, SLICE_PRINT(groups));
    if (made->text.failed) {
        text_done(&made->text);
        memory_free(made);
        return NULL;
    }
    made->user = slice_from(made->text.bytes, made->text.size);
    list_push(&member->texts, &made->link);
    return &made->user;
}

/* Null groups are unknown. */
static void groups_set(struct member *member, struct slice groups)
{
    const struct slice *user = slice_is_null(groups) ? NULL : user_with(member, groups);
    if (user == NULL)
        user = member->unknown;
    if (atomic_exchange(&member->principal->user, user) != user)
        atomic_fetch_add(&member->principal->changes, 1);
}

static void member_free(struct member *member)
{
    for (struct list *link; (link = list_take(&member->texts)) != NULL;) {
        struct user_text *known = container_of(link, struct user_text, link);
        text_done(&known->text);
        memory_free(known);
    }
    memory_free(member->principal);
    memory_free(member);
}

/* Finds the member, or adds it with these groups. NULL: out of memory. */
static struct member *member_get(struct members *members, struct principal *named, uid_t uid,
                                 struct slice groups)
{
    list_each(struct member, known, &members->all, link)
        if (known->uid == uid && known->principal->named == named)
            return known;
    struct member *member = memory_new(sizeof *member);
    list_init(&member->texts);
    member->uid = uid;
    member->principal = memory_allocate(sizeof *member->principal + strlen(named->name) + 1);
    if (member->principal != NULL) {
        memcpy(member->principal->name, named->name, strlen(named->name));
        member->principal->named = named;
        member->unknown = user_with(member, slice_of(USER_GROUPS_UNKNOWN));
    }
    if (member->principal == NULL || member->unknown == NULL) {
        member_free(member);
        return NULL;
    }
    member->due_ms = clock_now_ms();
    if (slice_is_null(groups))
        member->awaited_until_ms = member->due_ms + members->options.wait_ms;
    groups_set(member, groups);
    list_push(&members->all, &member->link);
    (void)pthread_cond_broadcast(&members->changed);
    return member;
}

static void wait_until(struct members *members, int64_t when_ms)
{
    struct timespec when = {.tv_sec = when_ms / 1000, .tv_nsec = when_ms % 1000 * 1000000};
    (void)pthread_cond_timedwait(&members->changed, &members->lock, &when);
}

/* Gives the lock back while it asks. */
static void member_refresh(struct members *members, struct member *member)
{
    struct user_groups_draft draft = {.prefix = members->prefix};
    members->is_asking = true;
    (void)pthread_mutex_unlock(&members->lock);
    members->options.ask(member->uid, &draft);
    (void)pthread_mutex_lock(&members->lock);
    members->is_asking = false;
    if (members->is_closing) {
        text_done(&draft.lines);
        return;
    }
    if (draft.is_partial && !member->is_partial)
        report(REPORT_WARNING, "unix_groups_unknown", "",
               "uid=%u lost=\"every group's DENY rules apply to this user\" do=\"check that id(1) "
               "names the user and each group\"",
               (unsigned)member->uid);
    member->is_partial = draft.is_partial;
    struct buffer *groups = user_groups_finish(&draft);
    groups_set(member, user_groups_of(groups));
    buffer_unref(groups);
    member->due_ms = clock_now_ms() + members->options.refresh_ms;
    member->awaited_until_ms = 0;
    (void)pthread_cond_broadcast(&members->changed);
}

static void members_destroy(struct members *members)
{
    for (struct list *link; (link = list_take(&members->all)) != NULL;)
        member_free(container_of(link, struct member, link));
    (void)pthread_cond_destroy(&members->changed);
    (void)pthread_mutex_destroy(&members->lock);
    memory_free(members->prefix);
    memory_free(members);
}

/* A member for whom a caller waits comes first. NULL: there is none to ask for. */
static struct member *member_due_first(const struct members *members)
{
    struct member *first = NULL;
    list_each(struct member, member, &members->all, link) {
        if (member->principal == members->nobody)
            continue;
        if (member->awaited_until_ms != 0)
            return member;
        if (first == NULL || member->due_ms < first->due_ms)
            first = member;
    }
    return first;
}

/* ---- the whole ---- */

static void *members_run(void *context)
{
    struct members *members = context;
    (void)pthread_mutex_lock(&members->lock);
    while (!members->is_closing) {
        struct member *member = member_due_first(members);
        if (member == NULL)
            (void)pthread_cond_wait(&members->changed, &members->lock);
        else if (clock_now_ms() < member->due_ms)
            wait_until(members, member->due_ms);
        else
            member_refresh(members, member);
    }
    bool is_abandoned = members->is_abandoned;
    (void)pthread_mutex_unlock(&members->lock);
    if (is_abandoned)
        members_destroy(members);
    return NULL;
}

enum error members_new(const struct members_options *options, struct principal *anonymous,
                       struct principal *unnamed, struct members **ret_members)
{
    const char *prefix = options->prefix == NULL ? "" : options->prefix;
    pthread_condattr_t clock; /* None of its calls can fail on Linux. */
    struct members *members = memory_new(sizeof *members);
    (void)pthread_condattr_init(&clock);
    (void)pthread_condattr_setclock(&clock, CLOCK_MONOTONIC);
    (void)pthread_cond_init(&members->changed, &clock);
    (void)pthread_condattr_destroy(&clock);
    (void)pthread_mutex_init(&members->lock, NULL);
    list_init(&members->all);
    members->options = *options;
    members->unnamed = unnamed;
    members->options.ask = options->ask == NULL ? system_ask : options->ask;
    members->prefix = memory_copy_text(prefix, strlen(prefix));
    const struct member *nobody = member_get(members, anonymous, PRINCIPAL_NO_UID, SLICE_NULL);
    members->nobody = nobody == NULL ? NULL : nobody->principal;
    bool has_memory = nobody != NULL && members->prefix != NULL;
    if (!has_memory || !thread_start(&members->thread, "groups", members_run, members)) {
        members_destroy(members);
        return has_memory ? ERROR_OUT_OF_THREADS : ERROR_OUT_OF_MEMORY;
    }
    *ret_members = members;
    return ERROR_NONE;
}

void members_free(struct members *members)
{
    if (members == NULL)
        return;
    (void)pthread_mutex_lock(&members->lock);
    members->is_closing = true;
    (void)pthread_cond_broadcast(&members->changed);
    if (members->is_asking) { /* A name service that hangs must not delay the stop. */
        members->is_abandoned = true;
        (void)pthread_detach(members->thread);
        (void)pthread_mutex_unlock(&members->lock);
        return;
    }
    (void)pthread_mutex_unlock(&members->lock);
    /* The thread has used OpenSSL, so it must end before OpenSSL's exit handler runs. */
    (void)pthread_join(members->thread, NULL);
    members_destroy(members);
}

struct principal *members_find(struct members *members, struct principal *named, uid_t uid)
{
    if (principal_is_unnamed(named))
        return named;
    if (named == members->nobody->named)
        return members->nobody;
    (void)pthread_mutex_lock(&members->lock);
    struct member *member = member_get(members, named, uid, SLICE_NULL);
    while (member != NULL && clock_now_ms() < member->awaited_until_ms)
        wait_until(members, member->awaited_until_ms);
    if (member != NULL && clock_now_ms() > member->due_ms + OVERDUE_MS)
        groups_set(member, SLICE_NULL);
    (void)pthread_mutex_unlock(&members->lock);
    return member == NULL ? members->unnamed : member->principal;
}

struct principal *members_resume(struct members *members, struct principal *named, uid_t uid,
                                 struct slice groups)
{
    if (principal_is_unnamed(named))
        return named;
    if (named == members->nobody->named)
        return members->nobody;
    (void)pthread_mutex_lock(&members->lock);
    const struct member *member = member_get(members, named, uid, groups);
    (void)pthread_mutex_unlock(&members->lock);
    return member == NULL ? members->unnamed : member->principal;
}
