"""The files of a data directory in the child of a fork.

A child inherits the directory's lock and sockets, but not the threads that serve them. If it kept them, it would
keep the directory closed to all others after its parent's end.
"""

import contextlib
import os
import socket
from pathlib import Path


def release(directories: list[Path]) -> None:
    """Replaces the inherited descriptors; the parent keeps its locks."""
    if not directories or not os.path.isdir("/proc/self/fd"):
        return
    own = tuple(
        f"{directory.resolve()}/{name}" for directory in directories for name in ("LOCK", "wal/", "state/")
    )
    with open(os.devnull, "rb") as nothing:
        for descriptor in map(int, os.listdir("/proc/self/fd")):
            with contextlib.suppress(OSError):
                target = os.readlink(f"/proc/self/fd/{descriptor}")
                if target.startswith(own) or (target.startswith("socket:") and _is_entrance(descriptor)):
                    os.dup2(nothing.fileno(), descriptor, inheritable=False)


def _is_entrance(descriptor: int) -> bool:
    # With its type given, the object cannot change whether the parent's socket blocks.
    inherited = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM | socket.SOCK_NONBLOCK, 0, descriptor)
    try:
        name = inherited.getsockname() or inherited.getpeername()
        return isinstance(name, str) and name.endswith(("/SOCKET", "/SOCKET.new"))
    finally:
        inherited.detach()
