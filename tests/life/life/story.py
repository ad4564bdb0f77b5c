# SPDX-License-Identifier: Apache-2.0
"""A story is a list of lines. Each line has a verb, and options of the form KEY=VALUE."""
from typing import NamedTuple

Options = dict[str, str]


class Line(NamedTuple):
    verb: str
    options: Options

    def __str__(self) -> str:
        return " ".join([self.verb, *(f"{key}={value}" for key, value in self.options.items())])


Story = list[Line]


def parse(text: str) -> Story:
    rows = (row.partition("#")[0].split() for row in text.splitlines())
    return [Line(words[0], dict(word.split("=", 1) for word in words[1:])) for words in rows if words]


def text_of(story: Story) -> str:
    return "".join(f"{line}\n" for line in story)


def about(story: Story, topic: str | None) -> Story:
    """Leaves out the users of other topics."""
    return [line for line in story if topic is None or line.options.get("topic", topic) == topic]
