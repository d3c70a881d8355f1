"""Runs a program on a terminal, types one line, and prints the screen: terminal.py LINE PROGRAM [ARGUMENT...]"""

import contextlib
import os
import pty
import sys

child, terminal = pty.fork()
if child == 0:
    os.execv(sys.argv[2], sys.argv[2:])

os.write(terminal, f"{sys.argv[1]}\n".encode())
# Linux reports the end of the output as an error.
with contextlib.suppress(OSError):
    while shown := os.read(terminal, 4096):
        sys.stdout.buffer.write(shown)
sys.exit(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
