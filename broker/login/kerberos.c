/* SPDX-License-Identifier: Apache-2.0 */
/* GSSAPI (RFC 4752) as a client. */
#include "base/clock.h"
#include "base/memory.h"
#include "login/command.h"
#include "login/sasl.h"
#include "secure/gss_library.h"

#define KINIT_KEY "sasl.kerberos.kinit.cmd"
#define RELOGIN_KEY "sasl.kerberos.min.time.before.relogin"

enum { ROUNDS_MAX = 8, RELOGIN_MS = 60000 };

struct kerberos {
    struct gss gss;
    struct text kinit; /* Empty: no command is run. */
    int64_t relogin_ms;
    struct text keytab; /* Empty: the tickets come from a cache. */
    char cache[48];     /* For the keytab's tickets: the user's own cache stays as it is. */

    pthread_mutex_t mutex; /* One greeting at a time gets tickets. It guards the rest. */
    int64_t kinit_ms;      /* When the command is due. */
};

/* ---- the properties ---- */

/* Replaces each %{KEY} by its value, as librdkafka does. */
static enum error kinit_expand(const struct login *login, const char *command, struct text *kinit,
                               struct failure *failure)
{
    for (const char *open; (open = strstr(command, "%{")) != NULL;) {
        char key[80];
        size_t size = strcspn(open + 2, "}");
        (void)snprintf(key, sizeof key, "%.*s", (int)size, open + 2);
        const char *value = login_value(login, key);
        if (value == NULL && strcmp(key, "sasl.kerberos.principal") == 0)
            value = "kafkaclient";
        if (value == NULL && strcmp(key, "sasl.kerberos.service.name") == 0)
            value = "kafka";
        if (value == NULL || open[2 + size] != '}')
            return failure_because(failure, ERROR_INVALID_CONFIG,
                                   KINIT_KEY ": Property not available: \"%s\"", key);
        text_add(kinit, "%.*s%s", (int)(open - command), command, value);
        command = open + size + 3;
    }
    text_add(kinit, "%s", command);
    return ERROR_NONE;
}

static enum error source_choose(const struct login *login, struct kerberos *kerberos,
                                struct failure *failure)
{
    const char *command = login_value(login, KINIT_KEY),
               *interval = login_value(login, RELOGIN_KEY);
    const char *keytab = login_value(login, "sasl.kerberos.keytab");
    const char *uses_keytab = login_value(login, "jaas.useKeyTab");
    char *end = NULL;
    kerberos->relogin_ms = interval == NULL ? RELOGIN_MS : strtoll(interval, &end, 10);
    if (kerberos->relogin_ms < 0 || kerberos->relogin_ms > INT32_MAX ||
        (end != NULL && *end != '\0'))
        return failure_because(failure, ERROR_INVALID_CONFIG, RELOGIN_KEY " is no number of ms");
    /* Java's command is only the path of kinit, to renew a ticket of the cache. */
    bool is_java = login_value(login, "sasl.jaas.config") != NULL;
    if (!is_java && kerberos->relogin_ms == 0)
        return ERROR_NONE;
    if (!is_java && command != NULL)
        return kinit_expand(login, command, &kerberos->kinit, failure);
    if (keytab == NULL || (uses_keytab != NULL && strcasecmp(uses_keytab, "true") != 0))
        return ERROR_NONE;
    if (keytab[0] != '/' && strchr(keytab, ':') == NULL && login->directory != NULL)
        text_add(&kerberos->keytab, "%s/", login->directory);
    text_add(&kerberos->keytab, "%s",
             keytab + (strncmp(keytab, "file:", strlen("file:")) == 0 ? strlen("file:") : 0));
    (void)snprintf(kerberos->cache, sizeof kerberos->cache, "MEMORY:topicfs-%p", (void *)kerberos);
    return ERROR_NONE;
}

enum error kerberos_prepare(struct login *login, struct failure *failure)
{
    struct kerberos *kerberos = memory_new(sizeof *kerberos);
    login->kerberos = kerberos;
    (void)pthread_mutex_init(&kerberos->mutex, NULL);
    enum error error = source_choose(login, kerberos, failure);
    if (error == ERROR_NONE && (kerberos->kinit.failed || kerberos->keytab.failed))
        error = failure_at(failure, ERROR_OUT_OF_MEMORY, "SASL");
    return error == ERROR_NONE
               ? gss_library_load(&kerberos->gss, "sasl.mechanism=GSSAPI, the default,", failure)
               : error;
}

