// The contigs of tables, and the bases of references by refget.

import type { Table } from "../catalog";
import { spellings } from "../locus";
import { queryRows } from "../rows";
import { request } from "../server";
import type { Track } from "./tracks";

export interface Contig {
  name: string;
  /** Undefined where the files have no header, as with BED. */
  length?: number;
  md5?: string;
}

const known = new WeakMap<Table, Map<string, Contig>>();

/** Finds a contig in the table of a track, under any of its spellings. */
export async function contigOf({ table }: Pick<Track, "table">, chr: string): Promise<Contig | undefined> {
  if (!table || table.kind === "view" || table.kind === "rows") return undefined;
  if (!known.has(table)) {
    const rows = await queryRows(`SHOW CONTIGS FROM ${table.written}`);
    const contigs = rows.map(({ contig, length, md5 }) => ({
      name: contig ?? "",
      length: Number(length) || undefined,
      md5: md5?.toLowerCase(),
    }));
    known.set(table, new Map(contigs.map((contig) => [contig.name, contig])));
  }
  return (await spellings(chr)).flatMap((name) => known.get(table)?.get(name) ?? [])[0];
}

/** Returns the names under which the rows of a track may have a contig. */
export async function namesIn(track: Track, chr: string): Promise<string[]> {
  const contig = await contigOf(track, chr);
  return contig ? [contig.name] : spellings(chr);
}

export async function contigsOf(tracks: Track[], chr: string): Promise<Contig[]> {
  const found: Contig[] = [];
  for (const track of tracks) found.push(...[(await contigOf(track, chr)) ?? []].flat());
  return found;
}

/** Returns whether contigs of one name are of different assemblies. */
export function disagree(contigs: Contig[]): boolean {
  return new Set(contigs.flatMap(({ length }) => length ?? [])).size > 1;
}

/** Returns a contig of the first reference that is `shown`, or else of the first in `all` that fits the other tracks. */
export async function referenceContig(
  shown: Track[],
  all: Track[],
  chr: string,
): Promise<Contig | undefined> {
  const ofKind = (tracks: Track[], kind: string): Promise<Contig[]> =>
    contigsOf(
      tracks.filter(({ table, isPart }) => table?.kind === kind && (tracks === shown || !isPart)),
      chr,
    );
  const [chosen] = await ofKind(shown, "sequences");
  if (chosen) return chosen;
  // The reads of a query may be those of any table.
  const hasQuery = shown.some(({ table }) => !table || table.kind === "view");
  const others = [...(await contigsOf(shown, chr)), ...(hasQuery ? await ofKind(all, "alignments") : [])];
  return (await ofKind(all, "sequences")).find((contig) => !disagree([contig, ...others]));
}

export async function fetchBases(
  contig: Contig | undefined,
  start: number,
  end: number,
): Promise<string | null> {
  const { md5, length = 0 } = contig ?? {};
  if (!md5 || start >= length) return null;
  const range = `start=${Math.max(Math.floor(start), 0)}&end=${Math.min(Math.ceil(end), length)}`;
  return (await request(`refget/sequence/${md5}?${range}`)).text();
}
