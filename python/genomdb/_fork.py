"""The files of a data directory in the child of a fork.

A child inherits the directory's lock and sockets, but not the threads that serve them. If it kept them, it would
keep the directory closed to all others after its parent's end.
"""

import contextlib
import os
import socket
import stat
from pathlib import Path


def release(directories: list[Path]) -> None:
    """Replaces the inherited descriptors; the parent keeps its locks."""
    if not directories or not os.path.isdir("/dev/fd"):
        return
    own = set()
    for directory in directories:
        for path in (directory / "LOCK", *directory.glob("wal/*"), *directory.glob("state/*")):
            with contextlib.suppress(OSError):
                found = path.stat()
                own.add((found.st_dev, found.st_ino))
    with open(os.devnull, "rb") as nothing:
        for descriptor in map(int, os.listdir("/dev/fd")):
            with contextlib.suppress(OSError):
                found = os.fstat(descriptor)
                is_entrance = stat.S_ISSOCK(found.st_mode) and _is_entrance(descriptor)
                if is_entrance or (found.st_dev, found.st_ino) in own:
                    os.dup2(nothing.fileno(), descriptor, inheritable=False)


def _is_entrance(descriptor: int) -> bool:
    # With its type given, the object cannot change whether the parent's socket blocks.
    kind = socket.SOCK_STREAM | getattr(socket, "SOCK_NONBLOCK", 0)
    inherited = socket.socket(socket.AF_UNIX, kind, 0, descriptor)
    try:
        name = inherited.getsockname() or inherited.getpeername()
        return isinstance(name, str) and name.endswith(("/SOCKET", "/SOCKET.new"))
    finally:
        inherited.detach()