void kerberos_free(struct kerberos *kerberos)
{
    if (kerberos == NULL)
        return;
    secret_text_done(&kerberos->kinit);
    text_done(&kerberos->keytab);
    (void)pthread_mutex_destroy(&kerberos->mutex);
    memory_free(kerberos);
}

/* ---- the exchange ---- */

struct attempt {
    struct sasl *sasl;
    const struct gss *gss;
    uint32_t minor;
    void *user, *service, *credential, *context;
    struct gss_buffer output;
    bool is_complete;
};

static enum error status_check(struct attempt *attempt, uint32_t major)
{
    enum { KDC_UNREACHABLE = -1765328228 };
    if (major >> GSS_ERRORS_SHIFT == 0)
        return ERROR_NONE;
    uint32_t minor = attempt->minor;
    char said[200], words[200];
    gss_status_text(attempt->gss, major, minor, said, sizeof said);
    (void)sasl_quote(slice_of(said), words, sizeof words);
    return failure_because(attempt->sasl->conversation->failure,
                           minor == (uint32_t)KDC_UNREACHABLE ? ERROR_NETWORK
                                                              : ERROR_SASL_AUTHENTICATION_FAILED,
                           "Kerberos: %s", words);
}

static enum error name_import(struct attempt *attempt, const char *name, const struct gss_oid *kind,
                              void **ret_name)
{
    struct gss_buffer buffer = {strlen(name), name};
    return status_check(attempt,
                        attempt->gss->import_name(&attempt->minor, &buffer, kind, ret_name));
}

static enum error credential_acquire(struct attempt *attempt)
{
    const struct login *login = attempt->sasl->login;
    const struct kerberos *kerberos = login->kerberos;
    const char *principal = login_value(login, "sasl.kerberos.principal");
    const char *pairs[][2] = {{"ccache", login_value(login, "sasl.kerberos.ticket.cache")},
                              {"client_keytab", kerberos->keytab.bytes}};
    struct gss_store store = {.count = 1, .pairs = pairs};
    enum error error = ERROR_NONE;
    if (kerberos->keytab.size > 0) {
        pairs[0][1] = kerberos->cache;
        store.count = 2;
    } else if (pairs[0][1] == NULL) {
        return ERROR_NONE;
    }
    if (principal != NULL)
        error = name_import(attempt, principal, &gss_principal_name, &attempt->user);
    if (error != ERROR_NONE)
        return error;
    error = status_check(attempt,
                         attempt->gss->acquire_cred_from(&attempt->minor, attempt->user, UINT32_MAX,
                                                         &gss_only_kerberos, GSS_INITIATE, &store,
                                                         &attempt->credential, NULL, NULL));
    return error == ERROR_NONE ? ERROR_NONE
                               : failure_at(attempt->sasl->conversation->failure, error, "%s",
                                            pairs[store.count - 1][1]);
}

static enum error context_step(struct attempt *attempt, struct slice answer)
{
    struct gss_buffer input = {answer.size, answer.data};
    uint32_t major = attempt->gss->init_sec_context(
        &attempt->minor, attempt->credential, &attempt->context, attempt->service, &gss_kerberos_5,
        GSS_MUTUAL | GSS_SEQUENCE | GSS_INTEGRITY, 0, NULL, &input, NULL, &attempt->output, NULL,
        NULL);
    attempt->is_complete = (major & GSS_CONTINUE_NEEDED) == 0;
    return status_check(attempt, major);
}

/* Under the mutex. As in librdkafka, a failed command matters only if the cache has no ticket. */
static enum error tickets_get(struct attempt *attempt)
{
    const struct login *login = attempt->sasl->login;
    struct kerberos *kerberos = login->kerberos;
    struct conversation run = *attempt->sasl->conversation;
    struct failure problem = {0};
    run.failure = &problem;
    if (kerberos->kinit.size > 0 && clock_now_ms() >= kerberos->kinit_ms) {
        struct text output = {0};
        run.deadline_ms -= (run.deadline_ms - clock_now_ms()) / 2;
        if (command_run(login, KINIT_KEY, kerberos->kinit.bytes, &run, &output) == ERROR_NONE)
            kerberos->kinit_ms = clock_now_ms() + kerberos->relogin_ms;
        secret_text_done(&output);
    }
    enum error error = credential_acquire(attempt);
    if (error == ERROR_NONE)
        error = context_step(attempt, SLICE_NULL);
    if (error != ERROR_NONE)
        kerberos->kinit_ms = 0;
    if (error == ERROR_NONE || problem.code == ERROR_NONE)
        return error;
    return failure_at(attempt->sasl->conversation->failure, error, "%.150s", problem.where);
}

