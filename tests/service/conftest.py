"""Real servers for the tests of a shared service. `GENOMDB_PROGRAM` is the path of `genomdb`."""

import shutil
from contextlib import ExitStack

import pytest
from node import Node


@pytest.fixture(scope="module")
def start(tmp_path_factory):
    """Starts nodes, which end with their module. Their data goes too: a nearly full disk gets no replicas."""
    with ExitStack() as stack:

        def start(*options, join=None, **environment):
            node = Node(tmp_path_factory.mktemp("node"), join)
            stack.callback(shutil.rmtree, node.directory)
            stack.callback(node.kill)
            return node.start(*options, **environment)

        yield start
