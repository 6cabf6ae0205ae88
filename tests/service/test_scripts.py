"""A script runs as it was written, and a result file holds nothing but its result."""

import os
import random

import pytest
from node import gql
from pyarrow import parquet

SEED = int(os.environ.get("GENOMDB_SEED") or random.randrange(1 << 32))
SCRIPTS = 3000 if os.environ.get("GENOMDB_SOAK") else 120
COMMENTS = ["-- it's; \\q\n", "/* ; \\q\n /* ' */ */", "--\n", "\n", " ", "\t"]
TEXTS = ["plain", ";", "\\q", "--", "/*", "it's", ":low", "é"]


@pytest.fixture(autouse=True)
def _in_an_empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def item(rng, number):
    """Returns the pieces of a statement or a command, and the lines that it prints. Half a statement would print others."""
    if rng.random() < 0.3:
        commands = [
            (f"\\echo {number}\n", [f"{number}"]),
            ("\\timing off\n", []),
            ("\n.timer off\n", []),
            (";", []),
        ]
        text, lines = rng.choice(commands + [(comment, []) for comment in COMMENTS])
        return [text], lines
    text = rng.choice(TEXTS)
    quoted = text.replace("'", "''")
    pieces = [
        f"\\set low {number}\nSELECT '{quoted}' AS s,",
        "n FROM range(40) r(n)",
        "WHERE n >= :low",
        f"AND n <= {number}",
    ]
    pieces = [f"{piece} {rng.choice([*COMMENTS, chr(92) + 'set unused 1' + chr(10)])}" for piece in pieces]
    pieces[-1] += rng.choice([";", ";;", "\\g\n"])
    return pieces, ["s\tn", f"{text}\t{number}"]


def test_any_split_runs_the_same_statements_in_order(tmp_path):
    print(f"GENOMDB_SEED={SEED}")
    for index in range(SCRIPTS):
        rng, texts, expected, is_cut = random.Random(f"{SEED} {index}"), [""], [], False
        for number in range(rng.randint(1, 12)):
            pieces, lines = item(rng, number)
            expected += lines
            for position, piece in enumerate(pieces):
                if rng.random() < (0.015 if position else 0.3):
                    is_cut |= position > 0
                    # The end of a text stands for a `;`.
                    texts[-1:] = [texts[-1].rstrip(rng.choice(["", ";"])), ""]
                texts[-1] += piece
        flags, piped = [], None
        for number, text in enumerate(texts):
            ends = rng.choice([["\n"], ["\r\n"], ["\r"], ["\n", "\r\n", "\r"]])
            text = "".join(rng.choice(ends) if letter == "\n" else letter for letter in text)
            saved, way = text.encode(rng.choice(["utf-8", "utf-8-sig", "utf-16"])), rng.choice("cfi")
            if way == "c":
                flags += ["-c", text]
            elif way == "i" and piped is None:
                flags, piped = flags + ["-f", "-"] * (len(texts) > 1), saved
            else:
                (tmp_path / str(number)).write_bytes(saved)
                flags += ["-f", str(number)]
        code, output, error = gql(*flags, input=piped or b"")
        assert (code, output.splitlines()) == ((1, []) if is_cut else (0, expected)), (
            index,
            flags,
            texts,
            error,
        )
        assert ("goes on in another" in error) == is_cut


def test_a_closed_pipe():
    reader, closed = os.pipe()
    os.close(reader)
    assert gql("-c", "FROM range(9); -- the end", stdout=closed) == (0, "", "")
    for script in (
        ["-c", "FROM range(9); CREATE TABLE t (n INT)"],
        ["--bail=false", "-c", "\\echo a", "-c", "SELECT 1"],
    ):
        assert gql(*script, stdout=closed, stderr=closed)[0] == 141
    assert gql("-c", "CREATE TABLE t AS SELECT 1 / 2 AS n; FROM t; FROM absent", stderr=closed)[:2] == (
        1,
        "n\n0\n",
    )
    os.close(closed)


@pytest.mark.parametrize("environment", [{}, {"HOME": os.devnull}, {"HOME": "/proc/none"}])
def test_without_a_home_directory(environment):
    assert gql("-c", "SELECT 42 AS n", env=environment) == (0, "n\n42\n", "")


def test_a_file_holds_only_the_result(tmp_path):
    script = "\\timing on\n\\echo start\nCREATE TEMP TABLE t AS SELECT 1 AS n; FROM t;\n\\echo end"
    for name in "t.csv", "t.parquet":
        assert gql("-o", name, "-c", script)[:2] == (0, "start\nend\n")
    assert parquet.read_table("t.parquet").to_pylist() == [{"n": 1}]
    assert gql("-F", "json", "-c", script)[1] == '[{"n":1}]\n'
    for failing in "SELECT absent", "SELEC", "SELECT 1 // (300000 - i) FROM range(400000) t(i)":
        for flags in (
            ["-o", "t.csv", "-c", failing],
            ["-c", f"\\o t.csv\n{failing};\n\\o"],
            ["-c", f"{failing} \\g t.csv"],
        ):
            assert gql("--bail=false", *flags)[0] == 1
            assert (tmp_path / "t.csv").read_text() == "n\n1\n"
