/* SPDX-License-Identifier: Apache-2.0 */
/* Fetches a role's credentials: from STS for a web identity, from a container's endpoint, or from
 * the instance metadata service in its second version. */
#include "s3/credentials.h"

#include "base/calendar.h"
#include "base/memory.h"
#include "base/typed_text.h"
#include "s3/refusal.h"
#include "schema/json_document.h"

enum { ANSWER_BYTES_MAX = 64 << 10, TOKEN_BYTES = 20001, STALL_MS = 5000 };

struct fetching {
    const struct s3_channel *channel;
    struct credentials *credentials;
    int64_t *expiry_s;
    struct failure *failure;
    struct buffer *answer; /* The last one. */
    char token[TOKEN_BYTES];
};

static struct slice answer_of(const struct fetching *fetching)
{
    return slice_from(fetching->answer->data, fetching->answer->size);
}

static enum error malformed(const struct fetching *fetching, const char *what)
{
    return failure_because(fetching->failure, ERROR_NOT_PERMITTED, "the answer holds no %s", what);
}

/* `header.name` may be NULL. */
static enum error ask(struct fetching *fetching, const char *method, const char *path,
                      struct header header, struct slice upload)
{
    const struct s3_channel *channel = fetching->channel;
    struct exchange exchange = {.method = method,
                                .address = &channel->settings->role_server,
                                .upload = upload,
                                .bytes_max = ANSWER_BYTES_MAX,
                                .stall_ms = STALL_MS};
    struct text target = {0};
    text_add(&target, "%s%s", exchange.address->path, path);
    exchange.target = target.size == 0 ? "/" : target.bytes;
    if (header.name != NULL)
        exchange_add_header(&exchange, header.name, header.value);
    enum error error = target.failed ? ERROR_OUT_OF_MEMORY
                                     : exchange_run(&channel->http, &exchange, fetching->failure);
    text_done(&target);
    buffer_unref(fetching->answer);
    fetching->answer = exchange.body;
    if (error == ERROR_TOO_LARGE) {
        *fetching->failure = (struct failure){0};
        return malformed(fetching, "credentials");
    }
    if (error != ERROR_NONE || exchange.status == 200)
        return error;
    struct xml_refusal refusal = xml_refusal_of(channel->http.libraries, answer_of(fetching));
    bool may_pass = exchange.status >= 500 || exchange.status == 429 ||
                    strcmp(refusal.code, "Throttling") == 0 ||
                    strcmp(refusal.code, "IDPCommunicationError") == 0;
    char lead[sizeof refusal.code + 32];
    (void)snprintf(lead, sizeof lead, "HTTP %ld%s%s", exchange.status,
                   refusal.code[0] == '\0' ? "" : " ", refusal.code);
    return refusal_quote(fetching->failure, may_pass ? ERROR_NETWORK : ERROR_NOT_PERMITTED, lead,
                         &refusal);
}

/* False: the value is not valid. Other names are passed over. */
static bool field_take(struct fetching *fetching, const char *name, const char *text)
{
    struct credentials *credentials = fetching->credentials;
    struct slice value = slice_of(text);
    struct calendar_time time;
    if (strcmp(name, "AccessKeyId") == 0)
        return credential_copy(credentials->key_id, sizeof credentials->key_id, value);
    if (strcmp(name, "SecretAccessKey") == 0)
        return credential_copy(credentials->secret, sizeof credentials->secret, value);
    if (strcmp(name, "Token") == 0 || strcmp(name, "SessionToken") == 0)
        return credential_copy(credentials->token, sizeof credentials->token, value);
    if (strcmp(name, "Expiration") == 0 && calendar_parse(value, &time))
        *fetching->expiry_s = time.seconds;
    return true;
}

static enum error json_take(struct fetching *fetching)
{
    static const char *const names[] = {"AccessKeyId", "SecretAccessKey", "Token", "Expiration"};
    struct arena arena;
    struct json_document document;
    arena_init(&arena, JOSE_ARENA_BYTES_MAX);
    enum error error = json_document_parse(answer_of(fetching), &arena, &document);
    for (size_t i = 0; error == ERROR_NONE && i < sizeof names / sizeof *names; i++) {
        const struct jvalue *member = jvalue_get(document.root, names[i]);
        const char *value = jvalue_text(member);
        if (value != NULL &&
            (strlen(value) != jvalue_string(member).size || !field_take(fetching, names[i], value)))
            error = ERROR_MALFORMED;
    }
    arena_done(&arena);
    return error;
}

static enum error xml_take(void *context, const char *path, char *text)
{
    return field_take(context, strrchr(path, '/') + 1, text) ? ERROR_NONE : ERROR_MALFORMED;
}

