/* SPDX-License-Identifier: Apache-2.0 */
/* The file of principals, and a thread that asks for passwd names. */
#include "fs/tree/principals.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "base/report.h"
#include "base/thread.h"
#include "base/typed_text.h"
#include "base/watched_file.h"
#include "fs/tree/members.h"
#include "wire/user.h"

#include <errno.h>
#include <pthread.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum {
    NAME_WAIT_MS = 200, /* For a user who is asked for the first time. */
    NAME_AGE_SECONDS = 60,
    NAME_RETRY_SECONDS = 1,
    FILE_AGE_SECONDS = 1,
    USERS_MAX = 4096, /* Remembered; then all are forgotten. */
    FILE_BYTES_MAX = 1 << 20,
    PASSWD_BYTES = 16 << 10,
};

static const char prefix[] = "User:";

/* A line of the file. */
struct mapping {
    bool is_group;
    uint32_t id;
    struct principal *principal;
};

struct mappings {
    struct mapping *each; /* Sorted. */
    size_t count;
    size_t group_count;
};

/* What passwd says of a user. */
struct user {
    uid_t uid;
    struct principal *principal; /* NULL: not known yet. */
    bool wanted;                 /* The thread is to ask. */
    bool late;                   /* Nobody waits for it again. */
    int64_t asked_seconds;
};

struct principals {
    char *path;             /* NULL: there is no file. */
    struct file_state file; /* When it was read. The thread's. */
    bool is_unread;         /* That read has failed, and is tried again. The thread's. */
    bool earlier_data;
    principals_passwd *passwd;
    struct members *members; /* NULL: Unix groups are not read. */
    pthread_mutex_t lock;    /* Around all below. */
    pthread_cond_t wake;     /* The thread. */
    pthread_cond_t known;    /* Who waits for a name. */
    bool closing;
    int owners;      /* The mount, and the thread, which may still ask a slow name service. */
    struct list all; /* struct principal. */
    struct principal *anonymous;
    struct mappings mappings;
    struct user *users;
    size_t user_count;
};

static int64_t now_seconds(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec;
}

/* ---- principals ---- */

/* The one of that name, made when there is none. NULL: out of memory. */
static struct principal *principal_get(struct principals *principals, const char *name, size_t size)
{
    list_for_each(link, &principals->all)
    {
        struct principal *principal = container_of(link, struct principal, link);
        if (strlen(principal->name) == size && memcmp(principal->name, name, size) == 0)
            return principal;
    }
    struct principal *principal = memory_allocate(sizeof *principal + size + 1);
    if (principal == NULL)
        return NULL;
    principal->errors = (struct error_list){.is_private = true};
    memcpy(principal->name, name, size);
    list_push(&principals->all, &principal->link);
    return principal;
}

/* ---- the file ---- */

static int compare_mappings(const void *left, const void *right)
{
    const struct mapping *a = left, *b = right;
    if (a->is_group != b->is_group)
        return a->is_group ? 1 : -1;
    return (a->id > b->id) - (a->id < b->id);
}

static struct principal *mapping_find(const struct mappings *mappings, bool is_group, uint32_t id)
{
    struct mapping wanted = {.is_group = is_group, .id = id};
    const struct mapping *found = mappings->count == 0
                                      ? NULL
                                      : bsearch(&wanted, mappings->each, mappings->count,
                                                sizeof *mappings->each, compare_mappings);
    return found == NULL ? NULL : found->principal;
}

/* False: the word is no id. */
static bool id_parse(struct slice word, uint32_t *ret_id)
{
    uint64_t id = 0;
    for (size_t i = 0; i < word.size && id < UINT32_MAX; i++) {
        if (word.data[i] < '0' || word.data[i] > '9')
            return false;
        id = id * 10 + (uint64_t)(word.data[i] - '0');
    }
    *ret_id = (uint32_t)id;
    return word.size > 0 && id < UINT32_MAX;
}

static bool has_part(struct slice text, const char *part)
{
    return text.size > 0 && memmem(text.data, text.size, part, strlen(part)) != NULL;
}

/* Release 0.1 took the rest of a line as the principal, without comments or escapes. True where
 * that reading differs from today's, or today's refuses the line. The escapes that the warning
 * advises are read as escapes all the same: no line could be corrected otherwise. */
