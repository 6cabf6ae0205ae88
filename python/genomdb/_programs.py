"""The commands `genomdb` and `gql`."""

import signal
import sys

from . import _native


def main() -> int:
    """Runs the command whose name the process was called by."""
    # Python's handler would only set a flag that nothing reads.
    if signal.getsignal(signal.SIGINT) is signal.default_int_handler:
        signal.signal(signal.SIGINT, signal.SIG_DFL)
    return _native.run_program(sys.argv)
