/* SPDX-License-Identifier: Apache-2.0 */
/* The images' own variables for certificates and users. Each either takes effect, is refused, or
 * is named in a warning. */
#include "base/text.h"
#include "config/node/environment_internal.h"
#include "secure/credential.h"
#include "secure/jaas.h"

#include <fnmatch.h>
#include <strings.h>

/* ---- TLS, as in apache/kafka and cp-kafka ---- */

/* Each names a file in /etc/kafka/secrets. */
static const struct {
    const char *name, *key;
    bool is_password; /* The key takes the file's text, not its path. */
} secret_files[] = {
    {"KAFKA_SSL_KEYSTORE_FILENAME", "ssl.keystore.location", false},
    {"KAFKA_SSL_TRUSTSTORE_FILENAME", "ssl.truststore.location", false},
    {"KAFKA_SSL_KEYSTORE_CREDENTIALS", "ssl.keystore.password", true},
    {"KAFKA_SSL_KEY_CREDENTIALS", "ssl.key.password", true},
    {"KAFKA_SSL_TRUSTSTORE_CREDENTIALS", "ssl.truststore.password", true},
};
enum { SECRET_FILE_COUNT = sizeof secret_files / sizeof secret_files[0] };

static void use_secret_files(struct translation *translation, bool has_tls)
{
    for (size_t i = 0; i < SECRET_FILE_COUNT; i++) {
        const char *name = secret_files[i].name, *key = secret_files[i].key;
        const char *file = translation_variable(translation, name);
        if (file == NULL || config_set_get(translation->config, key) != NULL)
            continue;
        const char *path = translation_format(translation, "/etc/kafka/secrets/%s", file);
        if (!has_tls)
            translation_without_effect(translation, name);
        else if (!secret_files[i].is_password)
            translation_put(translation, name, key, path);
        else if (translation->environment->exists(path))
            translation_put(translation, name, key, translation_file(translation, name, path));
        else /* The value is not shown: people put the password itself there. */
            translation_refuse(translation, name,
                               "it must name a file in /etc/kafka/secrets that holds the password");
    }
}

/* ---- TLS, as in bitnami/kafka ---- */

/* NULL if neither of bitnami's directories of configuration has the file. */
static const char *bitnami_file(struct translation *translation, const char *file)
{
    const char *mounted = translation_variable(translation, "KAFKA_MOUNTED_CONF_DIR");
    const char *directories[] = {mounted != NULL ? mounted : "/bitnami/kafka/config",
                                 "/opt/bitnami/kafka/config"};
    for (size_t i = 0; i < sizeof directories / sizeof directories[0]; i++) {
        const char *path = translation_format(translation, "%s/%s", directories[i], file);
        if (translation->environment->exists(path))
            return path;
    }
    return NULL;
}

static void use_certs_directory(struct translation *translation)
{
    static const char name[] = "KAFKA_TLS_TYPE";
    const char *type = translation_variable(translation, name);
    bool is_pem = type != NULL && strcasecmp(type, "PEM") == 0;
    if (type != NULL && !is_pem && strcasecmp(type, "JKS") != 0)
        translation_refuse(translation, name, "it must be JKS or PEM");
    const char *keystore =
        bitnami_file(translation, is_pem ? "certs/kafka.keystore.pem" : "certs/kafka.keystore.jks");
    const char *truststore = translation_variable(translation, "KAFKA_TLS_TRUSTSTORE_FILE");
    if (truststore == NULL)
        truststore = bitnami_file(translation, is_pem ? "certs/kafka.truststore.pem"
                                                      : "certs/kafka.truststore.jks");
    translation_default(translation, name, "ssl.truststore.location", truststore);
    translation_default(translation, name,
                        is_pem ? "ssl.keystore.certificate.chain" : "ssl.keystore.location",
                        keystore);
    if (is_pem)
        translation_default(translation, name, "ssl.keystore.key",
                            bitnami_file(translation, "certs/kafka.keystore.key"));
    /* That image asks clients for a certificate unless it is told not to. */
    const char *wanted = translation_variable(translation, "KAFKA_TLS_CLIENT_AUTH");
    translation_default(translation, "KAFKA_TLS_CLIENT_AUTH", "ssl.client.auth",
                        wanted == NULL && keystore != NULL ? "required" : wanted);
}

