#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The tab key in bash and zsh: commands, options, keys, and directories whose names would be commands.
limit_seconds=60
mount=no
. "$(dirname "$0")/../harness.sh"
needs python3 zsh

# Types lines into a shell at a terminal, each when the shell waits for one; prints what the shell does.
cat > "$TEST_DIR/type.py" <<'PYTHON'
import os
import pty
import sys

shell, *lines = sys.argv[1:]
pid, terminal = pty.fork()
if pid == 0:
    os.environ.update(PS1="ready> ", TERM="dumb", PATH=os.environ["PATH"])
    os.execvp(shell, [shell, "--norc", "-i"] if shell == "bash" else [shell, "-f", "-i"])
said = b""
for line in [*lines, "exit"]:
    while b"ready> " not in said:
        said += os.read(terminal, 4096)
    sys.stdout.buffer.write(said)
    said = b""
    os.write(terminal, line.encode() + b"\n")
os.waitpid(pid, 0)
PYTHON

mkdir "$TEST_DIR/here" "$TEST_DIR/functions"
cp "$source_root/examples/debian/completion.zsh" "$TEST_DIR/functions/_topicfs"
cd "$TEST_DIR/here" || finish
hostile='hostile $(touch taken);`touch taken` two'
mkdir "$hostile"
mkdir backup
touch client.properties
show="topicfs() { [[ \$1 != --complete ]] || { '$TOPICFS' \"\$@\"; return; }; printf '<%s>' \"\$@\" >> said; echo >> said; }"
# Each row has the typed text, with ^ for the tab key, and the arguments that the shell then passes.
rows=(
    "hos^|<$hostile>"
    '--no-m^|<--no-mount>'
    '-f ba^|<-f><backup>'
    '--override log.retention.by^5|<--override><log.retention.bytes=5>'
    '--override=log.retention.by^5|<--override=log.retention.bytes=5>'
    '-o ro,isolation=read_u^|<-o><ro,isolation=read_uncommitted>'
    '--help=r^|<--help=reports>'
    'st^--j^|<status><--json>'
    'status -F cl^|<status><-F><client.properties>'
    'status --command-config=cl^|<status><--command-config=client.properties>'
    'fi^-b host:9092 app^|<files><-b><host:9092><append>'
    'ba^pr^--be^|<backup><prune><--before>'
    'backup ch^--ov^|<backup><check-bucket><--override>'
    'backup verify --accept ^|<backup><verify><--accept><records>'
    'backup verify --accept=^|<backup><verify><--accept=records>'
    'mirror sw^old --with^|<mirror><switch><old><--without-source>'
    'set^res^--include newer,und^|<set-aside><restore><--include><newer,undecided>'
    'mo^-o wr^host:9092 ba^|<mount><-o><write><host:9092><backup>'
    'rec^--confir^|<recover><--confirm>'
    'he^mi^rew^|<help><mirror><rewind>'
)
# Types the rows into the shell $1, which the line $2 prepares.
completes() {
    local row lines=() number=0
    for row in "${rows[@]%%|*}"; do lines+=("topicfs ${row//^/$'\t'}"); done
    : > said
    python3 "$TEST_DIR/type.py" "$1" "$2" "$show" "${lines[@]}" > "$TEST_DIR/$1.out" 2>&1
    for row in "${rows[@]}"; do
        number=$((number + 1))
        check_equal "$1 completes ${row%%|*}" "${row#*|}" "$(sed -n "$number{s|/>\$|>|;p}" said)"
    done
    check_not "$1 runs nothing that is in a name" test -e taken
}
completes bash ". '$source_root/examples/debian/completion.bash'"
completes zsh "fpath=('$TEST_DIR/functions' \$fpath); autoload -Uz compinit; compinit -u -D"
finish
