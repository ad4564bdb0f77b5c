/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the options of Krb5LoginModule, and lists the keytab with MIT's library. */
#include "secure/keytab.h"

#include "secure/jaas.h"
#include "secure/kerberos_rules.h"

#include <stdio.h>
#include <strings.h>
#include <unistd.h>

/* False: the option is missing, empty or too long. */
static bool option_read(const struct config_set *config, const char *listener, const char *name,
                        char ret_value[KEYTAB_NAME_BYTES])
{
    const char *jaas = config_listener_value(config, listener, KEYTAB_JAAS_KEY);
    return jaas != NULL && jaas_option(jaas, name, ret_value, KEYTAB_NAME_BYTES) == ERROR_NONE &&
           ret_value[0] != '\0';
}

bool keytab_is_named(const struct config_set *config, const char *listener)
{
    char path[KEYTAB_NAME_BYTES];
    return option_read(config, listener, "keyTab", path);
}

/* Kafka serves the service of its principal, and uses the other two settings only as a client. */
static void service_choose(const struct config_set *config, const char *listener,
                           char ret_service[KEYTAB_NAME_BYTES])
{
    const char *name = config_listener_value(config, listener, "sasl.kerberos.service.name");
    if (option_read(config, listener, "principal", ret_service) && strchr(ret_service, '/') != NULL)
        ret_service[strcspn(ret_service, "/")] = '\0';
    else if (!option_read(config, listener, "serviceName", ret_service))
        (void)snprintf(ret_service, KEYTAB_NAME_BYTES, "%s",
                       name == NULL || name[0] == '\0' ? "kafka" : name);
}

struct survey {
    const struct krb5 *krb5;
    void *context;
    const char *host;
    struct keytab *keytab;
    bool has_service;
    char other[100]; /* A principal of another service, for the refusal. */
};

static void principal_note(struct survey *survey, const char *principal)
{
    struct keytab *keytab = survey->keytab;
    struct kerberos_name name;
    if (!kerberos_name_parse(slice_of(principal), &name) || slice_is_null(name.second) ||
        !slice_equals_text(name.first, keytab->service)) {
        (void)snprintf(survey->other, sizeof survey->other, "%s", principal);
        return;
    }
    survey->has_service = true;
    if (name.second.size == strlen(survey->host) &&
        strncasecmp((const char *)name.second.data, survey->host, name.second.size) == 0)
        keytab->has_host = true;
    if (keytab->default_realm[0] == '\0')
        (void)snprintf(keytab->default_realm, sizeof keytab->default_realm, "%.*s",
                       SLICE_PRINT(name.realm));
}

/* Returns the library's error code. */
static int32_t entries_list(struct survey *survey, void *file)
{
    enum { KEYTAB_END = -1765328202 };
    const struct krb5 *krb5 = survey->krb5;
    void *context = survey->context, *cursor;
    struct krb5_entry entry;
    int32_t code = krb5->kt_start_seq_get(context, file, &cursor);
    if (code != 0)
        return code;
    while (code == 0 && (code = krb5->kt_next_entry(context, file, &entry, &cursor)) == 0) {
        char *principal;
        code = krb5->unparse_name(context, entry.principal, &principal);
        if (code == 0) {
            principal_note(survey, principal);
            krb5->free_unparsed_name(context, principal);
        }
        (void)krb5->free_keytab_entry_contents(context, &entry);
    }
    (void)krb5->kt_end_seq_get(context, file, &cursor);
    return code == KEYTAB_END ? 0 : code;
}

static enum error code_check(const struct survey *survey, int32_t code, const char *file,
                             struct failure *failure)
{
    if (code == 0)
        return ERROR_NONE;
    const char *words = survey->krb5->get_error_message(survey->context, code);
    (void)failure_because(failure, ERROR_INVALID_CONFIG, "cannot read %s: %s", file, words);
    survey->krb5->free_error_message(survey->context, words);
    return ERROR_INVALID_CONFIG;
}

static enum error files_read(struct survey *survey, const char *path, struct failure *failure)
{
    const struct krb5 *krb5 = survey->krb5;
    char *realm;
    void *file;
    int32_t code = krb5->init_context(&survey->context);
    if (code != 0)
        return code_check(survey, code, "krb5.conf", failure);
    if (krb5->get_default_realm(survey->context, &realm) == 0) {
        (void)snprintf(survey->keytab->default_realm, KEYTAB_NAME_BYTES, "%s", realm);
        krb5->free_default_realm(survey->context, realm);
    }
    code = krb5->kt_resolve(survey->context, survey->keytab->name, &file);
    if (code == 0) {
        code = entries_list(survey, file);
        (void)krb5->kt_close(survey->context, file);
    }
    enum error error = code_check(survey, code, path, failure);
    krb5->free_context(survey->context);
    return error;
}

enum error keytab_survey(const struct gss *gss, const struct config_set *config,
                         const char *listener, const char *host, struct keytab *ret_keytab,
                         struct failure *failure)
{
    static const char scheme[] = "FILE:";
    char option[KEYTAB_NAME_BYTES];
    if (!option_read(config, listener, "keyTab", option))
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "GSSAPI needs " KEYTAB_JAAS_KEY
                               "=Krb5LoginModule required keyTab=\"PATH\";");
    const char *path =
        option + (strncasecmp(option, scheme, strlen(scheme)) == 0 ? strlen(scheme) : 0);
    *ret_keytab = (struct keytab){0};
    /* A node in the background leaves its working directory, and reads the keytab later too. */
    char directory[KEYTAB_NAME_BYTES] = "";
    if (path[0] != '/' && getcwd(directory, sizeof directory) == NULL)
        return failure_because(failure, ERROR_INVALID_CONFIG, "give the full path of %s", path);
    (void)snprintf(ret_keytab->name, sizeof ret_keytab->name, "%s%s%s%s", scheme, directory,
                   path[0] == '/' ? "" : "/", path);
    service_choose(config, listener, ret_keytab->service);
    struct survey survey = {.krb5 = &gss->krb5, .host = host, .keytab = ret_keytab};
    enum error error = files_read(&survey, path, failure);
    if (error != ERROR_NONE || survey.has_service)
        return error;
    return failure_because(failure, ERROR_INVALID_CONFIG, "%s has no key for %s/%s%s%s", path,
                           ret_keytab->service, host,
                           survey.other[0] == '\0' ? "" : ", but one for ", survey.other);
}
