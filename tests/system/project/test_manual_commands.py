#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The manual has the commands that the labs take from it. Without this test, only a lab's long run would show that one has moved."""
import ast
import itertools
import unittest
from pathlib import Path

from tests.lib.base.harness import REPO, main
from tests.lib.project.manual import Manual, blocks

SOURCES = {path.name: ast.parse(text) for path in sorted(Path(REPO, "tests").glob("l[ai]b/**/*.py"))
           if "project.manual import" in (text := path.read_text("utf-8"))}
# The method of Manual that a call ends in, and the call's arguments for that method.
LOOKUPS = {"command": ("command", slice(0, 2)), "quoted": ("quoted", slice(0, 2)), "block": ("block", slice(0, 2)),
           "passage": ("passage", slice(0, 3)), "follow": ("command", slice(1, 3)), "paste": ("block", slice(0, 2))}


def values(node, scope):
    """The strings that an expression can stand for, as far as literals and loops over literals tell."""
    if isinstance(node, ast.Constant):
        return [str(node.value)]
    if isinstance(node, ast.FormattedValue):
        return values(node.value, scope)
    if isinstance(node, ast.JoinedStr):
        return ["".join(parts) for parts in itertools.product(*(values(part, scope) for part in node.values))]
    if isinstance(node, ast.Name):
        return [value for loop in ast.walk(scope) if repeats(loop, node) for item in loop_of(loop).iter.elts for value in values(item, scope)]
    return []


def loop_of(node):
    return node.generators[0] if isinstance(node, (ast.ListComp, ast.GeneratorExp)) else node


def repeats(node, name):
    """Whether the node is a loop around this use of a name, and takes the name's values from a tuple."""
    loop = loop_of(node)
    if not isinstance(loop, (ast.For, ast.comprehension)) or not isinstance(loop.iter, ast.Tuple):
        return False
    return ast.unparse(loop.target) == name.id and name in ast.walk(node)


def lookups():
    """Each lookup in the labs, as its file, the method of Manual, and the method's arguments."""
    for name, tree in SOURCES.items():
        for call in ast.walk(tree):
            if isinstance(call, ast.Call) and isinstance(call.func, ast.Attribute) and call.func.attr in LOOKUPS:
                method, span = LOOKUPS[call.func.attr]
                for arguments in itertools.product(*(values(argument, tree) for argument in call.args[span])):
                    if arguments and arguments[0].endswith(".md"):
                        yield name, method, arguments


def sections():
    """The arguments of each call of blocks(), and the node that uses the result."""
    for tree in SOURCES.values():
        for user in ast.walk(tree):
            for call in ast.iter_child_nodes(user):
                if isinstance(call, ast.Call) and ast.unparse(call.func) == "blocks":
                    yield [ast.literal_eval(argument) for argument in call.args], user


class Commands(unittest.TestCase):
    def test_each_command_is_on_the_page_that_a_lab_names(self):
        found = list(lookups())
        self.assertGreater(len(found), 30)
        for name, method, arguments in found:
            with self.subTest(lab=name, arguments=arguments):
                self.assertTrue(getattr(Manual(), method)(*arguments))

    def test_each_section_has_the_code_blocks_that_a_lab_takes(self):
        found = list(sections())
        self.assertGreater(len(found), 10)
        for arguments, user in found:
            with self.subTest(arguments=arguments):
                if isinstance(user, ast.Assign) and isinstance(user.targets[0], ast.Tuple):
                    self.assertEqual(len(blocks(*arguments)), len(user.targets[0].elts))
                else:
                    self.assertGreater(len(blocks(*arguments)), ast.literal_eval(user.slice) if isinstance(user, ast.Subscript) else 0)


if __name__ == "__main__":
    main()
