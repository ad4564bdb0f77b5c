# SPDX-License-Identifier: Apache-2.0
"""Values of sasl.kerberos.principal.to.local.rules, each with a principal. principal_rules tries the syntax of patterns."""

import pathlib
import random
import re
from collections.abc import Iterator

PARTS = ["shop", "Billing", "ADMIN", "kafka", "web1.example.com", "svc-a_a", "WEB1$", "Straße", "Zoë", "a b", r"a\@b", r"a\/b", ""]
REALMS = ["EXAMPLE.COM"] * 4 + ["PARTNER.TEST", "example.com", "EXAMPLE.COM.OTHER", "A/B", ""]
FORMATS = ["$1", "$1", "$1@$0", "$1@$0", "$0-$1", "$01", "x$1$1", "fixed"]
PATTERNS = ["", "", "(.*)", "(.*@EXAMPLE.COM)", r"(^.*@PARTNER\.TEST$)", "(shop|kafka.*)", r"(\p{Lower}+)", "([a-z&&[^k]].*)", "(sho)", "()"]
CHANGES = ["", "", "s/@.*//", "s/@.*//", "s/a/_/", "s/.*/all/", "s/^.*$/all/", "s/(.*)@(.*)/$2.$1/", r"s/\W/\$/", "s/(?<n>.)/${n}$0/",
           "s/(a)|(b)/$2$11/", "s//-/"]
MISTAKES = ["", "/", "\\", ",", " ", "(", ")", "]", "$", "L", "g", "3", "DEFAULT"]
EXAMPLES = [("RULE:[1:$2]", "a@B"), ("RULE:[1:$1]s/a/$1/", "a@B"), ("RULE:[1:]", "a@B"), ("DEFAULT,", "a@B"), ("", "a@EXAMPLE.COM"),
            ("RULE:[99999999999:$1]", "a@B"), ("RULE:[1:$1](a{1,2})", "a@B"), ("RULE:[1:$1]((a|b))", "a@B")]


def rule(rng: random.Random) -> str:
    if rng.random() < 0.2:
        return "DEFAULT"
    count, change = rng.choice([1, 1, 2, 2, 3]), rng.choice(CHANGES)
    head = f"RULE:[{count}:{rng.choice(FORMATS + ['$1/$2@$0', '$1.$2'] * (count > 1))}]"
    tail = rng.choice(["", "g"] if change else [""]) + rng.choice(["", "", "/", "L", "/L", "/U"])
    pieces = [head, rng.choice(PATTERNS), change, tail]
    if rng.random() < 0.1:
        which = rng.choice([0, 3])
        at = rng.randrange(len(pieces[which]) + 1)
        pieces[which] = pieces[which][:at] + rng.choice(MISTAKES) + pieces[which][at + rng.randint(0, 1):]
    return "".join(pieces)


def generate(rng: random.Random, _directory: pathlib.Path) -> Iterator[list[bytes]]:
    cases = list(EXAMPLES)
    for _ in range(5000):
        rules = rng.choice([",", ", ", " ,\t", ",\n"]).join(rule(rng) for _ in range(rng.randint(1, 5)))
        cases.append((rules, "/".join(rng.choices(PARTS, k=rng.choice([1, 1, 1, 2, 2, 2, 3]))) + "@" + rng.choice(REALMS)))
    for rules, principal in cases:
        yield [rules.encode(), principal.encode()]


def difference(fields: list[bytes], kafka: str, topicfs: str) -> str | None:
    rules = fields[0].decode()
    if topicfs == "refused":
        names_no_part = any(number == "" or int(number) > int(count) for count, form in re.findall(r"RULE:\[(\d+):([^]]*)]", rules)
                            for number in re.findall(r"\$(\d*)", form))
        return "bad_reference" if names_no_part or "s/a/$1/" in rules else None
    if kafka == "refused":
        return "empty_rule" if any(not element.strip() for element in rules.split(",")) else None
    return "empty_name" if (kafka, topicfs) == ("User:", "client refused") else None
