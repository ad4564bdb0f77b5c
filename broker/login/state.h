/* SPDX-License-Identifier: Apache-2.0 */
/* The inside of a login, for the files of this folder. Properties do not change after login_finish.
 */
#ifndef BROKER_LOGIN_STATE_H
#define BROKER_LOGIN_STATE_H

#include "base/text.h"
#include "login/login.h"
#include "secure/credential.h"

#include <pthread.h>
#include <stdatomic.h>

struct login_property {
    struct login_property *next;
    char *key, *value;
};

enum login_mechanism { LOGIN_NONE, LOGIN_PLAIN, LOGIN_SCRAM, LOGIN_OAUTHBEARER, LOGIN_GSSAPI };

/* A broker's SCRAM salt may be longer than a node's: Redpanda's has 130 bytes. */
struct login_salt {
    int32_t iterations;
    size_t size;
    uint8_t bytes[1024];
};

struct login {
    struct login_property *properties;
    uint32_t property_count;
    char *directory; /* Relative paths begin here. NULL: it has no name. */
    bool has_java_properties;

    struct tls_client *tls; /* NULL: no TLS. */
    enum login_mechanism mechanism;
    const char *mechanism_name;
    struct oauthbearer *oauthbearer; /* These two are NULL with another mechanism. */
    struct kerberos *kerberos;
    atomic_bool has_greeted; /* A broker has taken a request of this client. */

    pthread_mutex_t mutex; /* Guards the salted password. */
    struct login_salt salt;
    uint8_t salted[CREDENTIAL_HASH_BYTES_MAX];
};

/* Replaces the value of a key that has its main name. Nothing is checked. */
enum error login_store(struct login *login, struct slice key, struct slice value,
                       struct failure *failure);
bool login_value_is(const struct login *login, const char *key, const char *value);
void login_properties_free(struct login *login);

/* Reads to the end, at most 1 MiB, and puts a NUL behind it. Free it with secret_text_done. */
enum error login_file_load(const char *file, struct text *ret_text, struct failure *failure);

/* Wipes and frees. Reserve the room first: a text that grows leaves copies behind. */
void secret_text_done(struct text *text);

/* Copies the options of sasl.jaas.config to the properties that mean the same and are not set. */
enum error jaas_login_apply(struct login *login, struct failure *failure);

/* Says which lines replace Java's plugin for the IAM of AWS. Returns INVALID_CONFIG. */
enum error login_refuse_aws(struct failure *failure);

#endif
