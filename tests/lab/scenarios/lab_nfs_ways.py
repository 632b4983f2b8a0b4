#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: true-copies
"""NFS servers and mounts as administrators have them, with the kernel's own server and client (tests/lib/kernel/nfs-kernel): a file
system below an export, a server with two addresses, automounts.
"""
import os
import re
import subprocess
import tempfile
import unittest

from tests.lib.base.harness import BUILD, REPO, main
from tests.lib.lab.labcase import machine

LIB = os.path.join(REPO, "tests/lib/kernel")
CASES = ["a_file_system_below_the_export", "a_server_with_two_addresses", "an_export_for_the_second_address_only",
         "options_that_are_not_in_effect", "an_automount", "an_automount_that_fails",
         "a_directory_of_another_user", "a_stale_mount", "an_export_that_turns_read_only", "a_busy_mount", "root_squash",
         "names_that_another_client_has_changed", "images_that_root_cannot_read", "a_user_of_qemu_that_is_locked_out", "another_kind_of_security",
         "a_full_export"]


@unittest.skipIf(machine.missing(), machine.missing())
class Ways(unittest.TestCase):
    def test_ways(self):
        with open(LIB + "/nfs-ways.py", encoding="utf-8") as f, tempfile.NamedTemporaryFile("w", encoding="utf-8") as shell:
            shell.write(f"cat > /run/ways.py <<'END_OF_WAYS'\n{f.read()}\nEND_OF_WAYS\n"
                        "modprobe autofs4; echo '== ways'; python3 /run/ways.py; result ok\n")
            shell.flush()
            r = subprocess.run([LIB + "/nfs-kernel", BUILD], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                               stderr=subprocess.STDOUT, text=True, errors="replace", timeout=540, check=False,
                               env={**os.environ, "KERNEL_SHELL": shell.name})
        if r.returncode == 77:
            self.skipTest(r.stdout.strip().splitlines()[-1])
        self.assertEqual(re.findall(r"^ok (\w+) ", r.stdout, re.M), CASES, r.stdout)


if __name__ == "__main__":
    main()
