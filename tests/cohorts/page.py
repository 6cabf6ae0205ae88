"""Reads the tables of commands in docs/guides/coming-from.md."""

import re
from dataclasses import dataclass
from pathlib import Path

PAGE = Path(__file__).parents[2] / "docs/guides/coming-from.md"


@dataclass(frozen=True)
class Task:
    """A row of a table: what a tool runs, and what GenomDB runs instead."""

    tool: str
    name: str
    command: str
    # Statements of GQL, or a command of `genomdb`.
    equivalent: str


def tasks() -> list[Task]:
    """Returns the rows of each table whose first heading is "task". Each tool has a section of its own."""
    found = []
    tool, is_table = "", False
    for line in PAGE.read_text().splitlines():
        if line.startswith("## "):
            tool = line.removeprefix("## ")
        if not line.startswith("|"):
            is_table = False
        elif line.startswith("| task |"):
            is_table = True
        elif is_table and not line.startswith("|---"):
            cells = re.fullmatch(r"\| (.+?) \| `([^`]+)` \| (?:`([^`]+)`|the same) \|", line)
            assert cells, f"a row needs a task, a command and its equivalent: {line}"
            name, command, equivalent = (cell.replace("\\|", "|") for cell in cells.groups(cells[2]))
            found.append(Task(tool, name, command, equivalent))
    return found
