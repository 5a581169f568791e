#!/usr/bin/env python3
"""Runs a program under a seccomp filter that refuses one system call of io_uring, as containers do: without_io_uring.py CALL PROGRAM ARGUMENT..."""

import ctypes
import errno
import os
import struct
import sys

# The same on every architecture.
CALLS = {"setup": 425, "enter": 426}
LIBC = ctypes.CDLL(None)


def is_available():
    """Whether this process may open a ring with SINGLE_ISSUER and DEFER_TASKRUN."""
    parameters = ctypes.create_string_buffer(struct.pack("III", 0, 0, 1 << 12 | 1 << 13), 120)
    descriptor = LIBC.syscall(CALLS["setup"], 1, parameters)
    if descriptor >= 0:
        os.close(descriptor)
    return descriptor >= 0


def forbid(call):
    load_number, jump_if_equal, give = 0x20, 0x15, 0x06
    fail, allow = 0x0005_0000 | errno.EPERM, 0x7FFF_0000
    set_no_new_privileges, set_seccomp, filter_mode = 38, 22, 2
    rules = [(load_number, 0, 0, 0), (jump_if_equal, 0, 1, CALLS[call]), (give, 0, 0, fail), (give, 0, 0, allow)]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *rule) for rule in rules))
    assert LIBC.prctl(set_no_new_privileges, 1, 0, 0, 0) == 0
    assert LIBC.prctl(set_seccomp, filter_mode, struct.pack("HP", len(rules), ctypes.addressof(code)), 0, 0) == 0


if __name__ == "__main__":
    forbid(sys.argv[1])
    os.execv(sys.argv[2], sys.argv[2:])
