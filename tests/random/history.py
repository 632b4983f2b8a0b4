# SPDX-License-Identifier: GPL-2.0-or-later
"""A history is a world and its steps, in one line: `libvirt chain ha: start; hold move b to=one; rollback b there alias`.

README.md explains the words. Places are relative to the guest's node, so a step keeps its meaning when others are dropped.
"""
import dataclasses

OWNERS = ("qemu", "libvirt", "pve")
LAYOUTS = {  # the storage and kind of the disks a and b. Storage `two` keeps snapshots as chains.
    "raw": (("one", "raw"), ("one", "qcow2")),
    "qcow2": (("one", "qcow2"), ("two", "qcow2")),
    "chain": (("two", "qcow2"), ("two", "qcow2")),
    "clone": (("one", "clone"), ("two", "backed")),
}
OPTIONS = ("ha", "old1", "old2", "old3")
STAND_INS = ("pve-ha",)  # options that only written histories have
SHAPES = ("two-node", "qdevice", "voter", "growing", "namesake")  # a world has at most one of these options
TWO_SICK = "two-sick"  # an option for worlds without a shape
SURVIVALS = ("survive", "heed-alarm")  # the last step of a cell in deaths.py
DISKS = ("a", "b", "c")
FLAGS = ("there", "alias")
SETTINGS = ("to", "name", "service", "crash", "at")


def shapes_for(owner, options):
    """The shapes that fit a world. HA needs three votes, Proxmox VE changes its members itself, and only libvirt's guests have names."""
    is_unfit = {"two-node": "ha" in options, "growing": owner == "pve", "namesake": owner != "libvirt"}
    return [shape for shape in SHAPES if not is_unfit.get(shape)]


@dataclasses.dataclass(frozen=True)
class Step:
    verb: str
    disk: str = "a"
    hold: bool = False
    there: bool = False
    alias: bool = False
    to: str = ""
    name: str = "s1"
    service: str = "storaged"
    crash: str = ""
    at: str = ""

    @classmethod
    def parse(cls, text):
        verb, *words = text.strip().removeprefix("hold ").split()
        members = {"hold": text.split()[0] == "hold"}
        for word in words:
            key, _, value = word.partition("=")
            if word in DISKS:
                members["disk"] = word
            elif word in FLAGS or (key in SETTINGS and value):
                members[key] = value or True
            else:
                raise ValueError(f"unknown word '{word}' in '{text.strip()}': use {', '.join(DISKS + FLAGS)} or {'=, '.join(SETTINGS)}=")
        return cls(verb, **members)

    def details(self):
        """The members that differ from their defaults."""
        return [field.name for field in dataclasses.fields(self)[1:] if getattr(self, field.name) != field.default]

    def __str__(self):
        words = [self.disk if key == "disk" else key if key in FLAGS else f"{key}={getattr(self, key)}" for key in self.details() if key != "hold"]
        return " ".join(["hold"] * self.hold + [self.verb, *words])


@dataclasses.dataclass(frozen=True)
class History:
    owner: str
    layout: str
    options: tuple[str, ...] = ()
    steps: tuple[Step, ...] = ()

    @classmethod
    def parse(cls, text):
        world, _, steps = text.partition(":")
        words = world.split()
        is_model = len(words) == 2 and words[0] == "model"
        has_unknown_option = set(words[2:]) - {*OPTIONS, *STAND_INS, *SHAPES, TWO_SICK}
        if not is_model and (len(words) < 2 or words[0] not in OWNERS or words[1] not in LAYOUTS or has_unknown_option):
            raise ValueError(f"invalid world '{world}': write {'|'.join(OWNERS)} {'|'.join(LAYOUTS)} [{'] ['.join(OPTIONS)}] "
                             f"[{'|'.join((*SHAPES, TWO_SICK))}], or model KIND")
        if "ha" in words and words[0] != "libvirt":
            raise ValueError(f"invalid world '{world}': only libvirt's guests can be under HA")
        if "pve-ha" in words and words[0] != "pve":
            raise ValueError(f"invalid world '{world}': only the guests of pve can be under pve-ha")
        shapes = [word for word in words if word in SHAPES]
        if len(shapes) > 1 or not set(shapes) <= set(shapes_for(words[0], words[2:])):
            raise ValueError(f"invalid world '{world}': it can have one of {', '.join(shapes_for(words[0], words[2:]))}")
        if shapes and TWO_SICK in words:
            raise ValueError(f"invalid world '{world}': {TWO_SICK} needs three equal nodes, so that one stays healthy")
        return cls(words[0], words[1], tuple(words[2:]), tuple(Step.parse(step) for step in steps.split(";") if step.strip()))

    def with_steps(self, steps):
        return dataclasses.replace(self, steps=tuple(steps))

    def __str__(self):
        return f"{' '.join([self.owner, self.layout, *self.options])}: {'; '.join(map(str, self.steps))}"


def shrink(history, replay):
    """The history without each step, word and option that its failure does not need.

    `replay` returns the part of a history that was played until it failed in the same way, or None."""
    size = max(len(history.steps) // 2, 1)
    while size:
        before, at = history, 0
        while at < len(history.steps):
            shorter = replay(history.with_steps(history.steps[:at] + history.steps[at + size:]))
            history, at = shorter or history, at if shorter else at + size
        if size > 1 or history == before:
            size //= 2
    while simpler := next(filter(None, map(replay, simplifications(history))), None):
        history = simpler
    return history


def simplifications(history):
    for option in history.options:
        yield dataclasses.replace(history, options=tuple(other for other in history.options if other != option))
    for at, step in enumerate(history.steps):
        for key in (key for key in step.details() if key in (*FLAGS, "hold", "crash")):
            yield history.with_steps([*history.steps[:at], dataclasses.replace(step, **{key: getattr(Step, key)}), *history.steps[at + 1:]])
