/* SPDX-License-Identifier: Apache-2.0 */
/* Shortens the long loops of a unit test if TEST_ROUNDS is "short". tests/README.md says which runs
 * set that. A test that is run by hand or by its name has all its rounds. */
#ifndef TESTS_ROUNDS_H
#define TESTS_ROUNDS_H

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

static inline bool rounds_are_short(void)
{
    const char *rounds = getenv("TEST_ROUNDS");
    return rounds != NULL && strcmp(rounds, "short") == 0;
}

/* A long loop counts in these steps. A prime, because loops choose their variants by remainders. */
static inline int round_step(void)
{
    return rounds_are_short() ? 7 : 1;
}

#endif
