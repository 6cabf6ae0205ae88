"""Results as data frames of the Python package, and queries of these."""

import importlib
import shutil
import sys
from pathlib import Path
from typing import Any

from results import QueryError, Rows, normalized
from server import Server

_PACKAGE = Path(__file__).parents[2] / "python" / "genomdb"


def find_package(executable: Path, directory: Path) -> bool:
    """Puts the package together, if its native module was built beside the executable."""
    native = executable.resolve().with_name("libgenomdb_python.so")
    if native.exists():
        shutil.copytree(_PACKAGE, directory / "genomdb", ignore=shutil.ignore_patterns("*.so"))
        (directory / "genomdb" / "_native.abi3.so").symlink_to(native)
        sys.path.insert(0, str(directory))
    return native.exists()


class Frames:
    """A connection to the server, and a database in this process that queries its results."""

    def __init__(self, server: Server) -> None:
        self._package: Any = importlib.import_module("genomdb")
        self._remote = self._package.connect(server.url, token=server.token("admin"))
        self._local = self._package.connect(":memory:")
        flag, location = server.location
        self._embedded = self._package.connect(location if flag == "--data" else [location])

    def result(self, sql: str, values: list[Any] | None, method: str, is_remote: bool) -> Any:
        """Returns a result of the server, or of an engine in this process on the same data."""
        try:
            return getattr((self._remote if is_remote else self._embedded).sql(sql, values), method)()
        except self._package.Error as error:
            raise QueryError(str(error)) from error

    def round_trip(self, sql: str, method: str) -> Rows:
        """Converts a result with `df` or `pl`, and returns the rows of a query of that frame."""
        try:
            self._local.register("frame", getattr(self._remote.sql(sql), method)())
            return normalized(self._local.sql("FROM frame").fetchall())
        except self._package.Error as error:
            raise QueryError(str(error)) from error

    def close(self) -> None:
        self._remote.close()
        self._local.close()
        self._embedded.close()
