"""The exceptions and warnings: those of DB-API 2, and a few that are more specific."""

import re
import warnings

from . import _caller


class Warning(UserWarning):
    """The base of this package's warnings."""


class QueryWarning(Warning):
    """A statement is valid, but probably does not compute what was meant; or a file violates its format."""

    code: str | None = None
    """The kind, such as `integer_division`."""


class Error(Exception):
    """The base of this package's exceptions."""

    code: str = "invalid"
    """The kind in a word, as in the errors of the HTTP API: `timeout`, `forbidden`, `disk_full`, …"""
    _missing_table: str | None = None


class InterfaceError(Error):
    """The package was misused, as by a query on a closed connection."""

    code = "interface"


class DatabaseError(Error):
    """The database refused a request, or failed."""


class ProgrammingError(DatabaseError):
    """The statement is wrong."""


class ParseError(ProgrammingError):
    """The text is not GQL."""


class NotFoundError(ProgrammingError):
    """A table, view or file does not exist."""


class DataError(DatabaseError):
    """A query failed on its data, as by a division by zero."""


class LoadError(DataError):
    """A file cannot be loaded; the table is as it was."""


class IntegrityError(DatabaseError):
    """Rows would repeat a key of their table."""


class OperationalError(DatabaseError):
    """The data cannot be reached, a limit was met, or a right is missing."""


class ConflictError(OperationalError):
    """Another change came before this transaction, which may succeed if it runs again."""


class InternalError(DatabaseError):
    """Stored bytes are damaged, or GenomDB has a bug."""


class NotSupportedError(DatabaseError):
    """This version, or this kind of connection, lacks a feature."""


_CODES: dict[type[Error], str] = {
    InterfaceError: "interface",
    ProgrammingError: "invalid exists bad_request",
    ParseError: "syntax",
    NotFoundError: "not_found",
    DataError: "failed",
    LoadError: "load damaged_file unreadable contigs duplicate conflict",
    ConflictError: "transaction_conflict",
    InternalError: "internal corrupt",
    NotSupportedError: "not_implemented",
}


def _create(code: str, message: str, missing_table: str | None) -> Error:
    """Returns the exception for an error of the native module."""
    kind = next((kind for kind, codes in _CODES.items() if code in codes.split()), OperationalError)
    error = IntegrityError(message) if message.startswith("duplicate key:") else kind(message)
    error.code, error._missing_table = code, missing_table
    return error


def _warn(text: str) -> None:
    warning = QueryWarning(text.removeprefix("warning: "))
    if code := re.search(r" \[(\w+)\]( \(.*\))?$", text.partition("\n")[0]):
        warning.code = code[1]
    warnings.warn(warning, stacklevel=_caller.frame()[1])


def _warn_of_effect(what: str) -> None:
    _warn(f"the interruption came too late: {what} has taken effect")
