# SPDX-License-Identifier: Apache-2.0
"""An ext4 on an emulated cloud volume: a loop device over the image of `emulate_disk`. It needs root."""

import contextlib
import pathlib
import subprocess
import typing

import table

LATENCY_MS, MIB_PER_SECOND, OPERATIONS_PER_SECOND = 1, 125, 3000


class Disk:
    def __init__(self, emulator: subprocess.Popen[bytes], folder: pathlib.Path) -> None:
        self.emulator = emulator
        self.folder = folder
        self.device = pathlib.Path()

    def order(self, line: str) -> None:
        assert self.emulator.stdin and self.emulator.stdout
        self.emulator.stdin.write(f"{line}\n".encode())
        if not self.emulator.stdout.readline():
            raise RuntimeError("emulate_disk has ended")

    def limit(self, latency_ms: float = LATENCY_MS, mib: int = MIB_PER_SECOND,
              operations: int = OPERATIONS_PER_SECOND) -> None:
        self.order(f"limit {int(1000 * latency_ms)} {mib} {operations}")

    def lift_limits(self) -> None:
        self.limit(0, 0, 0)

    def mount(self) -> None:
        table.output_of("mount", "-t", "ext4", self.device, self.folder)

    def unmount(self) -> None:
        self.lift_limits()
        if self.folder.is_mount():
            table.output_of("umount", self.folder)

    def save(self) -> None:
        """Remembers the contents, and leaves the disk unmounted."""
        self.unmount()
        self.order("save")

    def restore(self) -> None:
        """Mounts the saved contents, with nothing cached and without limits."""
        self.unmount()
        self.order("restore")
        table.output_of("blockdev", "--flushbufs", self.device)
        self.mount()

    def mib_read(self) -> float:
        sectors = pathlib.Path("/sys/block", self.device.name, "stat").read_text().split()[2]
        return int(sectors) / 2048


@contextlib.contextmanager
def mounted(bench: table.Bench, folder: pathlib.Path) -> typing.Iterator[Disk]:
    """An empty disk at `folder`. It has no limits until `limit` is called."""
    folder.mkdir(parents=True)
    image = folder.with_suffix(".image")
    image.touch()
    # The emulator has its own process group, because the unmount after Ctrl-C still needs it.
    with subprocess.Popen([bench.program("emulate_disk"), image], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          bufsize=0, process_group=0) as emulator:
        disk = Disk(emulator, folder)
        disk.lift_limits()  # The answer shows that the image is there.
        disk.device = pathlib.Path(table.output_of("losetup", "--find", "--show", "--direct-io=on", image).strip())
        with open(disk.device, "rb"):
            # The kernel detaches an open device at its last close, even if this process is killed.
            table.output_of("losetup", "--detach", disk.device)
            table.output_of("mkfs.ext4", "-q", "-E", "nodiscard,lazy_itable_init=0,lazy_journal_init=0", disk.device)
            try:
                disk.mount()
                yield disk
            finally:
                disk.unmount()