static bool keeps_earlier_meaning(struct slice rest, uint32_t number)
{
    static const char *const advised[] = {"\\x0d", "\\x23", "\\x2c", "\\x2f", "\\x3b", "\\x5c"};
    char subject[24];
    struct slice name;
    bool has_advised = false;
    for (size_t i = 0; i < sizeof advised / sizeof advised[0]; i++)
        has_advised = has_advised || has_part(rest, advised[i]);
    (void)snprintf(subject, sizeof subject, "line=%u", number);
    if (typed_principal(rest, &name) == NULL && name.size == rest.size &&
        typed_principal_doubt(rest) == NULL && !has_part(rest, "\r") &&
        (has_advised || !has_part(rest, "\\x"))) {
        if (has_advised)
            report(REPORT_NOTICE, "principal_unescaped", subject,
                   "reason=\"this line of the principals file has an escape; release 0.1 read "
                   "none\"");
        return false;
    }
    struct text spelling = {0};
    typed_escape_principal(&spelling, rest, false);
    report(REPORT_WARNING, "principal_ambiguous", subject,
           "reason=\"all of this line of the principals file after the id is the principal, as in "
           "release 0.1\" lost=nothing do=\"put a comment on a line of its own, or write %s\"",
           spelling.failed ? "the principal with escapes" : spelling.bytes);
    text_done(&spelling);
    return true;
}

/* "uid 1000 User:billing"; NULL: it is one, else what is wrong. */
static const char *line_parse(struct principals *principals, struct slice line, uint32_t number,
                              struct mapping *ret_mapping)
{
    static const char no_principal[] = "no principal stands at its end, such as User:ann";
    uint8_t bytes[PRINCIPAL_NAME_BYTES - 1];
    struct slice kind = typed_word(&line);
    ret_mapping->is_group = slice_equals_text(kind, "gid");
    if (!ret_mapping->is_group && !slice_equals_text(kind, "uid"))
        return "it begins neither with uid nor with gid";
    if (!id_parse(typed_word(&line), &ret_mapping->id))
        return "no number stands behind uid or gid";
    struct slice name = line;
    if (!principals->earlier_data || !keeps_earlier_meaning(line, number)) {
        const char *problem = typed_principal(line, &name);
        if (problem == NULL)
            problem = typed_principal_doubt(name);
        if (problem != NULL)
            return problem;
        if (!typed_unescape(name, bytes, sizeof bytes, &name))
            return no_principal;
    }
    if (name.size <= strlen(prefix) || name.size > sizeof bytes ||
        memcmp(name.data, prefix, strlen(prefix)) != 0 ||
        memchr(name.data, '\0', name.size) != NULL)
        return no_principal;
    ret_mapping->principal = principal_get(principals, (const char *)name.data, name.size);
    return ret_mapping->principal == NULL ? error_text(ERROR_OUT_OF_MEMORY) : NULL;
}

static enum error text_parse(struct principals *principals, struct slice text,
                             struct mappings *ret_mappings, struct failure *failure)
{
    size_t lines = 1;
    for (size_t i = 0; i < text.size; i++)
        lines += text.data[i] == '\n';
    *ret_mappings = (struct mappings){memory_allocate_array(lines, sizeof(struct mapping)), 0, 0};
    if (ret_mappings->each == NULL)
        return failure_at(failure, ERROR_OUT_OF_MEMORY, "read %s", principals->path);
    struct slice line;
    const char *wrong = NULL;
    /* Release 0.1 took a carriage return inside a line, which the reader of settings refuses. */
    struct typed_text reader =
        typed_text_start(text, principals->earlier_data ? TYPED_DATA : TYPED_SETTINGS);
    while (wrong == NULL && typed_text_next(&reader, &line)) {
        line = typed_trim(line);
        if (line.size == 0 || line.data[0] == '#')
            continue;
        struct mapping *mapping = &ret_mappings->each[ret_mappings->count++];
        wrong = line_parse(principals, line, reader.line, mapping);
        ret_mappings->group_count += mapping->is_group;
    }
    if (wrong != NULL || reader.problem != NULL) {
        memory_free(ret_mappings->each);
        *ret_mappings = (struct mappings){0};
        return failure_because(failure, ERROR_INVALID_CONFIG, "%s, line %u: %s", principals->path,
                               reader.line, wrong != NULL ? wrong : reader.problem);
    }
    if (ret_mappings->count > 0)
        qsort(ret_mappings->each, ret_mappings->count, sizeof(struct mapping), compare_mappings);
    return ERROR_NONE;
}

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
    enum error error = text_parse(principals, text, &mappings, failure);
    if (error != ERROR_NONE)
        return error;
    memory_free(principals->mappings.each);
    principals->mappings = mappings;
    return ERROR_NONE;
}

