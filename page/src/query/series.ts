// The points of a plot, made of the values of two columns.

import type { Cell } from "../rows";

export const KINDS = ["bars", "line", "points", "histogram"] as const;
export type Kind = (typeof KINDS)[number];

export interface Point {
  x: number;
  y: number;
  /** The text below a bar. */
  label: string;
}

export interface Series {
  points: Point[];
  /** The number of rows that are left out for lack of a finite number. */
  left: number;
}

export function series(kind: Kind, pairs: [Cell, Cell][]): Series {
  const points = pairs
    .map(([x, y]) => ({ x: Number(x ?? Number.NaN), y: Number(y ?? Number.NaN), label: x ?? "NULL" }))
    .filter(({ x, y }) => Number.isFinite(y) && (kind === "bars" || Number.isFinite(x)));
  if (kind !== "bars") points.sort((a, b) => a.x - b.x);
  return { points, left: pairs.length - points.length };
}
