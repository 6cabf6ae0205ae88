"""The progress bar in a notebook."""

import sys
import time
from typing import Any

_DELAY_S = 0.5
_INTERVAL_S = 0.2


class Progress:
    """Appears in a notebook if the work within its `with` block takes long, and is removed at the end."""

    def __init__(self) -> None:
        self._due = float("inf")
        self._began = 0.0
        self._display: Any = None

    def __enter__(self) -> None:
        ipython = sys.modules.get("IPython")
        if ipython and getattr(ipython.get_ipython(), "kernel", None):
            self._began = time.monotonic()
            self._due = self._began + _DELAY_S

    def __exit__(self, *_: object) -> None:
        if self._display:
            self._display.update({"text/plain": ""}, raw=True)
        self._due, self._display = float("inf"), None

    def __call__(
        self,
        rows: int,
        bytes_read: int = 0,
        bytes_total: int | None = None,
        phase: tuple[str, int] | None = None,
    ) -> None:
        """Takes the counts so far, and for a long query, the words and the percentage of its phase."""
        now = time.monotonic()
        if now < self._due:
            return
        self._due = now + _INTERVAL_S
        figures = [(rows, f"{rows:,} rows"), (bytes_read, f"{bytes_read / 1e6:,.1f} MB read")]
        words = " · ".join([f"{now - self._began:.0f} s", *(text for value, text in figures if value)])
        share = f' max="{bytes_total}" value="{bytes_read}"' if bytes_total else ""
        if phase:
            words, share = f"{words} · {phase[0]}", f' max="100" value="{phase[1]}"'
        shown = {"text/plain": words, "text/html": f"<progress{share}></progress> {words}"}
        if self._display:
            self._display.update(shown, raw=True)
        else:
            self._display = sys.modules["IPython"].display.display(shown, raw=True, display_id=True)
