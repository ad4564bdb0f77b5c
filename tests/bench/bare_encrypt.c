/* SPDX-License-Identifier: Apache-2.0 */
/* The limit of a fetch through OpenSSL: read a file, encrypt, send 256 KiB a call.
 * `bare_encrypt PEM FILE` sends the file to a child process over loopback, and prints a line of
 * JSON with the sender's processor time. */
#include "measure.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <sys/wait.h>
#include <unistd.h>

enum { PIECE_BYTES = 128 << 10, GATHERED_BYTES = 256 << 10 };

static SSL *session_of(const char *pem, int descriptor)
{
    SSL_CTX *context = SSL_CTX_new(TLS_method());
    SSL *tls = context == NULL ? NULL : SSL_new(context);
    if (tls == NULL || SSL_use_certificate_file(tls, pem, SSL_FILETYPE_PEM) != 1 ||
        SSL_use_PrivateKey_file(tls, pem, SSL_FILETYPE_PEM) != 1 ||
        SSL_set_ciphersuites(tls, "TLS_AES_128_GCM_SHA256") != 1 ||
        SSL_set_fd(tls, descriptor) != 1)
        fail("use %s", pem);
    return tls;
}

static _Noreturn void receive_all(const char *pem, const struct sockaddr_in *address)
{
    char piece[PIECE_BYTES];
    int server = socket(AF_INET, SOCK_STREAM, 0);
    SSL *tls = session_of(pem, server);
    if (connect(server, (const struct sockaddr *)address, sizeof *address) != 0 ||
        SSL_connect(tls) != 1)
        fail("connect");
    while (SSL_read(tls, piece, sizeof piece) > 0)
        continue;
    _exit(0);
}

static void send_all(const char *pem, int client, int file)
{
    char piece[PIECE_BYTES];
    int on = 1, self = getpid();
    SSL *tls = session_of(pem, client);
    if (SSL_accept(tls) != 1 || setsockopt(client, IPPROTO_TCP, TCP_CORK, &on, sizeof on) != 0)
        fail("accept");
    BIO *gathered = BIO_new(BIO_f_buffer());
    if (gathered == NULL || BIO_set_write_buffer_size(gathered, GATHERED_BYTES) != 1)
        fail("make a buffer");
    SSL_set0_wbio(tls, BIO_push(gathered, BIO_new_socket(client, BIO_NOCLOSE)));
    double before = measure_cpu_seconds(&self, 1);
    long long bytes = 0;
    for (ssize_t got; (got = read(file, piece, sizeof piece)) > 0; bytes += got) {
        if (SSL_write(tls, piece, (int)got) != got)
            fail("send");
    }
    (void)BIO_flush(gathered);
    printf("{\"bytes\": %lld, \"cpu_seconds\": %.3f}\n", bytes,
           measure_cpu_seconds(&self, 1) - before);
    (void)close(client);
}

int main(int argc, char **argv)
{
    if (argc != 3)
        fail("PEM FILE is wanted");
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof address;
    int file = open(argv[2], O_RDONLY), listener = socket(AF_INET, SOCK_STREAM, 0);
    if (file < 0 || bind(listener, (struct sockaddr *)&address, size) != 0 ||
        listen(listener, 1) != 0 || getsockname(listener, (struct sockaddr *)&address, &size) != 0)
        fail("serve %s", argv[2]);
    pid_t child = fork();
    if (child < 0)
        fail("fork");
    if (child == 0)
        receive_all(argv[1], &address);
    send_all(argv[1], accept(listener, NULL, NULL), file);
    (void)waitpid(child, NULL, 0);
    return 0;
}
