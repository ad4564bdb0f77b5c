# SPDX-License-Identifier: Apache-2.0
"""TLS 1.3 as older nodes speak it after their proofs: no certificates, but a secret for this one connection. Python's own
ssl module knows such secrets from 3.13 on only, so this calls OpenSSL."""
import ctypes
import ctypes.util
import socket

libssl = ctypes.CDLL(ctypes.util.find_library("ssl") or "libssl.so.3")
libcrypto = ctypes.CDLL(ctypes.util.find_library("crypto") or "libcrypto.so.3")
pointer, number = ctypes.c_void_p, ctypes.c_int
UseSession = ctypes.CFUNCTYPE(number, pointer, pointer, ctypes.POINTER(pointer), ctypes.POINTER(ctypes.c_size_t),
                              ctypes.POINTER(pointer))
for library, name, result, arguments in (
        (libssl, "TLS_client_method", pointer, []), (libssl, "SSL_CTX_new", pointer, [pointer]),
        (libssl, "SSL_CTX_free", None, [pointer]), (libssl, "SSL_new", pointer, [pointer]),
        (libssl, "SSL_free", None, [pointer]), (libssl, "SSL_set_bio", None, [pointer, pointer, pointer]),
        (libssl, "SSL_CTX_set_psk_use_session_callback", None, [pointer, UseSession]),
        (libssl, "SSL_CTX_ctrl", ctypes.c_long, [pointer, number, ctypes.c_long, pointer]),
        (libssl, "SSL_CTX_set_ciphersuites", number, [pointer, ctypes.c_char_p]),
        (libssl, "SSL_CIPHER_find", pointer, [pointer, ctypes.c_char_p]), (libssl, "SSL_SESSION_new", pointer, []),
        (libssl, "SSL_SESSION_set1_master_key", number, [pointer, ctypes.c_char_p, ctypes.c_size_t]),
        (libssl, "SSL_SESSION_set_cipher", number, [pointer, pointer]),
        (libssl, "SSL_SESSION_set_protocol_version", number, [pointer, number]),
        (libssl, "SSL_connect", number, [pointer]), (libssl, "SSL_shutdown", number, [pointer]),
        (libssl, "SSL_read", number, [pointer, ctypes.c_char_p, number]),
        (libssl, "SSL_write", number, [pointer, ctypes.c_char_p, number]),
        (libssl, "SSL_get_error", number, [pointer, number]), (libcrypto, "BIO_s_mem", pointer, []),
        (libcrypto, "BIO_new", pointer, [pointer]), (libcrypto, "BIO_ctrl_pending", ctypes.c_size_t, [pointer]),
        (libcrypto, "BIO_read", number, [pointer, ctypes.c_char_p, number]),
        (libcrypto, "BIO_write", number, [pointer, ctypes.c_char_p, number])):
    getattr(library, name).restype = result
    getattr(library, name).argtypes = arguments
WANT_READ, SET_MIN_PROTO_VERSION, TLS_1_3, NAME = 2, 123, 0x0304, b"topicfs"


class Encrypted:
    """What the tests use of a socket, over one that is connected."""

    def __init__(self, plain: socket.socket, secret: bytes) -> None:
        self.plain = plain
        self.name = ctypes.create_string_buffer(NAME)

        def use_session(ssl, _digest, name, size, session):  # type: ignore[no-untyped-def]
            made = libssl.SSL_SESSION_new()
            libssl.SSL_SESSION_set1_master_key(made, secret, len(secret))
            libssl.SSL_SESSION_set_cipher(made, libssl.SSL_CIPHER_find(ssl, b"\x13\x01"))
            libssl.SSL_SESSION_set_protocol_version(made, TLS_1_3)
            name[0], size[0], session[0] = ctypes.addressof(self.name), len(NAME), made
            return 1
        self.callback = UseSession(use_session)
        context = libssl.SSL_CTX_new(libssl.TLS_client_method())
        libssl.SSL_CTX_set_psk_use_session_callback(context, self.callback)
        libssl.SSL_CTX_ctrl(context, SET_MIN_PROTO_VERSION, TLS_1_3, None)
        libssl.SSL_CTX_set_ciphersuites(context, b"TLS_AES_128_GCM_SHA256")
        self.ssl = libssl.SSL_new(context)
        libssl.SSL_CTX_free(context)
        self.incoming, self.outgoing = (libcrypto.BIO_new(libcrypto.BIO_s_mem()) for _ in range(2))
        libssl.SSL_set_bio(self.ssl, self.incoming, self.outgoing)
        while (result := libssl.SSL_connect(self.ssl)) != 1:
            self.flush()
            if libssl.SSL_get_error(self.ssl, result) != WANT_READ or not self.fill():
                raise ConnectionResetError("no TLS session")
        self.flush()

    def flush(self) -> None:
        """Sends what OpenSSL has made."""
        while size := libcrypto.BIO_ctrl_pending(self.outgoing):
            block = ctypes.create_string_buffer(size)
            got = libcrypto.BIO_read(self.outgoing, block, size)
            self.plain.sendall(block.raw[:got])

    def fill(self) -> bool:
        """Waits for more from the node; False at its end."""
        data = self.plain.recv(1 << 16)
        libcrypto.BIO_write(self.incoming, data, len(data))
        return bool(data)

    def sendall(self, data: bytes) -> None:
        """All of it."""
        if data:
            libssl.SSL_write(self.ssl, data, len(data))
        self.flush()

    def recv(self, size: int) -> bytes:
        """As a socket's: nothing at the end."""
        block = ctypes.create_string_buffer(size)
        while (got := libssl.SSL_read(self.ssl, block, size)) <= 0:
            if libssl.SSL_get_error(self.ssl, got) != WANT_READ or not self.fill():
                return b""
        return block.raw[:got]

    def shutdown(self, how: int) -> None:
        """Says that no more comes."""
        libssl.SSL_shutdown(self.ssl)
        self.flush()
        self.plain.shutdown(how)

    def settimeout(self, seconds: float) -> None:
        """Of everything that waits."""
        self.plain.settimeout(seconds)

    def close(self) -> None:
        """Both."""
        if self.ssl:
            libssl.SSL_free(self.ssl)
        self.ssl = None
        self.plain.close()
