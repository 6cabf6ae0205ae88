// The table of a result. Only the rows in sight are in the page, and only some around them in memory.

import type { ComponentChildren, VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { number } from "../format";
import { useLoaded } from "../hooks";
import { type Cell, type Column, isNumber } from "../rows";
import { Form } from "../ui/form";
import { Notice } from "../ui/notice";
import { flagBits, isFlag, numbering, plain, sqlType, withFlagNames } from "./cells";
import { CopyRows, selectedText } from "./copying";
import { heading, type Shown, shownCells } from "./fields";
import { briefly, isGenotypes } from "./genotypes";
import { isSortedBy, rowsOf, type StatementResult } from "./run";
import { ROW_PX, useScrolling } from "./scrolling";

/** Rows are fetched anew after so many, with as many before and after those in sight. */
const STEP_ROWS = 40;
/** The most characters for which a column makes room, and the most that a cell holds. */
const WIDTH_MAX = 44;
const CELL_LENGTH_MAX = 400;
const MARKS_LENGTH = 5;

type TextOf = (column: Column | undefined, cell: Cell | undefined) => string;

interface Props {
  result: StatementResult;
  columns: Shown[];
  help: string;
  /** Returns what a cell shows in place of its text, if anything. */
  render: (column: number, cells: Cell[]) => ComponentChildren;
  onChoose: (row: number, cells: Cell[], wantsValues: boolean) => void;
  onSort: (column: Shown) => void;
  onProfile: (column: Shown) => void;
}

export function Grid({ result, columns, help, render, onChoose, ...actions }: Props): VNode {
  const frame = useRef<HTMLDivElement>(null);
  const { first, fitting, heightPx, scrollTo } = useScrolling(frame, result.rows);
  const [chosen, setChosen] = useState(0);
  const active = Math.min(Math.max(chosen, first), first + fitting - 1);
  const offset = Math.max(Math.floor(first / STEP_ROWS) - 1, 0) * STEP_ROWS;
  const limit = Math.min((3 + Math.ceil(fitting / STEP_ROWS)) * STEP_ROWS, result.rows - offset);
  const { value: held, problem } = useLoaded(
    async (signal) => ({
      offset,
      lines: (await rowsOf(result, offset, limit, signal)).map((cells) => shownCells(columns, cells)),
    }),
    `${offset}+${limit}`,
  );
  const cellsOf = (row: number): Cell[] | undefined => held?.lines[row - held.offset];
  const bits = useLoaded(flagBits, columns.some(isFlag)).value ?? [];
  const textOf: TextOf = (column, cell) =>
    cell && column && isFlag(column) ? withFlagNames(cell, bits) : shown(column, cell);
  const widths = useWidths(columns, held?.lines ?? [], textOf);

  const moveTo = (target: number): void => {
    const row = Math.max(Math.min(target, result.rows - 1), 0);
    setChosen(row);
    scrollTo(Math.min(Math.max(first, row - fitting + 1), row));
    frame.current?.querySelector("table")?.focus({ preventScroll: true });
  };
  const choose = (row: number, wantsValues: boolean): void => {
    const cells = cellsOf(row);
    setChosen(row);
    if (cells) onChoose(row, cells, wantsValues);
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.target !== event.currentTarget) return;
    const step = {
      ArrowUp: -1,
      ArrowDown: 1,
      PageUp: -fitting,
      PageDown: fitting,
      Home: -Infinity,
      End: Infinity,
    }[event.key];
    if (step) moveTo(active + step);
    else if (event.key === "Enter" || event.key === " ") choose(active, event.key === " ");
    else return;
    event.preventDefault();
  };

  useEffect(() => {
    const copy = (event: ClipboardEvent): void => {
      const isOwn = [document.activeElement, getSelection()?.anchorNode].some((node) =>
        frame.current?.contains(node ?? null),
      );
      const text =
        isOwn && !document.activeElement?.matches("input, .editor") && selectedText(columns, cellsOf, active);
      if (!text) return;
      event.clipboardData?.setData("text/plain", text);
      event.preventDefault();
    };
    addEventListener("copy", copy);
    return () => removeEventListener("copy", copy);
  });

  const inSight = Array.from({ length: Math.min(fitting, result.rows - first) }, (_, index) => first + index);
  const template = [number(result.rows).length, ...widths]
    .map((width) => `calc(${width + 0.5}ch + 24px)`)
    .join(" ");
  return (
    <>
      <Notice problem={problem} />
      <div class="grid" ref={frame}>
        <div style={{ height: `${heightPx}px`, "--columns": template, "--row": `${ROW_PX}px` }}>
          <table
            // biome-ignore lint/a11y/noNoninteractiveElementToInteractiveRole: the pattern of ARIA for a data grid
            role="grid"
            tabIndex={0}
            aria-label="Rows"
            aria-rowcount={result.rows + 1}
            aria-activedescendant={result.rows ? `row-${active}` : undefined}
            onKeyDown={onKeyDown}
          >
            <Headings result={result} columns={columns} {...actions} />
            <tbody>
              {inSight.map((row) => (
                <Line
                  key={row - first}
                  row={row}
                  cells={cellsOf(row)}
                  columns={columns}
                  render={(index, cells) => render(index, cells) ?? textOf(columns[index], cells[index])}
                  isActive={row === active}
                  onChoose={choose}
                />
              ))}
            </tbody>
          </table>
        </div>
      </div>
      <Form class="bar foot" onSubmit={({ row = "" }) => moveTo(Number(row.replace(/\D/g, "")) - 1)}>
        <small class="grow muted">{help}</small>
        <CopyRows result={result} columns={columns} />
        <input
          name="row"
          inputMode="numeric"
          aria-label="Go to row"
          placeholder="Go to row"
          size={10}
          autocomplete="off"
        />
      </Form>
    </>
  );
}

