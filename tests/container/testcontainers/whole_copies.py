# SPDX-License-Identifier: Apache-2.0
"""whole_copies.py SOCKET ENGINE_SOCKET passes Docker's API on, and stops a container while a file is copied into it.

The Kafka modules of Testcontainers copy a start script into a container whose shell runs it as soon as its name exists.
Podman makes the name first, and writes the bytes and the mode after that. On a busy machine one start in 400 falls between.
"""

import asyncio
import contextlib
import os
import re
import signal
import subprocess
import sys

COPY = re.compile(rb"PUT \S*/containers/(\w+)/archive")


async def relay(client: asyncio.StreamReader, to_client: asyncio.StreamWriter) -> None:
    engine, to_engine = await asyncio.open_unix_connection(sys.argv[2])
    stopped: list[int] = []

    async def requests() -> None:
        while data := await client.read(1 << 16):
            if copy := COPY.match(data):
                first = int(subprocess.check_output(["podman", "container", "inspect", "-f", "{{.State.Pid}}", copy[1]]))
                if first > 0:
                    os.killpg(first, signal.SIGSTOP)
                    stopped.append(first)
            to_engine.write(data)
        to_engine.write_eof()

    async def answers() -> None:
        while data := await engine.read(1 << 16):
            if stopped:
                os.killpg(stopped.pop(), signal.SIGCONT)
            to_client.write(data)
        to_client.close()

    with contextlib.closing(to_engine), contextlib.closing(to_client), contextlib.suppress(ConnectionError):
        await asyncio.gather(requests(), answers())


async def main() -> None:
    server = await asyncio.start_unix_server(relay, sys.argv[1])
    print("listening", flush=True)
    await server.serve_forever()


asyncio.run(main())
