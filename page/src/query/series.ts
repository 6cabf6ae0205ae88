// The points of a plot, made of the values of two columns.

import type { Cell } from "../rows";

export const KINDS = ["bars", "line", "points", "histogram"] as const;
export type Kind = (typeof KINDS)[number];

/** The colours of groups, which colour-blind readers can tell apart on dark and on light ground. */
export const COLOURS = [
  "#1a9c94",
  "#e69f00",
  "#56b4e9",
  "#d55e00",
  "#cc79a7",
  "#0072b2",
  "#b8b014",
  "#8a8f98",
  "#882255",
  "#9467bd",
];

export function checkGroups(groups: number): void {
  if (groups > COLOURS.length)
    throw new Error(`a plot has at most ${COLOURS.length} colours; choose a column with fewer values`);
}

export interface Point {
  x: number;
  y: number;
  /** The text below a bar. */
  label: string;
  /** The value of the column that gives the colour. */
  group?: string;
}

export interface Series {
  points: Point[];
  /** The number of rows that are left out for lack of a finite number. */
  left: number;
}

export function series(kind: Kind, pairs: [x: Cell, y: Cell, group?: string][]): Series {
  const points = pairs
    .map(([x, y, group]) => ({
      x: Number(x ?? Number.NaN),
      y: Number(y ?? Number.NaN),
      label: x ?? "NULL",
      group,
    }))
    .filter(({ x, y }) => Number.isFinite(y) && (kind === "bars" || Number.isFinite(x)));
  if (kind !== "bars") points.sort((a, b) => a.x - b.x);
  return { points, left: pairs.length - points.length };
}
