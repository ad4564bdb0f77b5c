/* SPDX-License-Identifier: Apache-2.0 */
/* The client's side of SASL: PLAIN (RFC 4616) and SCRAM (RFC 5802). */
#include "tools/connection.h"

#include "base/base64.h"
#include "wire/api_sasl_authenticate.h"
#include "wire/api_sasl_handshake.h"

enum { NONCE_BYTES = 32, ITERATIONS_MAX = 1 << 20 };

/* The broker's answer as text. NULL: the connection was lost. */
static const char *authenticate(struct connection *connection, struct slice message)
{
    const struct sasl_authenticate_request request = {.auth_bytes = message};
    const struct sasl_authenticate_response *response =
        connection_call(connection, API_SASL_AUTHENTICATE, &request);
    if (response == NULL)
        return NULL;
    tool_check(connection->tool, response->error_code, response->error_message);
    return tool_format(connection->tool, "%.*s", SLICE_PRINT(response->auth_bytes));
}

static bool plain_login(struct connection *connection)
{
    const char *user = connection->security->user, *password = connection->security->password;
    const char *message = tool_format(connection->tool, "%c%s%c%s", 0, user, 0, password);
    return authenticate(connection, slice_from(message, strlen(user) + strlen(password) + 2)) !=
           NULL;
}

static const char *name_escape(struct tool *tool, const char *name)
{
    char *escaped = tool_allocate(tool, strlen(name) + 1, 3), *to = escaped;
    for (; *name != '\0'; name++) {
        if (*name == ',' || *name == '=')
            to = mempcpy(to, *name == ',' ? "=2C" : "=3D", 3);
        else
            *to++ = *name;
    }
    return escaped;
}

/* Reads "r=NONCE,s=SALT,i=ITERATIONS" into the credential, and returns "r=NONCE". */
static const char *challenge_read(struct connection *connection, const char *challenge,
                                  const char *own_nonce, struct credential *credential)
{
    uint32_t count;
    char **parts = tool_split(connection->tool, challenge, ',', &count);
    if (count < 3 || strncmp(parts[0], "r=", 2) != 0 || strncmp(parts[1], "s=", 2) != 0 ||
        strncmp(parts[2], "i=", 2) != 0 || strncmp(parts[0] + 2, own_nonce, NONCE_BYTES) != 0 ||
        !base64_decode(slice_of(parts[1] + 2), credential->salt, sizeof credential->salt,
                       &credential->salt_size))
        tool_fail(connection->tool, "%s: its SCRAM challenge is invalid", connection->address);
    credential->iterations = (int32_t)tool_parse_number(
        connection->tool, "the broker's count of SCRAM iterations", parts[2] + 2, ITERATIONS_MAX);
    if (credential->iterations < CREDENTIAL_ITERATIONS_MIN)
        tool_fail(connection->tool, "%s asks for too few SCRAM iterations", connection->address);
    return parts[0];
}

static bool scram_login(struct connection *connection)
{
    struct tool *tool = connection->tool;
    const struct security *security = connection->security;
    enum sasl_mechanism mechanism = security->mechanism;
    struct credential credential = {.mechanism = mechanism};
    size_t size = credential_hash_bytes(mechanism);
    uint8_t salted[CREDENTIAL_HASH_BYTES_MAX], proof[CREDENTIAL_HASH_BYTES_MAX];
    uint8_t signature[CREDENTIAL_HASH_BYTES_MAX], expected[CREDENTIAL_HASH_BYTES_MAX];
    char nonce[NONCE_BYTES + 1] = "", encoded[BASE64_TEXT_BYTES(CREDENTIAL_HASH_BYTES_MAX)];
    if (random_letters((uint8_t *)nonce, NONCE_BYTES) != ERROR_NONE)
        tool_fail(tool, "the system gives no random bytes");
    const char *first = tool_format(tool, "n,,n=%s,r=%s", name_escape(tool, security->user), nonce);
    const char *challenge = authenticate(connection, slice_of(first));
    if (challenge == NULL)
        return false;
    const char *last =
        tool_format(tool, "c=biws,%s", challenge_read(connection, challenge, nonce, &credential));
    struct slice all = slice_of(tool_format(tool, "%s,%s,%s", first + 3, challenge, last));
    if (credential_salt_password(&credential, slice_of(security->password), salted) != ERROR_NONE ||
        credential_fill_keys(&credential, slice_from(salted, size)) != ERROR_NONE ||
        credential_hmac(mechanism, slice_from(salted, size), slice_of("Client Key"), proof) !=
            ERROR_NONE ||
        credential_hmac(mechanism, slice_from(credential.stored_key, size), all, signature) !=
            ERROR_NONE ||
        credential_hmac(mechanism, slice_from(credential.server_key, size), all, expected) !=
            ERROR_NONE)
        tool_fail(tool, "out of memory");
    for (size_t i = 0; i < size; i++)
        proof[i] ^= signature[i];
    last = tool_format(tool, "%s,p=%s", last, base64_encode(slice_from(proof, size), encoded));
    const char *verifier = authenticate(connection, slice_of(last));
    if (verifier == NULL)
        return false;
    if (strcmp(verifier,
               tool_format(tool, "v=%s", base64_encode(slice_from(expected, size), encoded))) != 0)
        tool_fail(tool, "%s did not prove that it knows the user", connection->address);
    return true;
}

bool connection_login(struct connection *connection)
{
    enum sasl_mechanism mechanism = connection->security->mechanism;
    const char *name = sasl_mechanism_name(mechanism);
    const struct sasl_handshake_request request = {.mechanism = slice_of(name)};
    const struct sasl_handshake_response *response =
        connection_call(connection, API_SASL_HANDSHAKE, &request);
    if (response == NULL)
        return false;
    if (response->error_code != 0)
        tool_fail(connection->tool,
                  "%s does not take %s; check sasl.mechanism and "
                  "security.protocol",
                  connection->address, name);
    return mechanism == SASL_PLAIN ? plain_login(connection) : scram_login(connection);
}
