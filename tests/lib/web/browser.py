# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests of the web interface: Python starts daemons and servers, and web/tests/NAME.test.ts uses them in Chromium.

STORAGED_WEB_ONLY=PATTERN runs only some tests of a scenario. UPDATE_SCREENSHOTS=1 rewrites the pictures in docs/web.
"""
import contextlib
import json
import os
import re
import select
import shutil
import socket
import subprocess
import tempfile
import traceback
import unittest

from tests.lib.base.harness import KEPT, REPO, die_with_parent

WEB = os.path.join(REPO, "web")
BUILT = os.path.join(REPO, "build/web")
VITEST = os.path.join(WEB, "node_modules/.bin/vitest")
CHROMIUM = shutil.which(os.environ.get("CHROMIUM", "chromium-headless-shell"))

needs_web = unittest.skipUnless(shutil.which("node") and os.path.exists(VITEST) and os.path.exists(BUILT), "needs `make web`")


def needs_browser(test):
    return needs_web(unittest.skipUnless(CHROMIUM, "chromium-headless-shell is not installed")(test))


@contextlib.contextmanager
def vitest(*args, env=None, wrapper=()):
    """Yields the running process. Afterwards prints its output, and fails if it did."""
    with tempfile.TemporaryFile("w+", encoding="utf-8", errors="replace") as output:
        with subprocess.Popen([*wrapper, VITEST, "run", *args], cwd=WEB, env=dict(os.environ, NO_COLOR="1", DEBUG_COLORS="0", **(env or {})),
                              stdin=subprocess.DEVNULL, stdout=output, stderr=output, preexec_fn=die_with_parent) as process:
            try:
                yield process
            except BaseException:
                process.terminate()
                raise
        output.seek(0)
        text = "".join("      " + line for line in output if line.strip())
        print(text, end="", flush=True)
    if process.returncode != 0:
        raise AssertionError(f"vitest failed, see above; screenshots are in {KEPT}/web")
    if "STORAGED_WEB_ONLY" not in os.environ and re.search(r"^ +Tests .*\d+ (skipped|todo)", text, re.M):
        raise AssertionError("vitest skipped tests, see above")


def answer(connection, controls):
    with connection, connection.makefile(encoding="utf-8") as lines:
        call = json.loads(lines.readline())
        try:
            reply = {"result": controls[call["name"]](*call["args"])}
        except Exception:  # fails the test that made the call
            reply = {"error": traceback.format_exc()}
        connection.sendall(json.dumps(reply, default=repr).encode())


def run_scenario(name, url, user, password, controls=None, wrapper=()):
    """`controls` are the functions that the scenario may call. `wrapper` can put the browser into another namespace."""
    os.makedirs(KEPT + "/web", exist_ok=True)
    with tempfile.TemporaryDirectory() as folder, socket.socket(socket.AF_UNIX) as server:
        server.bind(folder + "/control")
        server.listen()
        settings = dict(URL=url, USER=user, PASSWORD=password, CONTROL=folder + "/control", CHROMIUM=CHROMIUM, FAILURES=KEPT + "/web")
        env = {f"STORAGED_WEB_{key}": value for key, value in settings.items()}
        args = [f"tests/{name}.test.ts", "--reporter=verbose", "-t", os.environ.get("STORAGED_WEB_ONLY", ".")]
        with vitest(*args, env=env, wrapper=wrapper) as process:
            # Not in a thread: a daemon that a control starts would die with it.
            while process.poll() is None:
                if select.select([server], [], [], 0.2)[0]:
                    answer(server.accept()[0], controls or {})
