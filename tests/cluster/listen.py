# SPDX-License-Identifier: Apache-2.0
"""What nodes send each other, as somebody on their network sees it: listen.py ADDRESS... writes every packet from one of
these addresses to another of them, until it is ended."""

import socket
import sys

ETH_P_ALL = 3  # Also what this machine sends.
SO_RCVBUFFORCE = 33


def main(addresses: list[str]) -> None:
    """Runs where the packets pass: in the namespace of a node."""
    nodes = {socket.inet_aton(address) for address in addresses}
    with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(ETH_P_ALL)) as wire:
        wire.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 64 << 20)  # Under load, too, no packet is missed.
        while True:
            packet = wire.recv(1 << 17)
            if packet[0] >> 4 == 4 and {packet[12:16], packet[16:20]} <= nodes:
                sys.stdout.buffer.write(packet)
                sys.stdout.buffer.flush()


main(sys.argv[1:])
