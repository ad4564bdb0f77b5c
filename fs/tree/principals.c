/* SPDX-License-Identifier: Apache-2.0 */
/* The file of principals, and a thread that asks for passwd names. The accounts follow both. */
#include "fs/tree/principals.h"

#include "base/assertion.h"
#include "base/clock.h"
#include "base/memory.h"
#include "base/report.h"
#include "base/thread.h"
#include "base/watched_file.h"
#include "fs/process/credentials.h"
#include "fs/tree/mappings.h"
#include "fs/tree/members.h"
#include "fs/tree/passwd.h"
#include "wire/user.h"

#include <errno.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum {
    LABEL_WAIT_MS = 200,      /* For a new user's name, if it is only shown. */
    NAME_WAIT_MS = 5000,      /* For a new user's name, if rules depend on it. */
    HAND_OVER_WAIT_MS = 5000, /* For the names of all users who have files open. */
    NAME_AGE_SECONDS = 60,
    NAME_RETRY_SECONDS = 1,
    FILE_AGE_SECONDS = 1,
    USERS_MAX = 4096,    /* Remembered; then all are forgotten. */
    ACCOUNTS_MAX = 4096, /* Further users stay who they were at the open of a file. */
    FILE_BYTES_MAX = 1 << 20,
};

/* What passwd says of a user. */
struct user {
    uid_t uid;
    struct principal *principal; /* NULL: not known yet. */
    bool wanted;                 /* The thread is to ask. */
    bool late;                   /* A look-up has failed, so nobody waits for it again. */
    int64_t added_ms, asked_seconds;
};

/* A uid with its gids. */
struct account {
    struct list link;
    struct principal *principal; /* Its field `now` points to the principal that the uid has now. */
    bool is_mapped;              /* A line of the file says so. */
    uid_t uid;
    size_t group_count;
    gid_t groups[];
};

struct principals {
    char *path;             /* NULL: there is no file. */
    char mark[PATH_MAX];    /* See mappings_mark. Empty: none is kept. */
    struct file_state file; /* When it was read. The thread's. */
    bool is_unread;         /* That read has failed, and is tried again. The thread's. */
    bool is_named, earlier_data;
    principals_passwd *passwd;
    struct members *members; /* NULL: Unix groups are not read. */
    pthread_mutex_t lock;    /* Around all below. */
    pthread_cond_t wake;     /* The thread. */
    pthread_cond_t known;    /* Who waits for a name. */
    bool closing;
    bool follows_file; /* The file was read, and the thread looks for changes. */
    int owners;        /* The mount, and the thread, which may still ask a slow name service. */
    struct list all;   /* struct principal. */
    struct principal *anonymous;
    struct principal *unnamed; /* It stands in when there is no memory for another principal. */
    struct mappings mappings;
    struct user *users;
    size_t user_count;
    struct list accounts;
    size_t account_count;
    int64_t hand_over_until_ms;
};

static int64_t now_seconds(void)
{
    return clock_now_ms() / 1000;
}

static void accounts_follow(struct principals *principals);

/* ---- the file ---- */

/* The file's text; NULL: it is missing or cannot be read. Without the lock. */
static char *file_load(const char *path, size_t *ret_size, struct failure *failure)
{
    char *text = NULL;
    *ret_size = 0;
    if (watched_file_read(path, FILE_BYTES_MAX, &text, ret_size, failure) == ERROR_OUT_OF_MEMORY)
        (void)failure_at(failure, ERROR_OUT_OF_MEMORY, "read %s", path);
    return text;
}

/* Takes over what the file says now. As it was when it cannot be used. */
static enum error mappings_take(struct principals *principals, struct slice text,
                                struct failure *failure)
{
    struct mappings mappings;
    const struct principals_file file = {.path = principals->path,
                                         .earlier_data = principals->earlier_data};
    enum error error = mappings_parse(file, text, &principals->all, &mappings, failure);
    if (error != ERROR_NONE)
        return error;
    memory_free(principals->mappings.each);
    principals->mappings = mappings;
    return ERROR_NONE;
}

/* Without its map a user has another name, and the DENY rules for him no longer apply. */
static enum error file_read_first(struct principals *principals, struct failure *failure)
{
    principals->follows_file = true;
    size_t size = 0;
    const char *path = principals->path;
    principals->file = file_state_of(path);
    if (access(path, F_OK) != 0 && (errno == ENOENT || errno == ENOTDIR)) {
        if (principals->is_named || access(principals->mark, F_OK) == 0)
            return failure_because(failure, ERROR_INVALID_CONFIG,
                                   "topicfs.mount.principals.file: %s is missing: restore it, or "
                                   "make it empty to map nobody",
                                   path);
        return ERROR_NONE;
    }
    char *text = file_load(path, &size, failure);
    enum error error = text == NULL ? ERROR_INVALID_CONFIG
                                    : mappings_take(principals, slice_from(text, size), failure);
    memory_free(text);
    if (error == ERROR_NONE)
        mappings_mark(principals->mark, principals->mappings.count > 0);
    return error;
}

