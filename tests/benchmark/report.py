"""The results of the benchmark, as Markdown and as a chart."""

from dataclasses import dataclass
from pathlib import Path
from statistics import geometric_mean

from matplotlib import rcParams
from matplotlib.figure import Figure

TOPICS = {
    "reads": "Reads",
    "analyses": "Counts and statistics of reads",
    "variants": "Variants",
    "cohorts": "Genotypes of a cohort",
    "intervals": "Intervals",
    "sql": "General SQL",
    "start": "Small regions",
}
# The topic of the workloads that the start of the process decides.
START = "start"


def rounded(ratio: float) -> str:
    """Returns no more digits than a few runs on a shared machine can support."""
    return f"{ratio:.1f}" if ratio >= 0.1 else f"{ratio:.1g}"


@dataclass(frozen=True)
class Result:
    topic: str
    name: str
    peer: str
    is_late: bool
    input_bytes: int
    ours: float
    theirs: float

    @property
    def ratio(self) -> float:
        return self.ours / self.theirs

    def __str__(self) -> str:
        file_format, _, task = self.name.rpartition(": ")
        source = f"{file_format} file" if file_format else "file" if task.startswith("load ") else "table"
        return (
            f"| {task}{' †' if self.is_late else ''} | {source} | {self.input_bytes / 1e6:,.0f} MB | {self.ours:.2g} s "
            f"| {self.theirs:.2g} s, {self.peer} | {rounded(self.ratio)} |"
        )


def summary_row(label: str, results: list[Result]) -> str:
    ratios = [result.ratio for result in results]
    slower = sum(ratio > 1 for ratio in ratios)
    return f"| {label} | {len(ratios)} | {rounded(geometric_mean(ratios))} | {slower} | {rounded(min(ratios))} to {rounded(max(ratios))} |"


def summary(results: list[Result]) -> str:
    """Returns a table with a row for each peer."""
    results = [result for result in results if result.topic != START]
    peers = dict.fromkeys(result.peer for result in results)
    parts = {peer: [result for result in results if result.peer == peer] for peer in peers}
    parts |= {"all": results, "those marked †": [result for result in results if result.is_late]}
    heading = "| peer | workloads | mean ratio | workloads where GenomDB is slower | range of ratios |\n|---|---|---|---|---|"
    return "\n".join([heading, *(summary_row(label, part) for label, part in parts.items() if part)])


def heading(topic: str) -> str:
    columns = "| workload | GenomDB reads | size of the peer's input | GenomDB | peer | ratio |"
    return f"\n### {TOPICS[topic]}\n\n{columns}\n|---|---|---|---|---|---|"


def draw(results: list[Result], path: Path) -> None:
    rcParams.update({"svg.fonttype": "none", "svg.hashsalt": "", "font.size": 8})
    results = sorted(results, key=lambda result: -result.ratio)
    figure = Figure(figsize=(8, 0.8 + 0.16 * len(results)), layout="constrained")
    axes = figure.subplots()
    bars = axes.barh(
        [f"{result.name} ({result.peer})" for result in results],
        [result.ratio - 1 for result in results],
        left=1,
        color=["#0072b2" if result.ratio <= 1 else "#d55e00" for result in results],
    )
    axes.bar_label(bars, [rounded(result.ratio) for result in results], padding=2)
    axes.set(xscale="log", xlabel="GenomDB's time ÷ the peer's; lower is better", xmargin=0.1, ymargin=0.005)
    axes.xaxis.set_major_formatter("{x:g}")
    figure.savefig(path)
