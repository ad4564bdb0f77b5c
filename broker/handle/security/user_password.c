/* SPDX-License-Identifier: Apache-2.0 */
/* Salts a password, as Kafka's tools do before they send it. */
#include "handle/security/user_password.h"

#include "base/byteorder.h"
#include "wire/api_alter_user_scram_credentials.h"

enum error user_password_salt(struct slice password, enum sasl_mechanism mechanism,
                              struct salted_password *ret_salted)
{
    struct credential credential = {.mechanism = mechanism,
                                    .iterations = CREDENTIAL_ITERATIONS,
                                    .salt_size = CREDENTIAL_SALT_BYTES};
    enum error error = random_letters(credential.salt, credential.salt_size);
    if (error != ERROR_NONE)
        return error;
    *ret_salted = (struct salted_password){.mechanism = (uint8_t)mechanism};
    store_be32(ret_salted->iterations, CREDENTIAL_ITERATIONS);
    memcpy(ret_salted->salt, credential.salt, sizeof ret_salted->salt);
    return credential_salt_password(&credential, password, ret_salted->hash);
}

enum error user_password_fill(struct alter_user_scram_credentials_request *body,
                              struct arena *arena, struct slice user,
                              const struct salted_password *salted)
{
    struct alter_user_scram_credentials_request_scram_credential_upsertion *upsertion =
        arena_new(arena, sizeof *upsertion);
    upsertion->name = arena_copy(arena, user);
    upsertion->mechanism = (int8_t)salted->mechanism;
    upsertion->iterations = (int32_t)load_be32(salted->iterations);
    upsertion->salt = arena_copy(arena, slice_from(salted->salt, sizeof salted->salt));
    upsertion->salted_password =
        arena_copy(arena, slice_from(salted->hash, credential_hash_bytes(salted->mechanism)));
    if (slice_is_null(upsertion->name) || slice_is_null(upsertion->salt) ||
        slice_is_null(upsertion->salted_password))
        return ERROR_OUT_OF_MEMORY;
    body->upsertions = upsertion;
    body->upsertions_count = 1;
    return ERROR_NONE;
}
