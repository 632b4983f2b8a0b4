# SPDX-License-Identifier: GPL-2.0-or-later
"""Completes a manual page: man_page.py SOURCE [SCHEMA TYPE].

A line `.so FILE` is replaced with that file. With a type of storage, the section PROPERTIES lists all its properties.
In the source, that section has only notes: a tagged paragraph for each property that needs more than its description.
"""
import re
import sys
from pathlib import Path

from properties import Schema, describe, is_required, read_types

SECTION = re.compile(r"^\.SH PROPERTIES\n(.*?)(?=^\.SH |^\.so )", re.M | re.S)
# The paragraphs of a nested list, between .RS and .RE, belong to the note around them.
NOTE = re.compile(r"\.TP\n\.B (\S+)\n((?:\.RS\n(?s:.*?)\.RE\n|(?!\.TP\n).*\n)*)")


def roff(text: str) -> str:
    escaped = text.replace("\\", r"\e").replace("-", r"\-")
    return re.sub(r"`([^`]*)`", r"\\fB\1\\fR", escaped)


def list_properties(kind: Schema, section: str) -> str:
    notes = {name.replace(r"\-", "-"): note for name, note in NOTE.findall(section)}
    if NOTE.sub("", section):
        sys.exit(f"man_page.py: the section PROPERTIES of {kind['type']} has text that belongs to no property")
    if unknown := set(notes) - {prop["name"] for prop in kind["properties"]}:
        sys.exit(f"man_page.py: the type {kind['type']} has no property {', '.join(sorted(unknown))}")
    text = ".SH PROPERTIES\n"
    for prop in sorted(kind["properties"], key=lambda prop: (not is_required(kind, prop), prop["name"])):
        text += f".TP\n.B {roff(prop['name'])}\n{roff(describe(kind, prop))}\n"
        if prop["name"] in notes:
            text += f".IP\n{notes[prop['name']]}"
    return text


def included(line: re.Match[str]) -> str:
    return Path(line[1]).read_text("utf-8")


def main(source: str, schema: str = "", name: str = "") -> None:
    page = Path(source).read_text("utf-8")
    if name:
        page, count = SECTION.subn(lambda section: list_properties(read_types(schema)[name], section[1]), page)
        if count != 1:
            sys.exit(f"man_page.py: {source} needs one section PROPERTIES, and another section after it")
    print(re.sub(r"^\.so (\S+)\n", included, page, flags=re.M), end="")


if __name__ == "__main__":
    main(*sys.argv[1:])
