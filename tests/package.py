# SPDX-License-Identifier: GPL-2.0-or-later
"""Makes this folder the package `tests` for the programs below it, without an installation or a variable in the environment.

Python looks for modules in the folder of the program that it runs. So each folder with programs has a link `tests.py` to this file,
and Python treats a module that has a `__path__` as a package. A program thus always imports from its own checkout.
"""
import os

__path__ = [os.path.dirname(os.path.realpath(__file__))]
