# SPDX-License-Identifier: Apache-2.0
"""Delays IP packets with a tun device, because not every kernel has netem. It needs root."""

import collections
import contextlib
import fcntl
import os
import select
import struct
import threading
import time
import typing

import table


def reflect(device: int, delay_s: float, ended: threading.Event) -> None:
    """Gives each packet back later, with its addresses swapped. That leaves its checksums right."""
    held: collections.deque[tuple[float, bytes]] = collections.deque()
    while not ended.is_set():
        if select.select([device], [], [], max(0, held[0][0] - time.monotonic()) if held else 0.1)[0]:
            packet = os.read(device, 65536)
            if packet[0] >> 4 == 4:
                held.append((time.monotonic() + delay_s, packet[:12] + packet[16:20] + packet[12:16] + packet[20:]))
        while held and held[0][0] <= time.monotonic():
            os.write(device, held.popleft()[1])


@contextlib.contextmanager
def long_link(delay_s: float) -> typing.Iterator[tuple[str, str]]:
    """An address of this machine, and another that leads to it with this delay each way."""
    set_interface, tun_without_header = 0x400454CA, 0x1001
    name, near, far = f"far{os.getpid()}", "198.18.0.1", "198.18.0.2"
    ended = threading.Event()
    with open("/dev/net/tun", "r+b", buffering=0) as device:
        fcntl.ioctl(device, set_interface, struct.pack("16sH22x", name.encode(), tun_without_header))
        table.output_of("ip", "address", "add", near, "peer", far, "dev", name)
        table.output_of("ip", "link", "set", name, "mtu", 9000, "txqueuelen", 10000, "up")
        thread = threading.Thread(target=reflect, args=(device.fileno(), delay_s, ended))
        thread.start()
        try:
            yield near, far
        finally:
            ended.set()
            thread.join()
