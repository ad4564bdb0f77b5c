# SPDX-License-Identifier: Apache-2.0
"""One cell of the table: its payloads, its processes and its verdict."""

import os
import re
import select
import signal
import subprocess
from dataclasses import dataclass, field

from . import cluster
from .cluster import Mount, State
from .files import SIZES, File
from .stored import GHOST, Items, Write
from .writers import RIVAL, Writer

LINE_BYTES = 200
END_SECONDS = 30
STUCK = "does not end"
PAUSE = "pause() { echo pause >&2; read -r _; }"
REDIRECTIONS = {"append": '>> "$file"', "sync": '>> "$file"', "replace": '> "$file"', "inherited": ">&3 3>&-"}
FSYNC = "dd if=/dev/null conv=fsync status=none"  # Of its standard output.


def script_of(writer: Writer, how: str, holds: str, has_rivals: bool) -> str:
    command = writer.command
    if writer.is_redirected:
        command = f"pause; ({command}) && {FSYNC}" if how == "sync" else f"pause; {command}"
    if writer.is_redirected or how == "inherited":
        command = f"{{ {command}; }} {REDIRECTIONS[how]}"
    if holds:  # The shell keeps its file open until the writer has ended, unless it hands that file to the writer.
        if how != "inherited":
            command = f"({command}) 3<&-; status=$?; {'pause; ' * has_rivals}exit $status"
        command = f"{holds} && pause || exit\n{command}"
    return f"{PAUSE}\n{command}"


class Run:
    """A writer's process. It says `pause` after its open, and waits for a line. A thread says `done` if it succeeds."""

    def __init__(self, cell: "Cell", mount: Mount, is_rival: bool = False) -> None:
        writer, size, has_newline, holds = (
            (RIVAL, "short", True, "") if is_rival else (cell.writer, cell.size, cell.has_newline, cell.holds))
        self.writes = {}
        for _ in range(writer.threads):
            write = cell.new_write(has_newline, size)
            path = cluster.DIRECTORY / f"payloads/{cell.place}-{len(cell.writes)}"
            path.write_bytes(write.payload)
            self.writes[str(path)] = write
        text = re.sub(rb"[^ -\[\]-~]", lambda byte: b"\\x%02x" % byte[0][0], write.payload).decode()
        variables = {"how": cell.file.how, "mount": str(mount.path), "file": f"{mount.path}/{cell.path}", "text": text}
        script = script_of(writer, cell.file.how, holds.replace("$P", cell.place), cell.state.name == "beside")
        self.process = subprocess.Popen(["bash", "-c", script, writer.name, *self.writes], bufsize=0,
                                        env={**os.environ, **variables, "LC_ALL": "C"}, stdin=subprocess.PIPE,
                                        stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, process_group=0)
        self.cell, self.mount = cell, mount
        self.is_paused = False
        self.said = b""

    def resume(self) -> None:
        assert self.process.stdin is not None
        if self.is_paused:
            self.is_paused = False
            self.process.stdin.write(b"\n")

    def pauses(self) -> bool:
        """Lets it run to its next pause, or to its end."""
        assert self.process.stderr is not None
        self.resume()
        waiting = select.poll()
        waiting.register(self.process.stderr, select.POLLIN)
        while b"pause\n" not in self.said:
            if not waiting.poll(END_SECONDS * cluster.PATIENCE * 1000):
                os.killpg(self.process.pid, signal.SIGKILL)
                self.cell.problem = STUCK
                return False
            if not (more := self.process.stderr.read(4096)):
                return False
            self.said += more
        self.said = self.said.replace(b"pause\n", b"", 1)
        self.is_paused = True
        return True

    def finish(self) -> None:
        if self.process.returncode is not None:
            return
        while self.pauses():
            pass
        self.process.communicate()
        lines = self.said.decode(errors="replace").splitlines()
        self.cell.said += [line for line in lines if line and not line.startswith(("done ", "\t", " ", "Traceback"))]
        for path, write in self.writes.items():
            write.has_succeeded = f"done {path}" in lines if len(self.writes) > 1 else self.process.returncode == 0
            os.unlink(path)
        if self.cell.state.name not in ("sound", "beside") or self.cell.file.has_losers:
            self.mount.read_errors()


