/* SPDX-License-Identifier: Apache-2.0 */
/* A password that somebody typed, as AlterUserScramCredentials takes it. */
#ifndef BROKER_HANDLE_USER_PASSWORD_H
#define BROKER_HANDLE_USER_PASSWORD_H

#include "secure/credential.h"

struct alter_user_scram_credentials_request;
struct arena;
struct broker;

/* NONE, or why no credential of this user can be changed (user_credentials.c). */
enum error user_change_problem(struct slice user, const char **ret_reason);

/* Only bytes: the mount hands it to the next program, which may be of another release. */
struct salted_password {
    uint8_t mechanism; /* enum sasl_mechanism. */
    uint8_t iterations[4];
    uint8_t salt[CREDENTIAL_SALT_BYTES];
    uint8_t hash[CREDENTIAL_HASH_BYTES_MAX];
};

/* Takes milliseconds. */
enum error user_password_salt(struct slice password, enum sasl_mechanism mechanism,
                              struct salted_password *ret_salted);

/* Fills in the one upsertion: what the request needs is copied into the arena. OUT_OF_MEMORY. */
enum error user_password_fill(struct alter_user_scram_credentials_request *body,
                              struct arena *arena, struct slice user,
                              const struct salted_password *salted);

#endif
