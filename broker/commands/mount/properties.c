/* SPDX-License-Identifier: Apache-2.0 */
/* broker/login reads and checks the keys. Here a few of them become settings of the mount. */
#include "commands/mount/properties.h"

#include "base/text.h"
#include "catalog/catalog.h"
#include "client/transaction.h"
#include "record/codec.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

static const char *value_or(const struct remote_properties *properties, const char *key,
                            const char *otherwise)
{
    return client_property(&properties->client, key, otherwise);
}

static enum error login_load(struct login *login, const struct command *command,
                             struct failure *failure)
{
    enum error error = ERROR_NONE;
    if (command->properties_file != NULL)
        error = login_read(login, command->properties_file, failure);
    for (size_t i = 0; error == ERROR_NONE && i < command->property_count; i++)
        error = login_set(login, command->properties[i], failure);
    return error;
}

static enum error choices_apply(struct remote_properties *properties, struct command *command,
                                struct failure *failure)
{
    static const char *const levels[] = {"read_committed", "read_uncommitted", NULL};
    size_t level;
    enum error error =
        client_property_choice(&properties->client, "isolation.level", levels, &level, failure);
    if (error != ERROR_NONE)
        return error;
    if (!command->names_isolation)
        command->options.read_uncommitted = level == 1;
    command->options.fails_below_start =
        strcmp(value_or(properties, "auto.offset.reset", ""), "error") == 0;
    return ERROR_NONE;
}

static enum error writing_apply(const struct remote_properties *properties, struct command *command,
                                struct failure *failure)
{
    enum codec codec;
    if (codec_from_name(value_or(properties, "compression.type", "none"), &codec))
        command->options.codec = (int8_t)codec;
    if (!command->options.read_only &&
        strlen(value_or(properties, "transactional.id", "")) > TRANSACTION_PREFIX_BYTES_MAX)
        return failure_because(failure, ERROR_INVALID_CONFIG, "transactional.id may have %d bytes",
                               TRANSACTION_PREFIX_BYTES_MAX);
    return ERROR_NONE;
}

/* librdkafka's list: regular expressions with commas between, in which "\," is a comma. */
static enum error blacklist_compile(struct remote_properties *properties, struct failure *failure)
{
    struct text pattern = {0};
    bool begins = true;
    for (const char *at = value_or(properties, "topic.blacklist", ""); *at != '\0'; at++) {
        begins = begins || *at == ',';
        if (*at == ',' || (begins && *at == ' '))
            continue;
        if (begins && pattern.size > 0)
            text_add(&pattern, "|");
        begins = false;
        at += at[0] == '\\' && at[1] == ',';
        text_add_bytes(&pattern, at, 1);
    }
    enum error error = pattern.failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    if (error == ERROR_NONE && pattern.size > 0) {
        properties->has_blacklist =
            regcomp(&properties->blacklist, pattern.bytes, REG_EXTENDED | REG_NOSUB) == 0;
        if (!properties->has_blacklist)
            error = failure_because(failure, ERROR_INVALID_CONFIG,
                                    "topic.blacklist is no list of regular expressions");
    }
    text_done(&pattern);
    return error;
}

static enum error brokers_choose(struct remote_properties *properties,
                                 const struct command *command, struct failure *failure)
{
    const char *list = command->brokers;
    if (list[0] == '\0')
        list = value_or(properties, "bootstrap.servers", "");
    /* mount -a knows a line of fstab by its whole first field. */
    const char *first = list + strspn(list, ", \t");
    size_t shown = command->is_from_fstab ? strlen(first) : strcspn(first, ",");
    (void)snprintf(properties->source, sizeof properties->source, "%.*s", (int)shown, first);
    return client_properties_finish(&properties->client, list, command->registry, failure);
}

enum error remote_properties_load(struct remote_properties *properties, struct command *command,
                                  struct failure *failure)
{
    properties->client.login = login_new();
    if (properties->client.login == NULL)
        return ERROR_OUT_OF_MEMORY;
    enum error error = login_load(properties->client.login, command, failure);
    if (error == ERROR_NONE)
        error = brokers_choose(properties, command, failure);
    if (error == ERROR_NONE)
        error = choices_apply(properties, command, failure);
    if (error == ERROR_NONE)
        error = writing_apply(properties, command, failure);
    if (error == ERROR_NONE)
        error = blacklist_compile(properties, failure);
    return error;
}

void remote_properties_done(struct remote_properties *properties)
{
    if (properties->has_blacklist)
        regfree(&properties->blacklist);
    client_properties_done(&properties->client);
}

bool remote_properties_hide_topic(const struct remote_properties *properties, struct slice name)
{
    char text[TOPIC_NAME_BYTES_MAX + 1];
    if (!properties->has_blacklist)
        return false;
    (void)snprintf(text, sizeof text, "%.*s", SLICE_PRINT(name));
    return regexec(&properties->blacklist, text, 0, NULL, 0) == 0;
}

bool remote_properties_run_programs(const struct remote_properties *properties)
{
    const char *mechanism = value_or(properties, "sasl.mechanisms", "GSSAPI");
    return strncasecmp(value_or(properties, "security.protocol", ""), "sasl_", 5) == 0 &&
           strcasecmp(mechanism, "PLAIN") != 0 && strncasecmp(mechanism, "SCRAM-", 6) != 0;
}
