# SPDX-License-Identifier: Apache-2.0
"""The clients of admission.sh, which run as other users: admission.py WHAT HOST PORT, or without-netlink COMMAND..."""

import ctypes
import errno
import os
import socket
import struct
import sys

PRODUCE, METADATA, API_VERSIONS = 0, 3, 18


def request(key: int, version: int, body: bytes) -> bytes:
    frame = struct.pack('>hhih', key, version, 1, -1) + body
    return struct.pack('>i', len(frame)) + frame


def crc32c(data: bytes) -> int:
    crc = 0xffffffff
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82f63b78 if crc & 1 else 0)
    return crc ^ 0xffffffff


def produce_without_acks() -> bytes:
    record = b'\x18\0\0\0\x01\x0cforged\0'
    checked = struct.pack('>hiqqqhii', 0, 0, -1, -1, -1, -1, -1, 1) + record
    batch = struct.pack('>qiibI', 0, len(checked) + 9, -1, 2, crc32c(checked)) + checked
    return request(PRODUCE, 3, struct.pack('>hhiih6siii', -1, 0, 1000, 1, 6, b'orders', 1, 0, len(batch)) + batch)


def versions_outcome(link: socket.socket) -> str:
    reader = link.makefile('rb')
    answer = reader.read(int.from_bytes(reader.read(4), 'big'))
    return str(struct.unpack('>ih', answer[:6])[1] or 'served')


def without_netlink(command: list[str]) -> None:
    """Does what systemd's RestrictAddressFamilies does."""
    allow, refuse, equals = 0x7fff0000, 0x50000 | errno.EAFNOSUPPORT, 4
    seccomp = ctypes.CDLL('libseccomp.so.2')
    seccomp.seccomp_init.restype = ctypes.c_void_p
    rules = ctypes.c_void_p(seccomp.seccomp_init(allow))
    condition = struct.pack('IIQQ', 0, equals, socket.AF_NETLINK, 0)
    assert seccomp.seccomp_rule_add_array(rules, refuse, seccomp.seccomp_syscall_resolve_name(b'socket'), 1, condition) == 0
    assert seccomp.seccomp_load(rules) == 0
    os.execv(command[0], command)


def main() -> None:
    what = sys.argv[1]
    if what == 'without-netlink':
        without_netlink(sys.argv[2:])
    with socket.create_connection((sys.argv[2], int(sys.argv[3]))) as link:
        if what == 'post-and-close':
            link.sendall(b'POST /files/orders/0 HTTP/1.1\r\nHost: localhost\r\nContent-Length: 7\r\n\r\nforged\n')
        elif what == 'produce-and-close':
            link.sendall(produce_without_acks())
        elif what == 'metadata':
            link.sendall(request(METADATA, 1, struct.pack('>i', -1)))
            print('served' if link.recv(1) else 'closed')
        else:
            link.sendall(request(API_VERSIONS, 0, b''))
            if what == 'versions-and-shut-down':
                link.shutdown(socket.SHUT_WR)
                print('sent', flush=True)
            print(versions_outcome(link), flush=True)
            if what == 'hold':
                link.recv(1)


if __name__ == '__main__':
    main()
