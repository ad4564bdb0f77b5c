# SPDX-License-Identifier: Apache-2.0
"""The writers. A new one is a row of WRITERS."""

import sys
from dataclasses import dataclass


@dataclass(frozen=True)
class Writer:
    """`command` is for bash. It has the path in $file, and in $how one of append, replace, sync and inherited.

    The payload is the file $1, and with escapes it is $text. A writer with threads gets a file for each in "$@"."""
    name: str
    command: str
    is_redirected: bool = False  # It writes to its standard output, which the shell opens.
    ignores_close: bool = False
    threads: int = 1
    can_inherit: bool = True  # It can write to a file that its parent has opened.
    opens_early: bool = False  # It is small, so hundreds can wait with an open file for a fault to begin.


def program(command: str) -> str:
    return f'exec {command} "$how" "$file" "$@"'


PYTHON = f"{sys.executable} -I -S"
IN_PYTHON = program(f'{PYTHON} "$SOURCES/write_payloads.py"')
IN_GO = program('"$PROGRAMS/write-go"')
JAVA = "java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData"
DOTNET = '"$DOTNET_WRITER/environment/lib/dotnet/dotnet" "$DOTNET_WRITER/Write.dll"'
TEE = '''[ "$how" = replace ] || option=-a; pause
tee $option "$file" < "$1" > /dev/null && { [ "$how" != sync ] || sync "$file"; }'''

WRITERS = [
    Writer("echo", 'echo -ne "$text"', is_redirected=True, ignores_close=True),
    Writer("printf", 'printf %b "$text"', is_redirected=True, ignores_close=True, opens_early=True),
    Writer("cat", 'exec cat "$1"', is_redirected=True, opens_early=True),
    Writer("tee", TEE, can_inherit=False),
    Writer("awk", """exec awk -v text="$text" 'BEGIN { printf "%s", text }'""", is_redirected=True),
    Writer("stdio", program('"$PROGRAMS/stdio" stdio'), opens_early=True),
    Writer("python", IN_PYTHON),
    Writer("python-threads", IN_PYTHON, threads=4, can_inherit=False),
    Writer("python-stdout", f"""exec {PYTHON} -c 'import sys
sys.stdout.buffer.write(open(sys.argv[1], "rb").read())' "$1" """, is_redirected=True, ignores_close=True),
    Writer("node", program('node "$SOURCES/write.js"')),
    Writer("go", IN_GO),
    Writer("go-threads", IN_GO, threads=4, can_inherit=False),
    Writer("java", program(f'{JAVA} -cp "$PROGRAMS" Write')),
    Writer("dotnet-calls", program('"$PROGRAMS/stdio" dotnet'), ignores_close=True, can_inherit=False),
    Writer("dotnet", program(DOTNET), ignores_close=True, can_inherit=False),
]

# It writes to the same file in the state `beside`.
RIVAL = next(writer for writer in WRITERS if writer.name == "cat")
