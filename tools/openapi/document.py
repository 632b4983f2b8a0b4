# SPDX-License-Identifier: GPL-2.0-or-later
"""Prints the OpenAPI document: document.py STORAGED ANSWERS_DIRECTORY VERSION.

Routes, parameters and privileges come from the route table of that program, the answers from the directory.
"""
import json
import re
import subprocess
import sys
import tempfile
from pathlib import Path

import notation
from notation import REF, Answer, Answers, Schema

FORMS = ("application/x-www-form-urlencoded", "application/json")
SECURITY_SCHEMES = {
    "token": {"type": "apiKey", "in": "header", "name": "Authorization", "description": "PVEAPIToken=USER@REALM!NAME=SECRET"},
    "ticket": {"type": "apiKey", "in": "cookie", "name": "PVEAuthCookie", "description": "From POST /access/ticket."},
    "csrf": {"type": "apiKey", "in": "header", "name": "CSRFPreventionToken", "description": "From POST /access/ticket."},
}


def read_routes(storaged: str) -> list[Schema]:
    with tempfile.TemporaryDirectory() as empty:
        argv = [storaged, "--root", empty, "--plugin-dir", empty, "--node", "build", "--log-level", "error", "--once", "GET", "/schema"]
        _status, body = subprocess.check_output(argv, encoding="utf-8").split("\n", 1)
    return list(json.loads(body)["data"]["routes"])


def parameter_schema(spec: Schema) -> Schema:
    schema: Schema = {"type": "integer" if spec["type"] == "integer" else "string"}
    schema |= {key: spec[key] for key in ("minimum", "maximum", "maxLength", "enum") if key in spec}
    if schema.get("maximum", 0) >= 2 ** 53:  # stands for "no limit", and JavaScript would round it
        del schema["maximum"]
    if spec["type"] == "boolean":
        schema = {"anyOf": [notation.BASE_TYPES["flag"], {"type": "boolean"}]}
    if spec.get("list"):
        schema = {"anyOf": [{"type": "array", "items": schema}, {"type": "string"}]}
    return schema | {"description": spec.get("description", "")}


def request_body(route: Schema, params: Schema) -> Schema:
    required = [name for name, spec in params.items() if not spec["optional"]]
    properties = {name: parameter_schema(spec) for name, spec in params.items()}
    schema = {"type": "object", "properties": properties, "required": required, "additionalProperties": bool(route["additionalProperties"])}
    if "body" in route:
        properties["filename"] = {"type": "string", "format": "binary", "description": params["filename"]["description"]}
    return {"required": bool(required), "content": {media: {"schema": schema} for media in ([route["body"]] if "body" in route else FORMS)}}


def request(route: Schema) -> Schema:
    in_path = re.findall(r"{(.*?)}", route["path"])
    is_raw = route.get("body") == "application/octet-stream"
    has_form = route["method"] in ("POST", "PUT") and not is_raw
    in_form = {name: spec for name, spec in route["params"].items() if has_form and name not in in_path}
    parameters = [{"name": name, "in": "path" if name in in_path else "query", "required": name in in_path or not spec["optional"],
                   "schema": parameter_schema(spec)} for name, spec in route["params"].items() if name not in in_form]
    result: Schema = {"parameters": parameters}
    if is_raw:
        result["requestBody"] = {"required": True, "content": {route["body"]: {}}}
    elif in_form or (has_form and route["additionalProperties"]):
        result["requestBody"] = request_body(route, in_form)
    elif route["additionalProperties"]:
        parameters.append({"name": "other", "in": "query", "required": False, "style": "form", "explode": True, "schema": {
            "type": "object", "additionalProperties": {"type": "string"}, "description": "Stands for further parameters."}})
    return result


def content(answer: Answer) -> Schema:
    if answer.media:
        return {answer.media: {}}
    members = {"data": answer.data} | ({"total": {"type": "integer"}} if answer.has_total else {})
    return {"application/json": {"schema": {"type": "object", "properties": members, "required": ["data"]}}}


def operation(route: Schema, answer: Answer | None) -> Schema:
    words = re.findall(r"[A-Za-z0-9]+", route["path"].replace("{", "by-")) or ["index"]
    ticket: Schema = {"ticket": []} if route["method"] == "GET" else {"ticket": [], "csrf": []}
    success: Schema = {"description": "Success."}
    if answer:
        success["content"] = content(answer)
    return {
        "operationId": route["method"].lower() + "".join(word.capitalize() for word in words),
        "summary": route["description"],
        "tags": [answer.area if answer else "other"],
        "x-permission": route["permission"],
        "security": [] if route["access"]["kind"] == "public" else [ticket, {"token": []}] if route["access"]["tokens"] else [ticket],
        **request(route),
        "responses": {"200": success, "default": {"$ref": "#/components/responses/Failure"}},
    }


def document(routes: list[Schema], answers: Answers, version: str) -> Schema:
    paths: Schema = {}
    for route in sorted(routes, key=lambda r: (r["path"], notation.METHODS.index(r["method"]))):
        paths.setdefault(route["path"], {})[route["method"].lower()] = operation(route, answers.routes.get((route["method"], route["path"])))
    failure = {"description": "Failure.", "content": {"application/json": {"schema": {"$ref": REF + "Failure"}}}}
    return {
        "openapi": "3.1.0",
        "info": {"title": "storaged", "version": version, "license": {"name": "GPL 2.0 or later", "identifier": "GPL-2.0-or-later"}},
        "servers": [{"url": "/api2/json"}],
        "paths": paths,
        "components": {"schemas": dict(sorted(answers.types.items())), "responses": {"Failure": failure}, "securitySchemes": SECURITY_SCHEMES},
    }


def main(storaged: str, directory: str, version: str) -> None:
    try:
        answers = notation.read(Path(directory))
    except notation.NotationError as e:
        sys.exit(str(e))
    print(json.dumps(document(read_routes(storaged), answers, version), separators=(",", ":")))


if __name__ == "__main__":
    main(*sys.argv[1:])
