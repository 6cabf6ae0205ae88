"""The manual's page and the notebooks."""

import doctest
import os
import shutil

import nbformat
import pytest
from conftest import DATA, ROOT
from nbclient import NotebookClient


def test_the_page_is_true(tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(DATA, tmp_path / "data"))
    results = doctest.testfile(str(ROOT / "docs/guides/python.md"), module_relative=False, encoding="utf-8")
    assert results.failed == 0 < results.attempted


@pytest.mark.parametrize(("name", "plots"), [("coverage", 2), ("cohort", 3)])
def test_a_notebook_runs(name, plots):
    folder = ROOT / "examples/notebooks"
    notebook = nbformat.read(folder / f"{name}.ipynb", as_version=4)
    NotebookClient(notebook, timeout=300, resources={"metadata": {"path": folder}}).execute()
    outputs = [output for cell in notebook.cells for output in cell.get("outputs", [])]
    assert sum("image/png" in output.get("data", {}) for output in outputs) == plots
    assert any("<table" in output.get("data", {}).get("text/html", "") for output in outputs)
    assert not [output.text for output in outputs if "Warning" in output.get("text", "")]
    if kept := os.environ.get("GENOMDB_NOTEBOOKS"):
        nbformat.write(notebook, f"{kept}/{name}.ipynb")


def test_a_long_query_shows_a_bar_in_a_notebook():
    code = """import genomdb
db = genomdb.connect(":memory:")
try:
    db.sql("SET query.timeout = '2s'; SELECT sum(value % 7) FROM range(1000000000000)")
except genomdb.OperationalError:
    pass"""
    shown = []

    class Client(NotebookClient):
        def process_message(self, message, *rest):
            shown.extend(message["content"].get("data", {}).values())
            return super().process_message(message, *rest)

    Client(nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(code)]), timeout=300).execute()
    assert any("<progress" in text for text in shown)
    assert shown[-1] == ""
