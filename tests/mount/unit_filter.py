# SPDX-License-Identifier: Apache-2.0
"""Runs a command under the SystemCallFilter of a systemd unit: unit_filter.py UNIT COMMAND..."""

import ctypes
import errno
import os
import pathlib
import re
import subprocess
import sys

ALLOW = 0x7fff0000
REFUSE = 0x50000 | errno.EPERM
NO_NEW_PRIVILEGES = 3


def calls_of(name: str) -> set[str]:
    if not name.startswith('@'):
        return {name}
    listing = subprocess.check_output(['systemd-analyze', 'syscall-filter', name], text=True)
    return {call for member in re.findall(r'^ +([@\w-]+)$', listing, re.M) for call in calls_of(member)}


def main() -> None:
    inverts, names = re.findall(r'^SystemCallFilter=(~?)(.*)', pathlib.Path(sys.argv[1]).read_text(), re.M)[0]
    seccomp = ctypes.CDLL('libseccomp.so.2')
    seccomp.seccomp_init.restype = ctypes.c_void_p
    rules = ctypes.c_void_p(seccomp.seccomp_init(ALLOW if inverts else REFUSE))
    assert seccomp.seccomp_attr_set(rules, NO_NEW_PRIVILEGES, 0) == 0  # fusermount3 needs them.
    for call in {call for name in names.split() for call in calls_of(name)}:
        number = seccomp.seccomp_syscall_resolve_name(call.encode())
        if number >= 0:  # The others belong to other architectures.
            assert seccomp.seccomp_rule_add(rules, REFUSE if inverts else ALLOW, number, 0) == 0
    assert seccomp.seccomp_load(rules) == 0
    os.execvp(sys.argv[2], sys.argv[2:])


if __name__ == '__main__':
    main()
