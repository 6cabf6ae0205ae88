"""The native module of this process.

The child of a fork cannot use its parent's: locks and queues of the libraries in it belong to threads that the child
lacks. So it loads a copy of the file, whose state is new. On Linux, the children of one parent share that copy.
"""

import fcntl
import importlib.util
import os
import shutil
import tempfile
import threading
from importlib.machinery import ExtensionFileLoader, ModuleSpec
from types import ModuleType
from typing import TYPE_CHECKING

from . import _native

__all__ = ["native"]


class _Library:
    def __init__(self) -> None:
        self._module: ModuleType | None = _native
        # The file for the children's copy; it is empty until the first of them needs it.
        self._copy: int | None = None
        self._is_used = False
        self._lock = threading.Lock()
        os.register_at_fork(after_in_child=self._forget)

    def _forget(self) -> None:
        self._lock = threading.Lock()
        if self._is_used:
            self._module = None

    def __getattr__(self, name: str) -> object:
        with self._lock:
            if not self._module:
                self._module = _load_own_copy() if self._copy is None else _load_shared_copy(self._copy)
                self._copy = None
            if self._copy is None and hasattr(os, "memfd_create"):
                self._copy = os.memfd_create("genomdb")
            self._is_used = True
            return getattr(self._module, name)


def _load_own_copy() -> ModuleType:
    with tempfile.TemporaryDirectory(prefix="genomdb-") as directory:
        return _load(shutil.copy(_native.__file__, directory))


def _load_shared_copy(copy: int) -> ModuleType:
    path = f"/proc/self/fd/{copy}"
    with open(path, "ab") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        with open(_native.__file__, "rb") as original:
            original.seek(os.fstat(copy).st_size)
            shutil.copyfileobj(original, file, 1 << 20)
    return _load(path)


def _load(path: str) -> ModuleType:
    loader = ExtensionFileLoader(_native.__name__, path)
    module = importlib.util.module_from_spec(ModuleSpec(_native.__name__, loader, origin=path))
    loader.exec_module(module)
    return module


if TYPE_CHECKING:
    from . import _native as native
else:
    native = _Library()
