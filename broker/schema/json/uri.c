/* SPDX-License-Identifier: Apache-2.0 */
/* Relative references and JSON pointers. */
#include "schema/json/uri.h"

#include "base/hex.h"

#include <stdlib.h>

/* The size of "scheme://host"; 0 without one. */
static size_t origin_size(const char *uri)
{
    const char *slashes = strstr(uri, "://");
    return slashes == NULL ? 0 : (size_t)(slashes - uri) + 3 + strcspn(slashes + 3, "/");
}

/* The size of the first `size` bytes up to their last slash, but not less than `least`. */
static size_t directory_size(const char *uri, size_t size, size_t least)
{
    while (size > least && uri[size - 1] != '/')
        size--;
    return size;
}

char *uri_resolve(struct arena *arena, const char *base, const char *reference)
{
    size_t origin = origin_size(base);
    size_t kept = strlen(base);
    const char *slash = "";
    if (reference[strcspn(reference, ":/#")] == ':') {
        kept = 0;
    } else if (reference[0] == '/') {
        kept = origin;
    } else if (reference[0] != '#' && reference[0] != '\0') {
        kept = directory_size(base, kept, origin);
        for (;; reference = strchr(reference, '/') + 1) {
            if (strncmp(reference, "../", 3) == 0 && kept > origin + (origin > 0))
                kept = directory_size(base, kept - 1, origin);
            else if (strncmp(reference, "./", 2) != 0)
                break;
        }
        slash = origin > 0 && kept == origin ? "/" : "";
    }
    size_t size = strlen(reference);
    size -= size > 0 && reference[size - 1] == '#';
    return (char *)arena_format(arena, "%.*s%s%.*s", (int)kept, base, slash, (int)size, reference)
        .data;
}

static char take_byte(const char **at)
{
    int escaped = **at == '%' ? hex_pair(*at + 1) : -1;
    if (escaped < 0)
        return *(*at)++;
    *at += 3;
    return (char)escaped;
}

const struct jvalue *uri_follow_pointer(const struct jvalue *root, const char *fragment)
{
    const char *at = fragment + (fragment[0] == '#');
    while (root != NULL && *at++ == '/') {
        char name[URI_BYTES_MAX + 1];
        size_t size = 0;
        while (*at != '\0' && *at != '/' && size < URI_BYTES_MAX) {
            char byte = take_byte(&at);
            if (byte == '~' && (*at == '0' || *at == '1'))
                byte = *at++ == '0' ? '~' : '/';
            name[size++] = byte;
        }
        name[size] = '\0';
        char *end = NULL;
        unsigned long index = strtoul(name, &end, 10);
        root = jvalue_is(root, JVALUE_ARRAY) && size > 0 && *end == '\0' ? jvalue_at(root, index)
                                                                         : jvalue_get(root, name);
    }
    return root;
}
