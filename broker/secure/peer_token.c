/* SPDX-License-Identifier: Apache-2.0 */
/* Reading the token file. */
#include "secure/peer_token.h"

#include "base/byteorder.h"
#include "base/report.h"
#include "base/typed_text.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <openssl/crypto.h>
#include <openssl/hmac.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static enum error refuse(struct failure *failure, const char *path, const char *why)
{
    return failure_because(failure, ERROR_INVALID_CONFIG, "topicfs.token.file %s %s", path, why);
}

static enum error file_check(int descriptor, const char *path, enum peer_token_place place,
                             struct failure *failure)
{
    struct stat status;
    if (fstat(descriptor, &status) != 0)
        return refuse(failure, path, strerror(errno));
    if (!S_ISREG(status.st_mode))
        return refuse(failure, path, "is not a file");
    if ((status.st_mode & (place == PEER_TOKEN_IN_CONTAINER ? S_IWOTH : S_IRWXO)) != 0)
        return refuse(failure, path, "is open to every user of this machine: chmod 600 it");
    return ERROR_NONE;
}

static bool is_space(uint8_t byte)
{
    return byte == '\n' || byte == '\r' || byte == ' ' || byte == '\t';
}

/* NULL, or the trace of an editor in the token. It stays part of the token, because nodes of
 * earlier releases read the same file that way. */
static const char *editor_trace(struct slice token)
{
    if (typed_without_mark(token).size < token.size)
        return "begins with a byte order mark";
    if (!text_is_utf8(token)) /* Random bytes may be anything. */
        return NULL;
    if (is_space(token.data[0]))
        return "begins with a blank or an empty line";
    if (token.data[0] == '#' && memchr(token.data, '\n', token.size) != NULL)
        return "begins with a comment";
    return typed_has_inner_return(token) ? "has a carriage return inside" : NULL;
}

/* One byte more than may be, so that too much is noticed. */
static enum error file_read(int descriptor, const char *path, struct peer_token *token,
                            struct failure *failure)
{
    uint8_t bytes[PEER_TOKEN_BYTES_MAX + 1];
    size_t size = 0;
    ssize_t got = 0;
    do {
        got = read(descriptor, bytes + size, sizeof bytes - size);
        if (got > 0)
            size += (size_t)got;
    } while (size < sizeof bytes && (got > 0 || (got < 0 && errno == EINTR)));
    enum error error = ERROR_NONE;
    if (got < 0)
        error = refuse(failure, path, strerror(errno));
    while (size > 0 && is_space(bytes[size - 1]))
        size--;
    if (error == ERROR_NONE && size < PEER_TOKEN_BYTES_MIN)
        error = refuse(failure, path,
                       "holds fewer than 16 bytes: head -c 32 /dev/urandom | base64 makes a token");
    if (error == ERROR_NONE && size > PEER_TOKEN_BYTES_MAX)
        error = refuse(failure, path, "holds more than 4096 bytes");
    if (error == ERROR_NONE) {
        *token = (struct peer_token){.size = size};
        memcpy(token->bytes, bytes, size);
        const char *trace = editor_trace(slice_from(bytes, size));
        if (trace != NULL)
            report(REPORT_WARNING, "token_file_edited", "",
                   "reason=\"%s %s, and that counts as part of the token\" lost=nothing "
                   "do=\"if other nodes refuse this one, copy their token file byte for byte\"",
                   path, trace);
    }
    OPENSSL_cleanse(bytes, sizeof bytes);
    return error;
}

enum error peer_token_read(const char *path, enum peer_token_place place,
                           struct peer_token *ret_token, struct failure *failure)
{
    /* Not to wait for whoever writes into a named pipe. */
    int descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
    if (descriptor < 0)
        return refuse(failure, path, strerror(errno));
    enum error error = file_check(descriptor, path, place, failure);
    if (error == ERROR_NONE)
        error = file_read(descriptor, path, ret_token, failure);
    (void)close(descriptor);
    return error;
}

enum error peer_token_read_retiring(const char *path, enum peer_token_place place,
                                    struct peer_token *token, struct peer_token *ret_retiring,
                                    struct failure *failure)
{
    char retiring_path[PATH_MAX + sizeof ".retiring"];
    struct stat status;
    (void)snprintf(retiring_path, sizeof retiring_path, "%s.retiring", path);
    if (stat(retiring_path, &status) != 0 && (errno == ENOENT || errno == ENAMETOOLONG))
        return ERROR_NONE;
    enum error error = peer_token_read(retiring_path, place, ret_retiring, failure);
    if (error != ERROR_NONE)
        return error;
    if (ret_retiring->size == token->size &&
        CRYPTO_memcmp(ret_retiring->bytes, token->bytes, token->size) == 0)
        return refuse(failure, path,
                      "is the same as its .retiring file: put the new token into it");
    token->retiring = ret_retiring;
    return ERROR_NONE;
}

enum error peer_token_id(const struct peer_token *token, int64_t *ret_id)
{
    static const char label[] = "topicfs token id";
    uint8_t digest[EVP_MAX_MD_SIZE];
    *ret_id = 0;
    if (token == NULL)
        return ERROR_NONE;
    if (HMAC(EVP_sha256(), token->bytes, (int)token->size, (const uint8_t *)label, sizeof label - 1,
             digest, NULL) == NULL)
        return ERROR_OUT_OF_MEMORY;
    *ret_id = (int64_t)(load_be64(digest) | 1);
    return ERROR_NONE;
}

void peer_token_done(struct peer_token *token)
{
    OPENSSL_cleanse(token, sizeof *token);
}
