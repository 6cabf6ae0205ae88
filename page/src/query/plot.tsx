// The plot of a result, and the choice of its kind and columns.

import type { VNode } from "preact";
import { useRef } from "preact/hooks";
import { count, number } from "../format";
import { useLoaded } from "../hooks";
import { amend } from "../route";
import { type Cell, type Column, isNumber } from "../rows";
import { Notice } from "../ui/notice";
import { histogram } from "./histogram";
import { rowsOf, type StatementResult } from "./run";
import { KINDS, type Kind, type Series, series } from "./series";

const ROWS_MAX = 100_000;
const ROWS_AT_ONCE = 10_000;
const BARS_MAX = 2000;

interface Props {
  result: StatementResult;
  columns: Column[];
  params: URLSearchParams;
}

export function Plot({ result, columns, params }: Props): VNode {
  const canvas = useRef<HTMLCanvasElement>(null);
  const names = columns.map(({ name }) => name);
  const numbers = columns.filter(isNumber).map(({ name }) => name);
  const kinds = KINDS.filter((kind) => result.isQuery || kind !== "histogram");
  const usual: Kind =
    columns.length === 1 && result.isQuery
      ? "histogram"
      : result.rows <= 100 || numbers.length < 2
        ? "bars"
        : "points";
  const kind = kinds.find((kind) => kind === params.get("plot")) ?? usual;
  const across = kind === "bars" ? names : numbers;
  const x = across.find((name) => name === params.get("x")) ?? across[0];
  const y = kind === "histogram" ? x : (numbers.find((name) => name === params.get("y")) ?? numbers.at(-1));
  const colour = names.find((name) => name === params.get("colour"));
  const group = colour === undefined ? undefined : names.indexOf(colour);

  const { value: left, problem } = useLoaded(
    async (signal) => {
      if (x === undefined || y === undefined) throw new Error("a plot needs a numeric column");
      const [{ draw }, { points, left }] = await Promise.all([
        import("./chart"),
        kind === "histogram"
          ? histogram(result, names.indexOf(x), group, signal)
          : seriesOf(result, kind, [names.indexOf(x), names.indexOf(y), group], signal),
      ]);
      if (canvas.current && !signal.aborted)
        draw(canvas.current, { kind, x, y: kind === "histogram" ? "rows" : y, points }, signal);
      return left;
    },
    result.isComplete && JSON.stringify([kind, x, y, colour]),
  );

  const choice = (label: string, name: string, value: string | undefined, all: readonly string[]): VNode => (
    <label class="beside">
      {label}
      <select value={value} onChange={(event) => amend("ask", { [name]: event.currentTarget.value })}>
        {all.map((one, index) => (
          <option key={index} value={one}>
            {one || "none"}
          </option>
        ))}
      </select>
    </label>
  );
  return (
    <div class="plot">
      <div class="bar">
        {choice("Kind", "plot", kind, kinds)}
        {choice("X", "x", x, across)}
        {kind !== "histogram" && choice("Y", "y", y, numbers)}
        {choice("Colour", "colour", colour ?? "", ["", ...names])}
        <button
          type="button"
          disabled={!!problem || left === undefined}
          onClick={() => save(canvas.current, kind === "histogram" ? `${x}` : `${y} by ${x}`)}
        >
          Save as PNG
        </button>
        {!problem && !!left && (
          <span class="muted">Not drawn: {count(left, "row")} without a finite number</span>
        )}
      </div>
      <Notice problem={problem} />
      <div class="canvas">
        <canvas
          ref={canvas}
          role="img"
          aria-label={kind === "histogram" ? `Histogram of ${x}` : `${y} by ${x}, as ${kind}`}
        />
      </div>
    </div>
  );
}

/** Saves a plot on white ground; its own is transparent. */
function save(plot: HTMLCanvasElement | null, name: string): void {
  const copy = Object.assign(document.createElement("canvas"), { width: plot?.width, height: plot?.height });
  const context = copy.getContext("2d");
  if (!plot || !context) return;
  context.fillStyle = "white";
  context.fillRect(0, 0, copy.width, copy.height);
  context.drawImage(plot, 0, 0);
  Object.assign(document.createElement("a"), { href: copy.toDataURL(), download: `${name}.png` }).click();
}

async function seriesOf(
  result: StatementResult,
  kind: Kind,
  [x, y, group]: [number, number, number | undefined],
  signal: AbortSignal,
): Promise<Series> {
  const most = kind === "bars" ? BARS_MAX : ROWS_MAX;
  if (result.rows > most) {
    throw new Error(
      `this kind of plot takes ${number(most)} rows; choose a histogram, summarise them with GROUP BY, or choose some with TABLESAMPLE`,
    );
  }
  const pairs: [Cell, Cell, string?][] = [];
  for (let offset = 0; offset < result.rows; offset += ROWS_AT_ONCE) {
    for (const cells of await rowsOf(result, offset, ROWS_AT_ONCE, signal))
      pairs.push([
        cells[x] ?? null,
        cells[y] ?? null,
        group === undefined ? undefined : (cells[group] ?? "NULL"),
      ]);
  }
  return series(kind, pairs);
}