static void use_certificate_password(struct translation *translation)
{
    static const char name[] = "KAFKA_CERTIFICATE_PASSWORD";
    const char *password = translation_variable(translation, name);
    for (size_t i = 0; i < SECRET_FILE_COUNT; i++) {
        if (secret_files[i].is_password)
            translation_default(translation, name, secret_files[i].key, password);
    }
}

static const char *const bitnami_tls[] = {"KAFKA_TLS_TYPE", "KAFKA_TLS_TRUSTSTORE_FILE",
                                          "KAFKA_TLS_CLIENT_AUTH", "KAFKA_CERTIFICATE_PASSWORD"};
enum { BITNAMI_TLS_COUNT = sizeof bitnami_tls / sizeof bitnami_tls[0] };

static void report_bitnami_tls(struct translation *translation)
{
    for (size_t i = 0; i < BITNAMI_TLS_COUNT; i++) {
        if (translation_variable(translation, bitnami_tls[i]) != NULL)
            translation_without_effect(translation, bitnami_tls[i]);
    }
}

/* ---- a JAAS file ---- */

struct jaas_reading {
    struct translation *translation;
    const char *variable;
};

static bool ends_with(struct slice text, const char *end)
{
    size_t size = strlen(end);
    return text.size >= size && memcmp(text.data + text.size - size, end, size) == 0;
}

/* The section KafkaServer is for all listeners, and "external.KafkaServer" for one. */
static void use_login_module(void *context, struct slice section, struct slice module,
                             struct slice entry)
{
    static const char server[] = "KafkaServer";
    const struct jaas_reading *reading = context;
    struct translation *translation = reading->translation;
    if (!slice_equals_text(section, server) && !ends_with(section, ".KafkaServer"))
        return;
    /* The users of SCRAM are in the cluster, as in Kafka. */
    if (ends_with(module, ".ScramLoginModule"))
        return;
    const char *mechanism = "plain";
    if (ends_with(module, ".OAuthBearerLoginModule"))
        mechanism = "oauthbearer";
    else if (ends_with(module, ".Krb5LoginModule"))
        mechanism = "gssapi";
    else if (!ends_with(module, ".PlainLoginModule"))
        translation_refuse(translation, reading->variable,
                           "the JAAS file has a login module other than those of PLAIN, SCRAM, "
                           "OAUTHBEARER and GSSAPI; no Java class is loaded here");
    struct slice listener = slice_from(section.data, section.size - strlen(server));
    const char *key = translation_format(translation, "%s%.*s%s.sasl.jaas.config",
                                         listener.size > 0 ? "listener.name." : "",
                                         SLICE_PRINT(listener), mechanism);
    translation_default(translation, reading->variable, key,
                        translation_format(translation, "%.*s", SLICE_PRINT(entry)));
}

/* The path that KAFKA_OPTS gives the JVM; NULL: none. */
static const char *jaas_path(struct translation *translation, const char *options)
{
    static const char option[] = "-Djava.security.auth.login.config=";
    const char *path = options == NULL ? NULL : strstr(options, option);
    if (path == NULL)
        return NULL;
    path += strlen(option);
    path += strspn(path, "=\"'");
    return translation_format(translation, "%.*s", (int)strcspn(path, " \t\r\n\"'"), path);
}

