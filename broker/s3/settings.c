/* SPDX-License-Identifier: Apache-2.0 */
/* From keys and variables to addresses and a source of credentials. No address has a default, but
 * for Amazon's server of a region that the operator has named. */
#include "s3/settings.h"

#include <stdarg.h>

#define LOWER_HOST "0123456789abcdefghijklmnopqrstuvwxyz-."

enum { ARENA_BYTES_MAX = 1 << 20, NAME_BYTES_MAX = 255, PREFIX_BYTES_MAX = 512 };

/* After the first error every step goes on harmlessly. */
struct reading {
    const struct config_set *config;
    struct s3_settings *settings;
    struct failure *failure;
    enum error error;
    const char *name; /* The key or variable that `find` has found last. */
};

static void refuse(struct reading *reading, const char *name, const char *reason)
{
    if (reading->error == ERROR_NONE)
        reading->error =
            failure_because(reading->failure, ERROR_INVALID_CONFIG, "%s %s", name, reason);
}

static const char *keep(struct reading *reading, struct slice text)
{
    if (slice_is_null(text) && reading->error == ERROR_NONE)
        reading->error = ERROR_OUT_OF_MEMORY;
    return slice_is_null(text) ? "" : (const char *)text.data;
}

#define FORMAT(reading, ...) keep(reading, arena_format(&(reading)->settings->arena, __VA_ARGS__))

/* The first of these keys and variables that is set and not empty. The list ends with NULL. */
static const char *find(struct reading *reading, const char *name, ...)
{
    const char *value = NULL;
    va_list names;
    va_start(names, name);
    for (; name != NULL && value == NULL; name = va_arg(names, const char *)) {
        value = name[0] == 't' ? config_node_value(reading->config, name, NULL) : getenv(name);
        value = value == NULL || value[0] == '\0' ? NULL : FORMAT(reading, "%s", value);
        reading->name = name;
    }
    va_end(names);
    return value;
}

/* A node leaves the directory that it was started in, and reads its files later. */
static const char *absolute(struct reading *reading, const char *path)
{
    if (path != NULL && path[0] != '/')
        refuse(reading, reading->name, "must be an absolute path");
    return path;
}

static bool has_only(const char *text, const char *characters)
{
    return text[strspn(text, characters)] == '\0';
}

/* Such a path needs no escapes, and no server or proxy rewrites it. */
static bool is_plain_path(struct reading *reading, const char *path)
{
    const char *closed = FORMAT(reading, "%s/", path);
    return has_only(path, ALPHANUMERIC "-._~/") && strlen(path) <= PREFIX_BYTES_MAX &&
           strstr(path, "//") == NULL && strstr(closed, "/./") == NULL &&
           strstr(closed, "/../") == NULL;
}

static const char *without_last_slash(struct reading *reading, const char *path)
{
    return FORMAT(reading, "%.*s", (int)strlen(path) - slice_ends_with(slice_of(path), "/"), path);
}

/* ---- addresses ---- */

static struct http_address address_of(struct reading *reading, const char *name, const char *url)
{
    struct http_address address = {.host = "", .path = ""};
    enum error error = http_address_parse(url, &reading->settings->arena, &address);
    if (error == ERROR_OUT_OF_MEMORY)
        (void)keep(reading, SLICE_NULL);
    else if (error != ERROR_NONE)
        refuse(reading, name, "must be https://HOST[:PORT] or http://HOST[:PORT]");
    return address;
}

static void url_read(struct reading *reading)
{
    struct s3_settings *settings = reading->settings;
    const char *url = config_node_value(reading->config, "topicfs.backup.url", NULL);
    const char *name = url + strlen("s3://");
    size_t size = strspn(name, ALPHANUMERIC "-._");
    const char *path = name + size;
    if (size < 3 || size > NAME_BYTES_MAX || strchr("-._", name[0]) != NULL ||
        (path[0] != '\0' && path[0] != '/'))
        refuse(reading, "topicfs.backup.url",
               "must be s3://BUCKET/PREFIX; the server belongs in topicfs.backup.s3.endpoint");
    else if (!is_plain_path(reading, path))
        refuse(reading, "topicfs.backup.url",
               "has a wrong prefix: use up to 512 letters, digits and -._~ with single slashes");
    settings->bucket = FORMAT(reading, "%.*s", (int)size, name);
    path = without_last_slash(reading, path);
    settings->prefix = path[0] == '\0' ? "" : FORMAT(reading, "%s/", path + 1);
}

