// Names and strings as statements write them.

import { api, data } from "./server";

/** The words of the language in upper case, once {@link learnKeywords} has ended. */
export const keywords = new Set<string>();

export async function learnKeywords(): Promise<void> {
  const { names } = await data(api.POST("/v1/complete", { body: { query: "" } }));
  for (const { name } of names) keywords.add(name);
}

export function identifier(name: string): string {
  const isPlain = /^[a-z_][a-z0-9_]*$/.test(name) && !keywords.has(name.toUpperCase());
  return isPlain ? name : `"${name.replaceAll('"', '""')}"`;
}

export function tableName(dataset: string, name: string): string {
  return dataset === "main" ? identifier(name) : `${identifier(dataset)}.${identifier(name)}`;
}

export function literal(text: string): string {
  return `'${text.replaceAll("'", "''")}'`;
}

/** Returns a query in parentheses; its last line may be a comment. */
export function subquery(query: string): string {
  return `(${query}\n)`;
}

/**
 * Takes the LIMIT off a query whose rows have no order, so that it only cuts them short. A filter, a profile and an
 * order then apply to all of them, and `clause` cuts their result.
 */
export function withoutLimit(query: string): { all: string; clause: string; limit?: number } {
  const [, all, limit] = /^(.*\S)\s+LIMIT\s+(\d+)\s*$/is.exec(query) ?? [];
  if (!all || /--.*$|\bORDER\s+BY\b|\bOFFSET\b/i.test(all)) return { all: query, clause: "" };
  return { all, clause: ` LIMIT ${limit}`, limit: Number(limit) };
}

/** Returns a query as a table whose columns are `c0`, `c1`, …: their own names may repeat. */
export function numbered(query: string, columns: number): string {
  return `${subquery(query)} AS result (${Array.from({ length: columns }, (_, index) => `c${index}`)})`;
}

/** Returns the length of a text as the server counts it: in bytes of UTF-8. */
export function byteLength(text: string): number {
  return new TextEncoder().encode(text).length;
}

/** Returns the index in a string that is so many bytes from its beginning. */
export function indexAt(text: string, offset: number): number {
  return new TextDecoder("utf-8", { ignoreBOM: true }).decode(
    new TextEncoder().encode(text).subarray(0, offset),
  ).length;
}