@dataclass(eq=False)
class Cell:
    state: State
    mount_name: str
    file: File
    writer: Writer
    size: str
    has_newline: bool
    is_early: bool = False  # The file is opened before the fault begins.
    place: str = ""
    before: Items = field(default_factory=list)
    after: Items = field(default_factory=list)
    writes: list[Write] = field(default_factory=list)
    said: list[str] = field(default_factory=list)
    run: Run | None = None
    problem: str = ""

    def __str__(self) -> str:
        ending = ("newline" if self.has_newline else "unended") + "+early" * self.is_early
        return "/".join((self.state.name, self.mount_name, self.file.name, self.writer.name, self.size, ending))

    @property
    def is_refused(self) -> bool:
        return self.state.name == "refused"

    @property
    def mount(self) -> Mount:
        return (cluster.HASTY if self.state.is_fault else cluster.PATIENT)[self.mount_name]

    @property
    def path(self) -> str:
        return self.file.path.replace("$P", self.place)

    @property
    def holds(self) -> str:
        return self.is_refused and self.file.refusal.holds or self.file.holds

    def new_write(self, has_newline: bool, size: str) -> Write:
        form = self.is_refused and self.file.refusal.form or self.file.form
        number, ending = len(self.writes) + 1, "\n" * has_newline

        def fill(text: str, line: int, padding: int) -> str:
            for name, meaning in (("$V", f"<{number}.{line}>{'x' * padding}"), ("$_", " " * padding), ("$P", self.place),
                                  ("$N", str(number)), ("$I", str(number - 1))):
                text = text.replace(name, meaning)
            return text
        count, each = (SIZES[size] // LINE_BYTES, LINE_BYTES) if size == "lines" else (1, SIZES[size])
        paddings = [max(0, each - len(fill(form, line, 0) + ending)) for line in range(count)]
        payload = ("\n".join(fill(form, line, padding) for line, padding in enumerate(paddings)) + ending).encode()
        items = [fill(self.file.item, line, padding) + ending * self.file.keeps_newline
                 for line, padding in enumerate(paddings)]
        self.writes.append(Write(self.file.encode(payload) if self.file.encode else payload, items))
        return self.writes[-1]

    def prepare(self) -> None:
        for step in self.file.prepare + self.file.refusal.prepare * self.is_refused:
            cluster.run_step(step.replace("$P", self.place))
        self.before = self.file.stored.read(self.place, [])

    def start(self) -> Run:
        """Takes the steps that need a sound cluster."""
        self.run = Run(self, self.mount)
        for _ in range(bool(self.holds) + self.is_early):
            if not self.run.pauses():
                raise cluster.Stuck(f"{self} cannot begin: {self.run.said!r}")
        return self.run

    def write(self) -> None:
        run = self.run or self.start()
        if self.state.name == "beside":
            self.write_beside(run)
        run.finish()

    def write_beside(self, run: Run) -> None:
        """One rival opens the file first, and writes at the same time. At each pause two others write on two mounts."""
        other = cluster.PATIENT["client" if self.mount_name == "node" else "node"]
        first = Run(self, self.mount, is_rival=True)
        first.pauses()
        rivals = [self.mount, self.mount if self.holds or self.file.needs_node else other]
        while run.pauses():
            if not first.is_paused:
                first.finish()
            for mount in rivals:
                Run(self, mount, is_rival=True).finish()
            first.resume()
        first.finish()

    def has_succeeded(self) -> bool:
        return all(write.has_succeeded for write in self.writes)

    def problem_of_status(self) -> str:
        """A product that refused every write would pass the rest of the judge."""
        successes = sum(write.has_succeeded for write in self.writes)
        if self.is_refused:
            return "succeeded with a value that is refused" * (successes > 0)
        if self.file.needs_newline and successes > 1:
            return "several writes with one condition succeeded"
        if self.state.is_fault or (self.file.needs_newline and not self.has_newline):
            return ""
        return "" if successes >= (1 if self.file.has_losers else len(self.writes)) else "failed without a cause"

    def judge(self) -> str:
        self.after = self.file.stored.read(self.place, self.writes)
        problem = self.file.stored.problem(self.before, self.after, self.writes)
        if problem == GHOST and self.mount.take_doubt(self.path):
            for write in self.writes:
                write.may_be_stored = not write.has_succeeded
            problem = self.file.stored.problem(self.before, self.after, self.writes)
        return problem or self.problem_of_status()

    def evidence(self) -> str:
        results = ["ok" if write.has_succeeded else "failed" for write in self.writes]
        found = [f"{item[:24]!r}({len(item)})" for item in self.after[:6]]
        return (f"{self.place}: writes {results}, found {len(self.after)}: {' '.join(found)}; said {self.said[:1]}; "
                f".errors {self.mount.reasons[self.path][-2:]}")