static void server_read(struct reading *reading)
{
    struct s3_settings *settings = reading->settings;
    struct http_address *server = &settings->server;
    const char *region =
        find(reading, "topicfs.backup.s3.region", "AWS_REGION", "AWS_DEFAULT_REGION", NULL);
    if (region != NULL && (!has_only(region, ALPHANUMERIC "-_") || strlen(region) > 63))
        refuse(reading, reading->name, "must be the name of a region, such as eu-west-1");
    settings->region = region == NULL ? "us-east-1" : region;
    const char *endpoint = find(reading, "topicfs.backup.s3.endpoint", "AWS_ENDPOINT_URL_S3",
                                "AWS_ENDPOINT_URL", NULL);
    if (endpoint != NULL) {
        *server = address_of(reading, reading->name, endpoint);
        if (!is_plain_path(reading, server->path))
            refuse(reading, reading->name, "must be https://HOST[:PORT] or http://HOST[:PORT]");
        server->path = without_last_slash(reading, server->path);
    } else {
        if (region == NULL)
            refuse(reading, "an s3:// URL",
                   "needs topicfs.backup.s3.endpoint or topicfs.backup.s3.region");
        *server = (struct http_address){.is_tls = true, .path = ""};
        server->host = FORMAT(reading, "s3.%s.amazonaws.com%s", settings->region,
                              strncmp(settings->region, "cn-", 3) == 0 ? ".cn" : "");
    }
    const char *style = config_node_value(reading->config, "topicfs.backup.s3.addressing", NULL);
    bool fits_host = has_only(settings->bucket, LOWER_HOST) && server->host[0] != '[' &&
                     !has_only(server->host, "0123456789.:");
    bool is_hosted =
        strcmp(style, "host") == 0 || (strcmp(style, "auto") == 0 && fits_host &&
                                       endpoint == NULL && strchr(settings->bucket, '.') == NULL);
    if (is_hosted && !fits_host)
        refuse(reading, "topicfs.backup.s3.addressing=host",
               "needs an endpoint with a host name, and a bucket whose name can be a part of it");
    if (is_hosted)
        server->host = FORMAT(reading, "%s.%s", settings->bucket, server->host);
    else
        server->path = FORMAT(reading, "%s/%s", server->path, settings->bucket);
    settings->ca_file = absolute(reading, find(reading, "topicfs.backup.s3.ca.file",
                                               "AWS_CA_BUNDLE", "SSL_CERT_FILE", NULL));
    if (settings->ca_file == NULL || strcmp(reading->name, "SSL_CERT_FILE") == 0)
        settings->ca_directory = find(reading, "SSL_CERT_DIR", NULL);
}

/* ---- credentials: each of these says whether `name` has chosen its source ---- */

static bool file_choose(struct reading *reading, const char *name)
{
    reading->settings->source = CREDENTIALS_FILE;
    reading->settings->file = absolute(reading, find(reading, name, NULL));
    return reading->settings->file != NULL;
}

static bool variables_choose(struct reading *reading)
{
    struct s3_settings *settings = reading->settings;
    settings->source = CREDENTIALS_VARIABLES;
    settings->key_id = find(reading, "AWS_ACCESS_KEY_ID", NULL);
    settings->secret = find(reading, "AWS_SECRET_ACCESS_KEY", NULL);
    settings->token = find(reading, "AWS_SESSION_TOKEN", NULL);
    if ((settings->key_id == NULL) != (settings->secret == NULL))
        refuse(reading, "AWS_ACCESS_KEY_ID", "and AWS_SECRET_ACCESS_KEY must be set together");
    return settings->key_id != NULL;
}

static bool role_choose(struct reading *reading, const char *name, enum credentials_source source)
{
    struct s3_settings *settings = reading->settings;
    const char *url = find(reading, name, NULL);
    if (url == NULL)
        return false;
    struct http_address *server = &settings->role_server;
    settings->source = source;
    *server = address_of(reading, name, url);
    server->is_direct = server->is_direct || source != CREDENTIALS_WEB_IDENTITY;
    if (strcmp(name, "AWS_CONTAINER_CREDENTIALS_FULL_URI") != 0)
        server->path = without_last_slash(reading, server->path);
    if (source == CREDENTIALS_WEB_IDENTITY) {
        settings->file = absolute(reading, find(reading, "AWS_WEB_IDENTITY_TOKEN_FILE", NULL));
        settings->role = find(reading, "AWS_ROLE_ARN", NULL);
        settings->role_session = find(reading, "AWS_ROLE_SESSION_NAME", NULL);
        if (settings->file == NULL || settings->role == NULL)
            refuse(reading, name, "needs AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN");
    } else if (source == CREDENTIALS_CONTAINER) {
        settings->file =
            absolute(reading, find(reading, "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", NULL));
        settings->token = find(reading, "AWS_CONTAINER_AUTHORIZATION_TOKEN", NULL);
        const char *relative = find(reading, "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", NULL);
        if (relative != NULL && (relative[0] != '/' || !is_plain_path(reading, relative)))
            refuse(reading, reading->name, "must be a path");
        if (relative != NULL && server->path[0] == '\0')
            server->path = relative;
    }
    return true;
}

