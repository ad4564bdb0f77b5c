/* SPDX-License-Identifier: Apache-2.0 */
/* Reads tokens, and makes unsecured ones. */
#include "login/token.h"

#include "base/base64.h"
#include "base/calendar.h"
#include "base/escape.h"
#include "base/typed_text.h"
#include "schema/json_document.h"

#include <stdlib.h>
#include <strings.h>

/* A point in time below this is in seconds: as milliseconds it would be in 1973. */
#define SECONDS_MAX 1e11
#define NUMBER_MAX 1e15

static enum error refuse(struct failure *failure, const char *why)
{
    return failure_because(failure, ERROR_SASL_AUTHENTICATION_FAILED, "%s", why);
}

/* ---- reading ---- */

/* 0: it is no positive number. Azure writes numbers as strings. */
static double number_of(const struct jvalue *value)
{
    const char *text = (const char *)jvalue_number_or_string(value).data;
    char *end;
    if (text == NULL)
        return 0;
    double number = strtod(text, &end);
    return *end == '\0' && number > 0 && number < NUMBER_MAX ? number : 0;
}

static int64_t time_of(const struct jvalue *value)
{
    struct calendar_time time;
    if (jvalue_is(value, JVALUE_STRING) && calendar_parse(slice_of(jvalue_text(value)), &time))
        return time.seconds * 1000;
    double number = number_of(value);
    return (int64_t)(number < SECONDS_MAX ? number * 1000 : number);
}

/* Compares without case and underscores: programs write expires_at, expiresAt and ExpiresAt. */
static bool name_is(const char *name, const char *wanted)
{
    for (; *name != '\0'; name++) {
        if (*name == '_')
            continue;
        if (strncasecmp(name, wanted, 1) != 0)
            return false;
        wanted++;
    }
    return *wanted == '\0';
}

static const struct jvalue *member_find(const struct jvalue *object, const char *const *names)
{
    for (; *names != NULL; names++) {
        for (size_t i = 0; i < jvalue_member_count(object); i++) {
            struct jvalue_member member = jvalue_member(object, i);
            const char *name = jvalue_text(member.key);
            if (strlen(name) == member.name.size && name_is(name, *names))
                return member.value;
        }
    }
    return NULL;
}

static struct slice document_read(const struct jvalue *root, int64_t now_ms, int64_t *ret_ends_ms)
{
    static const char *const tokens[] = {"accesstoken", "token", "idtoken", NULL};
    static const char *const spans[] = {"expiresin", NULL};
    static const char *const ends[] = {"expiry",         "expiryms",     "expirytime",
                                       "expiration",     "expirationms", "expiresat",
                                       "expirationtime", "expireson",    NULL};
    bool is_pair = jvalue_is(root, JVALUE_ARRAY);
    const struct jvalue *token = is_pair ? jvalue_at(root, 0) : member_find(root, tokens);
    double seconds = number_of(member_find(root, spans));
    *ret_ends_ms = seconds > 0 ? now_ms + (int64_t)(seconds * 1000)
                               : time_of(is_pair ? jvalue_at(root, 1) : member_find(root, ends));
    return jvalue_string(token);
}

/* The claim "exp". 0: the token is no JWT, or has none. */
static enum error jwt_end_read(struct slice token, struct arena *arena, int64_t *ret_ends_ms)
{
    const uint8_t *first = memchr(token.data, '.', token.size);
    const uint8_t *last = memrchr(token.data, '.', token.size);
    struct json_document claims;
    size_t size;
    *ret_ends_ms = 0;
    if (first == last)
        return ERROR_NONE;
    uint8_t *bytes = arena_allocate(arena, token.size);
    if (bytes == NULL)
        return ERROR_OUT_OF_MEMORY;
    if (!base64url_decode(slice_from(first + 1, (size_t)(last - first - 1)), bytes, token.size,
                          &size))
        return ERROR_NONE;
    enum error error = json_document_parse(slice_from(bytes, size), arena, &claims);
    if (error == ERROR_NONE)
        *ret_ends_ms = time_of(jvalue_get(claims.root, "exp"));
    return error == ERROR_OUT_OF_MEMORY ? error : ERROR_NONE;
}

static enum error token_take(struct slice text, struct arena *arena, struct token *token,
                             struct failure *failure)
{
    int64_t claimed_ms;
    if (text.size == 0)
        return refuse(failure, "it gave no token");
    if (text.size > TOKEN_BYTES_MAX)
        return refuse(failure, "its token is larger than 64 KiB");
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] <= ' ' || text.data[i] > '~')
            return refuse(failure, "it gave more than a token: one word, or JSON, is expected");
    }
    enum error error = jwt_end_read(text, arena, &claimed_ms);
    if (error != ERROR_NONE)
        return error;
    if (claimed_ms > 0 && (token->ends_ms <= 0 || claimed_ms < token->ends_ms))
        token->ends_ms = claimed_ms;
    text_add_bytes(&token->text, text.data, text.size);
    return token->text.failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

