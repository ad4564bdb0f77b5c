/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the file whole; it is small. */
#include "config/node/settings_file.h"

#include "base/memory.h"
#include "base/typed_text.h"
#include "base/watched_file.h"
#include "config/config.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

enum { PROPERTIES_BYTES_MAX = 1 << 20 };

/* ---- loading ---- */

struct loading {
    const char *path;
    uint32_t line;
    settings_put put;
    void *context;
    struct failure refusal; /* The last one. */
};

/* One more follows, so this one is not what the caller is told. */
static void print_refusal(const struct loading *loading)
{
    if (loading->refusal.code != ERROR_NONE)
        (void)fprintf(stderr, "topicfs: %s\n", loading->refusal.where);
}

static enum error load_property(void *context, const char *key, const char *value)
{
    struct loading *loading = context;
    struct failure failure = {0};
    enum error error = loading->put(loading->context, key, value, &failure);
    if (error != ERROR_INVALID_CONFIG)
        return error;
    print_refusal(loading);
    (void)failure_at(&failure, error, "%s line %u", loading->path, loading->line);
    loading->refusal = failure;
    return ERROR_NONE;
}

enum error settings_file_load(const char *path, settings_put put, void *context,
                              struct failure *failure)
{
    struct loading loading = {.path = path, .put = put, .context = context};
    char *text = NULL;
    size_t size = 0;
    enum error error = watched_file_read(path, PROPERTIES_BYTES_MAX, &text, &size, failure);
    if (error != ERROR_NONE)
        return error;
    bool has_nul = typed_has_nul(slice_from(text, size));
    error = config_parse_properties(text, size, load_property, &loading, &loading.line);
    memory_free(text);
    if (error != ERROR_NONE)
        print_refusal(&loading);
    if (error == ERROR_MALFORMED)
        return failure_because(failure, ERROR_INVALID_CONFIG, "%s line %u: %s", path, loading.line,
                               has_nul ? TYPED_NUL_PROBLEM : "\\u without four hexadecimal digits");
    if (error != ERROR_NONE)
        return failure_at(failure, error, "%s line %u", path, loading.line);
    if (loading.refusal.code != ERROR_NONE)
        return failure_because(failure, ERROR_INVALID_CONFIG, "%s", loading.refusal.where);
    return ERROR_NONE;
}

/* ---- the line of a key ---- */

struct search {
    const struct options *options;
    const char *refusal;
    uint32_t line;       /* Being read. */
    uint32_t found_line; /* 0: none. */
    size_t found_size;   /* Of the longest key that the refusal names. */
};

static bool is_of_key(char c)
{
    return isalnum((unsigned char)c) || c == '.' || c == '_' || c == '-';
}

static bool names_key(const char *refusal, const char *key)
{
    size_t size = strlen(key);
    for (const char *at = refusal; size > 0 && (at = strstr(at, key)) != NULL; at++) {
        if ((at == refusal || !is_of_key(at[-1])) && !is_of_key(at[size]))
            return true;
    }
    return false;
}

static bool is_overridden(const struct options *options, const char *key)
{
    size_t size = strlen(key);
    for (size_t i = 0; i < options->override_count; i++) {
        if (strncmp(options->overrides[i], key, size) == 0 && options->overrides[i][size] == '=')
            return true;
    }
    return false;
}

static enum error look_at(void *context, const char *key, const char *value)
{
    struct search *search = context;
    size_t size = strlen(key);
    (void)value;
    if (size >= search->found_size && names_key(search->refusal, key) &&
        !is_overridden(search->options, key)) {
        search->found_size = size;
        search->found_line = search->line;
    }
    return ERROR_NONE;
}

void settings_file_name_line(const struct options *options, struct failure *failure)
{
    const char *path = options->config_file;
    struct search search = {.options = options, .refusal = failure->where};
    char *text = NULL;
    size_t size = 0;
    /* One that names the file has its line, or none. */
    if (path == NULL || failure->code != ERROR_INVALID_CONFIG ||
        strncmp(failure->where, path, strlen(path)) == 0 ||
        watched_file_read(path, PROPERTIES_BYTES_MAX, &text, &size, NULL) != ERROR_NONE)
        return;
    (void)config_parse_properties(text, size, look_at, &search, &search.line);
    memory_free(text);
    if (search.found_line > 0)
        (void)failure_at(failure, failure->code, "%s line %u", path, search.found_line);
}
