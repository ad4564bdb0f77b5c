/* SPDX-License-Identifier: Apache-2.0 */
/* A table of names under one mutex, and the threads that look them up. */
#include "base/host_names.h"

#include "base/clock.h"
#include "base/resolver.h"
#include "base/thread.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>

enum {
    RECHECK_MS = 2000, /* Between the look-ups of a name in trouble, */
    WATCH_MS = 600000  /* until nobody has cared about it for so long. */
};

struct host_name {
    char host[HOST_NAME_BYTES]; /* These two stay while it has a thread or questions. */
    enum host_family family;
    struct host_answer answer;
    struct list questions; /* struct host_question.link */
    pthread_cond_t changed;
    bool has_thread;
    bool is_looking;
    bool is_outdated;
    int64_t began_ms, took_ms; /* Of the latest look-up, and of the last one that ended. */
    int64_t asked_ms, watched_ms;
    int64_t troubled_ms; /* Since when it fails or is out of date. */
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct host_name names[HOST_NAMES_MAX];
static uint32_t name_count;

/* ---- addresses ---- */

bool host_address_equals(const union host_address *one, const union host_address *other)
{
    return memcmp(&one->six, &other->six, sizeof one->six) == 0;
}

static void address_text(const union host_address *address, char ret_text[INET6_ADDRSTRLEN])
{
    const void *bytes = address->any.sa_family == AF_INET ? (const void *)&address->four.sin_addr
                                                          : (const void *)&address->six.sin6_addr;
    if (inet_ntop(address->any.sa_family, bytes, ret_text, INET6_ADDRSTRLEN) == NULL)
        ret_text[0] = '\0';
}

void host_answer_write(const struct host_answer *answer, struct text *text)
{
    for (uint32_t i = 0; i < answer->count; i++) {
        char ip[INET6_ADDRSTRLEN];
        bool is_six = answer->addresses[i].any.sa_family == AF_INET6;
        address_text(&answer->addresses[i], ip);
        text_add(text, "%s%s%s%s", i == 0 ? "" : ",", is_six ? "[" : "", ip, is_six ? "]" : "");
    }
}

socklen_t host_address_with_port(const union host_address *address, uint16_t port,
                                 struct sockaddr_storage *ret_address)
{
    union host_address whole = *address;
    whole.six.sin6_port = htons(port); /* An IPv4 address has its port at the same place. */
    *ret_address = (struct sockaddr_storage){0};
    memcpy(ret_address, &whole, sizeof whole);
    return whole.any.sa_family == AF_INET ? sizeof whole.four : sizeof whole.six;
}

static bool answer_has(const struct host_answer *answer, const union host_address *address)
{
    for (uint32_t i = 0; i < answer->count; i++) {
        if (host_address_equals(&answer->addresses[i], address))
            return true;
    }
    return false;
}

/* Blocks, unless `is_number`. */
static void resolve(const char *host, enum host_family family, bool is_number,
                    struct host_answer *ret_answer)
{
    static const int families[] = {AF_UNSPEC, AF_UNSPEC, AF_INET, AF_INET6};
    const struct addrinfo hints = {.ai_family = families[family],
                                   .ai_socktype = SOCK_STREAM,
                                   .ai_flags = is_number            ? AI_NUMERICHOST
                                               : family == HOST_ANY ? 0
                                                                    : AI_ADDRCONFIG};
    struct addrinfo *found = NULL;
    int refused = getaddrinfo(host, "0", &hints, &found);
    /* A minimal system may lack /etc/hosts. No host stands for the loopback addresses. */
    if (refused != 0 && !is_number && strcmp(host, "localhost") == 0)
        refused = getaddrinfo(NULL, "0", &hints, &found);
    *ret_answer = (struct host_answer){0};
    if (refused != 0) {
        ret_answer->is_gone =
            refused == EAI_NONAME || refused == EAI_NODATA || refused == EAI_ADDRFAMILY;
        (void)snprintf(ret_answer->reason, sizeof ret_answer->reason, "%s", gai_strerror(refused));
        return;
    }
    for (const struct addrinfo *one = found; one != NULL && ret_answer->count < HOST_ADDRESSES_MAX;
         one = one->ai_next) {
        if (one->ai_addrlen <= sizeof ret_answer->addresses[0])
            memcpy(&ret_answer->addresses[ret_answer->count++], one->ai_addr, one->ai_addrlen);
    }
    freeaddrinfo(found);
}

/* A denial ends the logins at the last addresses, so it has to come from a name server. */
static void denial_confirm(const char *host, enum host_family family, struct host_answer *answer)
{
    enum resolver_verdict verdict = resolver_ask(host);
    if (verdict == RESOLVER_KNOWS) /* The name server may have come back just now. */
        resolve(host, family, false, answer);
    if (verdict != RESOLVER_FAILS)
        return;
    answer->is_gone = false;
    (void)snprintf(answer->reason, sizeof answer->reason, "%s", gai_strerror(EAI_AGAIN));
}

bool host_is_number(const char *host)
{
    struct host_answer answer;
    resolve(host, HOST_ANY, true, &answer);
    return answer.count > 0;
}

/* ---- a name's thread; all with the mutex held ---- */

static bool is_troubled(const struct host_name *name)
{
    return name->answer.reason[0] != '\0' || name->is_outdated;
}

/* False: the time has come. */
static bool change_wait(struct host_name *name, int64_t until_ms)
{
    const struct timespec until = {.tv_sec = until_ms / 1000, .tv_nsec = until_ms % 1000 * 1000000};
    return pthread_cond_clockwait(&name->changed, &mutex, CLOCK_MONOTONIC, &until) == 0;
}

static void answer_keep(struct host_name *name, const struct host_answer *found)
{
    struct host_answer *kept = &name->answer;
    if (!is_troubled(name))
        name->troubled_ms = name->began_ms;
    memcpy(kept->reason, found->reason, sizeof kept->reason);
    kept->is_gone = found->is_gone || (kept->is_gone && found->count == 0);
    if (found->count > 0) {
        memcpy(kept->addresses, found->addresses, sizeof kept->addresses);
        kept->count = found->count;
        name->is_outdated = name->is_outdated && !answer_has(kept, &kept->proven);
    }
    name->took_ms = clock_now_ms() - name->began_ms;
    name->is_looking = false;
    list_each(struct host_question, question, &name->questions, link) {
        if (!question->is_answered && question->wake != NULL)
            question->wake(question);
        question->is_answered = true;
    }
    (void)pthread_cond_broadcast(&name->changed);
}

static void *name_thread(void *argument)
{
    struct host_name *name = argument;
    (void)pthread_mutex_lock(&mutex);
    while (name->is_looking) {
        struct host_answer found;
        (void)pthread_mutex_unlock(&mutex);
        resolve(name->host, name->family, false, &found);
        (void)pthread_mutex_lock(&mutex);
        if (found.is_gone && name->answer.count > 0) {
            (void)pthread_mutex_unlock(&mutex);
            denial_confirm(name->host, name->family, &found);
            (void)pthread_mutex_lock(&mutex);
        }
        answer_keep(name, &found);
        /* A connection to the last address may last, and then no question finds the name mended. */
        if (!is_troubled(name) || clock_now_ms() - name->watched_ms >= WATCH_MS)
            break;
        for (int64_t until_ms = clock_now_ms() + RECHECK_MS;
             !name->is_looking && change_wait(name, until_ms);)
            ;
        name->is_looking = true;
        name->began_ms = clock_now_ms();
    }
    name->has_thread = false;
    (void)pthread_mutex_unlock(&mutex);
    return NULL;
}

/* False: the system refuses a thread. */
static bool look(struct host_name *name)
{
    name->watched_ms = clock_now_ms();
    if (name->is_looking)
        return true;
    if (!name->has_thread)
        name->has_thread = thread_start(NULL, "lookup", name_thread, name);
    name->is_looking = name->has_thread;
    name->began_ms = name->watched_ms;
    (void)pthread_cond_broadcast(&name->changed);
    return name->is_looking;
}

/* ---- the table ---- */

static void table_lock(void)
{
    (void)pthread_mutex_lock(&mutex);
}

static void table_unlock(void)
{
    (void)pthread_mutex_unlock(&mutex);
}

static void name_reset(struct host_name *name)
{
    name->has_thread = name->is_looking = false;
    list_init(&name->questions);
    (void)pthread_cond_init(&name->changed, NULL);
}

/* A node that goes into the background keeps the answers, and loses the threads. */
static void table_forked(void)
{
    for (uint32_t i = 0; i < name_count; i++)
        name_reset(&names[i]);
    table_unlock();
}

static void fork_watch(void)
{
    (void)pthread_atfork(table_lock, table_unlock, table_forked);
}

/* NULL: all names are in use. */
static struct host_name *name_find(const char *host, enum host_family family)
{
    struct host_name *spare = NULL;
    for (struct host_name *name = names; name < names + name_count; name++) {
        if (name->family == family && strcmp(name->host, host) == 0)
            return name;
        if (!name->has_thread && list_empty(&name->questions) &&
            (spare == NULL || name->asked_ms < spare->asked_ms))
            spare = name;
    }
    if (name_count < HOST_NAMES_MAX)
        spare = &names[name_count++];
    if (spare == NULL)
        return NULL;
    *spare = (struct host_name){.family = family};
    (void)snprintf(spare->host, sizeof spare->host, "%s", host);
    name_reset(spare);
    return spare;
}

/* A node resolves its list at the start, and its first connections need not wait once more. */
static void name_seed(struct host_name *name)
{
    if (name->family != HOST_USABLE || name->answer.count > 0 || is_troubled(name))
        return;
    for (const struct host_name *other = names; other < names + name_count; other++) {
        if (other->family == HOST_ANY && other->answer.count > 0 && !is_troubled(other) &&
            strcmp(other->host, name->host) == 0) {
            name->answer = other->answer;
            name->took_ms = other->took_ms;
        }
    }
}

/* ---- questions ---- */

enum error host_ask(struct host_question *question, const char *host, enum host_family family)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    struct host_answer number;
    if (strlen(host) >= HOST_NAME_BYTES)
        return ERROR_INVALID_CONFIG;
    resolve(host, family, true, &number);
    question->number = number.addresses[0];
    question->is_answered = number.count > 0;
    if (question->is_answered)
        return ERROR_NONE;
    (void)pthread_once(&once, fork_watch);
    table_lock();
    struct host_name *name = name_find(host, family);
    if (name != NULL && look(name)) {
        name_seed(name);
        name->asked_ms = name->watched_ms;
        question->name = name;
        list_push(&name->questions, &question->link);
    }
    table_unlock();
    if (name == NULL)
        return ERROR_OUT_OF_MEMORY;
    return question->name == NULL ? ERROR_OUT_OF_THREADS : ERROR_NONE;
}