static void unread_report(const struct failure *failure)
{
    report(REPORT_ERROR, "principals_unread", "",
           "why=\"%s\" lost=\"users of the mount are who they were before\" "
           "do=\"correct or restore the file; an empty file maps nobody\"",
           failure->where);
}

void principals_read_deferred(struct principals *principals)
{
    (void)pthread_mutex_lock(&principals->lock);
    if (principals->path != NULL && !principals->follows_file) {
        struct failure failure = {0};
        if (file_read_first(principals, &failure) != ERROR_NONE)
            unread_report(&failure);
        (void)pthread_cond_signal(&principals->wake);
    }
    (void)pthread_mutex_unlock(&principals->lock);
}

/* With the lock, which it gives back while it reads. */
static void file_look(struct principals *principals)
{
    struct failure failure = {0};
    (void)pthread_mutex_unlock(&principals->lock);
    struct file_state now = file_state_of(principals->path);
    bool is_new = !file_state_equals(&now, &principals->file);
    size_t size = 0;
    char *text =
        is_new || principals->is_unread ? file_load(principals->path, &size, &failure) : NULL;
    (void)pthread_mutex_lock(&principals->lock);
    if (!is_new && text == NULL)
        return;
    principals->is_unread = text == NULL;
    principals->file = now;
    bool is_taken =
        text != NULL && mappings_take(principals, slice_from(text, size), &failure) == ERROR_NONE;
    memory_free(text);
    if (!is_taken) {
        unread_report(&failure);
        return;
    }
    accounts_follow(principals);
    bool maps = principals->mappings.count > 0;
    (void)pthread_mutex_unlock(&principals->lock);
    mappings_mark(principals->mark, maps);
    (void)pthread_mutex_lock(&principals->lock);
}

/* ---- names ---- */

static struct principal *unnamed_get(struct principals *principals, uid_t uid)
{
    char name[sizeof PRINCIPAL_UNNAMED "4294967295"];
    (void)snprintf(name, sizeof name, PRINCIPAL_UNNAMED "%u", (unsigned)uid);
    struct principal *found = principal_get(&principals->all, name, strlen(name));
    return found == NULL ? principals->unnamed : found;
}

static struct user *user_find(struct principals *principals, uid_t uid)
{
    for (size_t i = 0; i < principals->user_count; i++)
        if (principals->users[i].uid == uid)
            return &principals->users[i];
    return NULL;
}

static struct user *user_add(struct principals *principals, uid_t uid)
{
    if (principals->user_count == USERS_MAX)
        principals->user_count = 0;
    struct user *user = &principals->users[principals->user_count++];
    *user =
        (struct user){.uid = uid, .added_ms = clock_now_ms(), .asked_seconds = -NAME_AGE_SECONDS};
    return user;
}

static struct user *user_wanted(struct principals *principals)
{
    for (size_t i = 0; i < principals->user_count; i++)
        if (principals->users[i].wanted)
            return &principals->users[i];
    return NULL;
}

/* Has the thread ask for the name, if that is not known or old. */
static struct user *user_get(struct principals *principals, uid_t uid)
{
    struct user *user = user_find(principals, uid);
    if (user == NULL)
        user = user_add(principals, uid);
    bool is_old = now_seconds() - user->asked_seconds >= NAME_AGE_SECONDS;
    if (!user->wanted && is_old) {
        user->wanted = true;
        (void)pthread_cond_signal(&principals->wake);
    }
    return user;
}

