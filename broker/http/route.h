/* SPDX-License-Identifier: Apache-2.0 */
/* A table of routes, and the request and the response that a handler sees. */
#ifndef BROKER_HTTP_ROUTE_H
#define BROKER_HTTP_ROUTE_H

#include "base/text.h"

#define HTTP_TYPE_PLAIN "text/plain; charset=utf-8"
#define HTTP_TYPE_HTML "text/html; charset=utf-8"

enum { HTTP_PARAMETERS_MAX = 16 }; /* The server refuses more. */
enum { HTTP_SEGMENTS_MAX = 8 };    /* Further ones are only counted. */
enum { HTTP_LENGTH_UNKNOWN = -1 };
enum { HTTP_CONTINUE = 100 };

struct x509_st;

/* HEAD is GET without the response's body. */
enum http_method {
    HTTP_METHOD_GET,
    HTTP_METHOD_POST,
    HTTP_METHOD_PUT,
    HTTP_METHOD_DELETE,
    HTTP_METHOD_OTHER
};

enum http_header {
    HTTP_HOST,
    HTTP_ORIGIN,
    HTTP_CONTENT_TYPE,
    HTTP_AUTHORIZATION,
    HTTP_HEADER_COUNT
};

struct http_parameter {
    struct slice name;
    struct slice value;
};

/* Decoded slices may hold any byte, also NUL, and do not end in one. */
struct http_request {
    enum http_method method;
    bool is_head;
    bool is_http_1_0;
    struct slice raw_path; /* As it was sent, without the query. */
    struct slice path;     /* Percent-decoded, without the query. */
    struct slice rest;     /* The part of the path behind the route's prefix. */
    struct http_parameter parameters[HTTP_PARAMETERS_MAX];
    size_t parameter_count;
    /* The parts of the path that are not empty. It is split before it is decoded, so they may hold
     * a slash. */
    struct slice segments[HTTP_SEGMENTS_MAX];
    size_t segment_count;
    struct slice headers[HTTP_HEADER_COUNT]; /* Null: not sent. */
    struct slice all_headers; /* Names and values take turns, and each ends in NUL. */
    struct slice body;        /* It is unpacked already. */
    bool awaits_body;         /* See http_application.judges_heads. */
    struct slice client;      /* "10.0.0.7" */
    /* These two are for an application. The client's certificate is valid only during `take`. */
    const struct x509_st *certificate;
    bool has_foreign_host; /* The listener is on loopback, and http_host_is_local says no. */
};

/* A handler gets it as 200, plain text, empty. A body that has failed is answered with 503. */
struct http_response {
    int status;
    const char *type;      /* A constant. */
    const char *challenge; /* A constant for WWW-Authenticate, or NULL. */
    int32_t delay_ms;      /* It is sent so much later. */
    struct text headers;   /* See http_response_header. */
    struct text body;
    void *owner; /* The server leaves it to the application. */
};

struct http_route {
    const char *path;
    void (*handle)(void *context, const struct http_request *request,
                   struct http_response *response);
    enum http_method method;
    bool is_prefix; /* Every path that begins with `path` matches. */
    /* Runs on the event thread, so it must not wait for anything, the monitor included. All other
     * handlers run on the worker thread, one at a time. */
    bool is_quick;
};

struct http_table {
    const struct http_route *routes;
    size_t count;
};

/* Fills path and parameters from a request line's target, which it decodes in place. */
void http_request_read_target(struct http_request *request, char *target);

/* The decoded value of the first query parameter with this name; null: there is none. */
struct slice http_request_parameter(const struct http_request *request, const char *name);

/* The value of the header with this name, in any case. A NUL follows it. Null: not sent. */
struct slice http_request_header(const struct http_request *request, const char *name);
/* The same in a list like all_headers. */
struct slice http_headers_find(struct slice headers, const char *name);

/* Whether a list such as that of Accept has the item, in any case and without q=0. */
bool http_header_lists(struct slice header, const char *item);

/* The status that If-Match and If-None-Match give a read of something without an ETag: 200, 304 or
 * 412. */
int http_untagged_status(const struct http_request *request);

/* Adds a header, which replaces an earlier one or the server's own of that name. A value with a
 * line break fails the response. */
void http_response_header(struct http_response *response, const char *name, const char *value);

/* Replaces the response by one line of plain text. */
void http_response_refuse(struct http_response *response, int status, const char *line);

/* The first route that matches; it sets request->rest. NULL: none. */
const struct http_route *http_table_find(const struct http_table *table,
                                         struct http_request *request);

/* Whether `host`, the value of a Host header, is localhost, an address or null. A web page from
 * elsewhere can have its own name lead to 127.0.0.1 and then read what is served there, but the
 * browser still sends that name. Addresses and localhost cannot be redirected. */
bool http_host_is_local(struct slice host);

#endif