void host_question_end(struct host_question *question)
{
    if (question->name == NULL)
        return;
    table_lock();
    list_remove(&question->link);
    table_unlock();
    question->name = NULL;
}

bool host_answer_get(struct host_question *question, struct host_answer *ret_answer)
{
    if (question->name == NULL) {
        *ret_answer =
            (struct host_answer){.addresses = {question->number}, .count = 1, .is_current = true};
        return true;
    }
    table_lock();
    bool is_answered = question->is_answered;
    *ret_answer = question->name->answer;
    table_unlock();
    ret_answer->is_current = is_answered && ret_answer->reason[0] == '\0';
    return is_answered;
}

int64_t host_patience_ms(struct host_question *question, int64_t limit_ms)
{
    const struct host_name *name = question->name;
    if (name == NULL)
        return 0;
    table_lock();
    int64_t left_ms = name->began_ms + limit_ms - clock_now_ms();
    if (question->is_answered || name->took_ms > limit_ms || left_ms < 0)
        left_ms = 0;
    table_unlock();
    return left_ms;
}

void host_wait(struct host_question *question, int64_t wait_ms)
{
    int64_t until_ms = clock_now_ms() + wait_ms;
    table_lock();
    while (!question->is_answered && change_wait(question->name, until_ms))
        ;
    table_unlock();
}

