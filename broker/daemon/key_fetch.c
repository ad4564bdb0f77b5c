/* SPDX-License-Identifier: Apache-2.0 */
/* Each redirect is an exchange of its own, so each server gets its own addresses and proxy. */
#include "daemon/key_fetch.h"

#include "base/clock.h"
#include "base/memory.h"
#include "base/typed_text.h"
#include "base/watched_file.h"
#include "http/client/exchange.h"
#include "secure/credential.h"

#include <ctype.h>
#include <strings.h>

enum { LIMIT_MS = 10000, REDIRECTS_MAX = 20 };
enum { TOKEN_BYTES_MAX = 64 << 10, ARENA_BYTES_MAX = 1 << 20 };

struct fetch {
    struct channel channel;
    struct arena arena;
    struct text authorization;
    struct http_address first; /* Only this server gets the token. */
    int64_t deadline_ms;
};

static enum error authorization_make(const char *token_file, struct text *header,
                                     struct failure *failure)
{
    char *bytes;
    size_t size;
    enum error error = watched_file_read(token_file, TOKEN_BYTES_MAX, &bytes, &size, failure);
    if (error != ERROR_NONE)
        return error;
    struct slice token = typed_without_mark(slice_from(bytes, size));
    while (token.size > 0 && isspace(token.data[token.size - 1]))
        token.size--;
    bool is_token = token.size > 0;
    for (size_t i = 0; i < token.size; i++)
        is_token = is_token && isgraph(token.data[i]);
    text_add(header, "Bearer %.*s", SLICE_PRINT(token));
    secret_wipe(bytes, size);
    memory_free(bytes);
    if (!is_token)
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "%s must hold one token and nothing else", token_file);
    return header->failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

/* The variables mean what they mean to curl(1): a file does not replace the system's directory. */
static struct channel_tls tls_choose(const struct https_request *request)
{
    struct channel_tls tls = {.authorities = request->authorities,
                              .hint = "oauthbearer.sasl.jaas.config"};
    if (request->authorities.size > 0)
        return tls;
    const char *bundle = getenv("CURL_CA_BUNDLE"), *directory = getenv("SSL_CERT_DIR");
    tls.ca_file = bundle != NULL && bundle[0] != '\0' ? bundle : getenv("SSL_CERT_FILE");
    if (tls.ca_file != NULL && tls.ca_file[0] == '\0')
        tls.ca_file = NULL;
    tls.ca_directory = directory != NULL && directory[0] != '\0' ? directory : "/etc/ssl/certs";
    return tls;
}

/* Only the server is parsed. A provider's path may have any character that libcurl takes. */
static enum error url_split(struct arena *arena, const char *url, struct http_address *ret_address,
                            struct failure *failure)
{
    const char *authority = strstr(url, "://") + 3, *path = authority + strcspn(authority, "/?#");
    const char *sign = memrchr(authority, '@', (size_t)(path - authority));
    const char *host = sign != NULL ? sign + 1 : authority;
    struct slice server =
        arena_format(arena, "%.*s%.*s", (int)(authority - url), url, (int)(path - host), host);
    if (slice_is_null(server))
        return ERROR_OUT_OF_MEMORY;
    enum error error = http_address_parse((const char *)server.data, arena, ret_address);
    if (error == ERROR_INVALID_CONFIG)
        return failure_because(failure, ERROR_NETWORK, "the URL has no valid host or port");
    ret_address->user_info = slice_from(authority, (size_t)(host - authority));
    ret_address->path = path;
    return error;
}

/* Sets `ret_next` after a redirect, and else fills `body`. */
static enum error server_ask(struct fetch *fetch, const struct http_address *address,
                             struct text *body, const char **ret_next, struct failure *failure)
{
    int64_t left_ms = fetch->deadline_ms - clock_now_ms();
    struct exchange exchange = {.method = "GET",
                                .address = address,
                                .target = address->path,
                                .bytes_max = HTTPS_BYTES_MAX,
                                .stall_ms = LIMIT_MS,
                                .limit_ms = left_ms > 0 ? left_ms : 1};
    if (fetch->authorization.size > 0 && address->is_tls == fetch->first.is_tls &&
        strcasecmp(address->host, fetch->first.host) == 0)
        exchange_add_header(&exchange, "Authorization", fetch->authorization.bytes);
    struct failure met = {0};
    enum error error = exchange_run(&fetch->channel, &exchange, &met);
    if (error == ERROR_INTERRUPTED || error == ERROR_OUT_OF_MEMORY)
        return error == ERROR_INTERRUPTED ? ERROR_CLOSING : error;
    if (error != ERROR_NONE)
        return failure_because(failure, ERROR_NETWORK, "%s",
                               error == ERROR_TOO_LARGE ? "the answer is larger than 1 MiB"
                                                        : met.where);
    if (exchange.status / 100 == 2)
        text_add_bytes(body, exchange.body->data, exchange.body->size);
    buffer_unref(exchange.body);
    if (exchange.status / 100 == 2)
        return body->failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    const char *next = NULL;
    (void)fetch->channel.libraries->easy_getinfo(fetch->channel.handle, CURLINFO_REDIRECT_URL,
                                                 &next);
    if (next == NULL)
        return failure_because(failure, ERROR_NETWORK, "%s answers with status %ld", address->host,
                               exchange.status);
    if (strncmp(next, "https://", strlen("https://")) != 0)
        return failure_because(failure, ERROR_NETWORK, "%s redirects to a URL without https://",
                               address->host);
    *ret_next = (const char *)arena_format(&fetch->arena, "%s", next).data;
    return *ret_next == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

static enum error redirects_follow(struct fetch *fetch, const char *url, struct text *body,
                                   struct failure *failure)
{
    for (int redirects = 0; redirects <= REDIRECTS_MAX; redirects++) {
        struct http_address address;
        enum error error = url_split(&fetch->arena, url, &address, failure);
        if (error != ERROR_NONE)
            return error;
        if (redirects == 0)
            fetch->first = address;
        url = NULL;
        error = server_ask(fetch, &address, body, &url, failure);
        if (error != ERROR_NONE || url == NULL)
            return error;
    }
    return failure_because(failure, ERROR_NETWORK, "more than %d redirects", REDIRECTS_MAX);
}

enum error key_fetch(const struct https_request *request, struct text *ret_body,
                     struct failure *failure)
{
    struct libraries libraries;
    if (libraries_load_curl("an OAuth provider", &libraries, failure) != ERROR_NONE)
        return ERROR_NETWORK;
    const struct channel_tls tls = tls_choose(request);
    struct fetch fetch = {.channel = {.libraries = &libraries,
                                      .handle = libraries.easy_init(),
                                      .tls = &tls,
                                      .is_stopped = &request->is_stopped},
                          .deadline_ms = clock_now_ms() + LIMIT_MS};
    if (fetch.channel.handle == NULL)
        return ERROR_OUT_OF_MEMORY;
    arena_init(&fetch.arena, ARENA_BYTES_MAX);
    *ret_body = (struct text){0};
    enum error error = request->token_file == NULL
                           ? ERROR_NONE
                           : authorization_make(request->token_file, &fetch.authorization, failure);
    if (error == ERROR_NONE)
        error = redirects_follow(&fetch, request->address, ret_body, failure);
    libraries.easy_cleanup(fetch.channel.handle);
    if (fetch.authorization.size > 0)
        secret_wipe(fetch.authorization.bytes, fetch.authorization.size);
    text_done(&fetch.authorization);
    arena_done(&fetch.arena);
    return error;
}
