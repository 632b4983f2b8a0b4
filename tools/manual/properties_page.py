# SPDX-License-Identifier: GPL-2.0-or-later
"""Prints the manual's page of all properties of storages: properties_page.py SCHEMA TYPE..."""
import sys

from properties import describe, read_types

INTRODUCTION = """# Properties of storages

A property is a line of a storage's section in `/etc/pve/storage.cfg`. `storagectl add` and `storagectl set` take each one as an option.
For a secret, give an empty value, and the command asks for it. The manual page of each type has further notes.
"""


def main(schema: str, *names: str) -> None:
    types = read_types(schema)
    users: dict[str, dict[str, list[str]]] = {}  # {property: {description: types}}
    for name in sorted(names):
        for prop in types[name]["properties"]:
            users.setdefault(prop["name"], {}).setdefault(describe(types[name], prop), []).append(name)
    print(INTRODUCTION)
    for prop_name, descriptions in sorted(users.items()):
        print(f"## {prop_name}\n")
        for description, kinds in descriptions.items():
            print(f"{description}\\\nTypes: {', '.join(f'storaged-{kind}(7)' for kind in kinds)}\n")


if __name__ == "__main__":
    main(*sys.argv[1:])
