// Loci in a genome. Numbers are 0-based and half-open; strings are 1-based and closed, as in samtools.

import { hasColumns } from "./catalog";
import { number } from "./format";
import type { Column, Row } from "./rows";
import { api, data, type Schemas } from "./server";

export interface Locus {
  chr: string;
  start: number;
  end: number;
}

export function locusText({ chr, start, end }: Locus): string {
  return `${chr}:${number(start + 1)}-${number(end)}`;
}

/** Asks the server what a typed text means. */
export function readingsOf(text: string): Promise<Schemas["Readings"]> {
  return data(api.GET("/v1/locus", { params: { query: { text } } }));
}

export function withMargin({ chr, start, end }: Locus): Locus {
  const margin = Math.max(50, Math.round((end - start) / 10));
  return { chr, start: Math.max(start - margin, 0), end: end + margin };
}

export function hasCoordinates(columns: Column[]): boolean {
  return hasColumns(columns, "chrom", "start") || hasColumns(columns, "chrom", "pos");
}

export function rowLocus({ chrom, start, end, pos }: Row): Locus | undefined {
  const first = start ? Number(start) : Number(pos ?? Number.NaN) - 1;
  if (!chrom || !Number.isInteger(first)) return undefined;
  return { chr: chrom, start: first, end: Math.max(Number(end) || 0, first + 1) };
}

/** Returns the parameters of the genome browser that show a locus with a margin, and mark it. */
export function marked(locus: Locus): { locus: string; mark: string } {
  return { locus: locusText(withMargin(locus)), mark: locusText(locus) };
}

const knownSpellings = new Map<string, string[]>();

/** Returns the names that a contig may have in another file, its own first. */
export async function spellings(chr: string): Promise<string[]> {
  const names = knownSpellings.get(chr) ?? (await readingsOf(chr)).spellings;
  knownSpellings.set(chr, names);
  return names;
}
