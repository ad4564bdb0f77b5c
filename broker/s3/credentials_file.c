/* SPDX-License-Identifier: Apache-2.0 */
/* The ini format of ~/.aws/credentials. Keys before the first section belong to every profile, so
 * a file of NAME=VALUE lines for a shell or a container is read too. */
#include "s3/credentials.h"

#include "base/typed_text.h"

#include <strings.h>

static bool is_named(struct slice name, const char *text)
{
    return name.size == strlen(text) && strncasecmp((const char *)name.data, text, name.size) == 0;
}

static struct slice without_word(struct slice text, const char *word)
{
    struct slice rest = text;
    return slice_equals_text(typed_word(&rest), word) && rest.size > 0 ? rest : text;
}

static struct slice value_of(struct slice text)
{
    text = typed_trim(text);
    for (size_t i = 1; i < text.size; i++) {
        if ((text.data[i] == '#' || text.data[i] == ';') &&
            (text.data[i - 1] == ' ' || text.data[i - 1] == '\t'))
            text = typed_trim(slice_from(text.data, i));
    }
    if (text.size >= 2 && (text.data[0] == '"' || text.data[0] == '\'') &&
        text.data[text.size - 1] == text.data[0])
        return slice_from(text.data + 1, text.size - 2);
    return text;
}

/* False: the line sets a credential to something that is none. */
static bool line_take(struct slice line, struct credentials *credentials)
{
    const uint8_t *equals = memchr(line.data, '=', line.size);
    if (equals == NULL)
        return true;
    size_t size = (size_t)(equals - line.data);
    struct slice name = without_word(typed_trim(slice_from(line.data, size)), "export");
    struct slice value = value_of(slice_from(equals + 1, line.size - size - 1));
    if (is_named(name, "aws_access_key_id"))
        return credential_copy(credentials->key_id, sizeof credentials->key_id, value);
    if (is_named(name, "aws_secret_access_key"))
        return credential_copy(credentials->secret, sizeof credentials->secret, value);
    if (is_named(name, "aws_session_token"))
        return credential_copy(credentials->token, sizeof credentials->token, value);
    return true;
}

enum error credentials_parse(struct slice text, const char *profile,
                             struct credentials *ret_credentials, struct failure *failure)
{
    struct typed_text reader = typed_text_start(text, TYPED_SETTINGS);
    bool is_chosen = true, has_profile = false;
    *ret_credentials = (struct credentials){0};
    for (struct slice line; reader.problem == NULL && typed_text_next(&reader, &line);) {
        const uint8_t *end = memchr(line.data, ']', line.size);
        if (line.data[0] == '[' && end == NULL) {
            reader.problem = "the name of a profile must end with ]";
        } else if (line.data[0] == '[') {
            struct slice name = slice_from(line.data + 1, (size_t)(end - line.data) - 1);
            is_chosen = slice_equals_text(without_word(typed_trim(name), "profile"), profile);
            has_profile = has_profile || is_chosen;
        } else if (is_chosen && !line_take(line, ret_credentials)) {
            reader.problem = "the value holds a blank or is too long";
        }
    }
    if (reader.problem != NULL)
        return failure_because(failure, ERROR_NOT_PERMITTED, "line %u: %s", reader.line,
                               reader.problem);
    if (ret_credentials->key_id[0] != '\0' && ret_credentials->secret[0] != '\0')
        return ERROR_NONE;
    if (!has_profile && ret_credentials->key_id[0] == '\0')
        return failure_because(failure, ERROR_NOT_PERMITTED, "there is no profile [%s]", profile);
    return failure_because(failure, ERROR_NOT_PERMITTED, "the profile [%s] has no %s", profile,
                           ret_credentials->key_id[0] == '\0' ? "aws_access_key_id"
                                                              : "aws_secret_access_key");
}