/* Without its map a user has another name, and the DENY rules for him no longer apply. */
static enum error file_read_first(struct principals *principals, bool is_named,
                                  struct failure *failure)
{
    size_t size = 0;
    const char *path = principals->path;
    principals->file = file_state_of(path);
    if (access(path, F_OK) != 0 && (errno == ENOENT || errno == ENOTDIR)) {
        char shown[200];
        if (is_named && !principals->earlier_data)
            return failure_because(failure, ERROR_INVALID_CONFIG,
                                   "topicfs.mount.principals.file: %s is missing: restore it, or "
                                   "make it empty to map nobody",
                                   path);
        if (is_named)
            report(REPORT_WARNING, "principals_missing", "",
                   "path=\"%s\" lost=\"rules for mapped users do not apply, DENY rules too\" "
                   "do=\"restore the file, or make it empty to map nobody\"",
                   report_escape(path, strlen(path), shown, sizeof shown));
        return ERROR_NONE;
    }
    char *text = file_load(path, &size, failure);
    enum error error = text == NULL ? ERROR_INVALID_CONFIG
                                    : mappings_take(principals, slice_from(text, size), failure);
    memory_free(text);
    return error;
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
    if (text == NULL || mappings_take(principals, slice_from(text, size), &failure) != ERROR_NONE)
        report(REPORT_ERROR, "principals_unread", "",
               "why=\"%s\" lost=\"users of the mount are who they were before\" "
               "do=\"correct or restore the file; an empty file maps nobody\"",
               failure.where);
    memory_free(text);
}

/* ---- names ---- */

static bool system_passwd(uid_t uid, char ret_name[PRINCIPAL_NAME_BYTES])
{
    struct passwd entry, *found = NULL;
    char *bytes = memory_allocate_raw(PASSWD_BYTES);
    int cause = bytes == NULL ? ENOMEM : getpwuid_r(uid, &entry, bytes, PASSWD_BYTES, &found);
    bool known = cause == 0 && found != NULL && strlen(found->pw_name) < PRINCIPAL_NAME_BYTES;
    if (known)
        memcpy(ret_name, found->pw_name, strlen(found->pw_name) + 1);
    memory_free(bytes);
    errno = cause == ENOENT || cause == ESRCH ? 0 : cause;
    return known;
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
    *user = (struct user){.uid = uid};
    return user;
}

static struct user *user_wanted(struct principals *principals)
{
    for (size_t i = 0; i < principals->user_count; i++)
        if (principals->users[i].wanted)
            return &principals->users[i];
    return NULL;
}

/* Asks without the lock. */
static void user_ask(struct principals *principals, uid_t uid)
{
    char name[sizeof prefix + PRINCIPAL_NAME_BYTES] = "User:";
    (void)pthread_mutex_unlock(&principals->lock);
    errno = 0;
    bool known = principals->passwd(uid, name + strlen(prefix));
    bool is_absent = !known && errno == 0;
    (void)pthread_mutex_lock(&principals->lock);
    struct user *user = user_find(principals, uid);
    if (user == NULL)
        return;
    struct principal *found = known ? principal_get(principals, name, strlen(name)) : NULL;
    /* After a failure the last name stays, because the user's DENY rules need it. */
    bool has_failed = found == NULL && !is_absent;
    if (!has_failed || user->principal == NULL)
        user->principal = found == NULL ? principals->anonymous : found;
    user->asked_seconds = now_seconds() - (has_failed ? NAME_AGE_SECONDS - NAME_RETRY_SECONDS : 0);
    user->wanted = false;
    (void)pthread_cond_broadcast(&principals->known);
}