/* Asks without the lock. */
static void user_ask(struct principals *principals, uid_t uid)
{
    char name[sizeof PRINCIPAL_PREFIX + PRINCIPAL_NAME_BYTES] = PRINCIPAL_PREFIX;
    (void)pthread_mutex_unlock(&principals->lock);
    errno = 0;
    bool known = principals->passwd(uid, name + strlen(PRINCIPAL_PREFIX));
    bool is_absent = !known && errno == 0;
    (void)pthread_mutex_lock(&principals->lock);
    struct user *user = user_find(principals, uid);
    if (user == NULL)
        return;
    struct principal *found = known ? principal_get(&principals->all, name, strlen(name)) : NULL;
    /* After a failure the last name stays, because the user's DENY rules need it. */
    bool has_failed = found == NULL && !is_absent;
    const struct principal *before = user->principal;
    user->late = user->late || has_failed;
    /* A directory that is down often answers that there is no such user. */
    bool is_lost = is_absent && before != NULL && before != principals->anonymous;
    if (is_lost)
        user->principal = unnamed_get(principals, uid);
    else if (!has_failed)
        user->principal = found == NULL ? principals->anonymous : found;
    user->asked_seconds =
        now_seconds() - (has_failed || is_lost ? NAME_AGE_SECONDS - NAME_RETRY_SECONDS : 0);
    user->wanted = false;
    if (user->principal != before)
        accounts_follow(principals);
    (void)pthread_cond_broadcast(&principals->known);
}

static void wait_until(struct principals *principals, pthread_cond_t *condition, int64_t when_ms)
{
    struct timespec when = {.tv_sec = when_ms / 1000, .tv_nsec = when_ms % 1000 * 1000000};
    (void)pthread_cond_timedwait(condition, &principals->lock, &when);
}

/* With the lock, which goes. */
static void disown(struct principals *principals)
{
    bool is_last = --principals->owners == 0;
    (void)pthread_mutex_unlock(&principals->lock);
    if (!is_last)
        return;
    for (struct list *link; (link = list_take(&principals->all)) != NULL;) {
        struct principal *principal = container_of(link, struct principal, link);
        errors_done(&principal->errors);
        memory_free(principal);
    }
    for (struct list *link; (link = list_take(&principals->accounts)) != NULL;) {
        struct account *account = container_of(link, struct account, link);
        memory_free(account->principal);
        memory_free(account);
    }
    (void)pthread_cond_destroy(&principals->wake);
    (void)pthread_cond_destroy(&principals->known);
    (void)pthread_mutex_destroy(&principals->lock);
    memory_free(principals->mappings.each);
    memory_free(principals->users);
    memory_free(principals->path);
    memory_free(principals);
}

static void *principals_run(void *context)
{
    struct principals *principals = context;
    int64_t looked_seconds = now_seconds();
    (void)pthread_mutex_lock(&principals->lock);
    while (!principals->closing) {
        const struct user *user = user_wanted(principals);
        if (user != NULL)
            user_ask(principals, user->uid);
        if (principals->follows_file && now_seconds() - looked_seconds >= FILE_AGE_SECONDS) {
            file_look(principals);
            looked_seconds = now_seconds();
        }
        if (principals->closing || user_wanted(principals) != NULL)
            continue;
        if (!principals->follows_file)
            (void)pthread_cond_wait(&principals->wake, &principals->lock);
        else
            wait_until(principals, &principals->wake, clock_now_ms() + FILE_AGE_SECONDS * 1000);
    }
    disown(principals);
    return NULL;
}

/* ---- the whole ---- */

static void conditions_init(struct principals *principals)
{
    pthread_condattr_t clock; /* None of these can fail on Linux. */
    (void)pthread_condattr_init(&clock);
    (void)pthread_condattr_setclock(&clock, CLOCK_MONOTONIC);
    (void)pthread_cond_init(&principals->wake, &clock);
    (void)pthread_cond_init(&principals->known, &clock);
    (void)pthread_condattr_destroy(&clock);
    (void)pthread_mutex_init(&principals->lock, NULL);
}

enum error principals_new(struct principals_file file, principals_passwd *passwd,
                          struct principals **ret_principals, struct failure *failure)
{
    static const char nobody[] = "User:ANONYMOUS", unnamed[] = PRINCIPAL_UNNAMED "unknown";
    const char *path = file.path;
    struct principals *principals = memory_new(sizeof *principals);
    conditions_init(principals);
    list_init(&principals->all);
    list_init(&principals->accounts);
    principals->passwd = passwd == NULL ? passwd_name : passwd;
    principals->path = path == NULL ? NULL : memory_copy_text(path, strlen(path));
    principals->users = memory_allocate_array(USERS_MAX, sizeof *principals->users);
    principals->anonymous = principal_get(&principals->all, nobody, sizeof nobody - 1);
    principals->unnamed = principal_get(&principals->all, unnamed, sizeof unnamed - 1);
    principals->is_named = file.is_named;
    if (!file.is_named && file.mark_directory != NULL)
        (void)snprintf(principals->mark, PATH_MAX, "%s/topicfs.principals", file.mark_directory);
    principals->earlier_data = file.earlier_data;
    principals->owners = 1;
    enum error error = ERROR_NONE;
    if ((path != NULL && principals->path == NULL) || principals->users == NULL ||
        principals->anonymous == NULL || principals->unnamed == NULL)
        error = failure_at(failure, ERROR_OUT_OF_MEMORY, "find users");
    if (error == ERROR_NONE && path != NULL && !file.is_deferred)
        error = file_read_first(principals, failure);
    if (error == ERROR_NONE) {
        principals->owners++;
        if (!thread_start(NULL, "users", principals_run, principals)) {
            principals->owners--;
            error = failure_at(failure, ERROR_OUT_OF_THREADS, "start a thread that finds users");
        }
    }
    if (error != ERROR_NONE)
        principals_free(principals);
    else
        *ret_principals = principals;
    return error;
}

