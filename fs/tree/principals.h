/* SPDX-License-Identifier: Apache-2.0 */
/* Which Kafka principals the users of this machine are.
 *
 *   uid, gids --> the file of principals: "uid 1000 User:billing", "gid 200 User:ops"
 *             '-> the passwd name: "User:ann"       neither: "User:ANONYMOUS"
 *
 * Name services may take seconds to answer. A thread of its own asks them, and a user's first calls
 * wait for it. Without an answer the user keeps the last name, or else is *unnamed*: "Uid:1000",
 * whom the guard refuses everything. The file is read again when it changes; while it is wrong or
 * missing the last map stays in force.
 *
 * An open file outlasts such changes. So its caller is an *account*: a principal that stands for a
 * uid with its gids, and points to the one that they have now. Any thread; outside the monitor,
 * except where said. */
#ifndef FS_ACCESS_PRINCIPALS_H
#define FS_ACCESS_PRINCIPALS_H

#include "base/error.h"
#include "base/list.h"
#include "base/slice.h"
#include "fs/tree/errors.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <sys/types.h>

/* Stays where it is until principals_free: open files and operations point to it. */
struct principal {
    struct list link;
    struct error_list errors; /* What failed for this user, for `.errors`. Inside the monitor. */
    size_t origin_size;       /* A visitor has so many more bytes behind its name: wire/user.h. */
    struct principal *_Atomic now; /* Only an account has it, and no name: see principal_now. */
    /* Only a member (members.h) has the next two. */
    struct principal *named;          /* The same without a uid. It has the errors. */
    const struct slice *_Atomic user; /* With the present groups. */
    atomic_uint_fast64_t changes;     /* It rises after each change of `user` or `now`. */
    char name[];                      /* "User:ann" */
};

static inline const struct principal *principal_now(const struct principal *principal)
{
    const struct principal *now = principal->now;
    return now != NULL ? now : principal;
}

#define PRINCIPAL_UNNAMED "Uid:"

static inline bool principal_is_unnamed(const struct principal *principal)
{
    return strncmp(principal_now(principal)->name, PRINCIPAL_UNNAMED,
                   sizeof PRINCIPAL_UNNAMED - 1) == 0;
}

/* It differs after each change of who the user is, or of the user's groups. */
static inline uint64_t principal_changes(const struct principal *principal)
{
    uint64_t own = atomic_load(&principal->changes);
    return own + atomic_load(&principal_now(principal)->changes);
}

/* As struct client_request names a user. NULL, who may do everything, gives the null slice. */
static inline struct slice principal_user(const struct principal *principal)
{
    if (principal == NULL)
        return SLICE_NULL;
    principal = principal_now(principal);
    if (principal->named != NULL)
        return *principal->user;
    return slice_from(principal->name, strlen(principal->name) + principal->origin_size);
}

static inline struct principal *principal_with_errors(struct principal *principal)
{
    struct principal *now = principal->now;
    principal = now != NULL ? now : principal;
    return principal->named != NULL ? principal->named : principal;
}

struct principals;

enum { PRINCIPAL_NAME_BYTES = 256, PRINCIPAL_GROUPS_MAX = 257 };

/* The passwd name of a user. False: there is none, or errno is set because the lookup failed. */
typedef bool principals_passwd(uid_t uid, char ret_name[PRINCIPAL_NAME_BYTES]);

struct principals_file {
    const char *path; /* NULL: every user has his passwd name. */
    bool is_named;    /* By the configuration, so it must exist. */
    /* The data directory. It remembers if a default file maps users, which must then exist too. */
    const char *mark_directory;
    bool is_deferred;  /* It is not read before principals_read_deferred. */
    bool earlier_data; /* The data directory is of release 0.1, which read some lines otherwise. */
};

/* `passwd` NULL: the system's. INVALID_CONFIG: a line of the file is wrong, or it cannot be read.
 */
enum error principals_new(struct principals_file file, principals_passwd *passwd,
                          struct principals **ret_principals, struct failure *failure);
/* Accepts NULL. */
void principals_free(struct principals *principals);

/* An open node needs the file only once it has rules to try. A wrong file is reported. */
void principals_read_deferred(struct principals *principals);

/* Whether groups have principals, so that it is worth finding out a caller's. */
bool principals_have_groups(struct principals *principals);

/* Never NULL. The first of the groups that has a line counts, after the user's own line. It waits
 * only a moment for the name service, so it suits names that are only shown. */
struct principal *principals_find(struct principals *principals, uid_t uid, const gid_t *groups,
                                  size_t group_count);

/* One that was found before, by its name. Inside the monitor, too: it waits for nobody. */
struct principal *principals_named(struct principals *principals, const char *name);

/* From now on users have their Unix groups. Call it before any other use. OUT_OF_MEMORY. */
struct members_options;
enum error principals_read_groups(struct principals *principals,
                                  const struct members_options *options);

/* The principal with the groups of that uid, if groups are read. */
struct principal *principals_member(struct principals *principals, struct principal *named,
                                    uid_t uid);

/* The principal of a principal_user that the previous program has kept; NULL for an empty one.
 * `uid` counts if that program read no groups. Inside the monitor, too. */
#define PRINCIPAL_NO_UID ((uid_t)-1)
struct principal *principals_resume(struct principals *principals, struct slice user, uid_t uid);

/* The account of a caller, with the Unix groups if they are read. Never NULL. */
struct principal *principals_account(struct principals *principals, uid_t uid, const gid_t *groups,
                                     size_t group_count);

/* The account of a file that the previous program had open for `user`, which is empty if no rules
 * held. All calls together may wait some seconds for the name service. */
struct principal *principals_account_resume(struct principals *principals, struct slice user,
                                            uid_t uid, pid_t opener);

#endif
