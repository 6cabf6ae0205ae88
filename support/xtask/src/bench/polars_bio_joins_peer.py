"""The polars-bio side of the benchmark of interval joins, in a process already open, with both files loaded.

Reads {"files": [path, path], "runs": n, "cores": n} from standard input and prints one JSON object: for each join
its seconds and the count that GenomDB must give, too.
"""

import json
import sys
import time

import polars as pl
import polars_bio as pb

PLACE = ["chrom", "start", "end"]


def load(path):
    columns = PLACE + ["name", "score", "strand"]
    return pl.read_csv(path, separator="\t", has_header=False, new_columns=columns)


def zero_based(frame):
    frame.config_meta.set(coordinate_system_zero_based=True)
    return frame


def main():
    request = json.load(sys.stdin)
    pb.set_option("datafusion.execution.target_partitions", str(request["cores"]))
    whole = [zero_based(load(path)) for path in request["files"]]
    # A count needs only the places.
    places = [zero_based(frame.select(PLACE)) for frame in whole]
    on = {"cols1": PLACE, "cols2": PLACE}

    def pairs():
        return pb.overlap(*places, **on).select(pl.len()).collect().item()

    def columns():
        rows = 0

        def take(batch):
            nonlocal rows
            rows += batch.height

        pb.overlap(*whole, **on).sink_batches(take)
        return rows

    def counts():
        return pb.count_overlaps(*places, **on).select(pl.col("count").sum()).collect().item()

    def nearest():
        return pb.nearest(*places, **on).select(pl.len()).collect().item()

    answers = {}
    for join in (pairs, columns, counts, nearest):
        seconds = []
        for _ in range(request["runs"]):
            began = time.perf_counter()
            count = join()
            seconds.append(time.perf_counter() - began)
        answers[join.__name__] = {"seconds": seconds, "count": count}
    json.dump(answers, sys.stdout)


main()
