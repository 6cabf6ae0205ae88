"""Programs that were written for released versions of the package work unchanged."""

import sys

from conftest import ROOT, run


def test_the_program_of_2026_12_29():
    run(sys.executable, ROOT / "tests/released/2026-12-29/in_python.py")
