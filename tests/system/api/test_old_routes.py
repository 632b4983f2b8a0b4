#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The API keeps what the previous release has described in its OpenAPI document: the routes, their parameters, and the fields of their answers."""
import copy
import json
import lzma
import pathlib
import unittest

from tests.lib.api import openapi
from tests.lib.base.harness import main
from tests.lib.releases.release import PREVIOUS
from tests.lib.releases.samples import DATA


def alternatives(document, schema, outer=()):
    """Yields each schema that a value may match, with the references that led to it. A type that contains itself is followed once."""
    reference = schema.get("$ref")
    if reference and reference not in outer:
        yield from alternatives(document, document["components"]["schemas"][reference.rpartition("/")[2]], (*outer, reference))
    elif "anyOf" in schema:
        for choice in schema["anyOf"]:
            yield from alternatives(document, choice, outer)
    elif not reference:
        yield schema, outer


def values(document, schema, place, outer=()):
    """Yields (place, schema) for a value and for each value inside it."""
    for choice, references in alternatives(document, schema, outer):
        yield place, choice
        inner = {f"{place}.{name}": member for name, member in choice.get("properties", {}).items()}
        inner |= {f"{place}[]": choice.get("items"), f"{place}.*": choice.get("additionalProperties")}
        for inner_place, member in inner.items():
            if isinstance(member, dict):
                yield from values(document, member, inner_place, references)


def parameters(operation):
    """All parameters of a route as the schema of one object, whether they are sent in the path, the query or the body."""
    listed = operation.get("parameters", [])
    merged = {"properties": {p["name"]: p["schema"] for p in listed}, "required": [p["name"] for p in listed if p["required"]]}
    for body in operation.get("requestBody", {}).get("content", {}).values():
        merged["properties"] |= body.get("schema", {}).get("properties", {})
        merged["required"] += body.get("schema", {}).get("required", [])
    return merged


def accepts_all_of(new, old):
    """Whether each value that the old schema allows is allowed by the new one. Values inside it are not compared."""
    if "type" in new and new["type"] != old.get("type"):
        return False
    if "enum" in new and not set(old.get("enum", [None])) <= set(new["enum"]):
        return False
    no_limit = float("inf")
    upper_limits_hold = all(new.get(key, no_limit) >= old.get(key, no_limit) for key in ("maximum", "maxLength"))
    return upper_limits_hold and new.get("minimum", -no_limit) <= old.get("minimum", -no_limit)


def broken_requests(old_document, old, new_document, new):
    old, new = parameters(old), parameters(new)
    for name in set(new["required"]) - set(old["required"]):
        yield f"the parameter {name} has become required"
    accepted = list(values(new_document, new, "request"))
    for place, schema in values(old_document, old, "request"):
        if not any(place == new_place and accepts_all_of(new_schema, schema) for new_place, new_schema in accepted):
            yield f"{place} accepts less"


def answer(document, operation):
    """({place: its types}, the places that every answer has if it has the object around them)."""
    schema = operation["responses"]["200"].get("content", {}).get("application/json", {}).get("schema", {})
    types, required = {}, {}
    for place, value in values(document, schema, "answer"):
        types.setdefault(place, set()).add(value.get("type"))
        if "properties" in value:
            members = {f"{place}.{name}" for name in value.get("required", [])}
            required[place] = required.get(place, members) & members
    return types, set().union(*required.values())


def broken_answers(old_document, old, new_document, new):
    (old_types, old_required), (new_types, new_required) = answer(old_document, old), answer(new_document, new)
    for place, types in old_types.items():
        if place not in new_types:
            yield f"{place} is gone"
        elif None not in types and not new_types[place] <= types:
            yield f"{place} has another type"
    for place in (old_required - new_required) & set(new_types):
        yield f"{place} has become optional"


def breaks(old_document, new_document):
    """A sentence for each change that may break a client of the old document."""
    found = set()
    for path, methods in old_document["paths"].items():
        for method, old in methods.items():
            new = new_document["paths"].get(path, {}).get(method)
            changes = ["the route is gone"]
            if new:
                changes = [*broken_requests(old_document, old, new_document, new), *broken_answers(old_document, old, new_document, new)]
            found |= {f"{method.upper()} {path}: {change}" for change in changes}
    return sorted(found)


class OldRoutes(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.today = json.loads(pathlib.Path(openapi.DOCUMENT).read_text(encoding="utf-8"))

    def test_clients_of_the_previous_release_keep_working(self):
        released = json.loads(lzma.decompress((DATA / PREVIOUS / "openapi.json.xz").read_bytes()))
        self.assertEqual(breaks(released, self.today), [])

    def test_each_kind_of_break_is_noticed(self):
        changed, content = copy.deepcopy(self.today), "/nodes/{node}/storage/{storage}/content"
        changed["paths"] = {content: changed["paths"][content]}
        listing = {p["name"]: p for p in changed["paths"][content]["get"]["parameters"]}
        listing["start"]["name"], listing["limit"]["required"], listing["vmid"]["schema"]["minimum"] = "offset", True, 101
        volume = changed["components"]["schemas"]["Volume"]
        del volume["properties"]["vmid"]
        volume["properties"]["size"] = {"type": "string"}
        volume["required"].remove("volid")
        found = breaks(self.today, changed)
        self.assertIn("GET /version: the route is gone", found)
        self.assertEqual([line.partition(": ")[2] for line in found if line.startswith(f"GET {content}: ")],
                         ["answer.data[].size has another type", "answer.data[].vmid is gone", "answer.data[].volid has become optional",
                          "request.start accepts less", "request.vmid accepts less", "the parameter limit has become required"])


if __name__ == "__main__":
    main()
