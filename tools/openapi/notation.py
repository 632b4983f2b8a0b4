# SPDX-License-Identifier: GPL-2.0-or-later
"""Reads the *.answers files below storaged/, a short notation for the JSON Schema of each answer.

    # A comment directly above a type describes it.
    Token = {
        name: string            # a comment after a member describes it
        expire, created?: int   # names may share a type; ? marks what may be missing
        kind: "user" | "group"
        rights: map<flag[]>     # an object with any keys
        ...Other                # the members of Other, unless they are declared here
        ...                     # there are more members than these
    }
    GET, PUT /tokens/{name} -> Token | null
    GET /tokens -> Token[] + total
    GET /events -> media "text/event-stream"

After the arrow stands the type of `data`; `media` is an answer without that envelope. All files share their types.
"""
import re
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NoReturn

Schema = dict[str, Any]

REF = "#/components/schemas/"
METHODS = ("GET", "POST", "PUT", "DELETE")
BASE_TYPES: dict[str, Schema] = {
    "string": {"type": "string"}, "int": {"type": "integer"}, "number": {"type": "number"}, "bool": {"type": "boolean"},
    "flag": {"type": "integer", "enum": [0, 1]}, "null": {"type": "null"}, "any": {},
}
TOKEN = re.compile(r'#.*|"[^"]*"|/\S*|->|\.\.\.\w*|\[\]|\w[\w.-]*|\S')


class NotationError(Exception):
    pass


@dataclass
class Answer:
    area: str
    data: Schema = field(default_factory=dict)
    has_total: bool = False
    media: str = ""


@dataclass
class Answers:
    types: dict[str, Schema] = field(default_factory=dict)
    routes: dict[tuple[str, str], Answer] = field(default_factory=dict)
    uses: dict[str, str] = field(default_factory=dict)  # a type's name, and one place that needs it


class Parser:
    def __init__(self, path: Path, answers: Answers) -> None:
        self.path, self.answers, self.line = path, answers, 1
        self.lines = path.read_text(encoding="utf-8").splitlines()
        found = [(n, token) for n, line in enumerate(self.lines, 1) for token in TOKEN.findall(line)]
        self.comments = {n: token[1:].strip() for n, token in found if token[0] == "#"}
        self.tokens: list[tuple[int, str]] = [(n, token) for n, token in reversed(found) if token[0] != "#"]

    def fail(self, text: str) -> NoReturn:
        raise NotationError(f"{self.path}:{self.line}: {text}")

    def peek(self) -> str:
        return self.tokens[-1][1] if self.tokens else ""

    def take(self, pattern: str = ".+", what: str = "") -> str:
        if not self.tokens:
            self.fail("unexpected end of file")
        self.line, token = self.tokens.pop()
        if not re.fullmatch(pattern, token):
            self.fail(f"expected {what or repr(pattern)}, found '{token}'")
        return token

    def accept(self, token: str) -> bool:
        return self.peek() == token and bool(self.take())

    def use(self, name: str) -> str:
        self.answers.uses[name] = f"{self.path}:{self.line}"
        return name

    def union(self) -> Schema:
        choices = [self.single()]
        while self.accept("|"):
            choices.append(self.single())
        if all(c.get("type") == "string" and "enum" in c for c in choices):
            return {"type": "string", "enum": [word for c in choices for word in c["enum"]]}
        return {"anyOf": choices} if len(choices) > 1 else choices[0]

    def single(self) -> Schema:
        token = self.take(r'[{(]|".*"|\w+', "a type")
        if token == "{":
            schema = self.members()
        elif token == "(":
            schema = self.union()
            self.take(r"\)", "')'")
        elif token == "map":
            self.take("<")
            schema = {"type": "object", "additionalProperties": self.union()}
            self.take(">")
        elif token[0] == '"':
            schema = {"type": "string", "enum": [token[1:-1]]}
        else:
            schema = dict(BASE_TYPES[token]) if token in BASE_TYPES else {"$ref": REF + self.use(token)}
        while self.accept("[]"):
            schema = {"type": "array", "items": schema}
        return schema

    def members(self) -> Schema:
        schema: Schema = {"type": "object", "properties": {}, "required": []}
        first_line = self.line
        while not self.accept("}"):
            if self.accept("..."):
                schema["additionalProperties"] = True
            elif self.peek().startswith("..."):
                schema.setdefault("x-extends", []).append(self.use(self.take()[3:]))
            else:
                self.member(schema, first_line)
            self.accept(";")
        return schema

    def member(self, parent: Schema, first_line: int) -> None:
        is_optional: dict[str, bool] = {}
        while not is_optional or self.accept(","):
            name = self.take(r'\w.*|".+"', "the name of a member").strip('"')
            if name in parent["properties"]:
                self.fail(f"member '{name}' is declared twice")
            is_optional[name] = self.accept("?")
        self.take(":")
        comment = self.comments.get(self.line) if self.line > first_line else None
        schema = self.union() | ({"description": comment} if comment else {})
        parent["properties"].update(dict.fromkeys(is_optional, schema))
        parent["required"] += [name for name, optional in is_optional.items() if not optional]

    def definition(self) -> None:
        name = self.take(r"[A-Z]\w*", "a method or the name of a type")
        if name in self.answers.types:
            self.fail(f"type '{name}' is defined twice")
        first = self.line
        while first > 1 and self.lines[first - 2].startswith("#"):
            first -= 1
        comment = " ".join(self.comments[n] for n in range(first, self.line))
        self.take("=")
        self.answers.types[name] = self.union() | ({"description": comment} if comment else {})

    def route(self) -> None:
        methods = [self.take()]
        while self.accept(","):
            methods.append(self.take("|".join(METHODS), "a method"))
        path = self.take("/.*", "a path")
        self.take("->")
        answer = Answer(self.path.stem)
        if self.accept("media"):
            answer.media = self.take('".+"', "a media type in quotes")[1:-1]
        else:
            answer.data = self.union()
            answer.has_total = self.accept("+") and bool(self.take("total"))
        for method in methods:
            if self.answers.routes.setdefault((method, path), answer) is not answer:
                self.fail(f"{method} {path} is described twice")

    def parse(self) -> None:
        while self.tokens:
            if self.peek() in METHODS:
                self.route()
            else:
                self.definition()


def expand(node: Any, answers: Answers, parents: tuple[str, ...] = ()) -> None:
    """Copies inherited members: unlike allOf, that lets a type override one, and every code generator understands it."""
    if isinstance(node, dict):
        for name in node.get("x-extends", []):
            base = answers.types[name]
            if "properties" not in base:
                raise NotationError(f"{answers.uses[name]}: type '{name}' has no members to inherit")
            if name in parents:
                raise NotationError(f"{answers.uses[name]}: type '{name}' inherits from itself")
            expand(base, answers, (*parents, name))
            node["required"] += [member for member in base["required"] if member not in node["properties"]]
            node["properties"] = base["properties"] | node["properties"]
            if "additionalProperties" in base:
                node["additionalProperties"] = True
        node = list(node.values())
    for child in node if isinstance(node, list) else []:
        expand(child, answers, parents)


def read(directory: Path) -> Answers:
    answers = Answers()
    for path in sorted(directory.rglob("*.answers"), key=lambda file: file.name):
        Parser(path, answers).parse()
    for name, place in answers.uses.items():
        if name not in answers.types:
            raise NotationError(f"{place}: unknown type '{name}'")
    expand([*answers.types.values(), *(answer.data for answer in answers.routes.values())], answers)
    return answers
