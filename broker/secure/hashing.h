/* SPDX-License-Identifier: Apache-2.0 */
/* Checks passwords in their order of arrival, with at most half of the node's CPU. Inside the
 * monitor.
 *
 * A right password is remembered as a keyed digest, together with the credentials that it was
 * checked against. So a changed or removed password fits no more. A remembered one still waits for
 * its turn: a quick answer would let a stranger test guesses without paying for them. */
#ifndef BROKER_SECURE_HASHING_H
#define BROKER_SECURE_HASHING_H

#include "base/executor.h"
#include "secure/credential.h"
#include "secure/plain.h"

enum { HASHING_DIGEST_BYTES = 32, HASHING_SETS = 256, HASHING_WAYS = 2 };

struct password_check {
    struct slice password;
    /* One for each SCRAM mechanism, so that the time does not tell which the user has. */
    struct credential credentials[2];
    bool is_disabled[2];                           /* A fit with this credential does not count. */
    char configured[PLAIN_PASSWORD_BYTES_MAX + 1]; /* The user's password in the JAAS text. */
    bool is_configured;
    const bool *is_needless; /* If it is true at its turn, the check ends with CLOSING. */
    /* NONE, SASL_AUTHENTICATION_FAILED, OUT_OF_MEMORY or CLOSING. Never from inside the call. */
    void (*done)(struct password_check *check, enum error error);

    /* The caller leaves these alone. */
    struct hashing *hashing;
    struct work work;
    struct task ending;
    enum error error;
    int64_t took_ns;
    uint8_t digest[HASHING_DIGEST_BYTES];
    bool has_digest;
};

struct hashing {
    struct executor *executor;
    int64_t millicores; /* The CPU that checks of passwords may use. */
    int64_t running;
    struct timer rest;
    struct list waiting;
    bool has_key;
    uint8_t key[HASHING_DIGEST_BYTES];
    uint8_t remembered[HASHING_SETS][HASHING_WAYS][HASHING_DIGEST_BYTES];
};

/* `millicores` is the CPU that the whole node has, in thousandths of a core. */
void hashing_init(struct hashing *hashing, struct executor *executor, int64_t millicores);

/* Without `hashing` the check begins at once, and nothing is remembered. */
void hashing_check(struct hashing *hashing, struct executor *executor,
                   struct password_check *check);

#endif
