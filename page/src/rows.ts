// Rows of results. Values come as the server's text: JSON would round long numbers, and lose NaN.

import { request } from "./server";

export type Cell = string | null;
export type Row = Record<string, Cell | undefined>;

export interface Column {
  name: string;
  type: string;
}

export function isNumber(column: Column): boolean {
  return /^(U?Int|Float|Decimal)\d/.test(column.type);
}

/** Reads the format `csv-quoted`, in which only NULL is empty. The first line has the names. */
export function parseLines(text: string): Cell[][] {
  const lines: Cell[][] = [];
  let line: Cell[] = [];
  for (let at = 0; at < text.length; at += 1) {
    const begin = at;
    while (text[at] === '"') at = text.indexOf('"', at + 1) + 1 || text.length;
    if (at > begin) {
      line.push(text.slice(begin + 1, at - 1).replaceAll('""', '"'));
    } else {
      while (at < text.length && text[at] !== "," && text[at] !== "\n") at += 1;
      line.push(text.slice(begin, at) || null);
    }
    if (text[at] !== ",") {
      lines.push(line);
      line = [];
    }
  }
  return lines;
}

/** Returns cells by the names of their columns; of several columns with one name, the first counts. */
export function named(names: Cell[], cells: Cell[]): Row {
  return Object.fromEntries(names.map((name) => [name, cells[names.indexOf(name)]]));
}

/** Runs a statement of the page's own, and returns all its rows. */
export async function queryRows(
  query: string,
  signal?: AbortSignal,
  headers?: Record<string, string>,
): Promise<Row[]> {
  const response = await request("v1/query", { body: { query, format: "csv-quoted" }, signal, headers });
  const [names = [], ...lines] = parseLines(await response.text());
  return lines.map((cells) => named(names, cells));
}
