#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The limit of any change: a Corosync message, from sending it until it is delivered back. bench.py runs this in a node.

For each line "REPEATS SIZE..." on standard input, prints the seconds that each repetition of these messages took.
"""
import ctypes
import sys
import time

CS_OK, CS_ERR_TRY_AGAIN, CS_DISPATCH_ONE, CPG_TYPE_AGREED = 1, 6, 1, 2


class Name(ctypes.Structure):
    _fields_ = [("length", ctypes.c_uint32), ("value", ctypes.c_char * 128)]


class Iovec(ctypes.Structure):
    _fields_ = [("base", ctypes.c_char_p), ("len", ctypes.c_size_t)]


def call(function, *args):
    while (result := function(*args)) == CS_ERR_TRY_AGAIN:
        time.sleep(0.001)
    if result != CS_OK:
        sys.exit(f"{function.__name__} failed with Corosync error {result}")


def main():
    cpg, handle, delivered = ctypes.CDLL("libcpg.so.4"), ctypes.c_uint64(), []
    callback = ctypes.CFUNCTYPE(None)
    callbacks = (callback * 2)(callback(lambda: delivered.append(True)))
    call(cpg.cpg_initialize, ctypes.byref(handle), callbacks)
    call(cpg.cpg_join, handle, ctypes.byref(Name(5, b"bench")))
    for line in sys.stdin:
        repeats, *sizes = map(int, line.split())
        messages, times = [ctypes.byref(Iovec(bytes(size), size)) for size in sizes], []
        for _ in range(repeats):
            begin = time.perf_counter()
            for message in messages:
                call(cpg.cpg_mcast_joined, handle, CPG_TYPE_AGREED, message, 1)
                while not delivered:
                    call(cpg.cpg_dispatch, handle, CS_DISPATCH_ONE)
                delivered.clear()
            times.append(time.perf_counter() - begin)
        print(*times, flush=True)


if __name__ == "__main__":
    main()
