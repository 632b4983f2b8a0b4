# SPDX-License-Identifier: GPL-2.0-or-later
"""The sentences in the C sources, with % for each run of values."""
import functools
import re
from pathlib import Path

TOP = Path(__file__).resolve().parents[3]
LITERAL = r'"((?:[^"\\\n]|\\.)*)"'
TOKEN = re.compile(rf"/\*.*?\*/|'\\?.'|(?P<text>(?:{LITERAL}[\s\\]*)+)|(?P<call>\b\w++|)\(|(?P<end>\))", re.S)


def sources():
    paths = [*TOP.glob("storaged/**/*.[ch]"), *TOP.glob("plugins/**/*.[ch]")]
    return {str(path.relative_to(TOP)): path.read_text("utf-8") for path in sorted(paths)}


@functools.cache
def literals(source):
    """Each string, after the name of the function that it is passed to."""
    calls, texts = [""], set()
    for token in TOKEN.finditer(source):
        if token["call"] is not None:
            calls.append(token["call"] or calls[-1])
        elif token["end"]:
            calls = calls[:-1] or calls
        elif token["text"]:
            text = "".join(re.findall(LITERAL, token["text"])).replace('\\"', '"')
            texts.add((calls[-1], re.sub(r"%%|(%[#.\d*]*[ljz]*[sudfcxXogm])+", lambda found: "%" if found[1] else "%%", text)))
    return texts
