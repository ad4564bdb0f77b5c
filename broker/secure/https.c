/* SPDX-License-Identifier: Apache-2.0 */
/* Running curl(1):
 *
 *   request -- arguments; authorities and token in files without a name --> curl -- pipe --> body
 *                                                                             '--> exit status */
#include "secure/https.h"

#include "base/host_names.h"
#include "base/memory.h"
#include "base/typed_text.h"
#include "base/watched_file.h"
#include "secure/credential.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

enum { AUTHORITIES_DESCRIPTOR = 3 }; /* In the child. */
enum { TOKEN_BYTES_MAX = 64 << 10 };

/* These descriptors are passed to curl. The header is its standard input, and may be empty. */
struct inputs {
    int header;
    int authorities; /* -1: the system's. */
};

static enum error refuse(struct failure *failure, const char *what)
{
    return failure_because(failure, ERROR_NETWORK, "%s: %s", what, strerror(errno));
}

/* -1: none are wanted, or errno says why it did not work. */
static int authorities_write(const struct text *authorities)
{
    if (authorities->size == 0)
        return -1;
    int descriptor = memfd_create("authorities", MFD_CLOEXEC);
    if (descriptor >= 0 &&
        write(descriptor, authorities->bytes, authorities->size) != (ssize_t)authorities->size) {
        (void)close(descriptor);
        return -1;
    }
    return descriptor;
}

/* Every user of the machine could read the token in curl's arguments. Curl keeps this header from
 * any other server that it is redirected to. */
static enum error header_write(const char *token_file, int header, struct failure *failure)
{
    char *bytes;
    size_t size;
    enum error error = watched_file_read(token_file, TOKEN_BYTES_MAX, &bytes, &size, failure);
    if (error != ERROR_NONE)
        return error;
    struct slice token = typed_without_mark(slice_from(bytes, size));
    while (token.size > 0 && isspace(token.data[token.size - 1]))
        token.size--;
    bool is_token = token.size > 0;
    for (size_t i = 0; i < token.size; i++)
        is_token = is_token && isgraph(token.data[i]);
    if (!is_token)
        error = failure_because(failure, ERROR_INVALID_CONFIG,
                                "%s must hold one token and nothing else", token_file);
    else if (dprintf(header, "Authorization: Bearer %.*s\n", SLICE_PRINT(token)) < 0 ||
             lseek(header, 0, SEEK_SET) != 0)
        error = refuse(failure, "pass the token to curl");
    secret_wipe(bytes, size);
    memory_free(bytes);
    return error;
}

/* Nothing is passed on but the pipe and the inputs. An errno. */
static int files_choose(posix_spawn_file_actions_t *files, int output, struct inputs inputs)
{
    int authorities = inputs.authorities;
    int refused = posix_spawn_file_actions_adddup2(files, inputs.header, STDIN_FILENO);
    if (refused == 0)
        refused = posix_spawn_file_actions_adddup2(files, output, STDOUT_FILENO);
    if (refused == 0)
        refused = posix_spawn_file_actions_adddup2(files, output, STDERR_FILENO);
    if (refused == 0 && authorities >= 0)
        refused = posix_spawn_file_actions_adddup2(files, authorities, AUTHORITIES_DESCRIPTOR);
    if (refused == 0)
        refused = posix_spawn_file_actions_addclosefrom_np(files, AUTHORITIES_DESCRIPTOR +
                                                                      (authorities >= 0));
    return refused;
}

/* An errno. Signals are as after a login. */
static int child_start(char *const arguments[], int output, struct inputs inputs, pid_t *ret_child)
{
    sigset_t none, pipe_signal;
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attributes;
    (void)sigemptyset(&none);
    (void)sigemptyset(&pipe_signal);
    (void)sigaddset(&pipe_signal, SIGPIPE);
    (void)posix_spawnattr_init(&attributes); /* These five only fill it in. */
    (void)posix_spawnattr_setsigmask(&attributes, &none);
    (void)posix_spawnattr_setsigdefault(&attributes, &pipe_signal);
    (void)posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
    (void)posix_spawn_file_actions_init(&files);
    int refused = files_choose(&files, output, inputs);
    if (refused == 0)
        refused = posix_spawnp(ret_child, arguments[0], &files, &attributes, arguments, environ);
    (void)posix_spawnattr_destroy(&attributes);
    (void)posix_spawn_file_actions_destroy(&files);
    return refused;
}

/* Until curl has closed its end. */
static enum error output_read(int output, int stop, struct text *text, struct failure *failure)
{
    char bytes[4096];
    for (;;) {
        struct pollfd watched[] = {{.fd = output, .events = POLLIN},
                                   {.fd = stop, .events = POLLIN}};
        if (poll(watched, 2, -1) < 0 && errno != EINTR)
            return refuse(failure, "poll");
        if (watched[1].revents != 0)
            return ERROR_CLOSING;
        if (watched[0].revents == 0)
            continue;
        ssize_t size = read(output, bytes, sizeof bytes);
        if (size < 0 && errno == EINTR)
            continue;
        if (size < 0)
            return refuse(failure, "read");
        if (size == 0)
            return text->failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
        if (text->size + (size_t)size > HTTPS_BYTES_MAX)
            return failure_because(failure, ERROR_NETWORK, "the answer is larger than 1 MiB");
        text_add_bytes(text, bytes, (size_t)size);
    }
}

/* Its last words: "curl: (7) Failed to connect ...". */
static enum error say_why(const struct text *text, struct failure *failure)
{
    const char *last = "curl failed", *at = text->bytes;
    while (at != NULL && (at = strstr(at, "curl: (")) != NULL)
        last = at++;
    return failure_because(failure, ERROR_NETWORK, "%.*s", (int)strcspn(last, "\r\n"), last);
}

