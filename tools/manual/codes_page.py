# SPDX-License-Identifier: GPL-2.0-or-later
"""Prints the page of codes with a section for each row of its tables, so that a link or a search can lead to one code: codes_page.py PAGE."""
import re
import sys
from pathlib import Path

TABLE = re.compile(r"^\| (?:code|alarm) \| (.*) \|\n\|[-|]+\n((?:\|.*\n)+)", re.M)


def cells(row: str) -> list[str]:
    return [cell.strip().replace(r"\|", "|") for cell in re.split(r"(?<!\\)\|", row.strip().strip("|"))]


def sections(table: re.Match[str]) -> str:
    text = ""
    for row in table[2].splitlines():
        names, *values = cells(row)
        text += f"### {names.replace('`', '')}\n\n"
        text += "".join(f"* **{title.capitalize()}:** {value}\n" for title, value in zip(cells(table[1]), values, strict=True)) + "\n"
    return text


if __name__ == "__main__":
    print(TABLE.sub(sections, Path(sys.argv[1]).read_text("utf-8")), end="")
