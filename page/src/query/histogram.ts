// Histograms, counted by the server, so that they take any number of rows.

import { numbered } from "../gql";
import { queryRows, type Row } from "../rows";
import type { StatementResult } from "./run";
import { checkGroups, type Series } from "./series";
import { sessionHeaders } from "./session";

const BINS_MAX = 60;

/** Counts the values of a column in bins that are 1, 2 or 5 times a power of ten wide; a bin has the label of its start. */
export async function histogram(
  result: StatementResult,
  column: number,
  group: number | undefined,
  signal: AbortSignal,
): Promise<Series> {
  const values = `(SELECT CASE WHEN abs(c${column}::double) < 'inf'::double THEN c${column}::double END AS x,
    ${group === undefined ? "NULL" : `coalesce(c${group}::text, 'NULL')`} AS g
    FROM ${numbered(result.statement, result.columns?.length ?? 0)})`;
  const [range] = await queryRows(
    `SELECT min(x) AS low, max(x) AS high, bool_and(x = floor(x)) AS whole, count(DISTINCT g::text) AS colours FROM ${values}`,
    signal,
    sessionHeaders(),
  );
  checkGroups(Number(range?.colours));
  const spread = Number(range?.high) / BINS_MAX - Number(range?.low) / BINS_MAX;
  const narrowest = Math.max(spread, range?.whole === "true" ? 1 : 0) || 1;
  const power = Number(`1e${Math.floor(Math.log10(narrowest))}`);
  const width = power * ([1, 2, 5].find((factor) => factor * power >= narrowest) ?? 10);
  // In floating point, 0.3 / 0.1 is just below 3.
  const rows = await queryRows(
    `SELECT floor(round(x / ${width.toExponential()}, 12)) AS bin, g::text AS g, count(*) AS n FROM ${values} GROUP BY 1, 2`,
    signal,
    sessionHeaders(),
  );
  const counts = Map.groupBy(
    rows.filter(({ bin }) => bin),
    ({ bin }) => Number(bin) + 0,
  );
  const first = Math.min(...counts.keys());
  const length = counts.size && Math.max(...counts.keys()) - first + 1;
  if (length > 10 * BINS_MAX) throw new Error("the query gives other values each time that it runs");
  const groups = [...new Set(rows.map(({ g }) => g))];
  const sum = (some: Row[]): number => some.reduce((sum, { n }) => sum + Number(n), 0);
  const points = Array.from({ length }, (_, index) => {
    const [x, own] = [Number(((first + index) * width).toPrecision(15)), counts.get(first + index) ?? []];
    return groups.map((group) => ({
      x,
      y: sum(own.filter(({ g }) => g === group)),
      label: `${x}`,
      group: group ?? undefined,
    }));
  });
  return { points: points.flat(), left: sum(rows.filter(({ bin }) => !bin)) };
}