void host_prefetch(const char *host, enum host_family family)
{
    struct host_question question = {0};
    if (host_ask(&question, host, family) == ERROR_NONE) /* The real question reports an error. */
        host_question_end(&question);
}

void host_proved(struct host_question *question, const union host_address *address,
                 bool is_despite_name)
{
    struct host_name *name = question->name;
    if (name == NULL)
        return;
    table_lock();
    if (!is_troubled(name))
        name->troubled_ms = clock_now_ms();
    name->answer.proven = *address;
    name->is_outdated = is_despite_name && !answer_has(&name->answer, address);
    if (name->is_outdated && !name->has_thread)
        (void)look(name);
    table_unlock();
}

/* ---- trouble ---- */

void host_trouble_each(bool (*visit)(void *context, const struct host_trouble *trouble),
                       void *context)
{
    table_lock();
    int64_t now_ms = clock_now_ms();
    for (struct host_name *name = names; name < names + name_count; name++) {
        const struct host_answer *answer = &name->answer;
        struct host_trouble trouble = {.host = name->host,
                                       .reason = answer->reason[0] != '\0' ? answer->reason : NULL,
                                       .lasted_ms = now_ms - name->troubled_ms,
                                       .unused_ms = now_ms - name->asked_ms};
        if (!is_troubled(name) && !name->is_looking)
            continue;
        if (!is_troubled(name)) {
            trouble.reason = "no name server has answered yet";
            trouble.lasted_ms = now_ms - name->began_ms;
        }
        address_text(answer->proven.any.sa_family != AF_UNSPEC ? &answer->proven
                                                               : &answer->addresses[0],
                     trouble.address);
        if (!visit(context, &trouble))
            continue;
        name->watched_ms = now_ms;
        if (!name->has_thread)
            (void)look(name);
    }
    table_unlock();
}
