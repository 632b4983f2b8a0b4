# SPDX-License-Identifier: GPL-2.0-or-later
"""A simulated BMC on the network of a HaCase."""
import subprocess
from pathlib import Path

from tests.lib.base.harness import run

ADDRESS = "10.77.0.250"
PASSWORD = "s3cr=t;x"
USERS = "none md2 md5 straight"


class Bmc:
    def start_bmc(self):
        """The file `power` is the state of the chassis, and `switched` lists each change. With the file `busy`, it ignores `on`."""
        bmc = Path(self.tmp, "bmc")
        bmc.mkdir()
        self.power, self.switched = bmc / "power", bmc / "switched"
        self.power.write_text("1\n")
        self.switched.touch()
        (bmc / "chassis").write_text(f'#!/bin/sh\n[ $1 = get ] && exec echo power:$(cat {self.power})\n'
                                     f'[ "$2 $3" = "power 1" ] && [ -e {bmc}/busy ] && exit 0\n'
                                     f'[ $2 = power ] && echo $3 | tee -a {self.switched} > {self.power}\nexit 0\n')
        (bmc / "chassis").chmod(0o755)
        (bmc / "lan.conf").write_text(f'name "bmc"\nset_working_mc 0x20\nstartlan 1\naddr {ADDRESS} 9623\npriv_limit admin\n'
                                      f'allowed_auths_admin {USERS}\nguid {"a1" * 16}\nendlan\nchassis_control "{bmc}/chassis"\n'
                                      f'user 2 true "admin" "{PASSWORD}" admin 10 {USERS}\n')
        (bmc / "commands").write_text("mc_setbmc 0x20\nmc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02\nmc_enable 0x20\n")
        run("ip", "addr", "add", ADDRESS + "/24", "dev", "br0")
        sim = subprocess.Popen(["ipmi_sim", "-n", "-c", bmc / "lan.conf", "-f", bmc / "commands", "-s", bmc], stdin=subprocess.DEVNULL)
        self.addCleanup(sim.wait)
        self.addCleanup(sim.kill)
        self.wait(lambda: ":9623" in run("ss", "-uln").out, "the BMC listens")
