/* SPDX-License-Identifier: Apache-2.0 */
/* Goes through the table of keys with the prefixes of listeners and mechanisms. Logins with them:
 * tests/node/listener_prefixes.sh. */
#include "config/node/settings.h"
#include "tests/test.h"

#include <stdio.h>

static const char *sample_of(const struct config_row *row)
{
    if (row->choices == NULL)
        return "7";
    const char *last = strrchr(row->choices, ',');
    return last == NULL ? row->choices : last + 1;
}

static void key_count(void *context, const char *key)
{
    (void)key;
    (*(int *)context)++;
}

/* A key that does not reach the listener must be reported as one without effect. */
static void check_prefix(const struct config_row *row, const char *prefix, bool reaches)
{
    char key[200];
    int unused = 0;
    struct endpoint listener = {.name = "SASL_SSL", .protocol = LISTENER_SASL_SSL};
    struct settings settings = {.listeners = &listener, .listener_count = 1};
    (void)snprintf(key, sizeof key, "listener.name.%s.%s", prefix, row->key);
    settings.config = config_set_new();
    assert_int_equal(settings_put_key(settings.config, key, sample_of(row), NULL), ERROR_NONE);
    const char *given = config_set_get(settings.config, key);
    settings_without_effect(&settings, key_count, &unused);
    if ((config_listener_value(settings.config, "SASL_SSL", row->key) == given) != reaches ||
        config_listener_value(settings.config, "OTHER", row->key) == given ||
        (unused == 0) != reaches)
        fail_msg("%s", key);
    config_set_free(settings.config);
}

static bool begins_with(const struct config_row *row, const char *start)
{
    return strncmp(row->key, start, strlen(start)) == 0;
}

TEST(each_key_reaches_its_listener_or_is_reported)
{
    for (const struct config_row *row = config_rows; row < config_rows + config_row_count; row++) {
        bool is_of_tokens =
            begins_with(row, "sasl.oauthbearer.") || begins_with(row, "topicfs.oauthbearer.");
        bool is_of_kerberos = begins_with(row, "sasl.kerberos.");
        if (row->no_effect ||
            !(row->per_listener || is_of_tokens || is_of_kerberos || begins_with(row, "ssl.")))
            continue;
        check_prefix(row, "sasl_ssl", true);
        check_prefix(row, "missing", false);
        check_prefix(row, "SASL_SSL", false);
        if (begins_with(row, "connections.max.reauth.ms"))
            continue; /* Each mechanism may have its own: tests/handle/login_test.c. */
        check_prefix(row, "sasl_ssl.oauthbearer", is_of_tokens);
        check_prefix(row, "sasl_ssl.gssapi", is_of_kerberos);
    }
}

TEST(a_prefixed_key_takes_units)
{
    static const char key[] = "listener.name.a.plain.connections.max.reauth.ms";
    struct config_set *config = config_set_new();
    assert_int_equal(settings_put_key(config, key, "1h", NULL), ERROR_NONE);
    assert_string_equal(config_set_get(config, key), "3600000");
    config_set_free(config);
}
