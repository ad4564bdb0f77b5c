/* SPDX-License-Identifier: Apache-2.0 */
/* Reads OAUTHBEARER's message and a token's claims. */
#include "secure/bearer.h"

#include "base/json.h"
#include "catalog/config.h"
#include "secure/scram.h"

#include <ctype.h>
#include <strings.h>

enum { SEPARATOR = 1 };

/* ---- the message ---- */

/* Up to the byte, which is taken too. */
static bool take_until(struct slice *rest, uint8_t end, struct slice *ret_part)
{
    const uint8_t *found = memchr(rest->data, end, rest->size);
    if (found == NULL)
        return false;
    *ret_part = slice_from(rest->data, (size_t)(found - rest->data));
    *rest = slice_from(found + 1, rest->size - ret_part->size - 1);
    return true;
}

static bool pair_valid(struct slice key, struct slice value)
{
    for (size_t i = 0; i < key.size; i++) {
        if (!isalpha(key.data[i]))
            return false;
    }
    for (size_t i = 0; i < value.size; i++) {
        if (!isprint(value.data[i]) && memchr("\t\r\n", value.data[i], 3) == NULL)
            return false;
    }
    return key.size > 0 && value.size > 0;
}

/* "Bearer TOKEN" */
static bool token_read(struct slice value, struct slice *ret_token)
{
    static const char scheme[] = "bearer ";
    size_t at = sizeof scheme - 1;
    if (value.size < at || strncasecmp((const char *)value.data, scheme, at) != 0)
        return false;
    while (at < value.size && value.data[at] == ' ')
        at++;
    *ret_token = slice_from(value.data + at, value.size - at);
    for (size_t i = 0; i < ret_token->size; i++) {
        if (!isalnum(ret_token->data[i]) && memchr("-_.", ret_token->data[i], 3) == NULL)
            return false;
    }
    return ret_token->size > 0 && ret_token->size <= BEARER_TOKEN_BYTES_MAX;
}

bool bearer_parse(struct slice message, struct bearer *ret_bearer)
{
    struct slice flag, name, pair, key;
    *ret_bearer = (struct bearer){0};
    if (slice_is_null(message) || !take_until(&message, ',', &flag) ||
        !slice_equals_text(flag, "n") || !take_until(&message, ',', &name))
        return false;
    if (name.size > 0 &&
        (name.size < 2 || memcmp(name.data, "a=", 2) != 0 ||
         !sasl_name_read(slice_from(name.data + 2, name.size - 2), ret_bearer->acting_as)))
        return false;
    if (!take_until(&message, SEPARATOR, &pair) || pair.size > 0)
        return false;
    while (take_until(&message, SEPARATOR, &pair) && pair.size > 0) {
        if (!take_until(&pair, '=', &key) || !pair_valid(key, pair))
            return false;
        if (slice_equals_text(key, "auth") &&
            (ret_bearer->token.size > 0 || !token_read(pair, &ret_bearer->token)))
            return false;
    }
    return pair.size == 0 && message.size == 0 && ret_bearer->token.size > 0;
}

/* ---- the claims ---- */

static enum error refuse(struct failure *failure, const char *why)
{
    return failure_because(failure, ERROR_SASL_AUTHENTICATION_FAILED, "%s", why);
}

static bool is_blank(const struct json *string)
{
    for (size_t i = 1; i + 1 < string->text.size; i++) {
        if (string->text.data[i] != ' ')
            return false;
    }
    return true;
}

static bool is_listed(const char *list, const struct json *value)
{
    struct slice element;
    while (config_list_next(&list, &element)) {
        if (json_equals(value, element))
            return true;
    }
    return false;
}

/* One audience, or an array of them. A token for others is refused also where no audience is
 * expected: it was not issued for this cluster. */
