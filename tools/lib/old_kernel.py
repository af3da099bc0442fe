"""Runs a program as under Linux 3.10 on x86-64: a seccomp filter refuses the later system calls.

  python3 old_kernel.py ENOSYS|EPERM PROGRAM [ARGUMENT…]

A kernel answers ENOSYS to a call that it lacks. The seccomp profile of an old Docker answers EPERM.
"""

import ctypes
import errno
import fcntl
import os
import struct
import sys

LAST_CALL, FCNTL = 313, 72  # finit_module came last before 3.10.
LOAD, JUMP_IF_EQUAL, JUMP_IF_GREATER, RETURN = 0x20, 0x15, 0x25, 0x06
CALL, SECOND_ARGUMENT = 0, 24  # offsets in seccomp_data
REFUSE, ALLOW = 0x0005_0000, 0x7FFF_0000
PR_SET_SECCOMP, SECCOMP_MODE_FILTER, PR_SET_NO_NEW_PRIVS = 22, 2, 38
UNAME26 = 0x2_0000  # uname says 2.6


def refuse_later_calls(error: int) -> None:
    # An operation, how many lines to skip if it holds and if not, and its operand.
    program = [(LOAD, 0, 0, CALL),
               (JUMP_IF_GREATER, 0, 1, LAST_CALL),
               (RETURN, 0, 0, REFUSE | error),
               (JUMP_IF_EQUAL, 0, 3, FCNTL),
               (LOAD, 0, 0, SECOND_ARGUMENT),
               (JUMP_IF_EQUAL, 0, 1, fcntl.F_OFD_SETLK),
               (RETURN, 0, 0, REFUSE | errno.EINVAL),
               (RETURN, 0, 0, ALLOW)]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *line) for line in program))
    libc = ctypes.CDLL(None, use_errno=True)
    zero = ctypes.c_ulong(0)
    if (libc.personality(UNAME26) < 0
            or libc.prctl(PR_SET_NO_NEW_PRIVS, ctypes.c_ulong(1), zero, zero, zero) != 0
            or libc.prctl(PR_SET_SECCOMP, ctypes.c_ulong(SECCOMP_MODE_FILTER),
                          struct.pack("HP", len(program), ctypes.addressof(code))) != 0):
        sys.exit(f"no seccomp filter: {os.strerror(ctypes.get_errno())}")


if __name__ == "__main__":
    refuse_later_calls(getattr(errno, sys.argv[1]))
    os.execv(sys.argv[2], sys.argv[2:])
