// The things that can be tracks: tables, single files of them, and the result of a query.

import { columnsOf, hasColumns, type Table } from "../catalog";
import { literal, subquery } from "../gql";
import { queryRows } from "../rows";

export interface Track {
  /** The name of the track in the address of the page. */
  id: string;
  label: string;
  /** The query that gives the rows of the track. */
  query: string;
  table?: Table;
  source?: string;
}

/** The kinds of tables in the order of their tracks, from the top. */
const KINDS = ["sequences", "features", "rows", "view", "variants", "alignments"];

/** Lists the tables that have coordinates, each followed by its files if it has several. */
export async function listTracks(tables: Table[]): Promise<Track[]> {
  const rowFeatures = await withContigColumn();
  for (const { label, written } of tables.filter(({ kind }) => kind === "view"))
    if (hasColumns(await columnsOf(written).catch(() => []), "chrom")) rowFeatures.add(label);
  const fitting = tables.filter((table) => rowFeatures.has(table.label));
  const ordered = KINDS.flatMap((kind) => fitting.filter((table) => table.kind === kind));
  return (await Promise.all(ordered.map(tracksOf))).flat();
}

/** Returns the labels of the tables with a column `chrom`, without views. */
async function withContigColumn(): Promise<Set<unknown>> {
  const rows =
    await queryRows(`SELECT CASE table_schema WHEN 'main' THEN '' ELSE table_schema || '.' END || table_name AS label
    FROM information_schema.columns WHERE column_name = 'chrom'`);
  return new Set(rows.map(({ label }) => label));
}

async function tracksOf(table: Table): Promise<Track[]> {
  const whole = { id: table.written, label: table.label, query: `SELECT * FROM ${table.written}`, table };
  if (table.sources < 2 || table.kind === "rows") return [whole];
  const sources = (await queryRows(`SHOW SOURCES FROM ${table.written}`)).map(({ source }) => source ?? "");
  const file = (source: string): Track => ({
    id: `${whole.id}/${source}`,
    label: source,
    query: `${whole.query} WHERE source = ${literal(source)}`,
    table,
    source,
  });
  return [whole, ...sources.map(file)];
}

export function resultTrack(query: string): Track {
  return { id: subquery(query), label: "Result", query };
}
