/* SPDX-License-Identifier: Apache-2.0 */
/* libFuzzer target: client properties, a token's source, and a broker's part of a greeting.
 *
 * The input is each of them. Its properties are never finished, so no file that they name is read
 * and no command is run. */
#include "base/assertion.h"
#include "login/token.h"

#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void properties_try(struct slice input)
{
    char path[40];
    struct failure failure = {0};
    struct text token = {0};
    struct login *login = login_new();
    int file = memfd_create("client", 0);
    ASSERT(login != NULL && write(file, input.data, input.size) == (ssize_t)input.size);
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", file);
    enum error error = login_read(login, path, &failure);
    ASSERT(error == failure.code && (error == ERROR_NONE || error == ERROR_INVALID_CONFIG));
    if (error == ERROR_NONE && login_value(login, "sasl.jaas.config") != NULL)
        error = jaas_login_apply(login, &failure);
    if (error == ERROR_NONE)
        (void)token_unsecured_make(login, 1000, &token, &failure);
    text_done(&token);
    login_free(login);
    (void)close(file);
}

static void broker_try(struct slice input)
{
    static const char *const pairs[] = {"security.protocol=sasl_plaintext", "sasl.username=a",
                                        "sasl.password=b", "sasl.mechanism=SCRAM-SHA-256"};
    struct login *login = login_new();
    int ends[2];
    for (size_t i = 0; i < sizeof pairs / sizeof pairs[0]; i++)
        ASSERT(login_set(login, pairs[i], NULL) == ERROR_NONE);
    ASSERT(login_finish(login, NULL) == ERROR_NONE);
    ASSERT(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends) == 0);
    ASSERT(write(ends[1], input.data, input.size) >= 0 && shutdown(ends[1], SHUT_WR) == 0);
    struct greeting greeting = {.descriptor = ends[0], .host = "node", .timeout_ms = 1000};
    ASSERT(login_greet(login, &greeting) != ERROR_NONE); /* No input knows the nonce. */
    (void)close(ends[0]);
    (void)close(ends[1]);
    login_free(login);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice input = slice_from(data, size);
    struct token token;
    if (size == 0)
        return 0;
    properties_try(input);
    if (token_parse(input, 1000, &token, NULL) == ERROR_NONE)
        ASSERT(token.text.size > 0 && strlen(token.text.bytes) == token.text.size);
    secret_text_done(&token.text);
    broker_try(input);
    return 0;
}
