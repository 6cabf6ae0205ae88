"""Streaming ingestion: a followed directory, a pipe, and a Flight stream."""

import gzip
import os
import random
import subprocess
from contextlib import suppress

import pyarrow as pa
import pytest
from node import BAM, GENOMDB, run, until
from pyarrow import flight


def query(data, text):
    return run(GENOMDB, "query", "--data", data, "--format", "csv", text, check=False).splitlines()[1:]


def test_a_followed_directory_has_every_record_once_after_kills(tmp_path):
    seed, kills = (
        int(os.environ.get(f"GENOMDB_{name}", usual)) for name, usual in (("SEED", 1), ("KILLS", 6))
    )
    print("seed", seed)
    choices, data, written = random.Random(seed), tmp_path / "data", 0
    command = [GENOMDB, "load", "--follow", tmp_path / "run", "--into", "run", "--data", data]

    def append(name, count):
        nonlocal written
        path = tmp_path / "run" / name
        path.parent.mkdir(parents=True, exist_ok=True)
        with path.open("a") as file:
            file.writelines(f"@r{written + index}\nACGT\n+\nIIII\n" for index in range(count))
        written += count
        return path

    # Its writer has stopped within a record.
    unfinished = append("a/unfinished.fastq", 3)
    whole = unfinished.read_text()
    unfinished.write_text(whole[:-4])
    for turn in range(kills):
        for _ in range(5):
            append(
                f"barcode{choices.randrange(2)}/{choices.randrange(3 * turn + 3)}.fastq",
                choices.randrange(1, 3000),
            )
        with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
            assert process.stdout.readline()
            with suppress(subprocess.TimeoutExpired):
                process.wait(choices.random() ** 2 / 4)
            process.kill()
    counts = "SELECT count(*), count(DISTINCT name) FROM run"
    with subprocess.Popen(command) as process:
        try:
            until(lambda: query(data, counts) == [f"{written - 3},{written - 3}"])
            unfinished.write_text(whole)
            moved = append("first.fastq", 2)
            until(lambda: query(data, counts) == [f"{written},{written}"])
            moved.rename(moved.with_name("moved.fastq"))
            append("z.fastq", 1)
            until(lambda: query(data, counts) == [f"{written},{written}"])
        finally:
            process.kill()


def test_the_records_of_a_pipe_are_visible_before_its_end(tmp_path):
    text, data = run("samtools", "view", "-h", BAM, "--subsample", "0.1"), tmp_path / "data"
    command = [GENOMDB, "load", "--follow", "-", "--into", "reads", "--data", data]
    records = [line.split("\t")[0] for line in text.splitlines() if not line.startswith("@")]
    with subprocess.Popen(command, stdin=subprocess.PIPE, text=True) as process:
        process.stdin.write(text[:-50])
        process.stdin.flush()
        until(lambda: query(data, "SELECT count(*) FROM reads") == [str(len(records) - 1)])
        process.stdin.write(text[-50:])
    assert (process.returncode, sorted(query(data, "SELECT qname FROM reads"))) == (0, sorted(records))
    with BAM.open() as binary:
        assert "samtools view -h" in run(*command, stdin=binary, check=False)


def test_a_flight_stream_commits_each_batch_and_named_ones_once(start):
    node, batch = start(), pa.record_batch({"cycle": [1, 2]})
    client, options = node.flight()
    path = flight.FlightDescriptor.for_path("metrics")
    for names, counts in [([b"a", b"b"], [2, 4]), ([b"b", b""], [4, 6])]:
        writer, acknowledgements = client.do_put(path, batch.schema, options)
        for name, total, count in zip(names, (b"2", b"4"), counts, strict=True):
            writer.write_with_metadata(batch, name)
            assert (acknowledgements.read(), node.sql("SELECT count(*) FROM metrics")) == (total, [(count,)])
        writer.close()
    other = pa.record_batch({"name": ["x"]})
    with (
        pytest.raises(pa.ArrowException, match="column"),
        client.do_put(path, other.schema, options)[0] as writer,
    ):
        writer.write(other)


def test_a_followed_file_is_loaded_once_when_it_is_compressed_copied_or_dropped(tmp_path):
    data, directory, log, table = tmp_path / "data", tmp_path / "run", tmp_path / "log", "run"
    directory.mkdir()

    def write(name, reads):
        text = "".join(f"@{read}\nACGT\n+\nIIII\n" for read in reads).encode()
        (directory / name).write_bytes(gzip.compress(text) if name.endswith(".gz") else text)

    def follow_until(names, message=""):
        command = [GENOMDB, "load", "--follow", directory, "--into", table, "--suffix", ".fq", "--data", data]
        with log.open("w") as errors, subprocess.Popen(command, stderr=errors) as process:
            try:
                until(
                    lambda: (
                        message in log.read_text()
                        and query(data, f"SELECT name FROM {table} ORDER BY 1") == list(names)
                    )
                )
            finally:
                process.kill()

    write("a.fq", "12")
    write("b.fq", "56")
    follow_until("1256")
    # The file gets its last reads, and is compressed before the next listing.
    write("a.fq.gz", "123")
    (directory / "a.fq").unlink()
    follow_until("12356")
    write("partial-copy.fq", "5")
    follow_until("12356", "the same first record")
    (directory / "partial-copy.fq").unlink()
    write("all.fq", "12356")
    (directory / "a.fq.gz").rename(tmp_path / "a.fq.gz")
    follow_until("12356", "also has records of source")
    (tmp_path / "a.fq.gz").rename(directory / "a.fq.gz")
    (directory / "all.fq").unlink()
    write("joined.fq", "567")
    follow_until("12356", "begins with the records of")
    (directory / "b.fq").unlink()
    follow_until("123567")
    query(data, f"DROP SOURCE '{directory / 'b.fq'}' FROM run; DELETE FROM run WHERE name = '2'")
    query(data, "ALTER TABLE run RENAME TO kept")
    table = "kept"
    write("copy.fq", "567")
    write("joined.fq", "5678")
    write("a.fq.gz", "1234")
    write("z.fq", "9")
    follow_until("139", "was dropped")
    assert "was changed" in log.read_text()


def test_a_followed_file_is_known_by_its_content(tmp_path):
    data, first, log = tmp_path / "data", tmp_path / "run/a.fastq", tmp_path / "log"
    first.parent.mkdir()

    def append(path, name):
        with path.open("a") as file:
            file.write(f"@{name}\nACGT\n+\nIIII\n")

    def follow_until(names, message=""):
        command = [GENOMDB, "load", "--follow", first.parent, "--into", "run", "--data", data]
        with log.open("w") as errors, subprocess.Popen(command, stderr=errors) as process:
            try:
                until(
                    lambda: (
                        message in log.read_text()
                        and query(data, "SELECT name FROM run ORDER BY 1") == list(names)
                    )
                )
            finally:
                process.kill()

    run(GENOMDB, "query", "--data", data, "CREATE TABLE t AS SELECT 1; DROP TABLE t")
    append(first, "1")
    follow_until("1")
    append(first, "2")
    first.rename(first.with_name("done.fastq"))
    append(first, "3")
    follow_until("123")
    first.unlink()
    append(first, "4")
    follow_until("123", "has other content")
    query(data, f"DROP SOURCE '{first}#2' FROM run")
    follow_until("124")
    query(data, f"DROP SOURCE '{first}' FROM run")
    run(GENOMDB, "backup", tmp_path / "backup", "--data", data)
    data = tmp_path / "restored"
    run(GENOMDB, "restore", tmp_path / "backup", "--data", data)
    append(first.with_name("z.fastq"), "5")
    follow_until("45")
