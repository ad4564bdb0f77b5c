/* SPDX-License-Identifier: Apache-2.0 */
/* The steps that a translation of the environment is made of, and the process's own environment. */
#include "base/memory.h"
#include "base/typed_text.h"
#include "base/watched_file.h"
#include "config/node/environment_internal.h"
#include "config/node/settings.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { FILE_BYTES_MAX = 1 << 20, TRANSLATION_BYTES_MAX = 64 << 20 };

/* After an unknown error the file counts as present, so that its settings are not left out. */
static bool path_exists(const char *path)
{
    return access(path, F_OK) == 0 ||
           (errno != ENOENT && errno != ENOTDIR && errno != EACCES && errno != ENAMETOOLONG);
}

/* Linux tells the root of a mount since 5.8. Before, only the device shows it. */
static bool path_is_volume(const char *path)
{
    struct statx root, own;
    if (statx(AT_FDCWD, "/", 0, 0, &root) != 0 || statx(AT_FDCWD, path, 0, 0, &own) != 0)
        return false;
    return (own.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0 ||
           own.stx_dev_major != root.stx_dev_major || own.stx_dev_minor != root.stx_dev_minor;
}

struct environment environment_of_process(void)
{
    return (struct environment){(const char *const *)environ, watched_file_read, path_exists,
                                path_is_volume};
}

struct translation translation_start(const struct environment *environment,
                                     struct config_set *config, struct failure *failure)
{
    struct translation translation = {
        .environment = environment, .config = config, .failure = failure};
    arena_init(&translation.arena, TRANSLATION_BYTES_MAX);
    return translation;
}

enum error translation_end(struct translation *translation)
{
    arena_done(&translation->arena);
    return translation->error;
}

static void keep_error(struct translation *translation, const char *variable, enum error error)
{
    translation->error = error;
    if (error == ERROR_INVALID_CONFIG)
        (void)failure_at(translation->failure, error, "%.100s", variable);
}

void translation_refuse(struct translation *translation, const char *variable, const char *format,
                        ...)
{
    char reason[CONFIG_REASON_BYTES];
    if (translation->error != ERROR_NONE)
        return;
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(reason, sizeof reason, format, arguments);
    va_end(arguments);
    keep_error(translation, variable,
               failure_because(translation->failure, ERROR_INVALID_CONFIG, "%s", reason));
}

const char *translation_text(struct translation *translation, struct slice text)
{
    if (slice_is_null(text) && translation->error == ERROR_NONE)
        translation->error = ERROR_OUT_OF_MEMORY;
    return slice_is_null(text) ? "" : (const char *)text.data;
}

const char *translation_file(struct translation *translation, const char *variable,
                             const char *path)
{
    char *bytes = NULL;
    size_t size = 0;
    if (translation->error == ERROR_NONE)
        keep_error(translation, variable,
                   translation->environment->read(path, FILE_BYTES_MAX, &bytes, &size,
                                                  translation->failure));
    if (translation->error != ERROR_NONE)
        return NULL;
    struct slice text = typed_without_mark(slice_from(bytes, size));
    while (text.size > 0 && (text.data[text.size - 1] == '\n' || text.data[text.size - 1] == '\r'))
        text.size--;
    if (memchr(text.data, '\0', text.size) != NULL)
        translation_refuse(translation, variable, "%s is not text: save it as UTF-8", path);
    const char *copy = translation_text(translation, arena_copy(&translation->arena, text));
    memory_free(bytes);
    return translation->error == ERROR_NONE ? copy : NULL;
}

/* Trimmed, because a file of variables that was saved on Windows leaves a carriage return. */
static const char *own_value(struct translation *translation, const char *name)
{
    size_t size = strlen(name);
    for (const char *const *at = translation->environment->variables; *at != NULL; at++) {
        if (strncmp(*at, name, size) != 0 || (*at)[size] != '=')
            continue;
        struct slice value = typed_trim(slice_of(*at + size + 1));
        return value.size == 0
                   ? NULL
                   : translation_text(translation, arena_copy(&translation->arena, value));
    }
    return NULL;
}

const char *translation_variable(struct translation *translation, const char *name)
{
    const char *file_name = translation_format(translation, "%s_FILE", name);
    const char *path = own_value(translation, file_name);
    const char *value = path != NULL ? translation_file(translation, file_name, path)
                                     : own_value(translation, name);
    return translation->error != ERROR_NONE || value == NULL || value[0] == '\0' ? NULL : value;
}

void translation_put(struct translation *translation, const char *variable, const char *key,
                     const char *value)
{
    if (translation->error == ERROR_NONE && value != NULL)
        keep_error(
            translation, variable,
            settings_put_in_container(translation->config, key, value, translation->failure));
}

void translation_default(struct translation *translation, const char *variable, const char *key,
                         const char *value)
{
    if (config_set_get(translation->config, key) == NULL)
        translation_put(translation, variable, key, value);
}

void translation_without_effect(struct translation *translation, const char *variable)
{
    if (translation->error == ERROR_NONE)
        translation->error = config_set_put_agreed(translation->config, CONFIG_NODE, variable, "");
}
