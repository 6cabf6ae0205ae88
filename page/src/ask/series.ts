// The points of a plot, made of the values of two columns.

import type { Cell } from "../rows";

export const KINDS = ["bars", "line", "points", "histogram"] as const;
export type Kind = (typeof KINDS)[number];

const BINS_MAX = 60;

export interface Point {
  x: number;
  y: number;
  /** The text below a bar. */
  label: string;
}

/** Returns the points, and the number of rows that are left out for lack of a finite number. */
export function series(kind: Kind, pairs: [Cell, Cell][]): { points: Point[]; left: number } {
  const points = pairs
    .map(([x, y]) => ({ x: Number(x ?? Number.NaN), y: Number(y ?? Number.NaN), label: x ?? "NULL" }))
    .filter(({ x, y }) => Number.isFinite(y) && (kind === "bars" || Number.isFinite(x)));
  if (kind !== "bars") points.sort((a, b) => a.x - b.x);
  return {
    points: kind === "histogram" ? bins(points.map(({ x }) => x)) : points,
    left: pairs.length - points.length,
  };
}

/** Counts sorted values in bins that are 1, 2 or 5 times a power of ten wide; a bin has the label of its start. */
function bins(values: number[]): Point[] {
  const [least, most] = [values[0], values.at(-1)];
  if (least === undefined || most === undefined) return [];
  const narrowest = Math.max(most / BINS_MAX - least / BINS_MAX, values.every(Number.isInteger) ? 1 : 0) || 1;
  const power = 10 ** Math.floor(Math.log10(narrowest));
  const width = power * ([1, 2, 5].find((factor) => factor * power >= narrowest) ?? 10);
  // In floating point, 0.3 / 0.1 is just below 3.
  const rounded = (value: number): number => Number(value.toPrecision(15));
  const binOf = (value: number): number => Math.floor(rounded(value / width));
  const counts = new Map<number, number>();
  for (const bin of values.map(binOf)) counts.set(bin, (counts.get(bin) ?? 0) + 1);
  return Array.from({ length: binOf(most) - binOf(least) + 1 }, (_, index) => {
    const bin = binOf(least) + index;
    return { x: rounded(bin * width), y: counts.get(bin) ?? 0, label: `${rounded(bin * width)}` };
  });
}
