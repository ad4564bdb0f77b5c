# SPDX-License-Identifier: Apache-2.0
"""Words and host names that the tree must not contain."""

import pathlib
import re

from house_rules.sources import Tidy

# Markers of unfinished work. In pieces, so that this file passes its own check.
UNFINISHED = re.compile(r"\b(" + "|".join(["TO" + "DO", "FIX" + "ME", "XX" + "X", "HA" + "CK"]) +
                        r")\b")

# The tree speaks of the product: nothing in it names a place on the net or how it came about.
# A document that a comment cites may be named; a place to download from may not.
HOST = re.compile(r"(?:(?<=://)(?:[\w-]+\.)+\w+|\b(?:[a-z0-9-]+\.)+(?:com|dev|org))\b", re.IGNORECASE)
HOSTS_ALLOWED = re.compile(r"(^|\.)(example\.\w+|localhost|127(\.\d+){3}|opengroup\.org|rfc-editor\.org"
                           r"|kernel\.org|cwiki\.apache\.org|kafka\.apache\.org|amazonaws\.com"
                           r"|www\.w3\.org"  # The name space of SVG.
                           r"|monitoring\.coreos\.com)$", re.IGNORECASE)  # The last is the API group of a PodMonitor.
GO_PACKAGE = re.compile(r"(?<!/)github\.com/twmb/franz-go/pkg/")  # The guide for Go imports it.
ORIGIN = re.compile(r"\b(l[l]m|chat[g]pt|co[-]authored|language mo[d]el|a[i] (tool|agent|model)"
                    r"|(your|the|this) pro[m]pt|sub-?a[g]ents?)\b", re.IGNORECASE)


def check_words(tidy: Tidy, path: pathlib.Path, lines: list[str]) -> None:
    for number, line in enumerate(lines, 1):
        if UNFINISHED.search(line):
            tidy.say(path, number, f"unfinished: {line.strip()}")
        if ORIGIN.search(line):
            tidy.say(path, number, f"not about the product: {line.strip()}")
        for host in HOST.findall(GO_PACKAGE.sub("", line)):
            # Go modules and XML name spaces are called after hosts; nothing is fetched from the name. A licence is verbatim.
            if path.name not in ("go.mod", "go.sum", "pom.xml", "LICENSE") and path.suffix not in (".go", ".svg") and \
                    not HOSTS_ALLOWED.search(host):
                tidy.say(path, number, f"names a host: {host}")
