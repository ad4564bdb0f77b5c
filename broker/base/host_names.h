/* SPDX-License-Identifier: Apache-2.0 */
/* The addresses of host names, for all threads of the process. getaddrinfo(3) takes as long as a
 * name server likes, so each name has a thread of its own while it is looked up.
 *
 *   host_ask --> starts the name's look-up, or joins it --> wake --> host_answer_get
 *
 * The last addresses of a name are kept, also if they came too late for their question. They serve
 * while a look-up is slow or fails. A name that fails is looked up again until nobody needs it. */
#ifndef BROKER_BASE_HOST_NAMES_H
#define BROKER_BASE_HOST_NAMES_H

#include "base/error.h"
#include "base/list.h"
#include "base/text.h"

#include <netinet/in.h>

enum {
    HOST_NAMES_MAX = 512, /* Then the one that was asked for longest ago is forgotten. */
    HOST_NAME_BYTES = 256,
    HOST_ADDRESSES_MAX = 16,
    HOST_REASON_BYTES = 96,
    HOST_PROMPT_MS =
        200,            /* A connection waits so long for an answer before it uses the last one. */
    HOST_SLOW_MS = 1000 /* A caller that has nothing else to try waits so long. */
};

enum host_family {
    HOST_ANY,
    HOST_USABLE, /* The families in which this machine has an address. */
    HOST_IPV4,
    HOST_IPV6
};

/* An IP address with port 0 and zeroed padding. A value of all zeros means no address. */
union host_address {
    struct sockaddr_in6 six;
    struct sockaddr_in four;
    struct sockaddr any;
};

struct host_answer {
    union host_address addresses[HOST_ADDRESSES_MAX]; /* Of the last look-up that found any. */
    uint32_t count;
    union host_address proven;      /* See host_proved. The name may have left it. */
    bool is_current;                /* The question's own look-up has found the addresses. */
    bool is_gone;                   /* A name server has denied the name since they were found. */
    char reason[HOST_REASON_BYTES]; /* Why the last look-up failed; "": it did not. */
};

/* The caller's, until host_question_end. Zeroed, apart from `wake`. */
struct host_question {
    /* The look-up has ended. On any thread, and it must not call this module. May be NULL. */
    void (*wake)(struct host_question *question);
    struct list link;
    struct host_name *name; /* NULL for an address in numbers, which is answered at once. */
    union host_address number;
    bool is_answered;
};

/* OUT_OF_MEMORY: there is no thread, or HOST_NAMES_MAX names are being looked up. INVALID_CONFIG:
 * the name is too long. */
enum error host_ask(struct host_question *question, const char *host, enum host_family family);

/* `wake` does not come any more. Accepts a question that was never asked, or has ended. */
void host_question_end(struct host_question *question);

/* What is known by now. False: the question's look-up has not ended. */
bool host_answer_get(struct host_question *question, struct host_answer *ret_answer);

/* How long it is worth waiting for a look-up that should end within `limit_ms` of its start. 0 if
 * the name's last one took longer. */
int64_t host_patience_ms(struct host_question *question, int64_t limit_ms);

/* Blocks until the look-up has ended, at most for `wait_ms`. */
void host_wait(struct host_question *question, int64_t wait_ms);

/* Starts a look-up whose answer is needed soon. */
void host_prefetch(const char *host, enum host_family family);

/* A node has proved its identity at this address. `is_despite_name`: the name's own addresses were
 * tried before, so the name is out of date. */
void host_proved(struct host_question *question, const union host_address *address,
                 bool is_despite_name);

/* Adds the addresses as curl takes them: "192.0.2.1,[2001:db8::1]". */
void host_answer_write(const struct host_answer *answer, struct text *text);

bool host_is_number(const char *host);
bool host_address_equals(const union host_address *one, const union host_address *other);

/* Returns the size of the socket address. */
socklen_t host_address_with_port(const union host_address *address, uint16_t port,
                                 struct sockaddr_storage *ret_address);

struct host_trouble {
    const char *host;
    const char *reason;             /* NULL: the name resolves, but is out of date. */
    int64_t lasted_ms, unused_ms;   /* Since it began, and since the name's last question. */
    char address[INET6_ADDRSTRLEN]; /* The one that is used meanwhile; "": there is none. */
};

/* Visits each name whose look-up fails or has not ended, or that is out of date. `visit` must not
 * call this module. If it returns true, the name is watched further. */
void host_trouble_each(bool (*visit)(void *context, const struct host_trouble *trouble),
                       void *context);

#endif
