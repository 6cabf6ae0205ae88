"""Fixtures of the deployment tests, which tests/cluster/deploy.rs starts."""

import signal
from contextlib import ExitStack

import pytest
from container import PATIENCE_S


@pytest.fixture
def stack():
    """Ends the processes of a test, also of one that hangs."""
    signal.signal(signal.SIGALRM, lambda *_: pytest.fail("timed out"))
    signal.alarm(2 * PATIENCE_S)
    with ExitStack() as processes:
        yield processes
    signal.alarm(0)
