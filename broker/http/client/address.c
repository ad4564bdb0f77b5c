/* SPDX-License-Identifier: Apache-2.0 */
/* Parses URLs and escapes their queries. */
#include "http/client/address.h"

#include "base/percent.h"

enum { NAME_BYTES_MAX = 255 };

static bool is_loopback(struct slice host)
{
    return slice_equals_text(host, "localhost") || slice_ends_with(host, ".localhost") ||
           slice_equals_text(host, "[::1]") ||
           (strncmp((const char *)host.data, "127.", 4) == 0 &&
            strspn((const char *)host.data, "0123456789.") == host.size);
}

enum error http_address_parse(const char *url, struct arena *arena,
                              struct http_address *ret_address)
{
    struct http_address address = {
        .is_tls = strncmp(url, "https://", 8) == 0, .host = "", .path = ""};
    bool is_valid = address.is_tls || strncmp(url, "http://", 7) == 0;
    const char *host = is_valid ? strchr(url, '/') + 2 : "";
    size_t size = host[0] == '[' ? 1 + strspn(host + 1, "0123456789abcdefABCDEF:.")
                                 : strspn(host, ALPHANUMERIC "-._");
    if (host[0] == '[')
        size = host[size] == ']' && size > 2 ? size + 1 : 0;
    const char *path = host + size;
    long port = address.is_tls ? 443 : 80, own_port = port;
    if (path[0] == ':') {
        size_t digits = strspn(path + 1, "0123456789");
        port = digits == 0 || digits > 5 ? 0 : strtol(path + 1, NULL, 10);
        path += 1 + digits;
    }
    if (size == 0 || size > NAME_BYTES_MAX || port < 1 || port > UINT16_MAX ||
        (path[0] != '\0' && path[0] != '/') ||
        path[strspn(path, ALPHANUMERIC "-._~/?&=%+:")] != '\0')
        return ERROR_INVALID_CONFIG;
    struct slice name = port == own_port ? arena_format(arena, "%.*s", (int)size, host)
                                         : arena_format(arena, "%.*s:%ld", (int)size, host, port);
    if (slice_is_null(name))
        return ERROR_OUT_OF_MEMORY;
    address.is_direct = is_loopback(slice_from(host, size));
    address.host = (const char *)name.data;
    address.path = path;
    *ret_address = address;
    return ERROR_NONE;
}

void query_escape(struct text *text, const char *value)
{
    percent_encode(text, slice_of(value), "-._~");
}
