# SPDX-License-Identifier: GPL-2.0-or-later
"""Keeps a module's short name, such as `harness`, working for scripts outside the project that search this folder for modules.

Each such name is a link to this file, which puts the module of the package in its own place. Both names then mean one module.
"""
import importlib
import sys
from pathlib import Path

subject, = (path.parent.name for path in Path(__file__).parent.glob(f"*/{__name__}.py"))
sys.modules[__name__] = importlib.import_module(f"tests.lib.{subject}.{__name__}")
