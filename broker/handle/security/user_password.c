/* SPDX-License-Identifier: Apache-2.0 */
/* Salts a password, as Kafka's tools do before they send it. */
#include "handle/security/user_password.h"

#include "wire/api_alter_user_scram_credentials.h"

enum error user_password_fill(struct alter_user_scram_credentials_request *body,
                              struct arena *arena, struct slice user, enum sasl_mechanism mechanism,
                              struct slice password)
{
    struct credential credential = {.mechanism = mechanism,
                                    .iterations = CREDENTIAL_ITERATIONS,
                                    .salt_size = CREDENTIAL_SALT_BYTES};
    uint8_t salted[CREDENTIAL_HASH_BYTES_MAX];
    enum error error = random_letters(credential.salt, credential.salt_size);
    if (error == ERROR_NONE)
        error = credential_salt_password(&credential, password, salted);
    if (error != ERROR_NONE)
        return error;
    struct alter_user_scram_credentials_request_scram_credential_upsertion *upsertion =
        arena_allocate(arena, sizeof *upsertion);
    if (upsertion != NULL) {
        upsertion->name = arena_copy(arena, user);
        upsertion->mechanism = (int8_t)mechanism;
        upsertion->iterations = credential.iterations;
        upsertion->salt = arena_copy(arena, slice_from(credential.salt, credential.salt_size));
        upsertion->salted_password =
            arena_copy(arena, slice_from(salted, credential_hash_bytes(mechanism)));
    }
    secret_wipe(salted, sizeof salted);
    if (upsertion == NULL || slice_is_null(upsertion->name) || slice_is_null(upsertion->salt) ||
        slice_is_null(upsertion->salted_password))
        return ERROR_OUT_OF_MEMORY;
    body->upsertions = upsertion;
    body->upsertions_count = 1;
    return ERROR_NONE;
}
