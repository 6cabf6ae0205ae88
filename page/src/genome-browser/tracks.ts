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
  /** Whether it has only a file or a sample of its table. */
  isPart?: boolean;
  /** The sample, if the track has all of its reads in the table, and no others. */
  sample?: string;
}

/** The kinds of tables in the order of their tracks, from the top. */
const KINDS = ["sequences", "features", "rows", "view", "variants", "alignments"];

/** Lists the tables that have coordinates, each followed by its samples of reads and its files, if it has several. */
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
  const whole: Track = {
    id: table.written,
    label: table.label,
    query: `SELECT * FROM ${table.written}`,
    table,
  };
  const part = (column: "source" | "sample", name: string): Track => ({
    id: `${whole.id}${column === "source" ? "/" : "#"}${name}`,
    label: name,
    query: `${whole.query} WHERE ${column} = ${literal(name)}`,
    table,
    isPart: true,
    [column]: name,
  });
  const sources =
    table.sources < 2 || table.kind === "rows" ? [] : await queryRows(`SHOW SOURCES FROM ${table.written}`);
  const files = new Map(sources.map(({ source }) => [source, part("source", source ?? "")]));
  if (table.kind !== "alignments") return [whole, ...files.values()];

  const pairs = await queryRows(
    `SELECT DISTINCT sample, source FROM samples(${table.written}) ORDER BY sample`,
  );
  const [bySample, bySource] = [
    Map.groupBy(pairs, (own) => own.sample),
    Map.groupBy(pairs, (own) => own.source),
  ];
  const samples = [...bySample].flatMap(([sample, [first, ...others]]) => {
    const isAlone = !others.length && bySource.get(first?.source)?.length === 1;
    const same =
      bySample.size === 1 && bySource.size === table.sources ? whole : isAlone && files.get(first?.source);
    if (same) same.sample = sample ?? undefined;
    return same || !sample ? [] : [part("sample", sample)];
  });
  return [whole, ...samples, ...files.values()];
}

export function resultTrack(query: string): Track {
  return { id: subquery(query), label: "Result", query };
}