static bool audience_fits(const struct bearer_rules *rules, const struct json *claims)
{
    struct json audience, name, one;
    const char *expected = rules->audiences == NULL ? "" : rules->audiences;
    if (!json_member(claims, "aud", &audience))
        return *expected == '\0';
    if (audience.kind != JSON_ARRAY)
        return is_listed(expected, &audience);
    while (json_next(&audience, &name, &one)) {
        if (is_listed(expected, &one))
            return true;
    }
    return false;
}

static bool scope_valid(const struct bearer_rules *rules, const struct json *claims)
{
    struct json scope, name, one;
    if (!json_member(claims, rules->scope_claim, &scope))
        return true;
    if (scope.kind == JSON_STRING)
        return !is_blank(&scope);
    while (json_next(&scope, &name, &one)) {
        if (one.kind != JSON_STRING || is_blank(&one))
            return false;
    }
    return true;
}

static enum error times_check(const struct bearer_rules *rules, const struct json *claims,
                              int64_t now_ms, int64_t *ret_ends_ms, struct failure *failure)
{
    struct json value;
    int64_t ends, issued, begins;
    int64_t latest = now_ms / 1000 + rules->skew_seconds;
    if (!json_member(claims, "exp", &value) || !json_integer(&value, &ends))
        return refuse(failure, "the token does not say when it ends (exp)");
    if (ends <= now_ms / 1000 - rules->skew_seconds)
        return refuse(failure, "the token has expired");
    if (rules->life_seconds_max > 0 && ends > latest + rules->life_seconds_max)
        return refuse(failure, "the token ends beyond topicfs.oauthbearer.lifetime.max.seconds");
    if (!json_member(claims, "iat", &value) || !json_integer(&value, &issued))
        return refuse(failure, "the token does not say when it was issued (iat)");
    if (json_member(claims, "nbf", &value) && (!json_integer(&value, &begins) || begins > latest))
        return refuse(failure, "the token is not valid yet (nbf)");
    if (issued > latest)
        return refuse(failure, "the token was issued in the future: check the clocks (iat)");
    *ret_ends_ms = ends > INT64_MAX / 1000 ? INT64_MAX : ends * 1000;
    return ERROR_NONE;
}

/* Blanks around it do not count. */
static bool name_read(const struct json *value, char ret_name[USER_NAME_BYTES_MAX + 1])
{
    if (!json_text(value, ret_name, USER_NAME_BYTES_MAX + 1))
        return false;
    size_t first = strspn(ret_name, " "), size = strlen(ret_name);
    while (size > first && ret_name[size - 1] == ' ')
        size--;
    memmove(ret_name, ret_name + first, size - first);
    ret_name[size - first] = '\0';
    for (const char *at = ret_name; *at != '\0'; at++) {
        if (iscntrl((unsigned char)*at))
            return false;
    }
    return ret_name[0] != '\0';
}

enum error bearer_claims_check(const struct bearer_rules *rules, struct slice payload,
                               int64_t now_ms, struct bearer_user *ret_user,
                               struct failure *failure)
{
    struct json claims, value;
    if (!json_parse(payload, &claims) || claims.kind != JSON_OBJECT)
        return refuse(failure, "the token's claims are not readable");
    enum error error = times_check(rules, &claims, now_ms, &ret_user->ends_ms, failure);
    if (error != ERROR_NONE)
        return error;
    if (rules->issuer != NULL && rules->issuer[0] != '\0' &&
        (!json_member(&claims, "iss", &value) || !json_equals_text(&value, rules->issuer)))
        return refuse(failure, "the token is not of sasl.oauthbearer.expected.issuer");
    if (!audience_fits(rules, &claims))
        return refuse(failure, "the token is not for sasl.oauthbearer.expected.audience");
    if (!scope_valid(rules, &claims))
        return refuse(failure, "the token's scope is empty");
    if (!json_member(&claims, rules->subject_claim, &value) || !name_read(&value, ret_user->name))
        return refuse(failure, "the token names no user: see sasl.oauthbearer.sub.claim.name");
    return ERROR_NONE;
}
