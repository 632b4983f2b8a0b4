# SPDX-License-Identifier: GPL-2.0-or-later
"""init.py PID COMMAND...: process 1 of a namespace. It reaps orphans, and ends all processes when the command has ended.

The kernel would end them, too, but without adding their CPU time to that of the test.
The command gets that process id: tests make names from theirs, which must be unique on the machine.
"""
import contextlib
import os
import signal
import sys

assert os.getpid() == 1, "this is not a new process namespace"
with open("/proc/sys/kernel/ns_last_pid", "w", encoding="ascii") as f:
    f.write(str(int(sys.argv[1]) - 1))
child = os.posix_spawnp(sys.argv[2], sys.argv[2:], os.environ, setsigdef=(signal.SIGPIPE, signal.SIGXFSZ), setsigmask=())
signal.signal(signal.SIGINT, signal.SIG_IGN)
pid = status = 0
while pid != child:
    pid, status = os.wait()
with contextlib.suppress(ProcessLookupError, ChildProcessError):
    os.kill(-1, signal.SIGKILL)
    while True:
        os.wait()
sys.exit(os.WEXITSTATUS(status) if os.WIFEXITED(status) else 128 + os.WTERMSIG(status))