static enum error child_wait(pid_t child, bool is_wanted, const struct text *text,
                             struct failure *failure)
{
    int status;
    if (!is_wanted)
        (void)kill(child, SIGKILL);
    while (waitpid(child, &status, 0) < 0) {
        if (errno != EINTR)
            return refuse(failure, "waitpid");
    }
    return WIFEXITED(status) && WEXITSTATUS(status) == 0 ? ERROR_NONE : say_why(text, failure);
}

bool http_address_is_local(const char *address)
{
    static const char scheme[] = "http://";
    char host[INET_ADDRSTRLEN] = "";
    uint8_t number[4];
    if (strncmp(address, scheme, sizeof scheme - 1) != 0)
        return false;
    address += sizeof scheme - 1;
    size_t size = strncmp(address, "[::1]", 5) == 0 ? 5 : strcspn(address, ":/");
    const char *rest = address + size;
    if (*rest == ':')
        rest += 1 + strspn(rest + 1, "0123456789");
    if (size >= sizeof host || (*rest != '/' && *rest != '\0'))
        return false;
    memcpy(host, address, size);
    return strcmp(host, "localhost") == 0 || strcmp(host, "[::1]") == 0 ||
           (inet_pton(AF_INET, host, number) == 1 && number[0] == 127);
}

/* Writes the value of --resolve, or nothing. Each curl is a new process, which knows no earlier
 * answer. It also looks the name up by itself while none is known here. Only with TLS, because the
 * name may have left the address. */
static void addresses_write(const char *address, struct text *text)
{
    static const char scheme[] = "https://";
    struct host_question question = {0};
    struct host_answer answer;
    char host[HOST_NAME_BYTES];
    if (strncmp(address, scheme, sizeof scheme - 1) != 0)
        return;
    address += sizeof scheme - 1;
    size_t size = strcspn(address, ":/?#");
    if (size >= sizeof host || address[0] == '[' || address[strcspn(address, "@/?#")] == '@')
        return;
    (void)snprintf(host, sizeof host, "%.*s", (int)size, address);
    /* Behind a proxy the name need not resolve here. */
    if (getenv("https_proxy") != NULL || getenv("HTTPS_PROXY") != NULL || host_is_number(host) ||
        host_ask(&question, host, HOST_ANY) != ERROR_NONE)
        return;
    host_wait(&question, host_patience_ms(&question, HOST_PROMPT_MS));
    (void)host_answer_get(&question, &answer);
    host_question_end(&question);
    if (answer.count == 0)
        return;
    text_add(text, "%s:%lu:", host,
             address[size] == ':' ? strtoul(address + size + 1, NULL, 10) : 443);
    host_answer_write(&answer, text);
}

static enum error fetch(const char *address, const char *addresses, struct inputs inputs, int stop,
                        struct text *text, struct failure *failure)
{
    /* What ~/.curlrc and other protocols would add stays out. With authorities of its own the
     * server is not trusted for those of the system. */
    enum { ALWAYS = 17, OPTIONAL = 8 };
    const char *arguments[ALWAYS + OPTIONAL + 1] = {
        "curl",       "--disable", "--silent",    "--show-error",  "--fail", "--globoff",
        "--location", "--proto",   "=http,https", "--proto-redir", "=https", "--max-time",
        "10",         "--header",  "@-",          "--url",         address,
    };
    const char **next = arguments + ALWAYS;
    if (inputs.authorities >= 0) {
        *next++ = "--cacert";
        *next++ = "/dev/fd/3";
        *next++ = "--capath";
        *next++ = "/dev/fd/3/";
    }
    if (addresses != NULL) {
        *next++ = "--resolve";
        *next++ = addresses;
    }
    /* Through a proxy the keys would cross the network in clear. */
    if (http_address_is_local(address)) {
        *next++ = "--noproxy";
        *next = "*";
    }
    int ends[2];
    pid_t child;
    if (pipe2(ends, O_CLOEXEC) != 0)
        return refuse(failure, "pipe");
    int refused = child_start((char *const *)(uintptr_t)arguments, ends[1], inputs, &child);
    (void)close(ends[1]);
    enum error error;
    if (refused == 0) {
        error = output_read(ends[0], stop, text, failure);
        enum error ended = child_wait(child, error == ERROR_NONE, text, failure);
        error = error == ERROR_NONE ? ended : error;
    } else {
        error = failure_because(failure, ERROR_NETWORK, "curl: %s%s", strerror(refused),
                                refused == ENOENT ? ": install the package curl" : "");
    }
    (void)close(ends[0]);
    return error;
}

enum error https_get(const struct https_request *request, struct text *ret_body,
                     struct failure *failure)
{
    struct text text = {0};
    struct inputs inputs = {.header = memfd_create("header", MFD_CLOEXEC)};
    if (inputs.header < 0)
        return refuse(failure, "memfd_create");
    enum error error = ERROR_NONE;
    inputs.authorities = authorities_write(&request->authorities);
    if (inputs.authorities < 0 && request->authorities.size > 0)
        error = refuse(failure, "memfd_create");
    if (error == ERROR_NONE && request->token_file != NULL)
        error = header_write(request->token_file, inputs.header, failure);
    struct text addresses = {0};
    addresses_write(request->address, &addresses);
    if (error == ERROR_NONE && addresses.failed)
        error = ERROR_OUT_OF_MEMORY;
    if (error == ERROR_NONE)
        error = fetch(request->address, addresses.bytes, inputs, request->stop, &text, failure);
    text_done(&addresses);
    (void)close(inputs.header);
    if (inputs.authorities >= 0)
        (void)close(inputs.authorities);
    if (error != ERROR_NONE)
        text_done(&text);
    else
        *ret_body = text;
    return error;
}
