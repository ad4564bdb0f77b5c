/* SPDX-License-Identifier: Apache-2.0 */
/* Paths, name by name. */
#include "fs/foreign/path.h"

const struct path_view path_views[] = {
#define ROW(name) {"." #name, &name##_format},
    RECORD_FORMATS(ROW)
#undef ROW
        {NULL, NULL},
};

static const char follow_name[] = ".follow";
static const char info_name[] = ".info";

/* Takes the first name off a path. False: it is the last, or too long. */
static bool name_take(const char **at, char ret_name[FILE_NAME_BYTES_MAX + 1])
{
    while (**at == '/')
        (*at)++;
    size_t size = strcspn(*at, "/");
    if (size == 0 || size > FILE_NAME_BYTES_MAX)
        return false;
    memcpy(ret_name, *at, size);
    ret_name[size] = '\0';
    *at += size;
    return true;
}

static bool view_take(const char *name, struct path *path)
{
    for (const struct path_view *view = path_views; view->name != NULL; view++) {
        if (strcmp(name, view->name) != 0)
            continue;
        path->format = view->format;
        return true;
    }
    return false;
}

/* "0", "0@-100", "0@-2h:-1h" */
static bool records_take(char *name, int64_t now_ms, struct path *path)
{
    char *place = strchr(name, '@');
    path->kind = PATH_RECORDS;
    if (place != NULL) {
        *place++ = '\0';
        path->is_selection = true;
        if (!selector_parse_range(place, now_ms, &path->from, &path->to, &path->has_end))
            return false;
    }
    return name_to_partition(name, &path->partition);
}

bool path_parse(const char *text, int64_t now_ms, struct path *ret_path)
{
    char name[FILE_NAME_BYTES_MAX + 1];
    const char *at = text;
    *ret_path = (struct path){.kind = PATH_ROOT};
    if (!name_take(&at, name))
        return *at == '\0';
    if (!name_to_topic(name, ret_path->topic))
        return false;
    ret_path->kind = PATH_TOPIC;
    if (!name_take(&at, name))
        return *at == '\0';
    if (strcmp(name, info_name) == 0) {
        ret_path->kind = PATH_INFO;
        return *at == '\0';
    }
    if (strcmp(name, follow_name) == 0) {
        ret_path->kind = PATH_FOLLOW;
        ret_path->follows = true;
        if (!name_take(&at, name))
            return *at == '\0';
    }
    if (view_take(name, ret_path)) {
        ret_path->kind = PATH_VIEW;
        if (!name_take(&at, name))
            return *at == '\0';
    }
    return records_take(name, now_ms, ret_path) && *at == '\0';
}