/** Returns the widths of the columns in characters. They only grow, so that columns hold still while rows pass. */
function useWidths(columns: Column[], lines: Cell[][], textOf: TextOf): number[] {
  const widths = useRef(
    columns.map(
      (column) => heading(column.name).length + MARKS_LENGTH + (numbering(column, columns)?.[0].length ?? 0),
    ),
  );
  widths.current = widths.current.map((width, index) => {
    const longest = Math.max(width, ...lines.map((cells) => textOf(columns[index], cells[index]).length));
    return Math.min(longest, index === columns.length - 1 ? CELL_LENGTH_MAX : WIDTH_MAX);
  });
  return widths.current;
}

/** Returns the text of a cell, in one line. */
function shown(column: Column | undefined, cell: Cell | undefined): string {
  const text =
    !cell || !column ? (cell ?? "NULL") : isGenotypes(column) ? briefly(cell) : plain(column, cell);
  return (text.length > CELL_LENGTH_MAX ? `${text.slice(0, CELL_LENGTH_MAX)}…` : text)
    .replaceAll("\n", "↵")
    .replaceAll("\t", "⇥");
}

function Headings({
  result,
  columns,
  onSort,
  onProfile,
}: Omit<Props, "help" | "render" | "onChoose">): VNode {
  const { sort, isQuery } = result;
  const order = sort?.isDescending ? "descending" : "ascending";
  return (
    <thead>
      <tr aria-rowindex={1}>
        <th scope="col">#</th>
        {columns.map((column, index) => (
          <th
            key={index}
            scope="col"
            class={isNumber(column) && !isFlag(column) ? "number" : ""}
            title={[sqlType(column.type), numbering(column, columns)?.[1] ?? []].flat().join("\n")}
            aria-sort={isSortedBy(sort, column) ? order : undefined}
          >
            {isQuery && !/Map|Struct/.test(column.type) ? (
              <span class="heading">
                <button type="button" class="sort" onClick={() => onSort(column)}>
                  {heading(column.name)}
                </button>
                {numbering(column, columns) && <small class="muted">{numbering(column, columns)?.[0]}</small>}
                {column.expression && (
                  <button
                    type="button"
                    class="profile"
                    aria-label={`Values of ${column.name}`}
                    title="Values and filter"
                    onClick={() => onProfile(column)}
                  />
                )}
              </span>
            ) : (
              heading(column.name)
            )}
          </th>
        ))}
      </tr>
    </thead>
  );
}

interface LineProps {
  row: number;
  /** Undefined while the row is fetched. */
  cells: Cell[] | undefined;
  columns: Column[];
  render: Props["render"];
  isActive: boolean;
  onChoose: (row: number, wantsValues: boolean) => void;
}

function Line({ row, cells, columns, render, isActive, onChoose }: LineProps): VNode {
  const clicked = ({ target }: MouseEvent): void => {
    // A drag over a value selects it for copying.
    if (!getSelection()?.toString() && !(target as Element).matches("a"))
      onChoose(row, (target as Element).matches("th, .calls"));
  };
  return (
    <tr id={`row-${row}`} aria-rowindex={row + 2} aria-selected={isActive} onClick={clicked}>
      <th scope="row">{number(row + 1)}</th>
      {columns.map((column, index) => (
        <td
          key={index}
          class={`${isNumber(column) && !isFlag(column) ? "number" : ""} ${cells?.[index] === null ? "null" : ""} ${isGenotypes(column) ? "calls" : ""}`}
        >
          {cells && render(index, cells)}
        </td>
      ))}
    </tr>
  );
}
