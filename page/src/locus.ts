// Loci in a genome. Numbers are 0-based and half-open; strings are 1-based and closed, as in samtools.

import { hasColumns } from "./catalog";
import { number } from "./format";
import type { Column, Row } from "./rows";

export interface Locus {
  chr: string;
  start: number;
  end: number;
}

export function locusText({ chr, start, end }: Locus): string {
  return `${chr}:${number(start + 1)}-${number(end)}`;
}

/** Reads `chr1:1,000-2,000`, or `chr1:1000` for the bases around one. The name may have colons. */
export function parseLocus(text: string): Locus | undefined {
  const [, chr, first, last] = /^(.+):\s*(\d[\d,_]*)(?:\s*[-–]\s*(\d[\d,_]*))?$/s.exec(text) ?? [];
  if (!chr || !first) return undefined;
  const read = (digits: string): number => Number(digits.replace(/\D/g, ""));
  const locus = { chr, start: Math.max(read(first) - 1, 0), end: read(last ?? first) };
  return last ? locus : withMargin(locus);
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

/** Returns the names that a contig may have in another file, its own first: `chr1` is `1`, and `chrM` is `MT`. */
export function spellings(chr: string): string[] {
  const bare = chr.replace(/^chr/, "");
  const names = bare === "M" || bare === "MT" ? ["M", "MT"] : [bare];
  return [...new Set([chr, ...names.flatMap((name) => [name, `chr${name}`])])];
}
