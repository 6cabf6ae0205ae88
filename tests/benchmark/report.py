"""The results of the benchmark, as Markdown and as a chart."""

from dataclasses import dataclass
from pathlib import Path
from statistics import geometric_mean

from matplotlib import rcParams
from matplotlib.figure import Figure

HEADING = "| group | workload | GenomDB | peer | ratio |\n|---|---|---|---|---|"
# The group of the workloads that the start of the process decides.
START = "start"


@dataclass(frozen=True)
class Result:
    group: str
    name: str
    peer: str
    ours: float
    theirs: float

    @property
    def ratio(self) -> float:
        return self.ours / self.theirs

    def __str__(self) -> str:
        return f"| {self.group} | {self.name} | {self.ours:.3g} s | {self.theirs:.3g} s, {self.peer} | {self.ratio:.2f} |"


def summary(results: list[Result]) -> str:
    ratios = [result.ratio for result in results if result.group != START]
    if not ratios:
        return ""
    return (
        f"Without the group `{START}`, the geometric mean of {len(ratios)} ratios is {geometric_mean(ratios):.2f}; "
        f"{sum(ratio > 1 for ratio in ratios)} are above 1, and {sum(ratio > 1.5 for ratio in ratios)} above 1.5."
    )


def draw(results: list[Result], path: Path) -> None:
    rcParams.update({"svg.fonttype": "none", "svg.hashsalt": "", "font.size": 8})
    results = sorted(results, key=lambda result: -result.ratio)
    figure = Figure(figsize=(8, 0.8 + 0.16 * len(results)), layout="constrained")
    axes = figure.subplots()
    bars = axes.barh(
        [f"{result.group}: {result.name} ({result.peer})" for result in results],
        [result.ratio - 1 for result in results],
        left=1,
        color=["#0072b2" if result.ratio <= 1 else "#d55e00" for result in results],
    )
    axes.bar_label(bars, [f"{result.ratio:.2f}" for result in results], padding=2)
    axes.set(xscale="log", xlabel="GenomDB's time ÷ the peer's; lower is better", xmargin=0.1, ymargin=0.005)
    axes.xaxis.set_major_formatter("{x:g}")
    figure.savefig(path)
