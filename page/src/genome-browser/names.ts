// Finds genes, other features and variants by their names.

import type { Table } from "../catalog";
import { literal } from "../gql";
import { type Locus, rowLocus } from "../locus";
import { queryRows, type Row } from "../rows";

const MATCHES_MAX = 100;
/** The server knows which attributes name the gene of a feature. */
export const GENE_NAMES = "gene_names(type, attributes)";
const NAMES = `list_concat(${GENE_NAMES}, [name, attributes['Name'], attributes['transcript_id'], attributes['ID']])`;

export interface Match {
  /** The name as the table spells it. */
  name: string;
  /** The name to show, if it was found by its ID. */
  symbol: string;
  locus: Locus;
  table: Table;
}

/** The error of a search with several results, among which the user has to choose. */
export class Several<T> extends Error {
  constructor(
    text: string,
    readonly choices: [label: string, value: T][],
  ) {
    super(
      `“${text}” has several matches${choices.length < MATCHES_MAX ? "" : ", of which these are the first"}:`,
    );
  }
}

/** Returns the condition for the features that have exactly this name or ID, or whose gene has it. */
export function isNamed(name: string): string {
  return `list_has(${NAMES}, ${literal(name)})`;
}

/** Returns the matches that are spelled as the text is, or else all. */
export function bestSpelled<T>(text: string, all: T[], nameOf: (one: T) => string): T[] {
  const exact = all.filter((one) => nameOf(one) === text);
  return exact.length ? exact : all;
}

/** Joins matches of one name that overlap, as a gene and its exons do. */
function joined(rows: Row[], table: Table): Match[] {
  const matches: Match[] = [];
  for (const row of rows) {
    const [locus, last, name] = [rowLocus(row), matches.at(-1), row.name ?? ""];
    if (!locus) continue;
    if (last?.name === name && last.locus.chr === locus.chr && locus.start < last.locus.end)
      last.locus.end = Math.max(last.locus.end, locus.end);
    else matches.push({ name, symbol: row.symbol ?? name, locus, table });
  }
  return matches;
}

async function featuresOf(text: string, table: Table): Promise<Match[]> {
  const same = (names: string): string =>
    `list_filter(${names}, own -> upper(own) = upper(${literal(text)}))`;
  const rows = await queryRows(
    `SELECT own AS name, min(genes[1]) AS symbol, chrom, min(start) AS start, max("end") AS "end",
       bool_or(list_has(genes, own)) AS is_gene
     FROM (SELECT chrom, start, "end", ${GENE_NAMES} AS genes, unnest(${same(NAMES)}) AS own FROM ${table.written})
     GROUP BY own, chrom, genes[-1] ORDER BY own <> ${literal(text)}, own, chrom, 4, 5 DESC LIMIT ${MATCHES_MAX}`,
  );
  const best = bestSpelled(text, rows, ({ name }) => name ?? "");
  const genes = best.filter(({ is_gene }) => is_gene === "true");
  return joined(genes.length ? genes : best, table);
}

/** Returns the features of a name, in the first table that has its spelling, or else that has it in another case. */
export async function findFeatures(text: string, tables: Table[]): Promise<Match[]> {
  let found: Match[] = [];
  for (const table of tables.filter(({ kind }) => kind === "features")) {
    const own = await featuresOf(text, table);
    if (own.some(({ name }) => name === text)) return own;
    if (!found.length) found = own;
  }
  return found;
}

export async function findVariants(id: string, tables: Table[]): Promise<Match[]> {
  // An index of `id` serves the first condition; the second finds one of several ids.
  const conditions = [
    `id = ${literal(id)}`,
    `id LIKE '%;%' AND array_has(string_to_array(id, ';'), ${literal(id)})`,
  ];
  for (const condition of conditions) {
    for (const table of tables.filter(({ kind }) => kind === "variants")) {
      const rows = await queryRows(
        `SELECT DISTINCT ${literal(id)} AS name, chrom, start, "end" FROM ${table.written} WHERE ${condition}
         ORDER BY chrom, start LIMIT ${MATCHES_MAX}`,
      );
      if (rows.length) return joined(rows, table);
    }
  }
  return [];
}
