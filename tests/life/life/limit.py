# SPDX-License-Identifier: Apache-2.0
"""A real cgroup with a memory limit, v1 or v2."""
import os
import re
import signal
from contextlib import suppress
from pathlib import Path

from sweep.nodes import wait_until

TOP = Path("/sys/fs/cgroup")


class Limit:
    def __init__(self, mib: int) -> None:
        self.mib, self.is_version_2 = mib, (TOP / "cgroup.controllers").exists()
        own = re.search(r"(?m):memory:/(.*)$", Path("/proc/self/cgroup").read_text())
        self.group = (TOP / "memory" / own[1] if own else TOP) / f"topicfs-life-{os.getpid()}"
        self.group.mkdir()
        (self.group / ("memory.max" if self.is_version_2 else "memory.limit_in_bytes")).write_text(str(mib << 20))
        self.wrapper = ["sh", "-c", 'echo $$ > "$0" && exec "$@"', str(self.group / "cgroup.procs")]

    def kills(self) -> int:
        words = (self.group / ("memory.events" if self.is_version_2 else "memory.oom_control")).read_text().split()
        return int(words[words.index("oom_kill") + 1])

    def remove(self) -> None:
        def is_removed() -> bool:
            with suppress(OSError):
                for process in (self.group / "cgroup.procs").read_text().split():
                    os.kill(int(process), signal.SIGKILL)
                self.group.rmdir()
            return not self.group.exists()

        assert wait_until(10, is_removed), f"{self.group} stays"