enum error token_parse(struct slice text, int64_t now_ms, struct token *ret_token,
                       struct failure *failure)
{
    struct arena arena;
    struct json_document document;
    enum error error = ERROR_NONE;
    *ret_token = (struct token){0};
    arena_init(&arena, JOSE_ARENA_BYTES_MAX);
    text = typed_trim(typed_without_mark(text));
    bool is_json = text.size > 0 && (text.data[0] == '{' || text.data[0] == '[');
    if (is_json)
        error = json_document_parse(text, &arena, &document);
    if (error == ERROR_MALFORMED)
        error = refuse(failure, "its JSON is malformed");
    if (error == ERROR_NONE && is_json)
        text = document_read(document.root, now_ms, &ret_token->ends_ms);
    if (error == ERROR_NONE)
        error = token_take(text, &arena, ret_token, failure);
    if (is_json && error == ERROR_NONE) /* The parser's copy. */
        secret_wipe((void *)(uintptr_t)text.data, text.size);
    arena_done(&arena);
    return error;
}

/* ---- unsecured tokens ---- */

static struct slice part_take(struct slice *rest, uint8_t separator)
{
    const uint8_t *end = memchr(rest->data, separator, rest->size);
    struct slice part =
        slice_from(rest->data, end == NULL ? rest->size : (size_t)(end - rest->data));
    size_t taken = part.size + (end != NULL);
    *rest = slice_from(rest->data + taken, rest->size - taken);
    return part;
}

bool token_setting_next(struct slice *rest, struct slice *ret_name, struct slice *ret_value)
{
    if (rest->size == 0)
        return false;
    *ret_value = typed_word(rest);
    *ret_name = part_take(ret_value, '=');
    return true;
}

static struct slice setting_find(const struct login *login, const char *wanted, const char *absent)
{
    struct slice rest = slice_of(login_value(login, "sasl.oauthbearer.config")), name, value;
    while (token_setting_next(&rest, &name, &value)) {
        if (slice_equals_text(name, wanted))
            return value;
    }
    return slice_of(absent);
}

static void string_add(struct text *json, const char *before, struct slice string)
{
    text_add(json, "%s\"", before);
    escape_json(json, string);
    text_add(json, "\"");
}

static void list_add(struct text *json, struct slice name, struct slice list, uint8_t separator)
{
    string_add(json, ",", name);
    text_add(json, ":[");
    for (const char *before = ""; list.size > 0; before = ",")
        string_add(json, before, part_take(&list, separator));
    text_add(json, "]");
}

/* False: none of them is a string, so there is no principal. */
static bool java_claims_add(const struct login *login, struct text *json)
{
    bool has_string = false;
    for (const struct login_property *each = login->properties; each != NULL; each = each->next) {
        struct slice name = slice_of(each->key), value = slice_of(each->value);
        struct slice kind = part_take(&name, '_');
        if (slice_equals_text(kind, "jaas.unsecuredLoginStringClaim")) {
            string_add(json, ",", name);
            string_add(json, ":", value);
            has_string = true;
        } else if (slice_equals_text(kind, "jaas.unsecuredLoginNumberClaim")) {
            string_add(json, ",", name);
            text_add(json, ":%.17g", strtod(each->value, NULL));
        } else if (slice_equals_text(kind, "jaas.unsecuredLoginListClaim") && value.size > 0) {
            list_add(json, name, slice_of(each->value + 1), value.data[0]);
        }
    }
    return has_string;
}

static void base64url_add(struct text *text, struct slice bytes)
{
    char *room = text_room(text, BASE64_TEXT_BYTES(bytes.size));
    if (room == NULL)
        return;
    size_t size = strcspn(base64_encode(bytes, room), "=");
    for (size_t i = 0; i < size; i++)
        room[i] = (char)(room[i] == '+' ? '-' : (room[i] == '/' ? '_' : room[i]));
    text->size += size;
    text_add(text, ".");
}

enum error token_unsecured_make(const struct login *login, int64_t now_ms, struct text *ret_text,
                                struct failure *failure)
{
    const char *java_life = login_value(login, "jaas.unsecuredLoginLifetimeSeconds");
    struct slice life = setting_find(login, "lifeSeconds", java_life == NULL ? "3600" : java_life);
    struct slice principal = setting_find(login, "principal", "");
    struct slice scope = setting_find(login, "scope", "");
    struct text json = {0};
    char *end;
    long long seconds = strtoll((const char *)life.data, &end, 10);
    if (end != (const char *)life.data + life.size || seconds < 1 || seconds > INT32_MAX)
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "the lifetime of the unsecured token is no positive number");
    text_add(&json, "{\"iat\":%lld,\"exp\":%lld.%03d", (long long)(now_ms / 1000),
             now_ms / 1000 + seconds, (int)(now_ms % 1000));
    if (principal.size > 0) {
        string_add(&json, ",", setting_find(login, "principalClaimName", "sub"));
        string_add(&json, ":", principal);
    }
    if (scope.size > 0)
        list_add(&json, setting_find(login, "scopeClaimName", "scope"), scope, ',');
    bool has_principal = principal.size > 0 || java_claims_add(login, &json);
    text_add(&json, "}");
    base64url_add(ret_text, slice_of("{\"alg\":\"none\"}"));
    base64url_add(ret_text, slice_from(json.bytes, json.size));
    bool has_failed = json.failed || ret_text->failed;
    text_done(&json);
    if (!has_principal)
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "an unsecured token needs sasl.oauthbearer.config=principal=NAME, "
                               "or unsecuredLoginStringClaim_sub in sasl.jaas.config");
    return has_failed ? failure_at(failure, ERROR_OUT_OF_MEMORY, "a token") : ERROR_NONE;
}
