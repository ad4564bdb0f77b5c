#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The tab key in bash and zsh: options, keys, and directories whose names would be commands.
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
show="topicfs() { [[ \"\$*\" != *--help* ]] || { '$TOPICFS' \"\$@\"; return; }; printf '<%s>' \"\$@\" >> said; echo >> said; }"
tab=$'\t'
# Runs the shell $1, prepared by line $2, and checks what four lines with a tab come to.
completes() {
    : > said
    timeout 20 python3 "$TEST_DIR/type.py" "$1" "$2" "$show" "topicfs hos$tab" "topicfs --no-m$tab" \
        "topicfs --override log.retention.by$tab" "topicfs mirror sw${tab}old --with$tab" > "$TEST_DIR/$1.out" 2>&1
    check_equal "$1 completes a hostile name as a name" "<$hostile>" "$(sed -n '1{s|/>$|>|;p}' said)"
    check_not "$1 runs nothing that is in it" test -e taken
    check_equal "$1 completes an option" '<--no-mount>' "$(sed -n 2p said)"
    check_equal "$1 completes a key" '<--override><log.retention.bytes=>' "$(sed -n 3p said)"
    check_equal "$1 completes an order for a mirror" '<mirror><switch><old><--without-source>' "$(sed -n 4p said)"
}
completes bash ". '$source_root/examples/debian/completion.bash'"
completes zsh "fpath=('$TEST_DIR/functions' \$fpath); autoload -Uz compinit; compinit -u -D"
finish
