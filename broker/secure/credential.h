/* SPDX-License-Identifier: Apache-2.0 */
/* What is kept of a user's password (RFC 5802): enough to recognise who knows it, not enough to log
 * in with.
 *
 *   password --salt, iterations--> salted password --> client key --hash--> stored key
 *                                                 '--> server key
 *
 * The catalog keeps one for each mechanism, in the text that Apache Kafka writes. Pure, but for
 * credential_make's salt. */
#ifndef BROKER_SECURE_CREDENTIAL_H
#define BROKER_SECURE_CREDENTIAL_H

#include "base/error.h"
#include "base/slice.h"

/* The first two are the numbers of Kafka's ScramMechanism. */
enum sasl_mechanism {
    SASL_SCRAM_SHA_256 = 1,
    SASL_SCRAM_SHA_512 = 2,
    SASL_PLAIN = 3,
    SASL_OAUTHBEARER = 4,
    SASL_GSSAPI = 5,
    SASL_MECHANISM_LAST = SASL_GSSAPI
};

/* False: not one of ours. */
bool sasl_mechanism_find(struct slice name, enum sasl_mechanism *ret_mechanism);
const char *sasl_mechanism_name(enum sasl_mechanism mechanism);

enum {
    CREDENTIAL_HASH_BYTES_MAX = 64,
    CREDENTIAL_SALT_BYTES = 26, /* Of those made here: as long as those Kafka's tools make. */
    CREDENTIAL_SALT_BYTES_MAX = 128,
    CREDENTIAL_ITERATIONS_MIN = 4096, /* Kafka's bounds (ScramMechanism, ScramControlManager). */
    CREDENTIAL_ITERATIONS_MAX = 16384,
    CREDENTIAL_ITERATIONS = 8192, /* Of those made here. */
    CREDENTIAL_TEXT_BYTES = 512,
    USER_NAME_BYTES_MAX = 255
};

struct credential {
    enum sasl_mechanism mechanism; /* One of the SCRAM ones. */
    bool is_pretended;             /* By credential_pretend. Its keys are new each time. */
    int32_t iterations;
    uint8_t salt[CREDENTIAL_SALT_BYTES_MAX];
    size_t salt_size;
    uint8_t stored_key[CREDENTIAL_HASH_BYTES_MAX];
    uint8_t server_key[CREDENTIAL_HASH_BYTES_MAX];
};

/* 32 or 64. */
size_t credential_hash_bytes(enum sasl_mechanism mechanism);

/* HMAC(key, a | b | c) and the plain hash with the mechanism's hash function. OUT_OF_MEMORY. */
enum error credential_hmac(enum sasl_mechanism mechanism, struct slice key, struct slice message,
                           uint8_t ret_hash[CREDENTIAL_HASH_BYTES_MAX]);
enum error credential_hash(enum sasl_mechanism mechanism, struct slice message,
                           uint8_t ret_hash[CREDENTIAL_HASH_BYTES_MAX]);

/* Of a password, with a new salt. Takes milliseconds. OUT_OF_MEMORY. */
enum error credential_make(enum sasl_mechanism mechanism, struct slice password,
                           struct credential *ret_credential);

/* The salted password: salt, iterations and mechanism of `credential` are set. Takes milliseconds.
 * OUT_OF_MEMORY. */
enum error credential_salt_password(const struct credential *credential, struct slice password,
                                    uint8_t ret_salted[CREDENTIAL_HASH_BYTES_MAX]);

/* Of a salted password, as AlterUserScramCredentials brings it: salt, iterations and mechanism of
 * `credential` are set, the keys are filled in. OUT_OF_MEMORY. */
enum error credential_fill_keys(struct credential *credential, struct slice salted_password);

/* Stands in for a user who does not exist, so that he costs and answers what others do: always the
 * same salt for the same name, and no password fits. OUT_OF_MEMORY. */
enum error credential_pretend(enum sasl_mechanism mechanism, struct slice secret, struct slice user,
                              struct credential *ret_credential);

/* Whether it is the password's. Takes milliseconds, as long for a wrong one. NONE,
 * SASL_AUTHENTICATION_FAILED, OUT_OF_MEMORY. */
enum error credential_check(const struct credential *credential, struct slice password);

/* "salt=...,stored_key=...,server_key=...,iterations=4096" and back; false: not of that form. */
void credential_format(const struct credential *credential, char ret_text[CREDENTIAL_TEXT_BYTES]);
bool credential_parse(enum sasl_mechanism mechanism, struct slice text,
                      struct credential *ret_credential);

/* The value of topicfs.scram.credentials has a line "MECHANISM USER CREDENTIAL" for each user and
 * mechanism. This adds the lines of a user whose name has no blank. OUT_OF_MEMORY. */
struct text;
enum error credential_list_add(struct text *list, struct slice user, struct slice password);

/* Reads the whole list, so that the time does not tell who is in it. `list` may be NULL. */
bool credential_list_find(const char *list, enum sasl_mechanism mechanism, struct slice user,
                          struct credential *ret_credential);

/* Fills `size` bytes with random letters and digits. OUT_OF_MEMORY: the system has none to give. */
enum error random_letters(uint8_t *ret_letters, size_t size);

/* Wipes what was secret. */
void secret_wipe(void *bytes, size_t size);

#endif
