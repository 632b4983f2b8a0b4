# SPDX-License-Identifier: GPL-2.0-or-later
"""Prints a page, and after it the reference of all routes and types: reference.py OPENAPI_JSON PAGE."""
import itertools
import json
import sys
from collections.abc import Iterator
from operator import itemgetter
from pathlib import Path

from notation import BASE_TYPES, REF, Schema

TITLES = {"about": "The API itself", "san": "SAN"}


def link(name: str) -> str:
    return f"[{name}](#type-{name.lower()})"


def type_text(schema: Schema) -> str:
    bare = {key: value for key, value in schema.items() if key in ("type", "enum")}
    if "$ref" in schema:
        return link(schema["$ref"].removeprefix(REF))
    if "anyOf" in schema:
        return " or ".join(type_text(choice) for choice in schema["anyOf"])
    if "items" in schema:
        item = type_text(schema["items"])
        return f"list of ({item})" if "anyOf" in schema["items"] else f"list of {item}"
    if "properties" in schema:
        return "{" + "; ".join(members(schema)) + "}"
    if "additionalProperties" in schema:
        return f"map of {type_text(schema['additionalProperties'])}"
    if "minimum" in schema and "maximum" in schema:
        return f"{schema['minimum']} to {schema['maximum']}"
    return next((name for name, base in BASE_TYPES.items() if base == bare), "") or " / ".join(f"`{word}`" for word in schema["enum"])


def members(schema: Schema, types: Schema | None = None) -> Iterator[str]:
    """With `types`, inherited members are left to the type that they come from."""
    own = dict(schema["properties"])
    for name in schema.get("x-extends", []) if types else []:
        base = (types or {})[name]
        yield f"the members of {link(name)}"
        own = {k: v for k, v in own.items() if base["properties"].get(k) != v or (k in base["required"]) != (k in schema["required"])}
    for member, group in itertools.groupby(own.items(), key=itemgetter(1)):
        names = ", ".join(f"`{name}`" + ("" if name in schema["required"] else "?") for name, _ in group)
        yield f"{names}: {type_text(member)}" + (f" ({member['description']})" if "description" in member else "")
    if schema.get("additionalProperties"):
        yield "and more"


def parameters(operation: Schema) -> Iterator[str]:
    found = [(p["name"], p["required"], p["schema"]) for p in operation["parameters"] if p["in"] == "query"]
    for body in list(operation.get("requestBody", {}).get("content", {}).values())[:1]:
        found += [(name, name in body["schema"]["required"], s) for name, s in body.get("schema", {}).get("properties", {}).items()]
    for name, is_required, schema in found:
        yield f"* `{name}`{'' if is_required else '?'}: {type_text(schema.get('anyOf', [schema])[0])}. {schema['description']}".rstrip()


def answer_text(operation: Schema) -> str:
    for media, content in operation["responses"]["200"].get("content", {}).items():
        if "schema" not in content:
            return f"`{media}`"
        envelope = content["schema"]["properties"]
        return type_text(envelope["data"]) + (", with `total`" if "total" in envelope else "")
    return "not described"


def blocks(document: Schema) -> Iterator[str]:
    operations = [(op["tags"][0], f"{method.upper()} {path}", op) for path, item in document["paths"].items() for method, op in item.items()]
    for area, group in itertools.groupby(sorted(operations, key=itemgetter(0)), key=itemgetter(0)):
        yield f"## Routes: {TITLES.get(area, area.capitalize())}"
        for _, name, op in group:
            yield "\n".join([f"### `{name}`", op["summary"], f"Needs: {op['x-permission']}.", f"Answer: {answer_text(op)}.", *parameters(op)])
    yield "## Types"
    types = document["components"]["schemas"]
    for name, schema in types.items():
        body = [f"* {line}" for line in members(schema, types)] if "properties" in schema else [f"* {type_text(schema)}"]
        yield "\n".join(filter(None, [f"### Type {name}", schema.get("description"), *body]))


def main(document: str, page: str) -> None:
    prose = Path(page).read_text(encoding="utf-8")
    print(prose + "\n" + "\n\n".join(blocks(json.loads(Path(document).read_bytes()))))


if __name__ == "__main__":
    main(*sys.argv[1:])
