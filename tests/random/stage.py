# SPDX-License-Identifier: GPL-2.0-or-later
"""Gives each history a new site in a process of its own, so that nothing of one history reaches the next."""
import dataclasses
import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
import traceback

from tests.lib.base.harness import REPO, die_with_parent, in_namespaces, make_mutable, run
from tests.random import checks, kit, volume_sites
from tests.random.history import History
from tests.random.labsite import LabSite
from tests.random.model import Violation
from tests.random.namespaces import Namespaces
from tests.random.player import Player
from tests.random.stopwatch import Stopwatch, Times
from tests.random.timeouts import Timeouts
from tests.random.volume_player import VolumePlayer
from tests.random.world import Cluster, World

OVERLAP = 4  # seconds, see Player


@dataclasses.dataclass
class Outcome:
    played: History
    n_read: int
    succeeded: list[str]  # verbs
    were_held: list[str]
    failure: str  # `CHECK: TEXT`, or empty
    transcript: list[str]
    times: Times
    outage: str  # see Player
    folder: str = ""  # with the logs and images of a failure

    @property
    def check(self):
        return self.failure.partition(":")[0]

    def discard(self):
        make_mutable(self.folder)
        shutil.rmtree(self.folder, ignore_errors=True)


class Stage:
    def __init__(self, build, is_lab=False, is_verbose=False):
        self.kit = tempfile.TemporaryDirectory(prefix="storaged-kit-")
        self.order = {"build": os.path.abspath(build), "kit": self.kit.name, "is_lab": is_lab, "is_verbose": is_verbose}
        kit.make(self.kit.name)
        # Otherwise each world may have to compile these scripts.
        self.env = {**os.environ, "PYTHONPYCACHEPREFIX": f"{self.order['build']}/python-cache", "PYTHONDONTWRITEBYTECODE": ""}

    def close(self):
        self.kit.cleanup()

    def play(self, history, limit=None, overlap=OVERLAP, scale=1):
        top = tempfile.mkdtemp(prefix="storaged-random-")
        os.chmod(top, 0o755)
        order = {**self.order, "history": str(history), "top": top, "limit": limit, "overlap": overlap, "scale": scale}
        if any(option.startswith("old") for option in history.options):
            generated = ["pve/Storaged/AddedProperties.pm"] if history.owner == "pve" else []
            order["old"] = run(f"{REPO}/tests/upgrade/release", "previous", *generated, timeout=None).out.strip()
        argv = [sys.executable, os.path.abspath(__file__)]
        if history.owner == "model":
            order["is_lab"] = bool(volume_sites.KINDS[history.layout].lab)
        said = subprocess.run(argv if order["is_lab"] else in_namespaces(argv), input=json.dumps(order), stdout=subprocess.PIPE, text=True,
                              env=self.env, preexec_fn=die_with_parent, check=False)
        if said.returncode:  # one world must not end a run of hours
            return Outcome(history.with_steps(()), 0, [], [], f"harness: the world has ended with status {said.returncode}", [], {}, "", top)
        members = json.loads(said.stdout)
        outcome = Outcome(**{**members, "played": History.parse(members["played"]), "folder": top})
        if not outcome.failure:
            outcome.discard()
        return outcome


def make_site(order, history):
    if history.owner == "model":
        return volume_sites.make_site(history, order["top"], order["kit"], order["build"])
    if order["is_lab"]:
        return LabSite(order["top"], order["build"], history)
    builds = {n: order["old" if f"old{n}" in history.options else "build"] for n in (1, 2, 3, 4)}
    return Namespaces(history, order["top"], order["kit"], builds, Timeouts(order["scale"], tuple(history.options)))


def perform(order):
    history, transcript, failure, begun = History.parse(order["history"]), [], "", time.monotonic()

    def tell(line):
        transcript.append(line.replace(order["top"], "$T"))
        if order["is_verbose"]:
            print(f"{time.monotonic() - begun:6.1f} {transcript[-1]}", file=sys.stderr)

    stopwatch = Stopwatch(has_namespace=not order["is_lab"])
    site = make_site(order, history)
    site.stopwatch = stopwatch
    player, world = (VolumePlayer(), Cluster) if history.owner == "model" else (Player(order["overlap"] * site.slowness), World)
    try:
        try:
            site.up()
            stopwatch.begin("operations")
            player.play(world(site, history, tell), order["limit"])
        finally:
            checks.nothing_has_crashed(site)  # it would be the cause of any other failure
    except Violation as e:
        failure = str(e).replace(order["top"], "$T")
    except Exception:
        failure = "harness: " + traceback.format_exc()
    finally:
        told = list(transcript)
        stopwatch.begin("end")
        site.down()
        stopwatch.begin("end")
    return {"played": str(history.with_steps(player.played)), "n_read": player.n_read, "succeeded": player.succeeded,
            "were_held": player.were_held, "failure": failure, "transcript": told, "times": stopwatch.times, "outage": player.outage}


if __name__ == "__main__":
    print(json.dumps(perform(json.load(sys.stdin))), flush=True)
    os._exit(0)  # clients may still wait for a node
