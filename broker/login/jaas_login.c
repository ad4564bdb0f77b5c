/* SPDX-License-Identifier: Apache-2.0 */
/* Java keeps a login in the options of a JAAS entry. They become the properties of librdkafka. */
#include "base/memory.h"
#include "login/state.h"
#include "secure/jaas.h"

enum { OPTIONS_MAX = 100 };

static const char *const meanings[][2] = {
    {"username", "sasl.username"},
    {"password", "sasl.password"},
    {"tokenauth", "sasl.scram.tokenauth"},
    {"clientId", "sasl.oauthbearer.client.id"},
    {"clientSecret", "sasl.oauthbearer.client.secret"},
    {"scope", "sasl.oauthbearer.scope"},
    {"ssl.truststore.location", "https.ca.location"},
    {"ssl.truststore.password", "https.ca.password"},
    {"ssl.truststore.certificates", "https.ca.pem"},
    /* Strimzi's names. */
    {"oauth.client.id", "sasl.oauthbearer.client.id"},
    {"oauth.client.secret", "sasl.oauthbearer.client.secret"},
    {"oauth.scope", "sasl.oauthbearer.scope"},
    {"oauth.token.endpoint.uri", "sasl.oauthbearer.token.endpoint.url"},
    {"oauth.access.token.location", "sasl.oauthbearer.token.location"},
    {"oauth.ssl.truststore.location", "https.ca.location"},
    {"oauth.ssl.truststore.password", "https.ca.password"},
    {"oauth.ssl.truststore.certificates", "https.ca.pem"},
    {"serviceName", "sasl.kerberos.service.name"},
    {"principal", "sasl.kerberos.principal"},
    {"keyTab", "sasl.kerberos.keytab"},
    {"ticketCache", "sasl.kerberos.ticket.cache"},
};

struct copying {
    struct login *login;
    const char *jaas;
    char *value; /* As large as `jaas`. */
    uint32_t count;
    enum error error;
    struct failure *failure;
};

static enum error option_store(struct copying *copying, const char *name)
{
    struct login *login = copying->login;
    struct slice value = slice_of(copying->value);
    for (size_t i = 0; i < sizeof meanings / sizeof meanings[0]; i++) {
        const char *key = meanings[i][1];
        if (strcmp(name, meanings[i][0]) != 0 || login_value(login, key) != NULL)
            continue;
        /* Between quotes a blank at the end is a part of the password. */
        if (strcmp(name, "password") == 0 || strcmp(name, "username") == 0)
            return login_store(login, slice_of(key), value, copying->failure);
        return login_put(login, key, copying->value, copying->failure);
    }
    char key[200];
    (void)snprintf(key, sizeof key, "jaas.%s", name);
    return login_store(login, slice_of(key), value, copying->failure);
}

static void option_copy(void *context, const char *name)
{
    struct copying *copying = context;
    if (copying->error != ERROR_NONE)
        return;
    if (++copying->count > OPTIONS_MAX)
        copying->error = failure_because(copying->failure, ERROR_INVALID_CONFIG,
                                         "there are more than %d options", OPTIONS_MAX);
    else if (jaas_option(copying->jaas, name, copying->value, strlen(copying->jaas) + 1) ==
             ERROR_NONE)
        copying->error = option_store(copying, name);
}

static void entry_note(void *context, struct slice section, struct slice module, struct slice entry)
{
    struct slice *found = context;
    (void)module;
    if (slice_is_null(*found) && slice_equals_text(section, "KafkaClient"))
        *found = entry;
}

/* The section KafkaClient of the file that KAFKA_OPTS names to Java. */
static enum error file_apply(struct login *login, struct failure *failure)
{
    static const char flag[] = "-Djava.security.auth.login.config=";
    const char *options = getenv("KAFKA_OPTS");
    const char *named = options == NULL ? NULL : strstr(options, flag);
    if (named == NULL)
        return ERROR_NONE;
    char path[4096];
    struct text text = {0};
    struct slice entry = SLICE_NULL;
    uint32_t line;
    named += strlen(flag);
    (void)snprintf(path, sizeof path, "%.*s", (int)strcspn(named, " \t\n"), named);
    enum error error = login_file_load(path, &text, failure);
    if (error != ERROR_NONE)
        return error;
    bool is_whole = jaas_file_each(text.bytes, entry_note, &entry, &line);
    if (!slice_is_null(entry))
        error = login_store(login, slice_of("sasl.jaas.config"), entry, failure);
    else if (!is_whole)
        error = failure_because(failure, ERROR_INVALID_CONFIG, "%s, line %u: this is not JAAS",
                                path, line);
    secret_text_done(&text);
    return error;
}

enum error jaas_login_apply(struct login *login, struct failure *failure)
{
    enum error error = ERROR_NONE;
    bool needs_password = login->mechanism == LOGIN_PLAIN || login->mechanism == LOGIN_SCRAM;
    if (login_value(login, "sasl.jaas.config") == NULL &&
        (needs_password ? login_value(login, "sasl.password") == NULL : login->has_java_properties))
        error = file_apply(login, failure);
    const char *jaas = login_value(login, "sasl.jaas.config");
    if (error != ERROR_NONE || jaas == NULL)
        return error;
    struct failure fault = {0};
    if (jaas_check(jaas, &fault) == JAAS_INVALID)
        return failure_because(failure, ERROR_INVALID_CONFIG, "sasl.jaas.config: %s", fault.where);
    struct copying copying = {.login = login,
                              .jaas = jaas,
                              .value = memory_allocate(strlen(jaas) + 1),
                              .failure = failure};
    if (copying.value == NULL)
        return failure_at(failure, ERROR_OUT_OF_MEMORY, "sasl.jaas.config");
    jaas_names_each(jaas, option_copy, &copying);
    secret_wipe(copying.value, strlen(jaas));
    memory_free(copying.value);
    return copying.error == ERROR_NONE ? ERROR_NONE
                                       : failure_at(failure, copying.error, "sasl.jaas.config");
}
