# SPDX-License-Identifier: Apache-2.0
"""sendfile(2) on a growing partition, held to what topicfs-files(7) promises. The importer gets the name of a web server, or the call would fail."""
import ctypes
import os
import pathlib
import struct

AT_EMPTY_PATH, AT_STATX_DONT_SYNC, STATX_SIZE, SIZE_PLACE = 0x1000, 0x4000, 0x200, 40
libc = ctypes.CDLL(None, use_errno=True)
reader, writer = os.pipe()
pathlib.Path("/proc/self/comm").write_text("nginx")


def known_size(file: int) -> int:
    """The size that the kernel knows. The node is not asked."""
    answer = ctypes.create_string_buffer(256)
    assert libc.statx(file, b"", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_SIZE, answer) == 0, ctypes.get_errno()
    return int(struct.unpack_from("=Q", answer, SIZE_PLACE)[0])


def check_next(file: int, position: int) -> int:
    """Makes one call, compares its bytes with those of read(2), and returns the position behind them.

    The kernel looks at a cached page first and at the size afterwards, and no answer of the node can close that gap.
    So zeros are allowed, but only beyond the size that it knew before the call."""
    known = known_size(file)
    count = os.sendfile(writer, file, position, 65536)
    if count == 0:
        return position
    got, stored = os.read(reader, count), os.pread(file, count, position)
    assert len(got) == len(stored) == count, f"at {position}: sendfile gave {count} bytes, and read {len(stored)}"
    if got != stored:
        wrong = [(position + at, byte) for at, byte in enumerate(got) if byte != stored[at]]
        assert all(at >= known and byte == 0 for at, byte in wrong), f"the kernel knew {known} bytes; wrong: {wrong[:60]}"
        print(f"# {len(wrong)} zeros for a record that arrived during the call")
    return position + count
