/* SPDX-License-Identifier: Apache-2.0 */
/* Mount options: one table of rows, a value each. */
#include "fs/tree/options.h"

#include "base/size.h"

#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { OPTION_BYTES_MAX = 128, TIMEOUT_SECONDS_MAX = 86400, CACHE_BYTES_MIN = 1 << 20 };

struct option_row {
    const char *text; /* The whole option as it is written. */
    size_t field;     /* Offset in struct mount_options. */
    bool is_number;
    int8_t value;
};

#define OPTION_FLAG(text, field, value)                                                            \
    {                                                                                              \
        text, offsetof(struct mount_options, field), false, value                                  \
    }

static const struct option_row rows[] = {
    {"acks=all", offsetof(struct mount_options, acks), true, -1},
    {"acks=-1", offsetof(struct mount_options, acks), true, -1},
    {"acks=1", offsetof(struct mount_options, acks), true, 1},
    {"acks=0", offsetof(struct mount_options, acks), true, 0},
    OPTION_FLAG("buffered", buffers_writes, true),
    OPTION_FLAG("unbuffered", buffers_writes, false),
    OPTION_FLAG("sync", syncs_writes, true),
    OPTION_FLAG("async", syncs_writes, false),
    OPTION_FLAG("isolation=read_committed", read_uncommitted, false),
    OPTION_FLAG("isolation=read_uncommitted", read_uncommitted, true),
    OPTION_FLAG("internal=show", internal_shown, true),
    OPTION_FLAG("internal=hide", internal_shown, false),
    OPTION_FLAG("allow_other", allow_other, true),
    OPTION_FLAG("noallow_other", allow_other, false),
    OPTION_FLAG("root_squash", root_squash, true),
    OPTION_FLAG("no_root_squash", root_squash, false),
    OPTION_FLAG("ro", read_only, true),
    OPTION_FLAG("rw", read_only, false),
    OPTION_FLAG("rmdir=empty", removes_empty_only, true),
    OPTION_FLAG("rmdir=any", removes_empty_only, false),
    OPTION_FLAG("nonempty", covers, true),
    {"inotify=on", offsetof(struct mount_options, inotify), true, INOTIFY_ON},
    {"inotify=off", offsetof(struct mount_options, inotify), true, INOTIFY_OFF},
    {"crlf=strip", offsetof(struct mount_options, carriage), true, CARRIAGE_STRIP},
    {"crlf=keep", offsetof(struct mount_options, carriage), true, CARRIAGE_KEEP},
};

/* What mount(8) hands on from a line of fstab: for itself and systemd, or so here in any case. */
static const char *const generic[] = {
    "defaults", "auto",     "noauto",     "nofail",      "_netdev",       "user",
    "nouser",   "users",    "dev",        "nodev",       "suid",          "nosuid",
    "exec",     "noexec",   "atime",      "noatime",     "relatime",      "nodiratime",
    "diratime", "group",    "owner",      "silent",      "loud",          "norelatime",
    "dirsync",  "lazytime", "nolazytime", "strictatime", "nostrictatime",
};

struct mount_options mount_options_default(bool is_root)
{
    return (struct mount_options){
        .acks = -1, .allow_other = is_root, .write_timeout_ms = 30000, .answer_timeout_ms = 30000};
}

char *mount_option_value(char *option, const char *name)
{
    size_t size = strlen(name);
    return strncmp(option, name, size) == 0 && option[size] == '=' ? option + size + 1 : NULL;
}

static bool timeout_parse(const char *text, struct mount_options *options)
{
    char *end;
    if (*text < '0' || *text > '9')
        return false;
    long seconds = strtol(text, &end, 10);
    if (*end != '\0' || seconds < 1 || seconds > TIMEOUT_SECONDS_MAX)
        return false;
    options->write_timeout_ms = options->answer_timeout_ms = (int64_t)seconds * 1000;
    return true;
}

static bool option_apply(const char *option, struct mount_options *options)
{
    if (strncmp(option, "cache_size=", 11) == 0)
        return size_parse(option + 11, &options->cache_bytes) &&
               options->cache_bytes >= CACHE_BYTES_MIN;
    if (strncmp(option, "timeo=", 6) == 0)
        return timeout_parse(option + 6, options);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (strcmp(rows[i].text, option) != 0)
            continue;
        char *field = (char *)options + rows[i].field;
        if (rows[i].is_number)
            *(int8_t *)field = rows[i].value;
        else
            *(bool *)field = rows[i].value != 0;
        return true;
    }
    for (size_t i = 0; i < sizeof generic / sizeof generic[0]; i++)
        if (strcmp(generic[i], option) == 0)
            return true;
    return strncmp(option, "x-", 2) == 0 || strncmp(option, "comment=", 8) == 0;
}

enum error mount_options_parse(const char *text, struct mount_options *options,
                               struct failure *failure)
{
    struct mount_options result = *options;
    while (*text != '\0') {
        size_t size = strcspn(text, ",");
        char option[OPTION_BYTES_MAX];
        if (size >= sizeof option)
            return failure_because(failure, ERROR_INVALID_CONFIG,
                                   "a mount option of %zu bytes is too long; the limit is %zu",
                                   size, sizeof option - 1);
        memcpy(option, text, size);
        option[size] = '\0';
        if (size > 0 && !option_apply(option, &result))
            return failure_because(failure, ERROR_INVALID_CONFIG,
                                   "%s is no mount option or not one of its values", option);
        text += size;
        if (*text == ',')
            text++;
    }
    *options = result;
    return ERROR_NONE;
}

const char *read_only_reason(const struct mount_options *options)
{
    return options->only_looks
               ? "this mount is read-only, so it changes nothing and joins no group: mount with "
                 "-o write"
               : "mounted with -o ro: nothing can be changed here";
}
