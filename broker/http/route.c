/* SPDX-License-Identifier: Apache-2.0 */
/* Decodes targets, and finds headers and routes. */
#include "http/route.h"

#include "base/percent.h"
#include "base/typed_text.h"

#include <arpa/inet.h>
#include <strings.h>

enum { HOST_BYTES = 256 };

static void read_path(struct http_request *request, char *path)
{
    char *end = path;
    request->segment_count = 0;
    for (char *rest = path; rest != NULL;) {
        struct slice segment = percent_decode(slice_of(strsep(&rest, "/")), false, end);
        if (segment.size > 0 && request->segment_count++ < HTTP_SEGMENTS_MAX)
            request->segments[request->segment_count - 1] = segment;
        end += segment.size;
        if (rest != NULL)
            *end++ = '/';
    }
    request->path = slice_from(path, (size_t)(end - path));
}

void http_request_read_target(struct http_request *request, char *target)
{
    read_path(request, strsep(&target, "?"));
    request->parameter_count = 0;
    while (target != NULL && request->parameter_count < HTTP_PARAMETERS_MAX) {
        char *value = strsep(&target, "&");
        char *name = strsep(&value, "=");
        if (*name != '\0')
            request->parameters[request->parameter_count++] = (struct http_parameter){
                percent_decode(slice_of(name), true, name),
                value == NULL ? SLICE_EMPTY : percent_decode(slice_of(value), true, value)};
    }
}

struct slice http_request_parameter(const struct http_request *request, const char *name)
{
    for (size_t i = 0; i < request->parameter_count; i++) {
        if (slice_equals_text(request->parameters[i].name, name))
            return request->parameters[i].value;
    }
    return SLICE_NULL;
}

struct slice http_headers_find(struct slice headers, const char *name)
{
    for (size_t at = 0; at < headers.size;) {
        const char *found = (const char *)headers.data + at;
        struct slice value = slice_of(found + strlen(found) + 1);
        if (strcasecmp(found, name) == 0)
            return value;
        at += strlen(found) + value.size + 2;
    }
    return SLICE_NULL;
}

struct slice http_request_header(const struct http_request *request, const char *name)
{
    return http_headers_find(request->all_headers, name);
}

static struct slice part_take(struct slice *rest, char separator)
{
    const uint8_t *end = memchr(rest->data, separator, rest->size);
    struct slice part = end == NULL ? *rest : slice_from(rest->data, (size_t)(end - rest->data));
    *rest = end == NULL ? SLICE_EMPTY : slice_from(end + 1, rest->size - part.size - 1);
    return typed_trim(part);
}

static bool has_zero_weight(struct slice parameters)
{
    while (parameters.size > 0) {
        struct slice weight = part_take(&parameters, ';');
        if (weight.size >= strlen("q=0") && weight.size <= strlen("q=0.000") &&
            memcmp(weight.data, "q=0.000", weight.size) == 0)
            return true;
    }
    return false;
}

bool http_header_lists(struct slice header, const char *item)
{
    while (header.size > 0) {
        struct slice entry = part_take(&header, ',');
        struct slice name = part_take(&entry, ';');
        if (name.size == strlen(item) && strncasecmp((const char *)name.data, item, name.size) == 0)
            return !has_zero_weight(entry);
    }
    return false;
}

int http_untagged_status(const struct http_request *request)
{
    struct slice wanted = http_request_header(request, "If-Match");
    if (wanted.size > 0 && !slice_equals_text(wanted, "*"))
        return 412;
    return slice_equals_text(http_request_header(request, "If-None-Match"), "*") ? 304 : 200;
}

void http_response_header(struct http_response *response, const char *name, const char *value)
{
    text_add_bytes(&response->headers, name, strlen(name) + 1);
    text_add_bytes(&response->headers, value, strlen(value) + 1);
    if (strpbrk(value, "\r\n") != NULL)
        response->headers.failed = true;
}

void http_response_refuse(struct http_response *response, int status, const char *line)
{
    text_done(&response->headers);
    text_done(&response->body);
    response->status = status;
    response->type = HTTP_TYPE_PLAIN;
    response->challenge = NULL;
    response->delay_ms = 0;
    text_add(&response->body, "%s\n", line);
}

const struct http_route *http_table_find(const struct http_table *table,
                                         struct http_request *request)
{
    struct slice path = request->path;
    for (size_t i = 0; i < table->count; i++) {
        const struct http_route *route = &table->routes[i];
        size_t size = strlen(route->path);
        if (route->method == request->method &&
            (route->is_prefix ? path.size >= size : path.size == size) &&
            memcmp(path.data, route->path, size) == 0) {
            request->rest = slice_from(path.data + size, path.size - size);
            return route;
        }
    }
    return NULL;
}

bool http_host_is_local(struct slice host)
{
    char text[HOST_BYTES];
    struct in6_addr address;
    if (slice_is_null(host))
        return true; /* Every browser sends the header. */
    if (host.size >= sizeof text || memchr(host.data, '\0', host.size) != NULL)
        return false;
    memcpy(text, host.data, host.size);
    text[host.size] = '\0';
    char *name = text[0] == '[' ? text + 1 : text;
    name[strcspn(name, name == text ? ":" : "]")] = '\0';
    return strcasecmp(name, "localhost") == 0 || inet_pton(AF_INET, name, &address) == 1 ||
           inet_pton(AF_INET6, name, &address) == 1;
}
