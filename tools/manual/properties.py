# SPDX-License-Identifier: GPL-2.0-or-later
"""Describes the properties of storages in words, from the schema that `storaged --dump-schema` prints."""
import json
from pathlib import Path
from typing import Any

Schema = dict[str, Any]


def read_types(path: str) -> dict[str, Schema]:
    """The types of storage that have a plugin, by name."""
    return {kind["type"]: kind for kind in json.loads(Path(path).read_bytes())["types"] if kind["plugin"]}


def values_of(kind: Schema, prop: Schema) -> list[str]:
    """The values that this type of storage accepts, if they can be listed."""
    if prop["name"] == "content":
        return list(kind["contents"])
    if prop["name"] == "format":
        return list(kind["formats"])
    if prop["type"] == "boolean":
        return ["0", "1"]
    return list(prop.get("values", []))


def default_of(kind: Schema, prop: Schema) -> str:
    if prop["name"] == "content":
        return ",".join(kind["default-contents"])
    if prop["name"] == "format":
        return str(kind["default-format"])
    default = str(prop.get("default", ""))
    return {"yes": "1", "no": "0"}.get(default, default) if prop["type"] == "boolean" else default


def is_required(kind: Schema, prop: Schema) -> bool:
    """A type that mounts something fills its path in, so its form does not ask for one."""
    if prop["name"] == "path":
        return any(field.get("property") == "path" for field in kind["form"])
    return bool(prop["required"])


def describe(kind: Schema, prop: Schema) -> str:
    """The property's description, followed by its values and rules."""
    sentences = [prop["description"]]
    if values := values_of(kind, prop):
        sentences.append(f"Values: {', '.join(values)}.")
    elif "min" in prop and "max" in prop:
        sentences.append(f"Values: {prop['min']} to {prop['max']}.")
    if default := default_of(kind, prop):
        sentences.append(f"Default: {default}.")
    if is_required(kind, prop):
        sentences.append("It is required.")
    if prop["fixed"]:
        sentences.append("It can't be changed later.")
    if prop["secret"]:
        sentences.append("It is a secret, and is not stored in storage.cfg.")
    return " ".join(sentences)