void principals_free(struct principals *principals)
{
    if (principals == NULL)
        return;
    (void)pthread_mutex_lock(&principals->lock);
    principals->closing = true; /* So the thread uses the members no more. */
    members_free(principals->members);
    (void)pthread_cond_signal(&principals->wake);
    disown(principals);
}

bool principals_have_groups(struct principals *principals)
{
    (void)pthread_mutex_lock(&principals->lock);
    bool have = principals->mappings.group_count > 0;
    (void)pthread_mutex_unlock(&principals->lock);
    return have;
}

/* The principal by the passwd name. It is unnamed if the name service has not answered in time. */
static struct principal *name_await(struct principals *principals, uid_t uid, int64_t until_ms)
{
    for (;;) {
        const struct user *user = user_get(principals, uid);
        if (user->principal != NULL)
            return user->principal;
        if (user->late || clock_now_ms() >= until_ms)
            return unnamed_get(principals, uid);
        wait_until(principals, &principals->known, until_ms);
    }
}

/* The wait counts from the uid's first call, so a silent name service delays a user only once. */
static struct principal *find_within(struct principals *principals, uid_t uid, const gid_t *groups,
                                     size_t group_count, int64_t wait_ms)
{
    (void)pthread_mutex_lock(&principals->lock);
    struct principal *found = mappings_match(&principals->mappings, uid, groups, group_count);
    if (found == NULL)
        found = name_await(principals, uid, user_get(principals, uid)->added_ms + wait_ms);
    (void)pthread_mutex_unlock(&principals->lock);
    return found;
}

struct principal *principals_find(struct principals *principals, uid_t uid, const gid_t *groups,
                                  size_t group_count)
{
    return find_within(principals, uid, groups, group_count, LABEL_WAIT_MS);
}

static struct principal *named_get(struct principals *principals, struct slice name)
{
    (void)pthread_mutex_lock(&principals->lock);
    struct principal *found = principal_get(&principals->all, (const char *)name.data, name.size);
    (void)pthread_mutex_unlock(&principals->lock);
    return found == NULL ? principals->unnamed : found;
}

struct principal *principals_named(struct principals *principals, const char *name)
{
    return named_get(principals, slice_of(name));
}

enum error principals_read_groups(struct principals *principals,
                                  const struct members_options *options)
{
    return members_new(options, principals->anonymous, principals->unnamed, &principals->members);
}

struct principal *principals_member(struct principals *principals, struct principal *named,
                                    uid_t uid)
{
    return principals->members == NULL ? named : members_find(principals->members, named, uid);
}

struct principal *principals_resume(struct principals *principals, struct slice user, uid_t uid)
{
    struct user_parts parts = user_split(user);
    uint32_t kept_uid = 0;
    if (user.size == 0)
        return NULL;
    struct principal *named = named_get(principals, parts.principal);
    if (parts.uid.size > 0)
        uid = mappings_id_parse(parts.uid, &kept_uid) ? kept_uid : PRINCIPAL_NO_UID;
    if (principals->members == NULL || (uid == PRINCIPAL_NO_UID && slice_is_null(parts.groups)))
        return named;
    return members_resume(principals->members, named, uid, parts.groups);
}

/* ---- accounts, with the lock ---- */

