/* SPDX-License-Identifier: Apache-2.0 */
/* Answers getaddrinfo(3) for the names that end in ".test". A process remembers the addresses of a
 * name, so each test takes a name of its own. */
#ifndef TESTS_BASE_NAME_SERVER_H
#define TESTS_BASE_NAME_SERVER_H

/* Answers besides an address in numbers. */
#define NAME_HANGS "hangs" /* Until the name gets another answer. */
#define NAME_FAILS "fails"
#define NAME_IS_GONE "gone"
#define NAME_SEEMS_GONE "seems gone" /* The name server fails, and the next source denies it. */

/* Both texts are borrowed for good. */
void name_set(const char *host, const char *answer);

/* The look-ups of the name that have begun. */
int name_lookups(const char *host);

/* Waits until a look-up of the name has ended, so that its answer is known. */
void name_settle(const char *host, int family);

#endif
