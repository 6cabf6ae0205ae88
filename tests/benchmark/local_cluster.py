"""Three nodes on this machine, whose data directories are `node0` to `node2` in the working directory."""

import re
import subprocess
from pathlib import Path
from typing import Self

from shared_storage import free_port

NODES = 3


class LocalCluster:
    """Runs the nodes for the duration of a `with` block, each with the given flags of `genomdb serve`."""

    def __init__(self, *flags: str) -> None:
        # A node that starts again looks for the others at their earlier addresses.
        saved = Path("addresses")
        if not saved.exists():
            saved.write_text(",".join(f"127.0.0.1:{free_port()}" for _ in range(NODES)))
        self.connect = ["--connect", saved.read_text()]
        self._addresses, self._flags = saved.read_text().split(","), flags
        self._processes: dict[int, subprocess.Popen[bytes]] = {}

    def __enter__(self) -> Self:
        try:
            for node in range(NODES):
                self.start(node)
            self.settle()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        for node in list(self._processes):
            self.kill(node)

    def start(self, node: int) -> None:
        command = ["genomdb", "serve", "--data", f"node{node}", "--node-id", str(node + 1), *self._flags]
        command += ["--listen", self._addresses[node], "--http", "off"]
        command += ["--join", self._addresses[0]] * (node > 0)
        self._processes[node] = subprocess.Popen(command, stdout=subprocess.DEVNULL)

    def kill(self, node: int) -> None:
        process = self._processes.pop(node)
        process.kill()
        process.wait()

    def settle(self) -> None:
        """Waits until every range has all its replicas."""
        command = ["genomdb", "cluster", "status", *self.connect, "--wait", "3600"]
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL)

    def peak_bytes(self) -> int:
        """Returns the most memory that any node has had since its start."""
        status = "".join(
            Path(f"/proc/{process.pid}/status").read_text() for process in self._processes.values()
        )
        return 1024 * max(map(int, re.findall(r"VmHWM:\s*(\d+)", status)))