static enum error output_send(struct attempt *attempt, struct slice *ret_answer)
{
    struct gss_buffer *output = &attempt->output;
    enum error error = sasl_step(
        attempt->sasl, output->size == 0 ? SLICE_EMPTY : slice_from(output->bytes, output->size),
        ret_answer);
    (void)attempt->gss->release_buffer(&attempt->minor, output);
    return error;
}

/* Kafka protects nothing by Kerberos after the login, so the client chooses no security layer. */
static enum error layer_choose(struct attempt *attempt, struct slice offer)
{
    const struct gss *gss = attempt->gss;
    const uint8_t choice[GSS_LAYER_BYTES] = {GSS_NO_LAYER};
    struct gss_buffer input = {offer.size, offer.data}, *output = &attempt->output;
    enum error error = status_check(
        attempt, gss->unwrap(&attempt->minor, attempt->context, &input, output, NULL, NULL));
    if (error != ERROR_NONE)
        return error;
    if (output->size != GSS_LAYER_BYTES || (*(const uint8_t *)output->bytes & GSS_NO_LAYER) == 0)
        return failure_because(attempt->sasl->conversation->failure,
                               ERROR_SASL_AUTHENTICATION_FAILED,
                               "Kerberos: the broker insists on a security layer");
    (void)gss->release_buffer(&attempt->minor, output);
    input = (struct gss_buffer){sizeof choice, choice};
    error = status_check(attempt,
                         gss->wrap(&attempt->minor, attempt->context, 0, 0, &input, NULL, output));
    return error == ERROR_NONE ? output_send(attempt, NULL) : error;
}

static enum error exchange(struct attempt *attempt)
{
    struct sasl *sasl = attempt->sasl;
    struct kerberos *kerberos = sasl->login->kerberos;
    const char *service = login_value(sasl->login, "sasl.kerberos.service.name");
    struct slice answer = SLICE_NULL;
    char name[512];
    (void)snprintf(name, sizeof name, "%s@%s", service == NULL ? "kafka" : service, sasl->host);
    enum error error = name_import(attempt, name, &gss_service_name, &attempt->service);
    if (error == ERROR_NONE)
        error = conversation_lock(sasl->conversation, &kerberos->mutex, "a request to the KDC");
    if (error != ERROR_NONE)
        return error;
    error = tickets_get(attempt);
    (void)pthread_mutex_unlock(&kerberos->mutex);
    for (int round = 0; error == ERROR_NONE && round < ROUNDS_MAX; round++) {
        error = output_send(attempt, &answer);
        if (error == ERROR_NONE && attempt->is_complete)
            return layer_choose(attempt, answer);
        if (error == ERROR_NONE)
            error = context_step(attempt, answer);
    }
    return error != ERROR_NONE
               ? error
               : failure_because(sasl->conversation->failure, ERROR_SASL_AUTHENTICATION_FAILED,
                                 "Kerberos: the exchange does not end");
}

enum error kerberos_log_in(struct sasl *sasl)
{
    const struct gss *gss = &sasl->login->kerberos->gss;
    struct attempt attempt = {.sasl = sasl, .gss = gss};
    enum error error = exchange(&attempt);
    (void)gss->release_buffer(&attempt.minor, &attempt.output);
    if (attempt.context != NULL)
        (void)gss->delete_sec_context(&attempt.minor, &attempt.context, NULL);
    if (attempt.credential != NULL)
        (void)gss->release_cred(&attempt.minor, &attempt.credential);
    if (attempt.user != NULL)
        (void)gss->release_name(&attempt.minor, &attempt.user);
    if (attempt.service != NULL)
        (void)gss->release_name(&attempt.minor, &attempt.service);
    return error;
}
