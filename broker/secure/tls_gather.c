/* SPDX-License-Identifier: Apache-2.0 */
/* A filter BIO over a buffer that comes and goes. */
#include "secure/tls_gather.h"

#include "base/memory.h"

#include <string.h>

static int filter_write(BIO *filter, const char *bytes, int size)
{
    struct tls_gather *gather = BIO_get_data(filter);
    BIO_clear_retry_flags(filter);
    if (gather->bytes == NULL) {
        int sent = BIO_write(gather->socket, bytes, size);
        BIO_copy_next_retry(filter);
        return sent;
    }
    if ((size_t)size > gather->capacity - gather->size) {
        BIO_set_retry_write(filter);
        return -1;
    }
    memcpy(gather->bytes + gather->size, bytes, (size_t)size);
    gather->size += (size_t)size;
    return size;
}

/* Everything else is unknown here, kernel TLS too. */
static long filter_control(BIO *filter, int command, long number, void *pointer)
{
    (void)filter;
    (void)number;
    (void)pointer;
    return command == BIO_CTRL_FLUSH;
}

static bool filter_insert(struct tls_gather *gather, SSL *ssl)
{
    if (gather->method == NULL)
        gather->method = BIO_meth_new(BIO_TYPE_FILTER, "gather");
    if (gather->method == NULL)
        return false;
    (void)BIO_meth_set_write(gather->method, filter_write);
    (void)BIO_meth_set_ctrl(gather->method, filter_control);
    BIO *filter = BIO_new(gather->method);
    BIO *socket = BIO_new_socket(SSL_get_wfd(ssl), BIO_NOCLOSE);
    if (filter == NULL || socket == NULL) {
        BIO_free(filter);
        BIO_free(socket);
        return false;
    }
    gather->socket = socket;
    BIO_set_data(filter, gather);
    BIO_set_init(filter, 1);
    SSL_set0_wbio(ssl, BIO_push(filter, socket));
    return true;
}

bool tls_gather_begin(struct tls_gather *gather, SSL *ssl, size_t plain_bytes)
{
    enum { HEADERS_PART = 16 }; /* Of the bytes, for the records' headers and tags. */
    if (gather->socket == NULL && !filter_insert(gather, ssl))
        return false;
    gather->capacity = plain_bytes + plain_bytes / HEADERS_PART;

    gather->bytes = memory_allocate_raw(gather->capacity);
    return gather->bytes != NULL;
}

bool tls_gather_send(struct tls_gather *gather)
{
    while (gather->sent < gather->size) {
        int sent = BIO_write(gather->socket, gather->bytes + gather->sent,
                             (int)(gather->size - gather->sent));
        if (sent <= 0)
            return false;
        gather->sent += (size_t)sent;
    }
    memory_free(gather->bytes);
    *gather = (struct tls_gather){.method = gather->method, .socket = gather->socket};
    return true;
}

void tls_gather_done(struct tls_gather *gather)
{
    memory_free(gather->bytes);
    BIO_meth_free(gather->method);
}
