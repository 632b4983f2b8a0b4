# SPDX-License-Identifier: GPL-2.0-or-later
"""Holds real answers against the OpenAPI document.

Clients must accept members that a later version adds, so the document allows them. Here they are errors: nothing may
be answered that is not documented.
"""
import functools
import json
import os
import re

import jsonschema

from tests.lib.base.harness import BUILD

DOCUMENT = os.path.join(BUILD, "openapi.json")
checked = set()  # (method, route) of each answer that has passed


def close(schema):
    return {"additionalProperties": False, **schema} if schema.get("type") == "object" else schema


@functools.cache
def document():
    with open(DOCUMENT, encoding="utf-8") as f:
        return json.load(f, object_hook=close)


def routes():
    return {(method.upper(), path): op for path, item in document()["paths"].items() for method, op in item.items()}


def find_route(method, path):
    path = re.sub("/+", "/", path.partition("?")[0]).rstrip("/") or "/"
    for route in sorted((r for m, r in routes() if m == method), key=lambda r: (r.count("{"), r.endswith("{volume}"))):
        if re.fullmatch(re.sub(r"{.*?}", "[^/]+", route.replace("{volume}", ".+")), path):
            return route
    raise AssertionError(f"{method} {path} is not in {DOCUMENT}")


def validate(what, schema, value):
    validator = jsonschema.Draft202012Validator({**schema, "components": document()["components"]})
    errors = {f"{re.sub(r'[0-9]+', 'N', e.json_path)}: {e.message[-200:]}" for top in validator.iter_errors(value) for e in top.context or [top]}
    if errors:
        raise AssertionError(f"{what} differs from the *.answers files:\n" + "\n".join(sorted(errors)))


def check_type(name, value):
    validate(name, {"$ref": f"#/components/schemas/{name}"}, value)


def check(method, path, body):
    """`body` is the whole JSON of a successful answer."""
    route = find_route(method, path)
    content = routes()[method, route]["responses"]["200"].get("content")
    if not content:
        raise AssertionError(f"{method} {route} is not described in the *.answers files")
    validate(f"{method} {route}", content.get("application/json", {}).get("schema", {}), body)
    checked.add((method, route))


def watch(client):
    """From now on every answer that this Daemon or Https gets is checked. Returns the client."""
    request = client.request

    def checking(method, path, *args, **kwargs):
        reply = request(method, path, *args, **kwargs)
        if reply.json is not None and "base" not in kwargs:
            if reply.status == 200:
                check(method, path, reply.json)
            else:
                check_type("Failure", reply.json)
        return reply

    client.request = checking
    return client