/* The file is read for each request, because the platform replaces it. */
static enum error token_read(struct fetching *fetching)
{
    const struct s3_settings *settings = fetching->channel->settings;
    struct slice token = slice_of(settings->token == NULL ? "" : settings->token);
    char *text = NULL;
    if (settings->file != NULL) {
        enum error error = watched_file_read(settings->file, CREDENTIALS_FILE_BYTES_MAX, &text,
                                             &token.size, fetching->failure);
        if (error != ERROR_NONE)
            return error == ERROR_INVALID_CONFIG ? ERROR_NOT_PERMITTED : error;
        token.data = (const uint8_t *)text;
    }
    token = typed_trim(typed_without_mark(token));
    (void)snprintf(fetching->token, sizeof fetching->token, "%.*s", SLICE_PRINT(token));
    memory_free(text);
    if (strlen(fetching->token) == token.size && strpbrk(fetching->token, "\r\n") == NULL)
        return ERROR_NONE;
    return failure_because(fetching->failure, ERROR_NOT_PERMITTED,
                           "the token for the role has several lines, or is too long");
}

static enum error web_identity_fetch(struct fetching *fetching)
{
    const struct s3_settings *settings = fetching->channel->settings;
    const struct header type = {"content-type", "application/x-www-form-urlencoded"};
    struct text form = {0};
    enum error error = token_read(fetching);
    text_add(&form, "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=");
    query_escape(&form, settings->role);
    text_add(&form, "&RoleSessionName=");
    query_escape(&form, settings->role_session == NULL ? "topicfs" : settings->role_session);
    text_add(&form, "&WebIdentityToken=");
    query_escape(&form, fetching->token);
    if (error == ERROR_NONE)
        error = form.failed ? ERROR_OUT_OF_MEMORY
                            : ask(fetching, "POST", "/", type, slice_from(form.bytes, form.size));
    text_done(&form);
    return error != ERROR_NONE ? error
                               : xml_read(fetching->channel->http.libraries, answer_of(fetching),
                                          xml_take, fetching);
}

static enum error container_fetch(struct fetching *fetching)
{
    enum error error = token_read(fetching);
    const struct header token = {fetching->token[0] == '\0' ? NULL : "authorization",
                                 fetching->token};
    if (error == ERROR_NONE)
        error = ask(fetching, "GET", "", token, SLICE_NULL);
    return error == ERROR_NONE ? json_take(fetching) : error;
}

static enum error instance_fetch(struct fetching *fetching)
{
    const struct header lifetime = {"x-aws-ec2-metadata-token-ttl-seconds", "60"};
    const struct header token = {"x-aws-ec2-metadata-token", fetching->token};
    char path[256] = "/latest/meta-data/iam/security-credentials/";
    enum error error = ask(fetching, "PUT", "/latest/api/token", lifetime, SLICE_EMPTY);
    if (error != ERROR_NONE)
        return error;
    if (!credential_copy(fetching->token, sizeof fetching->token, answer_of(fetching)))
        return malformed(fetching, "token");
    error = ask(fetching, "GET", path, token, SLICE_NULL);
    if (error != ERROR_NONE)
        return error;
    if (!credential_copy(path + strlen(path), sizeof path - strlen(path), answer_of(fetching)))
        return malformed(fetching, "role");
    error = ask(fetching, "GET", path, token, SLICE_NULL);
    return error == ERROR_NONE ? json_take(fetching) : error;
}

enum error role_fetch(const struct s3_channel *channel, struct credentials *ret_credentials,
                      int64_t *ret_expiry_s, struct failure *failure)
{
    const struct s3_settings *settings = channel->settings;
    struct fetching fetching = {.channel = channel,
                                .credentials = ret_credentials,
                                .expiry_s = ret_expiry_s,
                                .failure = failure};
    *ret_credentials = (struct credentials){0};
    *ret_expiry_s = 0;
    enum error error = settings->source == CREDENTIALS_WEB_IDENTITY ? web_identity_fetch(&fetching)
                       : settings->source == CREDENTIALS_CONTAINER  ? container_fetch(&fetching)
                                                                    : instance_fetch(&fetching);
    buffer_unref(fetching.answer);
    if (error == ERROR_MALFORMED || (error == ERROR_NONE && (ret_credentials->key_id[0] == '\0' ||
                                                             ret_credentials->secret[0] == '\0')))
        error = malformed(&fetching, "credentials");
    if (error == ERROR_NONE)
        return error;
    (void)failure_at(failure, error, "no credentials from %s", settings->role_server.host);
    failure->code = error;
    return error;
}
