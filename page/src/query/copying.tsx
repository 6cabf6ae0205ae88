// Copies cells and rows of a result as tab-separated text.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { count, number } from "../format";
import type { Cell } from "../rows";
import { detailsOf } from "../server";
import { tabSeparated } from "./cells";
import { heading, type Shown, shownCells } from "./fields";
import { rowsOf, type StatementResult } from "./run";

const ROWS_MAX = 10_000;

/**
 * Returns the block of cells between the two ends of the selection, or else the active row. Undefined leaves a
 * selection within one cell to the browser.
 */
export function selectedText(
  columns: Shown[],
  cellsOf: (row: number) => Cell[] | undefined,
  active: number,
): string | undefined {
  const selection = getSelection();
  if (!selection || selection.isCollapsed) return tabSeparated(columns, cellsOf(active) ?? []);
  const [from, to] = [selection.anchorNode, selection.focusNode].map((node) => {
    const cell = (node instanceof Element ? node : node?.parentElement)?.closest<HTMLTableCellElement>(
      ".grid :is(td, th)",
    );
    return (
      cell && { row: Number(cell.parentElement?.ariaRowIndex) - 2, column: Math.max(cell.cellIndex - 1, 0) }
    );
  });
  if (!from || !to || (from.row === to.row && from.column === to.column)) return undefined;
  const part = <T,>(all: T[]): T[] =>
    all.slice(Math.min(from.column, to.column), Math.max(from.column, to.column) + 1);
  const shown = [...document.querySelectorAll(".grid tr")].filter((row) => selection.containsNode(row, true));
  const lines = shown.map(({ ariaRowIndex }) =>
    ariaRowIndex === "1"
      ? headings(part(columns))
      : tabSeparated(part(columns), part(cellsOf(Number(ariaRowIndex) - 2) ?? [])),
  );
  return lines.join("\n");
}

function headings(columns: Shown[]): string {
  return tabSeparated(
    [],
    columns.map(({ name }) => heading(name)),
  );
}

export function CopyRows({ result, columns }: { result: StatementResult; columns: Shown[] }): VNode {
  const [report, setReport] = useState<string>();
  const copy = async (): Promise<string> => {
    if (result.rows > ROWS_MAX) return `More than ${number(ROWS_MAX)} rows need a download`;
    const lines = (await rowsOf(result, 0, ROWS_MAX)).map((cells) =>
      tabSeparated(columns, shownCells(columns, cells)),
    );
    if (!isSecureContext) return "Copying all rows needs an https address";
    await navigator.clipboard.writeText([headings(columns), ...lines].join("\n"));
    return `Copied ${count(lines.length, "row")}`;
  };
  return (
    <button
      type="button"
      aria-live="polite"
      disabled={!result.isComplete}
      onClick={() => copy().then(setReport, (error) => setReport(detailsOf(error).detail))}
      onBlur={() => setReport(undefined)}
    >
      {report ?? "Copy rows"}
    </button>
  );
}
