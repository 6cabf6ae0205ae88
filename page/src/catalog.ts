// The tables of the server, and their columns.

import { tableName } from "./gql";
import { type Column, queryRows } from "./rows";

export interface Table {
  /** The name as a statement writes it. */
  written: string;
  /** The name for people, without quotes. */
  label: string;
  /** `alignments`, `variants`, `features`, `sequences`, `rows` or `view`. */
  kind: string;
  sources: number;
  records: number;
}

export async function listTables(): Promise<Table[]> {
  return (await queryRows("SHOW TABLES")).map(({ dataset, name, kind, sources, records }) => ({
    written: tableName(dataset ?? "", name ?? ""),
    label: dataset === "main" ? `${name}` : `${dataset}.${name}`,
    kind: kind ?? "",
    sources: Number(sources),
    records: Number(records),
  }));
}

/** Returns the columns of a table or a query, and the fields of their structs. */
export async function columnsOf(subject: string): Promise<Column[]> {
  return (await queryRows(`DESCRIBE ${subject}`)).map((row) => ({
    name: row.column ?? "",
    type: row.type ?? "",
  }));
}

const RECORDS = {
  reads: ["qname", "flag", "chrom", "pos", "mapq", "cigar", "seq", "qual"],
  variants: ["chrom", "pos", "ref", "alt", "filter", "source"],
  features: ["chrom", "start", "end", "type", "attributes", "source"],
};

export type Records = keyof typeof RECORDS;

export function hasColumns(columns: Column[], ...names: string[]): boolean {
  return names.every((name) => columns.some((column) => column.name === name));
}

/** Returns the kind of whole records that rows with these columns can be. */
export function recordsOf(columns: Column[]): Records | undefined {
  return (Object.keys(RECORDS) as Records[]).find((kind) => hasColumns(columns, ...RECORDS[kind]));
}
