/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the entries of the list, and compares them with what the name service says. */
#include "base/admit_list.h"

#include "base/memory.h"

#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>

enum {
    PASSWD_BYTES = 16 << 10,
    GROUP_BYTES_MAX = 64 << 20, /* A group's entry lists all its users. */
    GROUPS_MAX = 65536,         /* Linux's limit for one user. */
};

/* ---- the text ---- */

/* False at the end. An entry that is too long is cut, and admit_list_check refuses it. */
static bool entry_next(const char **rest, char ret_entry[ADMIT_NAME_BYTES])
{
    *rest += strspn(*rest, ", \t");
    size_t size = strcspn(*rest, ",");
    const char *entry = *rest;
    *rest += size;
    while (size > 0 && (entry[size - 1] == ' ' || entry[size - 1] == '\t'))
        size--;
    (void)snprintf(ret_entry, ADMIT_NAME_BYTES, "%.*s", (int)size, entry);
    return size > 0;
}

enum error admit_list_check(const char *list, struct failure *failure)
{
    for (char entry[ADMIT_NAME_BYTES]; entry_next(&list, entry);) {
        const char *star = strchr(entry, '*');
        bool is_group = entry[0] == '@';
        /* The name of a directory's group may have blanks. Between users they replace a comma. */
        bool is_right = is_group ? entry[1] != '\0' && star == NULL
                                 : (star == NULL || star[1] == '\0') && !strpbrk(entry, " \t;");
        if (!is_right || strlen(entry) == ADMIT_NAME_BYTES - 1)
            return failure_because(failure, ERROR_INVALID_CONFIG,
                                   "topicfs.admit: \"%s\" is not USER, USER*, a uid, @GROUP or *. "
                                   "Put commas between the entries",
                                   entry);
    }
    return ERROR_NONE;
}

static bool has_entry(const char *list, const char *wanted)
{
    for (char entry[ADMIT_NAME_BYTES]; entry_next(&list, entry);)
        if (strcmp(entry, wanted) == 0)
            return true;
    return false;
}

bool admit_list_has_everybody(const char *list)
{
    return has_entry(list, "*");
}

bool admit_list_has_uid(const char *list, uid_t uid)
{
    char number[16];
    (void)snprintf(number, sizeof number, "%u", (unsigned)uid);
    return has_entry(list, number);
}

bool admit_list_first_group(const char *list, char ret_name[ADMIT_NAME_BYTES])
{
    for (char entry[ADMIT_NAME_BYTES]; entry_next(&list, entry);) {
        if (entry[0] == '@') {
            memcpy(ret_name, entry + 1, strlen(entry));
            return true;
        }
    }
    return false;
}

/* ---- the name service ---- */

static bool is_failure(int cause)
{
    return cause != 0 && cause != ENOENT && cause != ESRCH;
}

static gid_t gid_of(const char *name, bool *has_failed)
{
    struct group entry, *found = NULL;
    gid_t gid = ADMIT_NO_GROUP;
    int cause = ERANGE;
    for (size_t size = PASSWD_BYTES; cause == ERANGE && size <= GROUP_BYTES_MAX; size *= 4) {
        char *bytes = memory_allocate_raw(size);
        cause = bytes == NULL ? ENOMEM : getgrnam_r(name, &entry, bytes, size, &found);
        if (cause == 0 && found != NULL)
            gid = found->gr_gid;
        memory_free(bytes);
    }
    *has_failed |= is_failure(cause);
    return gid;
}

static bool is_member(const struct passwd *user, const char *group, bool *has_failed)
{
    gid_t gid = gid_of(group, has_failed);
    if (gid == ADMIT_NO_GROUP)
        return false;
    int count = GROUPS_MAX;
    gid_t *gids = memory_allocate_raw(GROUPS_MAX * sizeof gids[0]);
    bool is_known = gids != NULL && getgrouplist(user->pw_name, user->pw_gid, gids, &count) >= 0;
    bool is_found = false;
    for (int i = 0; is_known && i < count; i++)
        is_found = is_found || gids[i] == gid;
    memory_free(gids);
    *has_failed |= !is_known;
    return is_found;
}

static bool entry_fits(const char *entry, const struct passwd *user, bool *has_failed)
{
    size_t size = strlen(entry);
    if (entry[0] == '@')
        return is_member(user, entry + 1, has_failed);
    if (entry[size - 1] == '*')
        return strncmp(entry, user->pw_name, size - 1) == 0;
    return strcmp(entry, user->pw_name) == 0;
}

void admit_list_ask(const char *list, uid_t uid, struct admit_answer *ret_answer)
{
    struct passwd user, *found = NULL;
    char *bytes = memory_allocate_raw(PASSWD_BYTES);
    int cause = bytes == NULL ? ENOMEM : getpwuid_r(uid, &user, bytes, PASSWD_BYTES, &found);
    *ret_answer = (struct admit_answer){.has_failed = is_failure(cause)};
    if (cause == 0 && found != NULL) {
        (void)snprintf(ret_answer->name, sizeof ret_answer->name, "%s", user.pw_name);
        for (char entry[ADMIT_NAME_BYTES]; !ret_answer->is_listed && entry_next(&list, entry);)
            ret_answer->is_listed = entry_fits(entry, &user, &ret_answer->has_failed);
    }
    memory_free(bytes);
}

gid_t admit_list_ask_gid(const char *list)
{
    char name[ADMIT_NAME_BYTES];
    bool has_failed = false;
    return admit_list_first_group(list, name) ? gid_of(name, &has_failed) : ADMIT_NO_GROUP;
}