static void use_jaas_file(struct translation *translation, bool has_sasl)
{
    struct jaas_reading reading = {translation, "KAFKA_OPTS"};
    const char *options = translation_variable(translation, reading.variable);
    const char *path = jaas_path(translation, options);
    if ((path != NULL && !has_sasl) ||
        (options != NULL && strstr(options, "-Djavax.net.ssl.") != NULL))
        translation_without_effect(translation, reading.variable);
    /* MIT's library reads the file that KRB5_CONFIG names. */
    if (options != NULL && strstr(options, "-Djava.security.krb5.") != NULL)
        translation_without_effect(translation, "java.security.krb5.*");
    /* Bitnami's image makes this file, from a mounted one or from its variables. */
    if (path == NULL || (fnmatch("/opt/bitnami/kafka/conf*/kafka_jaas.conf", path, 0) == 0 &&
                         !translation->environment->exists(path)))
        reading.variable = path = bitnami_file(translation, "kafka_jaas.conf");
    const char *text =
        path == NULL || !has_sasl ? NULL : translation_file(translation, reading.variable, path);
    uint32_t line = 0;
    if (text != NULL && !jaas_file_each(text, use_login_module, &reading, &line))
        translation_refuse(translation, reading.variable,
                           "%s line %u: a JAAS file has the form NAME { MODULE required "
                           "OPTION=\"VALUE\"; };",
                           path, line);
}

/* ---- bitnami's users ---- */

static bool word_next(const char **list, struct slice *ret_word)
{
    static const char separators[] = ",; \t\r\n";
    *list += strspn(*list, separators);
    *ret_word = slice_from(*list, strcspn(*list, separators));
    *list += ret_word->size;
    return ret_word->size > 0;
}

/* That image's default password is public, so nobody gets it here. */
static void use_client_users(struct translation *translation, bool has_sasl)
{
    enum { USERS_MAX = 100 }; /* Each costs milliseconds of the start. */
    static const char name[] = "KAFKA_CLIENT_USERS", key[] = "topicfs.scram.credentials";
    const char *users = translation_variable(translation, name);
    const char *passwords = translation_variable(translation, "KAFKA_CLIENT_PASSWORDS");
    if (users == NULL && passwords == NULL) { /* Older images had one user. */
        users = translation_variable(translation, "KAFKA_CLIENT_USER");
        passwords = translation_variable(translation, "KAFKA_CLIENT_PASSWORD");
    }
    if (users == NULL && passwords == NULL)
        return;
    if (!has_sasl || config_set_get(translation->config, key) != NULL) {
        translation_without_effect(translation, name);
        return;
    }
    users = users == NULL ? "user" : users;
    passwords = passwords == NULL ? "" : passwords;
    struct text list = {0};
    struct slice user, password;
    for (int count = 0; word_next(&users, &user) && word_next(&passwords, &password); count++) {
        if (count == USERS_MAX || user.size > USER_NAME_BYTES_MAX)
            translation_refuse(translation, name, "it may name %d users of up to %d bytes each",
                               USERS_MAX, USER_NAME_BYTES_MAX);
        if (translation->error == ERROR_NONE)
            translation->error = credential_list_add(&list, user, password);
    }
    if (user.size > 0 || word_next(&passwords, &password))
        translation_refuse(translation, name,
                           "KAFKA_CLIENT_PASSWORDS must have one password for each user");
    translation_put(translation, name, key, list.bytes);
    text_done(&list);
}

/* ---- all ---- */

bool environment_is_of_security(const char *name)
{
    for (size_t i = 0; i < SECRET_FILE_COUNT; i++) {
        if (strcmp(name, secret_files[i].name) == 0)
            return true;
    }
    for (size_t i = 0; i < BITNAMI_TLS_COUNT; i++) {
        if (strcmp(name, bitnami_tls[i]) == 0)
            return true;
    }
    return strcmp(name, "KAFKA_CLIENT_USERS") == 0 || strcmp(name, "KAFKA_CLIENT_PASSWORDS") == 0 ||
           strcmp(name, "KAFKA_CLIENT_USER") == 0 || strcmp(name, "KAFKA_CLIENT_PASSWORD") == 0;
}

void environment_secure(struct translation *translation, bool has_tls, bool has_sasl)
{
    use_secret_files(translation, has_tls);
    if (has_tls) {
        use_certs_directory(translation);
        use_certificate_password(translation);
    } else {
        report_bitnami_tls(translation);
    }
    use_jaas_file(translation, has_sasl);
    use_client_users(translation, has_sasl);
}
