# SPDX-License-Identifier: GPL-2.0-or-later
"""What was done to a volume group's lock, as lvmlockd logs it (`lvmlockctl --dump`). Needs nothing else: also read inside nodes."""
import re

_RECEIVED = re.compile(r'recv \S+ cl \d+ (\w+) vg "([^"]*)" mode (\w+)')
_CLIENT = re.compile(r" (?:recv|send) \S+ cl (\d+) ")
_SENT = re.compile(r"send \S+ cl \d+ lock vg rv (-?\d+)")
# The wording of LVM 2.03.31, and that of 2.03.16 for it.
_NEWER = ((r"\]\[(\d+)\] ", r"] cl \1 "),
          (r" unlock_vg ", " lock_un_vg "),
          (r" lock_(\w+)_vg vg=(\S+)", r' lock vg "\2" mode \1'),
          (r" lock_\w+_vg result ", " lock vg rv "),
          (r" update_vg vg=(\S+)", r' update vg "\1" mode iv'))


class LockLog:
    def __init__(self, text):
        for newer, older in _NEWER:
            text = re.sub(newer, older, text)
        self.lines = [(int(m[1]), line) for line in text.splitlines() if (m := _CLIENT.search(line))]

    def last(self):
        """The number of the last client; each command of LVM is a new one."""
        return max((client for client, _line in self.lines), default=0)

    def taken(self, vg, since=0):
        """
        By clients after `since`: (the modes that the group's lock was taken in, commits without the exclusive lock). A commit is LVM's word
        to lvmlockd that it has written the group's metadata.
        """
        held, asked, modes, bare = {}, {}, [], []
        for client, line in self.lines:
            if client <= since:
                continue
            if (m := _RECEIVED.search(line)) and m[2] == vg:
                if m[1] == "lock":
                    asked[client] = m[3]
                elif m[1] == "update" and held.get(client) != "ex":
                    bare.append(line)
            elif (m := _SENT.search(line)) and client in asked:
                mode = asked.pop(client)
                if m[1] == "0":
                    held[client] = mode
                    modes += [mode] if mode != "un" else []
        return modes, bare
