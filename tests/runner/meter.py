# SPDX-License-Identifier: GPL-2.0-or-later
"""meter.py FILE COMMAND...: runs the command, and writes its CPU seconds to FILE.

It adopts the command's orphans, so that daemons and the kernels of a lab are counted too.
"""
import contextlib
import ctypes
import os
import resource
import signal
import sys

PR_SET_CHILD_SUBREAPER = 36


def main() -> int:
    path, *argv = sys.argv[1:]
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    child = os.posix_spawnp(argv[0], argv, os.environ, setsigdef=(signal.SIGPIPE, signal.SIGXFSZ))  # which Python ignores
    pid = status = 0
    while pid != child:
        pid, status = os.wait()
    with contextlib.suppress(ChildProcessError):
        while os.waitpid(-1, os.WNOHANG)[0]:
            pass
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    with open(path, "w", encoding="ascii") as f:
        f.write(f"{used.ru_utime + used.ru_stime:.1f}")
    return os.WEXITSTATUS(status) if os.WIFEXITED(status) else 128 + os.WTERMSIG(status)


if __name__ == "__main__":
    sys.exit(main())