static void credentials_choose(struct reading *reading)
{
    struct s3_settings *settings = reading->settings;
    const char *profile = find(reading, "topicfs.backup.s3.profile", "AWS_PROFILE", NULL);
    bool wants_profile = profile != NULL && reading->name[0] == 't';
    bool has_identity = find(reading, "AWS_WEB_IDENTITY_TOKEN_FILE", NULL) != NULL;
    settings->profile = profile == NULL ? "default" : profile;
    if (file_choose(reading, "topicfs.backup.s3.credentials.file") ||
        role_choose(reading, "topicfs.backup.s3.sts.endpoint", CREDENTIALS_WEB_IDENTITY) ||
        role_choose(reading, "topicfs.backup.s3.container.endpoint", CREDENTIALS_CONTAINER) ||
        role_choose(reading, "topicfs.backup.s3.imds.endpoint", CREDENTIALS_INSTANCE) ||
        (!wants_profile && variables_choose(reading)) ||
        file_choose(reading, "AWS_SHARED_CREDENTIALS_FILE"))
        return;
    if (!wants_profile &&
        ((has_identity && role_choose(reading, "AWS_ENDPOINT_URL_STS", CREDENTIALS_WEB_IDENTITY)) ||
         role_choose(reading, "AWS_CONTAINER_CREDENTIALS_FULL_URI", CREDENTIALS_CONTAINER) ||
         role_choose(reading, "AWS_EC2_METADATA_SERVICE_ENDPOINT", CREDENTIALS_INSTANCE)))
        return;
    if (!wants_profile && has_identity)
        refuse(reading, "AWS_WEB_IDENTITY_TOKEN_FILE", "needs topicfs.backup.s3.sts.endpoint");
    if (!wants_profile && find(reading, "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", NULL) != NULL)
        refuse(reading, reading->name, "needs topicfs.backup.s3.container.endpoint");
    const char *home = find(reading, "HOME", NULL);
    settings->source = CREDENTIALS_FILE;
    settings->file = FORMAT(reading, "%s/.aws/credentials", home == NULL ? "" : home);
    settings->is_default_file = true;
}

/* ---- all ---- */

static void encryption_read(struct reading *reading)
{
    struct s3_settings *settings = reading->settings;
    const char *kind = config_node_value(reading->config, "topicfs.backup.s3.encryption", NULL);
    settings->encryption = strcmp(kind, "sse-s3") == 0    ? ENCRYPTION_S3
                           : strcmp(kind, "sse-kms") == 0 ? ENCRYPTION_KMS
                           : strcmp(kind, "sse-c") == 0   ? ENCRYPTION_CUSTOMER
                                                          : ENCRYPTION_NONE;
    settings->kms_key_id = find(reading, "topicfs.backup.s3.kms.key.id", NULL);
    if (settings->kms_key_id != NULL && settings->encryption != ENCRYPTION_KMS)
        refuse(reading, reading->name, "needs topicfs.backup.s3.encryption=sse-kms");
    if (settings->kms_key_id != NULL && !has_only(settings->kms_key_id, ALPHANUMERIC "-_:/."))
        refuse(reading, reading->name, "must be the id, alias or ARN of a key");
    settings->customer_key_file =
        absolute(reading, find(reading, "topicfs.backup.s3.customer.key.file", NULL));
    if ((settings->customer_key_file != NULL) != (settings->encryption == ENCRYPTION_CUSTOMER))
        refuse(reading, reading->name,
               "and topicfs.backup.s3.encryption=sse-c must be set together");
    if (settings->encryption == ENCRYPTION_CUSTOMER && !settings->server.is_tls)
        refuse(reading, "topicfs.backup.s3.encryption=sse-c",
               "sends the key, so it needs an https endpoint");
}

enum error s3_settings_read(const struct config_set *config, struct s3_settings *ret_settings,
                            struct failure *failure)
{
    struct reading reading = {.config = config, .settings = ret_settings, .failure = failure};
    *ret_settings = (struct s3_settings){0};
    arena_init(&ret_settings->arena, ARENA_BYTES_MAX);
    url_read(&reading);
    server_read(&reading);
    credentials_choose(&reading);
    encryption_read(&reading);
    return reading.error;
}

void s3_settings_done(struct s3_settings *settings)
{
    arena_done(&settings->arena);
}