static void account_follow(struct principals *principals, struct account *account)
{
    struct principal *named =
        mappings_match(&principals->mappings, account->uid, account->groups, account->group_count);
    bool is_mapped = named != NULL;
    if (!is_mapped) {
        const struct user *user = user_get(principals, account->uid);
        named = user->principal;
        /* The file no longer maps the uid, so it must not keep the mapped principal. */
        if (named == NULL && account->is_mapped &&
            (user->late || clock_now_ms() >= user->added_ms + NAME_WAIT_MS))
            named = unnamed_get(principals, account->uid);
    }
    if (named == NULL)
        return;
    account->is_mapped = is_mapped;
    struct principal *was = account->principal->now;
    if (named == principal_with_errors(was))
        return;
    /* The uid keeps its Unix groups, so no request has to wait for them. */
    struct slice groups = principal_with_errors(was) == principals->anonymous
                              ? SLICE_NULL
                              : user_split(principal_user(was)).groups;
    account->principal->now =
        principals->members == NULL
            ? named
            : members_resume(principals->members, named, account->uid, groups);
    /* See principal_changes: the sum must never come to an earlier value. */
    atomic_fetch_add(&account->principal->changes, UINT64_C(1) << 32);
}

static void accounts_follow(struct principals *principals)
{
    if (principals->closing)
        return;
    list_each(struct account, account, &principals->accounts, link)
        account_follow(principals, account);
}

/* Finds the account, or adds it as `first`. Without room for it, that is the result. */
static struct principal *account_get(struct principals *principals, uid_t uid, const gid_t *groups,
                                     size_t group_count, struct principal *first)
{
    size_t size = group_count * sizeof groups[0];
    list_each(struct account, known, &principals->accounts, link) {
        if (known->uid != uid || known->group_count != group_count ||
            memcmp(known->groups, groups, size) != 0)
            continue;
        account_follow(principals, known);
        return known->principal;
    }
    struct account *account =
        principals->account_count < ACCOUNTS_MAX ? memory_allocate(sizeof *account + size) : NULL;
    struct principal *principal = account == NULL ? NULL : memory_allocate(sizeof *principal + 1);
    if (principal == NULL) {
        memory_free(account);
        return first;
    }
    principal->now = first;
    account->principal = principal;
    account->uid = uid;
    account->group_count = group_count;
    memcpy(account->groups, groups, size);
    list_push(&principals->accounts, &account->link);
    principals->account_count++;
    account_follow(principals, account);
    return principal;
}

struct principal *principals_account(struct principals *principals, uid_t uid, const gid_t *groups,
                                     size_t group_count)
{
    struct principal *named = find_within(principals, uid, groups, group_count, NAME_WAIT_MS);
    struct principal *first = principals_member(principals, named, uid);
    (void)pthread_mutex_lock(&principals->lock);
    struct principal *account = account_get(principals, uid, groups, group_count, first);
    (void)pthread_mutex_unlock(&principals->lock);
    return account;
}

/* The hand-over store has no gids. `was` is NULL if no rules held for the user. */
static size_t opener_groups(struct principals *principals, uid_t uid, pid_t opener,
                            struct principal *was, gid_t ret_groups[PRINCIPAL_GROUPS_MAX])
{
    const struct mappings *mappings = &principals->mappings;
    if (was != NULL && mappings_match(mappings, uid, NULL, 0) == NULL &&
        mappings_group_of(mappings, principal_with_errors(was), ret_groups))
        return 1;
    size_t count = credentials_groups(opener, uid, ret_groups, PRINCIPAL_GROUPS_MAX);
    if (count > 0 || was != NULL || mappings->group_count == 0)
        return count;
    /* A daemon's opener has often ended. One search of /proc serves all files of the user. */
    list_each(const struct account, known, &principals->accounts, link) {
        if (known->uid != uid)
            continue;
        memcpy(ret_groups, known->groups, known->group_count * sizeof ret_groups[0]);
        return known->group_count;
    }
    return credentials_groups_of_user(uid, ret_groups, PRINCIPAL_GROUPS_MAX);
}

struct principal *principals_account_resume(struct principals *principals, struct slice user,
                                            uid_t uid, pid_t opener)
{
    gid_t groups[PRINCIPAL_GROUPS_MAX];
    struct principal *first = principals_resume(principals, user, uid);
    (void)pthread_mutex_lock(&principals->lock);
    size_t count = opener_groups(principals, uid, opener, first, groups);
    struct principal *named = mappings_match(&principals->mappings, uid, groups, count);
    if (principals->hand_over_until_ms == 0)
        principals->hand_over_until_ms = clock_now_ms() + HAND_OVER_WAIT_MS;
    if (named == NULL && first == NULL) /* A user who has a name keeps it meanwhile. */
        named = name_await(principals, uid, principals->hand_over_until_ms);
    (void)pthread_mutex_unlock(&principals->lock);
    if (first == NULL)
        first = principals_member(principals, named, uid);
    (void)pthread_mutex_lock(&principals->lock);
    struct principal *account = account_get(principals, uid, groups, count, first);
    (void)pthread_mutex_unlock(&principals->lock);
    return account;
}
