/* SPDX-License-Identifier: Apache-2.0 */
/* libFuzzer target: what a client with OAUTHBEARER sends, and what a provider of keys answers.
 *
 * The input is each of them: the client's message, the token in it, the token's claims, and the set
 * of keys. The keys that tokens are checked with are RFC 7517's example: nobody can sign. */
#include "base/assertion.h"
#include "secure/bearer.h"
#include "secure/jws.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char example[] =
    "{\"keys\":[{\"kty\":\"EC\",\"crv\":\"P-256\","
    "\"x\":\"MKBCTNIcKUSDii11ySs3526iDZ8AiTo7Tu6KPAqv7D4\","
    "\"y\":\"4Etl6SRW2YiLUrN5vfvVHuhp7x8PxltmWWlbbM4IFyM\",\"kid\":\"1\"}]}";

static void token_try(struct slice token, const struct jwks *keys)
{
    struct slice payload;
    struct failure failure = {0};
    uint8_t *room = malloc(token.size + 1);
    ASSERT(room != NULL);
    ASSERT(jws_check(token, keys, room, &payload, &failure) != ERROR_NONE);
    free(room);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct bearer_rules rules = {.audiences = "kafka", .subject_claim = "sub"};
    struct slice input = slice_from(data, size);
    struct jwks *keys, *sent;
    struct bearer bearer;
    struct bearer_user user;
    if (size == 0)
        return 0;
    ASSERT(jwks_parse(slice_of(example), &keys, NULL) == ERROR_NONE);
    token_try(input, keys);
    if (bearer_parse(input, &bearer))
        token_try(bearer.token, keys);
    if (bearer_claims_check(&rules, input, 1000000000, &user, NULL) == ERROR_NONE)
        ASSERT(user.name[0] != '\0' && memchr(user.name, '\0', sizeof user.name) != NULL);
    if (jwks_parse(input, &sent, NULL) == ERROR_NONE)
        jwks_unref(sent);
    jwks_unref(keys);
    return 0;
}