static struct timespec after_ms(int64_t ms)
{
    struct timespec when;
    (void)clock_gettime(CLOCK_MONOTONIC, &when);
    int64_t nanoseconds = when.tv_nsec + ms % 1000 * 1000000;
    when.tv_sec += ms / 1000 + nanoseconds / 1000000000;
    when.tv_nsec = nanoseconds % 1000000000;
    return when;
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
        if (principals->path != NULL && now_seconds() - looked_seconds >= FILE_AGE_SECONDS) {
            file_look(principals);
            looked_seconds = now_seconds();
        }
        struct timespec until = after_ms(FILE_AGE_SECONDS * 1000);
        if (principals->closing || user_wanted(principals) != NULL)
            continue;
        if (principals->path == NULL)
            (void)pthread_cond_wait(&principals->wake, &principals->lock);
        else
            (void)pthread_cond_timedwait(&principals->wake, &principals->lock, &until);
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
    static const char nobody[] = "User:ANONYMOUS";
    const char *path = file.path;
    struct principals *principals = memory_allocate(sizeof *principals);
    if (principals == NULL)
        return failure_at(failure, ERROR_OUT_OF_MEMORY, "find users");
    conditions_init(principals);
    list_init(&principals->all);
    principals->passwd = passwd == NULL ? system_passwd : passwd;
    principals->path = path == NULL ? NULL : memory_copy_text(path, strlen(path));
    principals->users = memory_allocate_array(USERS_MAX, sizeof *principals->users);
    principals->anonymous = principal_get(principals, nobody, sizeof nobody - 1);
    principals->earlier_data = file.earlier_data;
    principals->owners = 1;
    enum error error = ERROR_NONE;
    if ((path != NULL && principals->path == NULL) || principals->users == NULL ||
        principals->anonymous == NULL)
        error = failure_at(failure, ERROR_OUT_OF_MEMORY, "find users");
    if (error == ERROR_NONE && path != NULL)
        error = file_read_first(principals, file.is_named, failure);
    if (error == ERROR_NONE) {
        principals->owners++;
        if (!thread_start(NULL, "users", principals_run, principals)) {
            principals->owners--;
            error = failure_at(failure, ERROR_OUT_OF_MEMORY, "start a thread that finds users");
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
    members_free(principals->members);
    (void)pthread_mutex_lock(&principals->lock);
    principals->closing = true;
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

/* The principal by the passwd name, as far as it is known. */
static struct principal *find_by_name(struct principals *principals, uid_t uid)
{
    struct timespec until = after_ms(NAME_WAIT_MS);
    for (;;) {
        struct user *user = user_find(principals, uid);
        if (user == NULL)
            user = user_add(principals, uid);
        bool is_old = now_seconds() - user->asked_seconds >= NAME_AGE_SECONDS;
        if (!user->wanted && (user->principal == NULL || is_old)) {
            user->wanted = true;
            (void)pthread_cond_signal(&principals->wake);
        }
        if (user->principal != NULL)
            return user->principal;
        if (user->late)
            return principals->anonymous;
        if (pthread_cond_timedwait(&principals->known, &principals->lock, &until) == ETIMEDOUT) {
            user = user_find(principals, uid); /* They may all have been forgotten. */
            if (user != NULL)
                user->late = true;
        }
    }
}

struct principal *principals_find(struct principals *principals, uid_t uid, const gid_t *groups,
                                  size_t group_count)
{
    (void)pthread_mutex_lock(&principals->lock);
    struct principal *found = mapping_find(&principals->mappings, false, uid);
    for (size_t i = 0; i < group_count && found == NULL; i++)
        found = mapping_find(&principals->mappings, true, groups[i]);
    if (found == NULL)
        found = find_by_name(principals, uid);
    (void)pthread_mutex_unlock(&principals->lock);
    return found;
}

static struct principal *named_get(struct principals *principals, struct slice name)
{
    (void)pthread_mutex_lock(&principals->lock);
    struct principal *found = principal_get(principals, (const char *)name.data, name.size);
    (void)pthread_mutex_unlock(&principals->lock);
    return found == NULL ? principals->anonymous : found;
}

struct principal *principals_named(struct principals *principals, const char *name)
{
    return named_get(principals, slice_of(name));
}

enum error principals_read_groups(struct principals *principals,
                                  const struct members_options *options)
{
    return members_new(options, principals->anonymous, &principals->members);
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
        uid = id_parse(parts.uid, &kept_uid) ? kept_uid : PRINCIPAL_NO_UID;
    if (principals->members == NULL || (uid == PRINCIPAL_NO_UID && slice_is_null(parts.groups)))
        return named;
    return members_resume(principals->members, named, uid, parts.groups);
}
