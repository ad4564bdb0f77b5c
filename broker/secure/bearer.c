/* SPDX-License-Identifier: Apache-2.0 */
/* Reads OAUTHBEARER's message and a token's claims. */
#include "secure/bearer.h"

#include "config/config.h"
#include "schema/json_document.h"
#include "secure/scram.h"

#include <ctype.h>
#include <stdio.h>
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

static bool is_listed(const char *list, const struct jvalue *value)
{
    struct slice element;
    while (config_list_next(&list, &element)) {
        if (slice_equals(jvalue_string(value), element))
            return true;
    }
    return false;
}

/* One audience, or an array of them. A token for others is refused also where no audience is
 * expected: it was not issued for this cluster. */
static bool audience_fits(const struct bearer_rules *rules, const struct jvalue *claims)
{
    const struct jvalue *audience = jvalue_get(claims, "aud");
    const char *expected = rules->audiences == NULL ? "" : rules->audiences;
    if (audience == NULL)
        return *expected == '\0';
    for (size_t i = 0; i < jvalue_length(audience); i++) {
        if (is_listed(expected, jvalue_at(audience, i)))
            return true;
    }
    return is_listed(expected, audience);
}

/* The whole seconds of a time. False: it is no number, or beyond 64 bits. As a double, INT64_MAX
 * is 2^63. */
static bool time_read(const struct jvalue *claims, const char *name, int64_t *ret_seconds)
{
    const char *text = (const char *)jvalue_number(jvalue_get(claims, name)).data;
    if (text == NULL)
        return false;
    double seconds = strtod(text, NULL);
    if (seconds < -0x1p63 || seconds > 0x1p63)
        return false;
    *ret_seconds = seconds < 0x1p63 ? (int64_t)seconds : INT64_MAX;
    return true;
}

static enum error times_check(const struct bearer_rules *rules, const struct jvalue *claims,
                              int64_t now_ms, int64_t *ret_ends_ms, struct failure *failure)
{
    int64_t ends, issued, begins;
    int64_t latest = now_ms / 1000 + rules->skew_seconds;
    if (!time_read(claims, "exp", &ends))
        return refuse(failure, "the token does not say when it ends (exp)");
    if (ends <= now_ms / 1000 - rules->skew_seconds)
        return refuse(failure, "the token has expired");
    if (rules->life_seconds_max > 0 && ends > latest + rules->life_seconds_max)
        return refuse(failure, "the token ends beyond topicfs.oauthbearer.lifetime.max.seconds");
    if (!time_read(claims, "iat", &issued))
        return refuse(failure, "the token does not say when it was issued (iat)");
    if (jvalue_get(claims, "nbf") != NULL &&
        (!time_read(claims, "nbf", &begins) || begins > latest))
        return refuse(failure, "the token is not valid yet (nbf)");
    if (issued > latest)
        return refuse(failure, "the token was issued in the future: check the clocks (iat)");
    /* A login that ended at once would be of no use, so it gets the rest of the allowed skew. */
    if (ends <= now_ms / 1000 + 1)
        ends += rules->skew_seconds;
    *ret_ends_ms = ends > INT64_MAX / 1000 ? INT64_MAX : ends * 1000;
    return ERROR_NONE;
}

/* Blanks around it do not count. */
static bool name_read(const struct jvalue *value, char ret_name[USER_NAME_BYTES_MAX + 1])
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

static const char *shown(const struct jvalue *value)
{
    return jvalue_is(value, JVALUE_STRING) ? jvalue_text(value)
           : value == NULL                 ? "missing"
                                           : "not a text";
}

static void describe(const struct bearer_rules *rules, const struct jvalue *claims,
                     char ret_text[BEARER_DESCRIPTION_BYTES])
{
    const struct jvalue *audience = jvalue_get(claims, "aud");
    (void)snprintf(
        ret_text, BEARER_DESCRIPTION_BYTES - 1, " (user %.64s, issuer %.100s, audience %s",
        shown(jvalue_get(claims, rules->subject_claim)), shown(jvalue_get(claims, "iss")),
        shown(jvalue_is(audience, JVALUE_ARRAY) ? jvalue_at(audience, 0) : audience));
    size_t size = strlen(ret_text);
    for (size_t i = 1; i < jvalue_length(audience); i++) {
        (void)snprintf(ret_text + size, BEARER_DESCRIPTION_BYTES - 1 - size, ",%s",
                       shown(jvalue_at(audience, i)));
        size = strlen(ret_text);
    }
    memcpy(ret_text + size, ")", sizeof ")");
}

static enum error claims_check(const struct bearer_rules *rules, const struct jvalue *claims,
                               int64_t now_ms, struct bearer_user *ret_user,
                               struct failure *failure)
{
    if (!jvalue_is(claims, JVALUE_OBJECT))
        return refuse(failure, "the token's claims are not readable");
    describe(rules, claims, ret_user->description);
    enum error error = times_check(rules, claims, now_ms, &ret_user->ends_ms, failure);
    if (error != ERROR_NONE)
        return error;
    if (rules->issuer != NULL && rules->issuer[0] != '\0' &&
        !jvalue_is_text(jvalue_get(claims, "iss"), rules->issuer))
        return refuse(failure, "the token is not of sasl.oauthbearer.expected.issuer");
    if (!rules->takes_any_audience && !audience_fits(rules, claims))
        return refuse(failure, "the token is not for sasl.oauthbearer.expected.audience");
    if (!name_read(jvalue_get(claims, rules->subject_claim), ret_user->name))
        return refuse(failure, "the token names no user: see sasl.oauthbearer.sub.claim.name");
    return groups_claim_read(&rules->groups, claims, &ret_user->groups, failure);
}

enum error bearer_claims_check(const struct bearer_rules *rules, struct slice payload,
                               int64_t now_ms, struct bearer_user *ret_user,
                               struct failure *failure)
{
    struct arena arena;
    struct json_document claims;
    arena_init(&arena, JOSE_ARENA_BYTES_MAX);
    enum error error = json_document_parse(payload, &arena, &claims);
    if (error != ERROR_OUT_OF_MEMORY)
        error = claims_check(rules, claims.root, now_ms, ret_user, failure);
    arena_done(&arena);
    return error;
}
